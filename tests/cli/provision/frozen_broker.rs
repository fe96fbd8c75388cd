//! Checks the progress messages while a broker is frozen: it keeps its connections open but sends no responses.

use std::io::{BufRead as _, BufReader};
use std::process::Stdio;

use topology_tests::{binary, project};

#[test]
fn apply_names_an_unresponsive_broker_while_it_waits() {
    let text = "topology: desk\nversion: 1\ntopics: { notes: { value: string, replication_factor: 1 } }\n";
    let folder = project::manifest(text);
    let home = folder.path().to_str().expect("the path is UTF-8");
    let run = |args: &[&str]| binary::run_with(folder.path(), args, &[("XDG_STATE_HOME", home)]).expect_code(0).stdout;
    let servers = run(&["cluster", "up", "--detach", "--ephemeral", "--brokers", "1", "--port", "0"]);
    let servers = servers.trim();
    // The delay ensures that `apply` is still running when the broker freezes. The first of the two requests validates
    // the plan.
    run(&["cluster", "fault", "delay", "5s", "--api", "CreateTopics", "--times", "2"]);
    let mut apply = binary::command();
    apply.args(["apply", "--yes", "--bootstrap-servers", servers]).current_dir(folder.path());
    let mut apply = apply.stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().expect("the binary starts");
    let stdout = BufReader::new(apply.stdout.take().expect("the stream is piped")).lines().map_while(Result::ok);
    assert!({ stdout }.any(|line| line.contains("1 to add")), "a plan is shown");
    run(&["cluster", "fault", "freeze", "1"]);
    let stderr = BufReader::new(apply.stderr.take().expect("the stream is piped")).lines().map_while(Result::ok);
    let warning = { stderr }.find(|line| line.contains("No response"));
    apply.kill().expect("the process can be killed");
    apply.wait().expect("the process exits");
    run(&["cluster", "down"]);
    assert!(warning.as_ref().is_some_and(|line| line.contains(servers) && line.contains("timed out")), "{warning:?}");
}
