//! Operations do not take processes and links of others for the node's own.

use super::*;

#[test]
fn a_zombie_is_no_process() {
    let scripts = ScriptDir::new(shells()[0]);
    let name = format!("z{}", std::process::id());
    symlink(program_path("sh"), scripts.dir.join(&name)).expect("a link");
    let mut program = Command::new(scripts.dir.join(&name));
    let mut child = program.args(["-c", "read x"]).stdin(std::process::Stdio::piped()).spawn().expect("it starts");
    let check = check_text(&format!("process = {{ name = '{name}' }}"));
    let status = format!("/proc/{}/status", child.id());
    let wait_for = |text: &str| {
        while !fs::read_to_string(&status).expect("it is our child").contains(text) {
            std::thread::sleep(std::time::Duration::from_millis(10));
        }
    };
    wait_for(&name);
    assert_eq!(scripts.run(&check).code, 0);
    child.kill().expect("it is our child");
    wait_for("(zombie)");
    assert_eq!(scripts.run(&check).code, 1);
    child.wait().expect("it is our child");
}
