//! Runs services on the runtime, each in its own process, against clusters that inject realistic faults.
//!
//! This binary is both the tests and the services under test. If its environment names a role, it runs that service
//! from `fixtures`; otherwise it runs the tests of `cases`. Tests that kill processes are short, unless
//! `TOPOLOGY_TEST_KILLS` sets the number of kills: see `kills`.

mod accounts;
#[cfg(feature = "tls")]
mod acls;
mod added_partitions;
mod admin;
#[cfg(feature = "tls")]
mod authentication;
mod budget;
mod cases;
mod checkpoints;
mod clusters;
mod commands;
mod conformance;
mod counts;
mod delaying_proxy;
mod delayed_commands;
mod embedding;
mod evolution;
mod exactly_once;
mod executables;
mod existing_cluster;
mod exit_codes;
mod failures;
mod fixtures;
mod fleet;
mod flow_edits;
mod flow_settings;
mod gaps;
mod group_protocol;
mod handlers;
mod interchange;
mod java_versions;
mod kills;
mod languages;
mod large_transactions;
mod late_requests;
mod load;
mod mirror;
mod mock_registry;
#[cfg(feature = "tls")]
mod networks;
mod other_clients;
mod outbox;
mod pipelining;
mod porting;
mod postgres;
mod packs;
mod previous_release;
mod process;
mod purge;
mod queries;
mod queueing;
mod record_sizes;
mod recovery;
mod recreated;
mod refusals;
#[cfg(feature = "tls")]
mod refusing_server;
mod remedies;
mod replays;
mod routing;
#[cfg(feature = "tls")]
mod scram;
#[cfg(feature = "tls")]
mod secrets;
mod slow_handler;
mod spawnable;
mod stages;
mod tokens;
mod topics;
mod traces;
mod ttl;
mod watermarks;

use std::panic::UnwindSafe;
use std::process::ExitCode;

use libtest_mimic::{Arguments, Failed, Trial};

/// The projects that several tests use. `tests/tiers.txt` names those of each module, and the runner builds them first.
const FIXTURES: &[(&str, fn())] = &[
    ("conformance", conformance::build_fixtures),
    ("derive", evolution::derive::build_fixtures),
    ("evolution", || _ = evolution::versions()),
    ("java-versions", || _ = java_versions::fixture()),
    ("languages", || _ = languages::fixture()),
    ("migrator", evolution::migrator::build_fixtures),
    ("previous-release", || _ = previous_release::fixture()),
    ("producers", || _ = watermarks::producers::fixture()),
    ("rollback", || _ = evolution::migrator::rollbacks::versions()),
    ("stored", || _ = watermarks::upgrade::stages::fixture()),
    ("ttl", || _ = ttl::fixture()),
    ("watermarks", watermarks::build_fixtures),
];

fn main() -> ExitCode {
    if let Ok(role) = std::env::var(process::ROLE) {
        return fixtures::run(&role);
    }
    if let [_, task, name] = &Vec::from_iter(std::env::args())[..]
        && task == "build"
    {
        let (_, build) = FIXTURES.iter().find(|(fixture, _)| fixture == name).expect("the fixture is listed");
        build();
        return ExitCode::SUCCESS;
    }
    let trials = cases::MODULES
        .iter()
        .flat_map(|(module, tests)| tests.iter().map(move |(name, test)| trial(&format!("{module}::{name}"), *test)));
    let trials = trials.chain(conformance::tests().map(|(name, test)| trial(&name, test)));
    libtest_mimic::run(&Arguments::from_args(), trials.collect()).exit_code()
}

fn trial(name: &str, test: impl FnOnce() + Send + UnwindSafe + 'static) -> Trial {
    Trial::test(name, move || {
        std::panic::catch_unwind(test).map_err(|panic| {
            let text = panic.downcast_ref::<String>().cloned();
            Failed::from(text.or_else(|| panic.downcast_ref::<&str>().map(ToString::to_string)).unwrap_or_default())
        })
    })
}
