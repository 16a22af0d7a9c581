//! The digests of commands do not change by accident. Stored plans have them, and so do the answers files of older versions.
//!
//! `tests/data/digests.txt` has those of the demo and of the released playbooks. A digest may change only with the text of a command.
//! Then write the file anew with `UPDATE_EXPECT=1`.

use std::path::Path;
use testkit::{TestCluster, golden};

/// Folders of `examples`, each with the procedures that its site file can plan.
const EXAMPLES: [(&str, &[&str]); 5] = [
    ("demo", &["activate", "deactivate", "failover"]),
    ("xcat", &["setup", "activate", "deactivate", "failover"]),
    ("brest", &["failover"]),
    ("osmh", &["setup", "activate", "deactivate", "failover"]),
    ("rhel-ha-aws", &["failover"]),
];

#[test]
fn the_gates_of_the_demo_and_the_released_playbooks_keep_their_digests() {
    let (root, folder) = (Path::new(env!("CARGO_MANIFEST_DIR")), TestCluster::new(""));
    let mut lines = String::new();
    for (example, procedures) in EXAMPLES {
        let site = root.join(format!("examples/{example}/hawiz.toml")).display().to_string();
        let parsed: toml::Table = std::fs::read_to_string(&site).expect("it is shipped").parse().expect("it is TOML");
        let nodes: Vec<&String> = parsed["nodes"].as_table().expect("a site has nodes").keys().collect();
        for procedure in procedures {
            let mut args = vec!["plan", procedure, "--site", &site, "--format", "json"];
            match *procedure {
                "failover" => args.extend(["--from", nodes[0], "--to", nodes[1]]),
                _ => args.extend(["--on", nodes[0]]),
            }
            let plan: serde_json::Value =
                serde_json::from_str(&folder.hawiz(&args).exits_with(0).out).expect("it is JSON");
            for stage in plan["plan"]["stages"].as_array().expect("a plan has stages") {
                lines += &format!("{example} {procedure} {} {}\n", stage["id"], stage["digest"]);
            }
        }
    }
    // Another digest of the same commands would make stored plans count as edited.
    golden("digests.txt", &lines);
}
