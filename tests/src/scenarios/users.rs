//! Creates a SCRAM user, changes its password and quotas, and deletes it. Needs a cluster with an authorizer.

use std::fs;
use std::path::Path;

use crate::binary::{self, Outcome};
use crate::{poll, project};

/// The start of the manifest, to which `access` is appended.
const TOPICS: &str = r#"
topology: desk
version: 1
environments: { one: { cluster: { provider: external, bootstrap_servers: ["127.0.0.1:9"], brokers: 1 } } }
defaults: { topics: { replication_factor: 1 } }
topics: { eu-orders: { value: string }, us-orders: { value: string } }
producers: { shop: { topics: [eu-orders, us-orders] } }
"#;

/// These passwords must appear in no output.
const PASSWORDS: [&str; 2] = ["first-of-them", "second of them, with blanks"];

/// The project that declares the user, the listeners of its cluster, and the output of all commands so far.
struct UserProject<'a> {
    folder: &'a Path,
    open: &'a str,
    sasl: &'a str,
    output: String,
}

/// Takes a user through its life cycle. Clients of `open` may do everything, and clients of `sasl` must log in.
pub fn a_user_is_created_changed_and_deleted(open: &str, sasl: &str) {
    let folder = project::manifest(TOPICS);
    let mut desk = UserProject { folder: folder.path(), open, sasl, output: String::new() };
    desk.declare("", "");
    let refused = desk.run(&["apply", "--yes"], None).expect_code(3).stderr;
    assert!(refused.contains("`analyst`") && refused.contains("DESK_PASSWORD"), "{refused}");
    desk.run(&["apply", "--yes"], Some(PASSWORDS[0])).expect_code(0);
    desk.run(&["plan", "--detailed-exitcode"], None).expect_code(0);
    poll::until("the first password", 90, || desk.log_in(PASSWORDS[0]));
    let who =
        |desk: &mut UserProject<'_>, topic| desk.run(&["access", "who-can", "read", topic], None).expect_code(0).stdout;
    assert!(who(&mut desk, "eu-orders").contains("User:analyst  allowed"), "{}", desk.output);
    assert!(!who(&mut desk, "us-orders").contains("analyst"), "{}", desk.output);

    let topic = |name: &str| format!("{name}: {{ value: string, replication_factor: 1, retention: 1d }}");
    let declared = format!("topics: {{ {}, {} }}\naccess: {{}}\n", topic("eu-orders"), topic("letters"));
    let seen = desk.as_analyst(PASSWORDS[0], &declared, &["plan"]).expect_code(0).stdout;
    let missing_acls = ["needs DescribeConfigs on these topics: eu-orders", "needs Describe on the cluster"];
    for text in missing_acls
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
    poll::until("the new password", 90, || desk.log_in(PASSWORDS[1]));
    desk.log_in(PASSWORDS[0]).expect_err("the old password is refused");
    desk.run(&["plan", "--detailed-exitcode"], None).expect_code(0);
    desk.run(&["drift", "--detailed-exitcode"], None).expect_code(0);

    desk.declare("revision: 2", "{ user: analyst, consumer_byte_rate: 2MiB }");
    desk.run(&["apply", "--yes"], None).expect_code(0);
    desk.run(&["plan", "--detailed-exitcode"], None).expect_code(0);

    fs::write(desk.folder.join("topology.yaml"), TOPICS).expect("the temporary directory is writable");
    let left = desk.run(&["plan"], None).expect_code(0).stdout;
    assert!(left.contains("user analyst") && left.contains("quota of user analyst"), "{left}");
    desk.run(&["apply", "--yes", "--delete"], None).expect_code(0);
    poll::until("the user cannot log in", 90, || match desk.log_in(PASSWORDS[1]) {
        Err(_) => Ok(()),
        Ok(()) => Err("the login still succeeds".to_owned()),
    });
    desk.run(&["plan", "--delete", "--detailed-exitcode"], None).expect_code(0);
    for password in PASSWORDS {
        assert!(!desk.output.contains(password), "{}", desk.output);
    }
}

impl UserProject<'_> {
    /// Declares the user with additional keys. A `quota` that is not empty replaces the default one.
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
        fs::write(self.folder.join("topology.yaml"), text).expect("the temporary directory is writable");
    }

    fn run(&mut self, arguments: &[&str], password: Option<&str>) -> Outcome {
        let variables: Vec<(&str, &str)> = password.map(|password| ("DESK_PASSWORD", password)).into_iter().collect();
        let outcome =
            binary::run_with(self.folder, &[arguments, &["--bootstrap-servers", self.open]].concat(), &variables);
        self.output += &outcome.transcript();
        outcome
    }

    /// Succeeds if the user can authenticate with this password.
    fn log_in(&self, password: &str) -> Result<(), String> {
        let outcome = self.as_analyst(password, "", &["plan"]);
        if outcome.code == 0 { Ok(()) } else { Err(outcome.stderr) }
    }

    /// Runs a command as the user, on another manifest that has the sections `declared`.
    fn as_analyst(&self, password: &str, declared: &str, arguments: &[&str]) -> Outcome {
        let manifest = format!(
            "topology: door\nversion: 1\nenvironments: {{ one: {{ cluster: {{ provider: external, bootstrap_servers: [\"{}\"], \
             security: {{ protocol: sasl_plaintext, mechanism: scram-sha-512, username: analyst, password: \
             \"${{DOOR_PASSWORD}}\" }} }} }} }}\n{declared}",
            self.sasl
        );
        let project = project::manifest(&manifest);
        binary::run_with(project.path(), arguments, &[("DOOR_PASSWORD", password)])
    }
}
