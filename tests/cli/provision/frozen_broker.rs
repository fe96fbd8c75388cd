//! What is said while a broker is frozen, which keeps its connections and answers nobody.

use std::io::{BufRead as _, BufReader};
use std::process::Stdio;

use topology_tests::{binary, project};

#[test]
fn a_broker_that_does_not_answer_is_named_while_apply_waits_for_it() {
    let text = "topology: desk\nversion: 1\ntopics: { notes: { value: string, replication_factor: 1 } }\n";
    let folder = project::manifest(text);
    let home = folder.path().to_str().expect("temporary folders have plain names");
    let run =
        |words: &[&str]| binary::run_with(folder.path(), words, &[("XDG_STATE_HOME", home)]).expect_code(0).stdout;
    let servers = run(&["cluster", "up", "--detach", "--ephemeral", "--brokers", "1", "--port", "0"]);
    let servers = servers.trim();
    // The run is under way when the broker freezes. The first of the two requests validates the plan.
    run(&["cluster", "fault", "delay", "5s", "--api", "CreateTopics", "--times", "2"]);
    let mut apply = binary::command();
    apply.args(["apply", "--yes", "--bootstrap-servers", servers]).current_dir(folder.path());
    let mut apply = apply.stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().expect("the binary starts");
    let planned = BufReader::new(apply.stdout.take().expect("it is piped")).lines().map_while(Result::ok);
    assert!({ planned }.any(|line| line.contains("1 to add")), "a plan is shown");
    run(&["cluster", "fault", "freeze", "1"]);
    let said = BufReader::new(apply.stderr.take().expect("it is piped")).lines().map_while(Result::ok);
    let named = { said }.find(|line| line.contains("No response"));
    apply.kill().expect("it can be killed");
    apply.wait().expect("it has ended");
    run(&["cluster", "down"]);
    assert!(named.as_ref().is_some_and(|line| line.contains(servers) && line.contains("timed out")), "{named:?}");
}
