//! The digests of commands do not change by accident. Stored plans have them, and so do the answers files of older versions.
//!
//! `tests/data/digests.txt` has those of the demo. A digest may change only with the text of a command. Then write the file anew with
//! `UPDATE_EXPECT=1`. `released_state.rs` computes the digests of the stored plans of the shipped playbooks.

use testkit::{TestCluster, golden, project};

#[test]
fn the_gates_of_the_demo_keep_their_digests() {
    let (site, folder) = (project().join("examples/demo/hawiz.toml").display().to_string(), TestCluster::new(""));
    let mut lines = String::new();
    for order in ["activate --on alpha", "deactivate --on alpha", "failover --from alpha --to beta"] {
        let words = Vec::from_iter(order.split(' '));
        let printed = folder.hawiz(&[&["plan", "--site", &site, "--format", "json"], &words[..]].concat());
        let plan: serde_json::Value = serde_json::from_str(&printed.exits_with(0).out).expect("it is JSON");
        for stage in plan["plan"]["stages"].as_array().expect("a plan has stages") {
            lines += &format!("demo {} {} {}\n", words[0], stage["id"], stage["digest"]);
        }
    }
    // Another digest of the same commands would make stored plans count as edited.
    golden("digests.txt", &lines);
}
