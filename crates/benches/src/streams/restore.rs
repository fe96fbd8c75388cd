//! How long a store of ten million keys takes to come back, from Kafka and from the machine's own disk.

use std::fs;
use std::time::Duration;

use topology_bench::meter::Cost;
use topology_bench::node::Node;

use crate::job::MEMBERS;
use crate::side::{self, Application, Peer, Service};

/// The service and its input topic.
pub(crate) const NAME: &str = "members";

/// A little more than the session timeouts of both sides. Until then, a restart would wait for the member that was killed.
pub(crate) const SESSION: Duration = Duration::from_secs(12);

fn application(round: u32) -> Application {
    Application { job: NAME, guarantee: "exactly_once_v2", round }
}

/// Starts Kafka Streams on the table.
pub(crate) fn start_peer(node: &Node, round: u32) -> Peer {
    Peer::start(node, application(round), &[NAME], MEMBERS)
}

/// What Kafka Streams needs to restore the table after it was killed.
pub(crate) fn restart_peer(node: &Node, round: u32) -> Cost {
    std::thread::sleep(SESSION);
    Peer::start_again(node, application(round), &[NAME], MEMBERS).cost_of_state()
}

pub(crate) fn run(node: &Node) {
    println!("\n10 million keys                           ready after      MB | times");
    let state = node.folder().join("files");
    let keep = [("TOPOLOGY_STATE_FOLDER", state.as_path())];
    let first = Service::start_with(node, NAME, &keep);
    first.cost(MEMBERS);
    // It writes its files when it ends.
    drop(first);
    let ours = [&[][..], &keep].map(|environment| {
        let service = Service::start_with(node, NAME, environment);
        side::ready(&service);
        service.so_far()
    });
    start_peer(node, 0).wait_for("done");
    let from_disk = restart_peer(node, 0);
    fs::remove_dir_all(node.folder().join("state")).expect("Kafka Streams has kept its state there");
    let theirs = [restart_peer(node, 0), from_disk];
    for ((name, ours), theirs) in ["from Kafka", "from the disk"].into_iter().zip(ours).zip(theirs) {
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
