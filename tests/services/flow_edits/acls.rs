//! Edits on a cluster where each service has only its derived ACLs, and cannot read the changelogs of the others.

use std::fs;
use std::process::Command;

use broker::{Cluster, Listener, Protocol};
use topology_tests::binary::{self, Outcome};

use super::{ALLOW, COPY, COUNT, Declaration, HOLD, Remedy, Shop, processor, with};
use crate::admin::{self, Servers as _};
use crate::process::Service;

pub(super) const LISTENER: &str = "SASL_PLAINTEXT";
/// The principal `ci` may not read changelogs.
pub(super) const ACCESS: &str = "\
access:
  acls:
    - { principal: 'User:ci', allow: [describe, describe_configs], cluster: true }
    - { principal: 'User:ci', allow: [describe, describe_configs], topic: '*' }
    - { principal: 'User:ci', allow: read, topic: [__topology_claims, a, b] }
    - { principal: 'User:ci', allow: read, group: '*' }
";
const PASSWORD: &str = "secret";

pub(super) fn cluster() -> Cluster {
    let builder = Cluster::builder()
        .brokers(1)
        .listener(Listener::new(Protocol::Plaintext))
        .listener(Listener::new(Protocol::SaslPlaintext))
        .config("authorizer.class.name", "org.apache.kafka.metadata.authorizer.StandardAuthorizer")
        .config("super.users", "User:ANONYMOUS")
        .config("group.initial.rebalance.delay.ms", "0");
    let users = ["ci", "shop-p", "shop-q", "shop-r"].into_iter();
    let builder = users.fold(builder, |builder, name| builder.user(name, PASSWORD));
    builder.start().expect("a cluster starts")
}

impl Shop {
    fn with_acls(processors: &[Declaration]) -> Self {
        Self::on(cluster(), processors)
    }

    pub(super) fn start_with_login(&self, name: &str, command: &mut Command, variables: &[(&str, &str)]) -> Service {
        let user = format!("shop-{name}");
        let login = [
            ("TOPOLOGY_SECURITY_PROTOCOL", "sasl_plaintext"),
            ("TOPOLOGY_SASL_MECHANISM", "PLAIN"),
            ("TOPOLOGY_SASL_USERNAME", &user),
            ("TOPOLOGY_SASL_PASSWORD", PASSWORD),
        ];
        Service::start_command(command, &self.cluster.bootstrap_servers_of(LISTENER), &[variables, &login].concat())
    }

    /// Changes the manifest so that commands log in as `ci`, and runs one.
    fn run_as_ci(&self, arguments: &[&str]) -> Outcome {
        let path = self.folder.path().join("topology.yaml");
        let login = "security: { protocol: sasl_plaintext, mechanism: plain, username: ci, password: '${PASSWORD}' }";
        let manifest = fs::read_to_string(&path).expect("the manifest is readable").replace(
            &format!("{}\"]", self.cluster.servers()),
            &format!("{}\"], {login}", self.cluster.bootstrap_servers_of(LISTENER)),
        );
        fs::write(path, manifest).expect("the manifest is writable");
        binary::run_with(self.folder.path(), arguments, &[("PASSWORD", PASSWORD)])
    }
}

pub(crate) fn apply_marks_the_conflicts_that_acls_hide() {
    let (copier, count) = (processor("q", "a", COPY, "y"), processor("p", "y", COUNT, "rows"));
    let shop = Shop::with_acls(&[copier.clone(), count.clone()]);

    // An added path only needs the store to be deployed first. A mark needs an inactive group.
    let merged =
        [with(copier.clone(), "      more: { source: b }\n      also: { from: more, sink: y }\n"), count.clone()];
    let running = shop.start("q", &[]);
    running.wait_ready();
    shop.declare(&merged, ALLOW);
    binary::assert_contains(&shop.run(&["apply", "--yes"]).expect_code(3).stderr, &["it has members"]);
    running.stop();
    shop.declare(&merged, "");
    binary::assert_contains(&shop.run(&["apply", "--yes"]).expect_code(1).stderr, &["must not start yet"]);
    shop.process_record("p");
    shop.run(&["plan"]).expect_code(0);

    let copier = with(copier, "    group: fresh\n");
    let new = [copier.clone(), count];
    shop.declare(&new, "");
    shop.process_record("p");
    shop.expect_migration(&new, ("q", "stage `middle` of `p` already includes"), &Remedy::Skip("a"));

    // The replay reads its source to the end, although the mark is at the first offset.
    let renamed = [copier, with(processor("r", "y", COUNT, "rows"), "    start: latest\n")];
    let written = admin::committed_pairs(&shop.cluster, "rows").len();
    shop.expect_refusal(&renamed, ("r", "takes over a sink of group `shop-p`"), &Remedy::Replay);
    assert_eq!(admin::committed_pairs(&shop.cluster, "rows").len(), written + 1);
}

pub(crate) fn a_refused_edit_gets_its_topics_before_the_remedy_and_its_acls_after_it() {
    let shop = Shop::with_acls(&[processor("p", "a", HOLD, "x")]);
    let (name, count) = processor("p", "b", COUNT, "x");
    shop.declare(&[(name, count.replace("middle", "count"))], "");
    let apply = |options: &[&str]| shop.run(&[&["apply", "--yes"], options].concat());
    let help = apply(&[]).expect_code(1).stderr.split_whitespace().collect::<Vec<_>>().join(" ");
    binary::assert_contains(&help, &["topology apply --target 'topic:*'", "topology processors reset p"]);
    assert!(!help.contains("allow"), "{help}");
    apply(&["--target", "topic:*"]).expect_code(0);
    for options in [&[][..], &["--target", "acl:*"], &["--target", "topic:*", "--delete"]] {
        binary::assert_contains(&apply(options).expect_code(1).stderr, &["would lose results"]);
    }
    shop.run(&["processors", "reset", "p", "--yes"]).expect_code(0);
    apply(&[]).expect_code(0);
    shop.process_record("p");
    assert_eq!(shop.last_count(), 1);
}

pub(crate) fn a_plan_without_read_refuses_only_a_path_with_records() {
    let old = [processor("q", "a", COPY, "y"), processor("p", "y", COUNT, "x")];
    let shop = Shop::with_acls(&old);
    let added = [&old[..], &[processor("r", "b", COPY, "y")]].concat();
    shop.declare(&added, "");
    shop.run_as_ci(&["plan"]).expect_code(0);
    shop.write("b", 1);
    binary::assert_contains(&shop.run_as_ci(&["plan"]).expect_code(1).stderr, &["starts to read `b`"]);
    let reset = |name| shop.run_as_ci(&["offsets", "reset", name, "--to", "earliest"]);
    binary::assert_contains(&reset("r").expect_code(3).stderr, &["rollback", "Read"]);
    shop.declare(&added, ALLOW);
    assert!(reset("r").expect_code(0).stderr.contains("rollback"));
    shop.declare(&added, "");
    reset("q").expect_code(0);
    shop.run_as_ci(&["plan"]).expect_code(0);
    shop.declare(&[old[0].clone(), processor("r", "a", COPY, "x")], "");
    shop.expire_offsets("shop-r");
    binary::assert_contains(&shop.run_as_ci(&["plan"]).expect_code(1).stderr, &["starts to write `x`"]);
    // The offsets of a stateful processor show that its sink is new.
    admin::create(&shop.cluster, "shop-gone-middle-changelog", 1, &[]);
    shop.write("shop-gone-middle-changelog", 1);
    shop.write("z", 1);
    shop.declare(&old, "");
    shop.run_as_ci(&["plan"]).expect_code(0);
    shop.declare(&[old[0].clone(), processor("p", "y", COUNT, "z")], "");
    binary::assert_contains(&shop.run_as_ci(&["plan"]).expect_code(1).stderr, &["starts to write `z`"]);

    // Without `access`, the ACLs are no proof that `apply` has checked a path.
    let waits = |processors: &[Declaration], reason: &str, remedy: &[&str]| {
        shop.declare(processors, "");
        let path = shop.folder.path().join("topology.yaml");
        let manifest = fs::read_to_string(&path).expect("the manifest is readable");
        fs::write(path, manifest.replace(ACCESS, "")).expect("the manifest is writable");
        shop.run(&["generate"]).expect_code(0);
        shop.expire_offsets("shop-q");
        let waiting = shop.start("q", &[]);
        waiting.wait_for(reason, 1);
        shop.run(remedy).expect_code(0);
        waiting.wait_ready();
        waiting.stop();
    };
    waits(&old, "grant it Read on that changelog", &["migrate", "q", "--yes"]);
    waits(&old[..1], "it starts to write `y`", &["migrate", "q", "--yes"]);
    // The remedies of release 0.2.0 still work.
    waits(&old, "grant it Read on that changelog", &["offsets", "reset", "q", "--topic", "a", "--to", "+0"]);
    waits(&old[..1], "it starts to write `y`", &["processors", "reset", "q", "--to", "+0", "--yes"]);
}
