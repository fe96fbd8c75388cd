//! The story of a user: it comes, gets another password, may use only so much, and goes. It holds on every cluster with an
//! authorizer, the embedded one and Apache Kafka.

use std::fs;
use std::path::Path;

use crate::binary::{self, Outcome};
use crate::{poll, project};

/// What the manifest begins with; `access` follows.
const TOPICS: &str = r#"
topology: desk
version: 1
environments: { one: { cluster: { provider: external, bootstrap_servers: ["127.0.0.1:9"], brokers: 1 } } }
defaults: { topics: { replication_factor: 1 } }
topics: { eu-orders: { value: string }, us-orders: { value: string } }
producers: { shop: { topics: [eu-orders, us-orders] } }
"#;

/// Two passwords that nothing may show.
const PASSWORDS: [&str; 2] = ["first-of-them", "second of them, with blanks"];

/// A cluster, and what was said about it.
struct Desk<'a> {
    folder: &'a Path,
    open: &'a str,
    sasl: &'a str,
    said: String,
}

/// Lets a manifest have a user on a cluster: at `open` everybody may do everything, and at `sasl` clients log in.
pub fn come_and_go(open: &str, sasl: &str) {
    let folder = project::manifest(TOPICS);
    let mut desk = Desk { folder: folder.path(), open, sasl, said: String::new() };
    desk.declare("", "");
    let refused = desk.run(&["apply", "--yes"], None).expect_code(3).stderr;
    assert!(refused.contains("`analyst`") && refused.contains("DESK_PASSWORD"), "{refused}");
    desk.run(&["apply", "--yes"], Some(PASSWORDS[0])).expect_code(0);
    desk.run(&["plan", "--detailed-exitcode"], None).expect_code(0);
    poll::until("the first password", 20, || desk.log_in(PASSWORDS[0]));
    let who = |desk: &mut Desk<'_>, topic| desk.run(&["access", "who-can", "read", topic], None).expect_code(0).stdout;
    assert!(who(&mut desk, "eu-orders").contains("User:analyst  allowed"), "{}", desk.said);
    assert!(!who(&mut desk, "us-orders").contains("analyst"), "{}", desk.said);

    let topic = |name: &str| format!("{name}: {{ value: string, replication_factor: 1, retention: 1d }}");
    let declared = format!("topics: {{ {}, {} }}\naccess: {{}}\n", topic("eu-orders"), topic("letters"));
    let seen = desk.as_analyst(PASSWORDS[0], &declared, &["plan"]).expect_code(0).stdout;
    let rights = ["needs DescribeConfigs on these topics: eu-orders", "needs Describe on the cluster"];
    for text in rights
        .into_iter()
        .chain(["to see whether they exist: letters", "not authorized to read topic __topology_claims"])
    {
        assert!(seen.contains(text), "{text:?} is missing: {seen}");
    }

    let imported = desk.as_analyst(PASSWORDS[0], "", &["import", "found"]).expect_code(2).stderr;
    assert!(imported.contains("lacks DescribeConfigs on them: eu-orders"), "{imported}");

    desk.declare("iterations: 8192", "");
    let risk = desk.run(&["plan"], None).expect_code(0).stdout;
    assert!(risk.contains("with a password other than the one in variable DESK_PASSWORD"), "{risk}");

    desk.declare("revision: 2", "");
    desk.run(&["plan", "--detailed-exitcode"], None).expect_code(2);
    desk.run(&["apply", "--yes"], Some(PASSWORDS[1])).expect_code(0);
    poll::until("the new password", 20, || desk.log_in(PASSWORDS[1]));
    desk.log_in(PASSWORDS[0]).expect_err("the old password is refused");
    desk.run(&["plan", "--detailed-exitcode"], None).expect_code(0);
    desk.run(&["drift", "--detailed-exitcode"], None).expect_code(0);

    desk.declare("revision: 2", "{ user: analyst, consumer_byte_rate: 2MiB }");
    desk.run(&["apply", "--yes"], None).expect_code(0);
    desk.run(&["plan", "--detailed-exitcode"], None).expect_code(0);

    fs::write(desk.folder.join("topology.yaml"), TOPICS).expect("a temporary folder is writable");
    let left = desk.run(&["plan"], None).expect_code(0).stdout;
    assert!(left.contains("user analyst") && left.contains("quota of user analyst"), "{left}");
    desk.run(&["apply", "--yes", "--delete"], None).expect_code(0);
    poll::until("nobody logs in", 20, || match desk.log_in(PASSWORDS[1]) {
        Err(_) => Ok(()),
        Ok(()) => Err("analyst does".to_owned()),
    });
    desk.run(&["plan", "--delete", "--detailed-exitcode"], None).expect_code(0);
    for password in PASSWORDS {
        assert!(!desk.said.contains(password), "{}", desk.said);
    }
}

impl Desk<'_> {
    /// Declares the user with more keys, and another quota.
    fn declare(&self, keys: &str, quota: &str) {
        let access = format!(
            "access:\n  users: {{ analyst: {{ password: \"${{DESK_PASSWORD}}\", {keys} }} }}\n  quotas:\n    - {{ user: analyst, \
             client_id: \"*\", request_percentage: 50 }}\n    - {}\n  grants: [{{ principal: \"User:analyst\", read: \
             [\"eu-*\"] }}]\n",
            if quota.is_empty() {
                "{ user: analyst, consumer_byte_rate: 1MiB, producer_byte_rate: 1MiB }"
            } else {
                quota
            }
        );
        let text = format!("{TOPICS}{access}").replace(", }", " }");
        fs::write(self.folder.join("topology.yaml"), text).expect("a temporary folder is writable");
    }

    fn run(&mut self, words: &[&str], password: Option<&str>) -> Outcome {
        let variables: Vec<(&str, &str)> = password.map(|password| ("DESK_PASSWORD", password)).into_iter().collect();
        let outcome = binary::run_with(self.folder, &[words, &["--bootstrap-servers", self.open]].concat(), &variables);
        self.said += &outcome.transcript();
        outcome
    }

    /// Whether the user is let in with a password.
    fn log_in(&self, password: &str) -> Result<(), String> {
        let outcome = self.as_analyst(password, "", &["plan"]);
        if outcome.code == 0 { Ok(()) } else { Err(outcome.stderr) }
    }

    /// What the user gets to see of the cluster, by another manifest that declares these things.
    fn as_analyst(&self, password: &str, declared: &str, words: &[&str]) -> Outcome {
        let manifest = format!(
            "topology: door\nversion: 1\nenvironments: {{ one: {{ cluster: {{ provider: external, bootstrap_servers: [\"{}\"], \
             security: {{ protocol: sasl_plaintext, mechanism: scram-sha-512, username: analyst, password: \
             \"${{DOOR_PASSWORD}}\" }} }} }} }}\n{declared}",
            self.sasl
        );
        let door = project::manifest(&manifest);
        binary::run_with(door.path(), words, &[("DOOR_PASSWORD", password)])
    }
}
