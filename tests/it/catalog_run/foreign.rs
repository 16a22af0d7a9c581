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

#[test]
fn the_record_is_not_written_through_a_link_beside_it() {
    for shell in shells() {
        let scripts = ScriptDir::new(shell);
        let precious = scripts.file("precious", "mine\n");
        let record = scripts.dir.join("owner");
        symlink(precious, scripts.dir.join("owner.new-n")).expect("a link");
        let write = with_library_functions(&format!("own_record {} n", record.display()).into());
        assert_eq!(scripts.run(&write.to_display()).code, 0);
        assert_eq!(scripts.read("precious"), "mine\n");
        assert!(scripts.read("owner").contains("node n\n"));
        assert_eq!(fs::symlink_metadata(record).expect("it was written").mode() & 0o170777, 0o100644);
    }
}

#[test]
fn the_old_version_of_a_copy_is_not_kept_behind_a_link() {
    let scripts = ScriptDir::new(shells()[0]);
    let (file, other) = (scripts.file("share/conf", "old\n"), scripts.file("etc/conf", "mine\n"));
    symlink(other.parent().expect("a folder"), scripts.dir.join("share/.hawiz-old")).expect("a link");
    let text =
        format!("state=$(copy_state {0}); base64 <{0} | copy_write {1} \"$state\"", other.display(), file.display());
    let ended = scripts.run(&with_library_functions(&text.into()).to_display());
    assert!(ended.code == 125 && ended.err.contains(".hawiz-old is a link"), "{ended:?}");
    assert_eq!((scripts.read("share/conf"), scripts.read("etc/conf")), ("old\n".into(), "mine\n".into()));
}

#[test]
fn a_link_of_another_user_to_a_file_that_is_not_theirs_is_refused() {
    let scripts = ScriptDir::with_stubs(shells()[0]);
    let precious = scripts.file("precious", "mine\n");
    symlink(&precious, scripts.dir.join("theirs")).expect("a link");
    symlink("theirs", scripts.dir.join("ours")).expect("a link");
    // Only root can give a link away.
    let stat = program_path("stat");
    scripts
        .add_stub("stat", &format!("case $* in '-c %u '*/theirs) echo 4002 ;; *) {} \"$@\" ;; esac", stat.display()));
    let add = recipe(&format!("line-in-file = {{ path = '{}/ours', line = 'x' }}", scripts.dir.display()));
    assert_eq!(scripts.run(&guard(&add)).code, 1);
    let ended = scripts.run(&add.run.to_display());
    assert!(ended.code == 125 && ended.err.contains("theirs is a link of user 4002"), "{ended:?}");
    assert_eq!(scripts.read("precious"), "mine\n");
}

#[test]
fn a_link_that_leads_nowhere_is_named() {
    let scripts = ScriptDir::new(shells()[0]);
    symlink("gone/stub.conf", scripts.dir.join("conf")).expect("a link");
    let add = recipe(&format!("line-in-file = {{ path = '{}/conf', line = 'x' }}", scripts.dir.display()));
    let ended = scripts.run(&guard(&add));
    assert!(ended.code == 4 && ended.out.contains("conf is a link to gone/stub.conf"), "{ended:?}");
}
