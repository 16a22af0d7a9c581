//! Lists the files that the shipped playbooks include, so that each one is part of the program without a list kept by hand.

use std::path::{Path, PathBuf};

fn entries(folder: &Path) -> Vec<PathBuf> {
    let entries = std::fs::read_dir(folder).expect("the folder of the playbooks can be read");
    entries.map(|entry| entry.expect("the folder of the playbooks can be read").path()).collect()
}

fn main() {
    println!("cargo::rerun-if-changed=playbooks");
    let folders = entries(Path::new("playbooks")).into_iter().filter(|path| path.is_dir());
    let mut files: Vec<PathBuf> = folders.flat_map(|folder| entries(&folder)).collect();
    files.retain(|path| path.extension().is_some_and(|extension| extension == "sh" || extension == "toml"));
    files.sort();
    let entry = |path: &PathBuf| {
        let name = path.strip_prefix("playbooks").expect("it was found there");
        format!("({name:?}, include_str!(concat!(env!(\"CARGO_MANIFEST_DIR\"), \"/playbooks/\", {name:?}))),\n")
    };
    let list = format!("&[\n{}]\n", files.iter().map(entry).collect::<String>());
    let out = PathBuf::from(std::env::var_os("OUT_DIR").expect("cargo sets it"));
    std::fs::write(out.join("playbook_parts.rs"), list).expect("cargo's folder can be written");
}
