//! The tests that need neither root nor a network: one module per feature.
//!
//! `cargo test --test it -- failover::` runs one of them.

mod advice;
mod application; // several systems in one site file
mod boot_guard; // the ownership record and the boot guard
mod catalog; // the texts of the catalogue's operations
mod catalog_run; // these texts, run
mod chain; // changes without checks between them, and steps that they imply
mod combined_faults;
mod copier; // the program that copies folders
mod copy; // a file of another node
mod crash; // SIGKILL at any time, then `resume`
mod data;
mod databases; // the database playbooks with real servers
mod decisions; // what the digests in answers files cover
mod demo; // the built-in demo and its tour
mod drill;
mod dry_run;
mod dry_run_result; // what is shown is what runs
mod evidence; // what proves that a node is inactive
mod exit_codes; // how a run ends, and its exit code
mod facts;
mod failover; // from one node to another
mod honest_results; // a tick means that hawiz has looked
mod include; // playbooks that include others
mod init; // the files of a new system
mod journal; // the record of a run
mod known_hosts; // host keys of SSH
mod layout; // no file of tests is forgotten
mod maintenance; // `setup all` and `uninstall`
mod managers; // other programs that control a unit, an address or a mount
mod many_nodes; // a change on seven nodes
mod monitoring; // the examples for monitoring
mod moving_address;
mod neighbours; // several systems on the same nodes
mod notify; // messages about runs
mod obstacles;
mod operator; // one question for a failover, tables, the report as evidence, the command line
mod output_check; // a tool that fails proves nothing
mod own_defaults; // what a playbook of a site gets without asking for it
mod own_names; // names of hawiz hide none of the playbook
mod own_playbooks; // `init own`, the node of a command, and what a script gets
mod parallel; // many nodes take as long as one
mod passthrough; // a program on the operator's terminal
mod phases; // preparation and handover; the shared steps of routes
mod plan_script; // `--format sh` runs
mod plans; // the plans of the playbooks, as texts
mod platforms; // other programs than those of this machine
mod playbook_aws; // the shipped playbook for Red Hat HA on AWS
mod playbook_brest; // the shipped playbook for Brest
mod playbook_format; // mistakes in a playbook are reported at their place
mod playbook_mariadb;
mod playbook_osmh; // the shipped playbook for OS Management Hub
mod playbook_pacemaker; // the shipped playbook for an existing Pacemaker cluster
mod playbook_valkey; // the shipped playbook for Valkey and Redis
mod playbook_xcat; // the shipped playbook for xCAT
mod polling;
mod positions;
mod prompt_pty; // keys at a prompt
mod readers; // one reader for each kind of fact about a node
mod readme; // README and docs are true
mod reference; // the generated tables of the docs
mod renew; // `plan --renew`
mod replicated; // an active node and its standbys
mod report; // `hawiz report`
mod revisions; // the lines of `playbooks/revisions.txt`
mod role_guard;
mod run_as; // scripts of another user
mod runs; // `hawiz runs`
mod saved; // files as editors save them
mod screens;
mod scripts; // the scanner of shell texts
mod secret_facts;
mod secrets; // secrets stay secret
mod service; // as its clients see it
mod session; // the shell on a node
mod shared_client; // one client of a server for all checks of a survey
mod shipped_layout; // the size of the shipped playbooks, and where their scripts are
mod simulator; // random playbooks and faults on the model of the nodes
mod stored_answers; // answers files and site files that releases have accepted
mod stored_state; // plans, runs and node records that releases have stored
mod survivors; // processes outside their units
mod system_record; // who is active since when
mod takeover; // a second control host continues a run
mod test_groups; // `tests/run` and its table of groups
mod tidy; // rules for the source
mod translation; // other languages
mod trust; // files of other users
mod ui;
mod undo_order; // what a rollback undoes, and when
mod validate_deep;
mod waiting; // what an operator reads
mod wizard; // `hawiz` alone on a terminal
