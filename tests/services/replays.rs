//! A replay rebuilds a processor's state in a separate process. It replaces the state once the CLI confirms, and
//! changes nothing if the CLI has gone.

use std::io::{BufRead as _, BufReader, Lines, Write as _};
use std::process::{Child, ChildStdin, ChildStdout, Command, Stdio};

use serde_json::{Value, json};
use tempfile::TempDir;

use crate::admin::{self, Servers};
use crate::counts::{BY_CUSTOMER, CUSTOMERS};
use crate::process::ROLE;

const CHANGELOG: &str = "counters-orders-changelog";

/// A replay process that waits for confirmation to replace the state. It is killed on drop.
struct Replay {
    child: Child,
    stdin: Option<ChildStdin>,
    replies: Lines<BufReader<ChildStdout>>,
    _folder: TempDir,
}

impl Replay {
    fn start(cluster: &dyn Servers) -> Self {
        let folder = tempfile::tempdir().expect("a temporary directory can be created");
        let mut command = Command::new(std::env::current_exe().expect("this binary has a path"));
        command.env(ROLE, "counter").env("TOPOLOGY_BOOTSTRAP_SERVERS", cluster.servers());
        command.env("TOPOLOGY_REPLAY", json!({ "tables": ["counts"], "swap": true }).to_string());
        command.env("TOPOLOGY_STATE_FOLDER", folder.path()).env("TOPOLOGY_LOG", "warn");
        let mut child = command.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().expect("this binary starts");
        let (stdin, stdout) = (child.stdin.take(), child.stdout.take().expect("stdout is piped"));
        let mut replay = Self { child, stdin, replies: BufReader::new(stdout).lines(), _folder: folder };
        while replay.next_reply()["ready"] != true {}
        replay
    }

    fn next_reply(&mut self) -> Value {
        let line = self.replies.next().expect("another reply follows").expect("stdout can be read");
        serde_json::from_str(&line).expect("the output is JSON")
    }
}

impl Drop for Replay {
    fn drop(&mut self) {
        self.child.kill().ok();
        self.child.wait().ok();
    }
}

pub(crate) fn a_replay_replaces_state_only_after_confirmation() {
    let cluster = admin::cluster();
    admin::create_all(&cluster, &["orders", BY_CUSTOMER.name()], 2, &[]);
    admin::create_all(
        &cluster,
        &["rates", "counts", "counters-rates-changelog", CHANGELOG],
        2,
        &[("cleanup.policy", "compact")],
    );
    let orders: Vec<String> = (0..10 * CUSTOMERS).map(|number| number.to_string()).collect();
    admin::write(&cluster, "orders", 0, &orders);
    let is_row = |(key, _): &(Vec<u8>, Vec<u8>)| !key.starts_with(b"\xff\xfftopology-");
    let rows = || {
        [CHANGELOG, "counts"].map(|topic| admin::committed_pairs(&cluster, topic).into_iter().filter(is_row).count())
    };

    let mut replay = Replay::start(&cluster);
    drop(replay.stdin.take());
    replay.child.wait().expect("the process exits");
    assert_eq!(rows(), [0, 0]);

    let mut replay = Replay::start(&cluster);
    replay.stdin.as_mut().expect("stdin is piped").write_all(b"go\n").expect("the process reads its stdin");
    let customers = usize::try_from(CUSTOMERS).expect("the count fits");
    assert_eq!(replay.next_reply()["replaced"], 2 * customers);
    assert_eq!(rows(), [customers; 2]);
}

pub(crate) fn an_admin_error_is_a_reply_only_if_the_cli_accepts_one() {
    let cluster = admin::cluster();
    let run = |request: Value| {
        let mut command = Command::new(std::env::current_exe().expect("this binary has a path"));
        command.env(ROLE, "counter").env("TOPOLOGY_BOOTSTRAP_SERVERS", cluster.servers());
        let output = command.env("TOPOLOGY_HISTORY", request.to_string()).output().expect("this binary starts");
        assert_eq!(output.status.code(), Some(1));
        [output.stdout, output.stderr].map(|bytes| String::from_utf8_lossy(&bytes).into_owned())
    };
    let [stdout, stderr] = run(json!({ "verify": true, "status_replies": true }));
    let reply: Value = serde_json::from_str(&stdout).expect("the output is JSON");
    assert!(reply["error"].as_str().is_some_and(|error| error.ends_with("is not an aggregate")), "{reply}");
    assert!(reply["help"].is_string() && !stderr.contains("is not an aggregate"), "{reply}\n{stderr}");

    let [stdout, stderr] = run(json!({ "verify": true }));
    assert!(stdout.is_empty() && stderr.contains("is not an aggregate\n  help: "), "{stdout}\n{stderr}");

    let [_, stderr] = run(json!({ "unknown": true }));
    assert!(stderr.contains("does not support the request in TOPOLOGY_HISTORY"), "{stderr}");
}
