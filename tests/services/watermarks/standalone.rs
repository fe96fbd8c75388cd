//! Runs `SERVICE admin ...` with only the binary and its variables, and checks the settings that these commands see.

use std::process::Command;
use std::time::Duration;

use rdkafka::Offset;
use rdkafka::producer::{BaseRecord, Producer as _};
use serde_json::Value;
use topology_tests::{poll, project};

use super::{Project, producer};
use crate::admin::{self, Servers};
use crate::process::Service;

/// A generated binary with its cluster and variables, as a container would run it.
#[derive(Clone, Copy)]
struct Image<'a> {
    name: &'a str,
    cluster: &'a dyn Servers,
    variables: &'a [(&'a str, &'a str)],
}

impl Image<'_> {
    fn start(self, arguments: &str) -> Service {
        let mut command = Command::new(Project::shared().program.with_file_name(self.name));
        command.args(arguments.split_whitespace()).env_clear().current_dir("/");
        Service::start_command(&mut command, self.cluster, self.variables)
    }

    #[track_caller]
    fn expect(self, arguments: &str, code: i32, text: &str) -> String {
        let mut process = self.start(&format!("admin {arguments}"));
        let (found, output) = (process.wait_exit(), process.final_output());
        assert!(found == code && output.contains(text), "`{arguments}` exited with {found}:\n{output}");
        output
    }
}

pub(crate) fn an_aggregate_is_verified_and_rebuilt(cluster: &dyn Servers) {
    Project::shared().apply(cluster);
    let image = Image { name: "points", cluster, variables: &[("TOPOLOGY_SETTING_AWARD", "7")] };
    let instance = image.start("");
    instance.wait_ready();
    for key in ["ada", "ada", "bob"] {
        assert_eq!(instance.post(&format!("/commands?key={key}"), &"more".into()).0, 200);
    }
    poll::until("the events can be read", 60, || match admin::committed_pairs(cluster, "awards").len() {
        3 => Ok(()),
        count => Err(count.to_string()),
    });
    let address = instance.address().expect("the service listens");
    let same_container = Image { variables: &[("TOPOLOGY_HTTP_LISTEN", &address)], ..image };
    same_container.expect("verify", 0, "all 2 aggregates matches their 3 events");
    image.expect("history ada --limit=1", 0, "7 -> 14\n1 earlier events");
    image.expect("history --at 1h -- ada", 0, "no events");
    let lines = image.expect("history ada --at 1 --format json", 0, "");
    let states: Vec<_> = lines.lines().filter_map(|line| line.parse::<Value>().ok()?["state"].as_i64()).collect();
    assert_eq!(states, [7]);
    image.expect("replay", 2, "would execute every command again");
    image.expect("rebuild --dry-run", 2, "unexpected argument `--dry-run`");
    image.expect("history ada --at soon", 2, "`--at` takes");
    image.expect("verfy", 2, "unknown command");

    let changed = Image { variables: &[("TOPOLOGY_SETTING_INITIAL", "100")], ..image };
    changed.expect("rebuild", 3, "has active members: points-0 on 127.0.0.1");
    changed.expect("verify", 1, r#""ada": stored 14 (version 2), replayed 114 (version 2)"#);
    instance.stop();
    changed.expect("rebuild", 0, "rebuilt 2 aggregates from 3 events");
    changed.expect("verify", 0, "matches");
}

pub(crate) fn a_processor_is_replayed(cluster: &dyn Servers) {
    Project::shared().apply(cluster);
    let state = tempfile::tempdir().expect("a temporary directory can be created");
    let state = ("TOPOLOGY_STATE_DIR", &*state.path().to_string_lossy());
    let (image, producer) = (Image { name: "large-sales", cluster, variables: &[state] }, producer(cluster));
    let write = |partition, amount: i64| {
        let value = amount.to_be_bytes();
        producer
            .send(BaseRecord::to("amounts").partition(partition).key("ada").payload(&value))
            .expect("the queue has room");
        producer.flush(Duration::from_secs(30)).expect("the record is written");
    };
    let expect_total = |total: i64| {
        poll::until(&format!("the total is {total}"), 60, || match admin::committed_pairs(cluster, "totals").pop() {
            Some((_, value)) if value == total.to_be_bytes() => Ok(()),
            other => Err(format!("{other:?}")),
        });
    };
    for (partition, amount) in [(0, 1), (1, 50), (1, 200), (2, 300)] {
        write(partition, amount);
    }
    let instance = image.start("");
    expect_total(500);
    image.expect("verify", 2, "is not an aggregate");
    image.expect("replay --dry-run", 0, "totals: 1 rows, 0 changed");
    Image { variables: &[("TOPOLOGY_SETTING_LIMIT", "ten")], ..image }.expect("replay", 1, "expected an integer");

    let changed = Image { variables: &[state, ("TOPOLOGY_SETTING_LIMIT", "10")], ..image };
    admin::truncate(cluster, "amounts", 0, Offset::End);
    changed.expect("replay", 3, "the earliest records of `amounts` were deleted");
    changed.expect("replay --dry-run", 0, "totals: 1 rows, 1 changed");
    let mut replay = changed.start("admin replay --yes");
    replay.wait_for("stop these now, and start them again when this is done: large-sales-0", 1);
    expect_total(500);
    instance.stop();
    assert_eq!(replay.wait_exit(), 0, "{}", replay.output());
    expect_total(550);
    let _instance = changed.start("");
    write(2, 400);
    expect_total(950);
}

/// A service has only the `Write` ACL on its output, so its own principal may be unable to run a replay.
pub(crate) fn a_denied_read_is_an_error() {
    let cluster = admin::cluster_with(&[
        ("authorizer.class.name", "org.apache.kafka.metadata.authorizer.StandardAuthorizer"),
        ("allow.everyone.if.no.acl.found", "true"),
    ]);
    Project::shared().apply(&cluster);
    admin::write_keyed(&cluster, "totals", 0, "all", "12345678");
    let acl = "{ principal: 'User:*', allow: write, topic: totals }";
    let folder = project::manifest(&format!("topology: acls\nversion: 1\naccess: {{ acls: [{acl}] }}\n"));
    let apply = ["apply", "--yes", "--bootstrap-servers", &cluster.servers()];
    topology_tests::binary::run(folder.path(), &apply).expect_code(0);
    let variables = &[("TOPOLOGY_STATE_DIR", &*folder.path().to_string_lossy())];
    Image { name: "large-sales", cluster: &cluster, variables }.expect(
        "replay",
        3,
        "not authorized to read topic `totals`",
    );
}

pub(crate) fn a_consumer_does_not_start_in_place_of_an_admin_command() {
    let (cluster, mut command) =
        (admin::cluster(), Command::new(std::env::current_exe().expect("this binary has a path")));
    let role = [(crate::process::ROLE, "reader")];
    let mut reader = Service::start_command(command.args(["admin", "replay"]), &cluster, &role);
    assert_eq!(reader.wait_exit(), 1);
    reader.wait_for("does not support `admin replay`", 1);
}
