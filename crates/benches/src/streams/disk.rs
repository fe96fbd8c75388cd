//! Stores on disk with ten million keys each, under the default memory budget: filling them, and restarting after `kill -9`.

use topology_bench::meter::Cost;
use topology_bench::node::Node;

use crate::job::MEMBERS;
use crate::restore::{self, SESSION};
use crate::side::{self, Service};

pub(crate) const SERVICES: [&str; 4] = ["disk-table", "disk-windows", "disk-dedupe", "disk-join"];

pub(crate) fn run(node: &Node, has_peer: bool) {
    println!("\n10 million keys on disk                     k/s   CPU s/M     MB | after kill -9: ready     MB");
    let state = node.folder().join("disk");
    let environment = [("TOPOLOGY_STATE_DIR", state.as_path())];
    for job in SERVICES {
        let service = Service::start_with(node, job, &environment);
        let filling = service.cost(MEMBERS);
        service.kill();
        std::thread::sleep(SESSION);
        let service = Service::start_with(node, job, &environment);
        side::ready(&service);
        print(job, filling, service.so_far());
    }
    if has_peer {
        let filling = restore::start_peer(node, 1).cost();
        print("  Kafka Streams, table", filling, restore::restart_peer(node, 1));
    }
}

fn print(name: &str, filling: Cost, restart: Cost) {
    let records = f64::from(MEMBERS);
    let (rate, processor) = (records / filling.seconds / 1e3, filling.processor_seconds * 1e6 / records);
    println!(
        "{name:<40} {rate:>6.0} {processor:>9.2} {:>6.0} | {:>18.1} s {:>6.0}",
        filling.peak_megabytes, restart.seconds, restart.peak_megabytes
    );
}
