//! The tests on booted hosts. They need root; `docs/lab.md` describes the hosts.

mod client;
mod control_host;
mod hosts;
mod way_back;
mod writer;

mod aws; // Pacemaker on AWS
mod brest;
mod databases; // PostgreSQL, MariaDB, Valkey
mod failover; // under load, with faults
mod osmh;
mod units; // what systemd says of a service
mod xcat; // single commands
