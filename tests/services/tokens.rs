//! `/state` and `/commands` with `TOPOLOGY_HTTP_TOKEN`.

use std::time::Instant;

use topology_tests::{binary, poll};

use crate::accounts::{KEY_OF_EACH_PARTITION, create_topics};
use crate::admin;
use crate::process::Service;

const TOKEN: &str = "TOPOLOGY_HTTP_TOKEN";
const OLD: &str = "old-token-0123456789";
const NEW: &str = "new-token-0123456789";

/// The two instances are halfway through a token rotation, and forward requests to each other.
pub(crate) fn state_and_commands_need_the_token() {
    let cluster = admin::cluster();
    create_topics(&cluster);
    let mut empty = Service::start("account", &cluster, &[(TOKEN, "")]);
    assert_eq!(empty.wait_exit(), 1);
    let start = |instance, tokens: [&str; 2]| {
        Service::start("account", &cluster, &[("TOPOLOGY_INSTANCE", instance), (TOKEN, &tokens.join(","))])
    };
    let instances = [start("0", [OLD, NEW]), start("1", [NEW, OLD])];
    for instance in &instances {
        instance.wait_for("owns account-commands", 1);
        instance.wait_ready();
    }
    let address = instances[0].address().expect("the service listens");
    let send = |key: &str, token: &str| {
        let request = ureq::post(format!("http://{address}/commands?key={key}&id=once"));
        request.header("Authorization", format!("Bearer {token}")).send_json("deposit 1").map(drop)
    };
    assert_eq!(instances[0].post("/commands?key=ada", &"deposit 1".into()).0, 401);
    for wrong in ["", &OLD[..16], "bad-token-0123456789"] {
        assert!(matches!(send("ada", wrong), Err(ureq::Error::StatusCode(401))), "{wrong}");
    }
    assert!(admin::committed_values(&cluster, "account-commands").is_empty());
    for key in KEY_OF_EACH_PARTITION {
        poll::until("the command is accepted", 60, || send(key, NEW).map_err(|error| error.to_string()));
    }

    let folder = tempfile::tempdir().expect("a temporary directory can be created");
    let query = |token| binary::run_with(folder.path(), &["query", "account", "--at", &address], &[(TOKEN, token)]);
    assert!(query("").expect_code(3).stderr.contains("set TOPOLOGY_HTTP_TOKEN"));
    poll::until("both instances answer", 60, || match query(OLD) {
        outcome if outcome.code == 0 => Ok(()),
        outcome => Err(outcome.transcript()),
    });
    Service::start("caller", &cluster, &[(TOKEN, OLD)]).wait_for("deposited 1", 1);
    let start = Instant::now();
    Service::start("caller", &cluster, &[]).wait_for("is missing or wrong; set TOPOLOGY_HTTP_TOKEN", 1);
    assert!(start.elapsed().as_secs() < 25, "a refused token is not retried for 30 s");
    let metrics = instances[0].get("/metrics").expect("metrics need no token");
    assert!(metrics.contains(r#"topology_service_ready{topology="tests",name="account"} 1"#), "{metrics}");
    assert!(instances.iter().all(|instance| !instance.output().contains("token-0123")));
}
