//! Measures the restore of a store with ten million keys, from the changelog and from local files.

use std::fs;
use std::time::Duration;

use topology_bench::meter::Cost;
use topology_bench::node::Node;

use crate::job::MEMBERS;
use crate::runner::{self, Application, Peer, Service};

/// The service and its input topic.
pub(crate) const NAME: &str = "members";

/// Slightly longer than the session timeouts of both sides. An earlier restart would wait for the killed member's
/// session to expire.
pub(crate) const SESSION_EXPIRY: Duration = Duration::from_secs(12);

fn application(round: u32) -> Application {
    Application { job: NAME, guarantee: "exactly_once_v2", round }
}

pub(crate) fn start_peer(node: &Node, round: u32) -> Peer {
    Peer::start(node, application(round), &[NAME], MEMBERS)
}

/// Restarts Kafka Streams after a kill, and measures the restore of its table.
pub(crate) fn restart_peer(node: &Node, round: u32) -> Cost {
    std::thread::sleep(SESSION_EXPIRY);
    Peer::start_again(node, application(round), &[NAME], MEMBERS).restore_cost()
}

pub(crate) fn run(node: &Node) {
    println!("\n10 million keys                           ready after      MB | ratio");
    let state = node.folder().join("files");
    let with_state_dir = [("TOPOLOGY_STATE_FOLDER", state.as_path())];
    let first = Service::start_with(node, NAME, &with_state_dir);
    first.cost(MEMBERS);
    // The service writes its snapshot during shutdown.
    drop(first);
    let ours = [&[][..], &with_state_dir].map(|environment| {
        let service = Service::start_with(node, NAME, environment);
        runner::wait_ready(&service);
        service.cost_since_start()
    });
    start_peer(node, 0).wait_for("done");
    let from_disk = restart_peer(node, 0);
    fs::remove_dir_all(node.folder().join("state")).expect("the state directory of Kafka Streams exists");
    let theirs = [restart_peer(node, 0), from_disk];
    for ((name, ours), theirs) in ["from the changelog", "from local files"].into_iter().zip(ours).zip(theirs) {
        println!("{name:<40} {:>9.1} s {:>7.0}", ours.seconds, ours.peak_megabytes);
        println!(
            "{:<40} {:>9.1} s {:>7.0} | {:.1}",
            "  Kafka Streams",
            theirs.seconds,
            theirs.peak_megabytes,
            theirs.seconds / ours.seconds
        );
    }
}
