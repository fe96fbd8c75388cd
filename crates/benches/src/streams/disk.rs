//! Measures on-disk stores of ten million keys each, with the default memory budget: filling them, and restarting after
//! `kill -9`.

use topology_bench::meter::Cost;
use topology_bench::node::Node;

use crate::job::MEMBERS;
use crate::restore::{self, SESSION_EXPIRY};
use crate::runner::{self, Service};

pub(crate) const SERVICES: [&str; 4] = ["disk-table", "disk-windows", "disk-dedupe", "disk-join"];

pub(crate) fn run(node: &Node, has_peer: bool) {
    println!("\n10 million keys on disk                     k/s   CPU s/M     MB | after kill -9: ready     MB");
    let state = node.folder().join("disk");
    let environment = [("TOPOLOGY_STATE_DIR", state.as_path())];
    for job in SERVICES {
        let service = Service::start_with(node, job, &environment);
        let filling = service.cost(MEMBERS);
        service.kill();
        std::thread::sleep(SESSION_EXPIRY);
        let service = Service::start_with(node, job, &environment);
        runner::wait_ready(&service);
        print(job, filling, service.cost_since_start());
    }
    if has_peer {
        let filling = restore::start_peer(node, 1).cost();
        print("  Kafka Streams, table", filling, restore::restart_peer(node, 1));
    }
}

fn print(name: &str, filling: Cost, restart: Cost) {
    let records = f64::from(MEMBERS);
    let (rate, cpu) = (records / filling.seconds / 1e3, filling.cpu_seconds * 1e6 / records);
    println!(
        "{name:<40} {rate:>6.0} {cpu:>9.2} {:>6.0} | {:>18.1} s {:>6.0}",
        filling.peak_megabytes, restart.seconds, restart.peak_megabytes
    );
}
