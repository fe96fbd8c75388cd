//! Runs `plan`, `apply` and `drift` as principals that are not super users.

use std::fs;
use std::time::{Duration, Instant};

use serde_json::Value;
use tempfile::TempDir;

use crate::binary::{self, Outcome, assert_contains};
use crate::{poll, project};

/// The users of the SASL listener. The password of each is its name and `-secret`.
pub const USERS: [&str; 2] = ["alice", "bob"];

/// The addresses of a cluster with one broker and an authorizer.
#[derive(Clone, Copy, Debug)]
pub struct Listeners<'a> {
    /// The listener whose clients are super users.
    pub admin: &'a str,
    /// The listener on which [`USERS`] authenticate with SASL/PLAIN.
    pub sasl: &'a str,
}

/// A manifest with an environment for the super user, `admin`, and one for each of [`USERS`].
#[derive(Debug)]
pub struct Manifest<'a> {
    folder: TempDir,
    name: &'a str,
    listeners: Listeners<'a>,
}

impl<'a> Manifest<'a> {
    /// A manifest with these sections.
    pub fn new(name: &'a str, listeners: Listeners<'a>, sections: &str) -> Self {
        let manifest = Self { folder: project::manifest(""), name, listeners };
        manifest.declare(sections);
        manifest
    }

    /// Replaces its sections.
    pub fn declare(&self, sections: &str) {
        let environment = |name: &str, servers: &str, security: &str| {
            let cluster = format!("{{ provider: external, bootstrap_servers: [\"{servers}\"], brokers: 1{security} }}");
            format!("  {name}: {{ cluster: {cluster}, registry: none }}\n")
        };
        let users = USERS.map(|user| {
            let login = format!("mechanism: plain, username: {user}, password: \"${{PASSWORD}}\"");
            environment(user, self.listeners.sasl, &format!(", security: {{ protocol: sasl_plaintext, {login} }}"))
        });
        let text = format!(
            "topology: {}\nversion: 1\nenvironments:\n{}{}defaults: {{ topics: {{ replication_factor: 1 }} }}\n{sections}",
            self.name,
            environment("admin", self.listeners.admin, ""),
            users.concat()
        );
        fs::write(self.folder.path().join("topology.yaml"), text).expect("the temporary directory is writable");
    }

    /// Runs a command line as a principal.
    pub fn run(&self, principal: &str, command: &str) -> Outcome {
        let arguments: Vec<&str> = command.split(' ').chain(["--env", principal]).collect();
        binary::run_with(self.folder.path(), &arguments, &[("PASSWORD", &format!("{principal}-secret"))])
    }

    /// Like [`run`](Self::run), and asserts the exit code and parts of the output. Returns the output.
    #[track_caller]
    pub fn expect(&self, principal: &str, command: &str, code: i32, expected: &[&str]) -> String {
        let output = self.run(principal, command).expect_code(code).transcript();
        assert_contains(&output, expected);
        output
    }

    /// Repeats a command until its output contains `expected`, because brokers lag slightly behind the controller.
    pub(crate) fn wait_for(&self, principal: &str, command: &str, expected: &str) {
        poll::until(expected, 90, || {
            let output = self.run(principal, command).transcript();
            if output.contains(expected) { Ok(()) } else { Err(output) }
        });
    }
}

/// The `access.acls` section with these entries.
pub fn acls(entries: &[&str]) -> String {
    format!(
        "access:\n  acls:\n{}",
        entries.iter().map(|entry| format!("    - {{ {entry} }}\n")).collect::<Vec<_>>().concat()
    )
}

/// Checks that the ACLs in the manual are sufficient for `alice` to plan and for `bob` to apply. Needs a cluster that
/// denies by default.
pub fn the_documented_acls_suffice(listeners: Listeners<'_>) {
    let page = fs::read_to_string(binary::repository().join("docs/reference/permissions.md"))
        .expect("the manual has the page");
    let listed =
        page.split("version: 2\n").nth(1).and_then(|rest| rest.split("```").next()).expect("the page has a manifest");
    let pipeline = Manifest::new("pipeline", listeners, &listed.replace("ci-plan", "alice").replace("ci-apply", "bob"));
    pipeline.expect("admin", "apply --yes", 0, &[]);

    let sections = |topic: &str| {
        format!(
            "topics: {{ {topic} }}\naccess:\n  grants: [{{ principal: \"User:bi\", read: [\"shop-*\"] }}]\n  \
             users: {{ bi: {{ password: \"${{PASSWORD}}\" }} }}\n  quotas: [{{ user: bi, consumer_byte_rate: 1MiB }}]\n"
        )
    };
    let shop = Manifest::new("shop", listeners, &sections("shop-orders: { value: string, retention: 1d }"));
    let planned = shop.expect("alice", "plan", 0, &["4 to add", "Not validated by the brokers", "shop-orders"]);
    assert!(!planned.contains("risk"), "{planned}");
    let applied = shop.expect("bob", "apply --yes", 0, &["4 of 4 steps done"]);
    assert!(!applied.contains("Not validated") && !applied.contains("cannot record"), "{applied}");
    shop.wait_for("alice", "drift", "No drift: 4 of 4");
    shop.expect("alice", "plan --detailed-exitcode", 0, &["No changes"]);
    shop.expect("alice", "runs", 0, &["4 of 4"]);

    shop.declare(&sections("shop-orders: { value: string, retention: 2d, partitions: 2 }"));
    shop.expect("bob", "apply --yes", 0, &["2 of 2 steps done"]);
    shop.expect("admin", "topic produce shop-orders one", 0, &[]);
    shop.declare(&sections("shop-sales: { value: string, retention: 2d, partitions: 2, was: shop-orders }"));
    shop.expect("alice", "plan", 0, &["copied from topic shop-orders"]);
    shop.expect("bob", "apply --yes", 0, &[]);
    shop.expect("alice", "plan --destroy --accept-loss shop-orders,shop-sales", 0, &["5 to destroy"]);
    shop.expect("bob", "destroy --yes --accept-loss shop-orders,shop-sales", 0, &["5 of 5 steps done"]);
    pipeline.expect("admin", "destroy --yes", 0, &[]);
}

/// Resources that a principal may not read are listed, and do not count as unchanged. Needs a cluster that denies by
/// default.
pub fn unreadable_resources_are_not_reported_as_unchanged(listeners: Listeners<'_>) {
    let sections = "topics: { loans: { value: string, retention: 1d }, rates: { value: string } }\naccess:\n  \
                    grants: [{ principal: \"User:audit\", read: [loans] }]\n  \
                    users: { audit: { password: \"${PASSWORD}\" } }\n  quotas: [{ user: audit, consumer_byte_rate: 1MiB }]\n";
    let bank = Manifest::new("bank", listeners, sections);
    bank.expect("admin", "apply --yes", 0, &[]);
    let entries = [
        "principal: \"User:alice\", allow: describe, topic: loans",
        "principal: \"User:alice\", allow: read, topic: __topology_claims",
        "principal: \"User:bob\", allow: [describe, describe_configs], topic: \"*\"",
    ];
    let viewers = Manifest::new("viewers", listeners, &acls(&entries));
    viewers.expect("admin", "apply --yes", 0, &[]);

    let unread = ["? topic loans", "? topic rates", "? user audit", "? quota of user audit", "Incomplete: 5 of 5"];
    let drift = bank.expect("alice", "drift --detailed-exitcode", 3, &unread);
    assert!(!drift.contains("No drift") && !drift.contains("- topic"), "{drift}");
    let drift: Value =
        serde_json::from_str(&bank.run("alice", "drift --format json").expect_code(3).stdout).expect("JSON");
    assert_eq!((drift["unreadable"].as_array().map(Vec::len), &drift["unchanged"]), (Some(5), &0.into()), "{drift}");

    let plan = bank.expect("alice", "plan", 0, &["whether they exist: rates", "on these topics: loans", "Incomplete"]);
    assert!(!plan.contains("+ topic") && !plan.contains("as declared"), "{plan}");
    bank.expect("alice", "plan --detailed-exitcode", 3, &["Incomplete"]);
    bank.expect("alice", "apply --yes", 3, &["incomplete"]);
    bank.expect("alice", "plan --destroy", 0, &["whether they exist: rates", "on the cluster to list"]);

    // Describe without Read on the ownership records is detected at once, not after the timeout of 20 seconds.
    for (command, code) in [("plan", 0), ("drift", 3), ("runs", 3)] {
        let start = Instant::now();
        bank.expect("bob", command, code, &["not authorized to read topic __topology_claims"]);
        assert!(start.elapsed() < Duration::from_secs(19), "{command}: {:?}", start.elapsed());
    }

    let sections = acls(&["principal: \"User:alice\", allow: [describe, describe_configs], topic: loans"]);
    let auditors = Manifest::new("auditors", listeners, &sections);
    auditors.expect("admin", "apply --yes", 0, &[]);
    bank.wait_for("alice", "drift", "? topic loans\n    not compared: its ACLs");
    auditors.expect("admin", "destroy --yes", 0, &[]);
    viewers.expect("admin", "destroy --yes", 0, &[]);
}

/// `destroy` completes even if the manifest declares the ACLs of the principal that runs it. The ACLs that this
/// principal could not restore are kept. Needs a cluster that denies by default.
pub fn a_principal_does_not_lock_itself_out(listeners: Listeners<'_>) {
    let entries = [
        "principal: \"User:bob\", allow: all, cluster: true",
        "principal: \"User:bob\", allow: [read, write], topic: __topology_claims",
        "principal: \"User:bob\", allow: all, topic: deploys",
    ];
    let ops =
        Manifest::new("ops", listeners, &format!("topics: {{ deploys: {{ value: string }} }}\n{}", acls(&entries)));
    ops.expect("admin", "apply --yes", 0, &[]);
    let expected =
        ["`User:bob`, which runs this command, loses its own access", "would lock itself out", "2 of 2 steps done"];
    ops.expect("bob", "destroy --yes", 0, &expected);
    ops.expect("admin", "destroy --yes", 0, &["3 of 3 steps done"]);
}

/// Creating the first ACL on a resource is a risk, and so is deleting the last. Needs
/// `allow.everyone.if.no.acl.found=true`.
pub fn the_first_acl_closes_a_resource(listeners: Listeners<'_>) {
    let sections = |readers: &[&str]| {
        let grants: Vec<String> =
            readers.iter().map(|it| format!("{{ principal: \"User:{it}\", read: [fares] }}")).collect();
        format!("topics: {{ fares: {{ value: string }} }}\naccess: {{ grants: [{}] }}\n", grants.join(", "))
    };
    let taxi = Manifest::new("taxi", listeners, &sections(&["bi"]));
    let risks = ["first ACL on topic `fares`", "`User:alice`, which runs this command, loses its own access"];
    taxi.expect("alice", "apply --yes", 0, &risks);
    taxi.expect("alice", "drift", 3, &["? topic fares"]);
    taxi.expect("alice", "plan --detailed-exitcode", 3, &["whether they exist: fares"]);

    taxi.declare(&sections(&["bi", "audit"]));
    let second = taxi.expect("admin", "plan", 0, &["1 to add"]);
    assert!(!second.contains("risk"), "{second}");
    taxi.declare(&sections(&[]));
    taxi.expect("alice", "apply --yes --delete", 3, &["No ACL remains on topic `fares`", "`User:bi` are locked out"]);
    taxi.expect("alice", "plan --detailed-exitcode", 0, &["No changes"]);
}

/// A change that the brokers would reject blocks the whole plan, and validating it does not change the cluster.
pub fn the_brokers_validate_the_plan(listeners: Listeners<'_>) {
    let topics = |config: &str| {
        format!("topics: {{ tickets: {{ value: string }}, archive: {{ value: string, config: {{ {config} }} }} }}\n")
    };
    let tiered = topics("remote.storage.enable: true");
    let desk = Manifest::new("desk", listeners, &tiered);
    desk.expect("admin", "plan", 1, &["the brokers refuse to create topic `archive`", "Tiered Storage"]);
    desk.expect("admin", "apply --yes", 1, &[]);
    desk.declare(&topics(""));
    desk.expect("admin", "apply --yes", 0, &["2 of 2 steps done"]);
    desk.declare(&tiered);
    desk.expect("admin", "plan", 1, &["the brokers refuse to change the configuration of topic `archive`"]);
    desk.declare(&topics("segment.ms: 1h").replace("string }", "string, partitions: 2 }"));
    for _ in 0..2 {
        desk.expect("admin", "plan", 0, &["2 to change"]);
    }
}
