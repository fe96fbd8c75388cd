//! Measures the phases of a cold and a warm `up`, and the time from saving an edit until the service runs again.
//!
//! A cold start has no build artifacts. Kafka's jars stay cached, because downloading them would measure the network.

use std::fs;
use std::io::{BufRead, BufReader};
use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};

use topology_bench::cli;
use topology_bench::process::{self, Process};
use topology_tests::binary::repository;
use topology_tests::project;

use crate::write;

/// How long `up` may take to stop its services and its cluster.
pub(super) const STOP_TIMEOUT: Duration = Duration::from_mins(2);

/// The first word of the line that `up` prints after each phase.
const PHASES: [&str; 6] = ["Generated", "Cluster", "Topics", "Built", "Services", "Up"];

pub(super) fn run() {
    let shop = repository().join("target/bench-shop");
    drop(fs::remove_dir_all(&shop));
    project::copy(&repository().join("examples/shop"), &shop);
    for (name, edits) in [("cold", false), ("warm", true)] {
        println!("\nup, {name}:");
        let mut command = up_command(&shop);
        command.env("TOPOLOGY_ANY_PORT", "1").stderr(Stdio::piped()).stdout(Stdio::null());
        let mut up = Process::spawn(&mut command).with_grace(STOP_TIMEOUT);
        print_phases(&mut up);
        if edits {
            edit(&shop);
        }
        let started = Instant::now();
        drop(up);
        println!("  stopped in {:.1} s", started.elapsed().as_secs_f64());
    }
}

fn up_command(shop: &Path) -> Command {
    let mut command = cli::command();
    // A separate target directory, so that a cold start finds no artifacts.
    command.arg("up").current_dir(shop).env("NO_COLOR", "1").env("CARGO_TARGET_DIR", shop.join("target"));
    command
}

fn print_phases(child: &mut Child) {
    let mut lines = BufReader::new(child.stderr.take().expect("stderr is piped")).lines().map_while(Result::ok);
    for line in lines.by_ref() {
        let line = line.trim();
        if PHASES.iter().any(|phase| line.starts_with(&format!("{phase} "))) {
            println!("  {line}");
        }
        if line.starts_with("Up ") {
            break;
        }
    }
    // Keep draining stderr, because `up` would block on a full pipe while it forwards the output of the services.
    std::thread::spawn(move || lines.for_each(drop));
}

/// Saves an edit of an expression and runs `up` again, which returns when the service runs.
fn edit(shop: &Path) {
    let manifest = shop.join("topology.yaml");
    let text = fs::read_to_string(&manifest).expect("the shop has a manifest");
    for amount in ["1", "2", "3"] {
        write(&manifest, &text.replace("amount > 0", &format!("amount > {amount}")));
        let started = Instant::now();
        process::run(&mut up_command(shop));
        println!("  from a saved edit to the service running again: {:.1} s", started.elapsed().as_secs_f64());
    }
}
