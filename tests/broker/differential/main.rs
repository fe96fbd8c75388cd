//! Compares the embedded cluster with Apache Kafka 4.3: every scenario runs on both, and the responses are compared
//! field by field.
//!
//! A scenario is a function that sends requests through a [`RecordingClient`](recording_client::RecordingClient). The
//! client writes every response into a transcript, with placeholders for values that differ between any two clusters
//! (ids, ports, timestamps). The two transcripts must be equal, except for the lines that [`known_differences`] lists.
//!
//! `TOPOLOGY_TEST_KAFKA=host:port,…` selects an external cluster, with the settings of
//! [`kafka`](topology_tests::kafka), instead of a new one. The scenarios that need a SASL listener are then ignored.
#![expect(clippy::type_complexity, reason = "test cases are tables of tuples")]
#![expect(clippy::default_trait_access, reason = "the type of an empty request field does not matter")]

mod batch;
mod clusters;
mod compare;
mod java;
mod known_differences;
mod normalize;
mod recording_client;
mod scenarios;

use libtest_mimic::{Arguments, Trial};

use crate::clusters::Clusters;
use crate::recording_client::RecordingClient;

/// The name and the function of a scenario. The name becomes the prefix of its topics, with hyphens for spaces and
/// colons, so its other characters must be valid in a topic name.
pub(crate) type Scenario = (&'static str, fn(&mut RecordingClient));

fn main() {
    let mut arguments = Arguments::from_args();
    arguments.test_threads = Some(1);
    let clusters: &'static Clusters = Box::leak(Box::default());
    // An external cluster has no SASL listener.
    let is_external = std::env::var_os("TOPOLOGY_TEST_KAFKA").is_some();
    let trials = scenarios::all().map(|(name, scenario)| {
        let run = move || compare::run(clusters, name, scenario).map_err(Into::into);
        Trial::test(name, run).with_ignored_flag(is_external && scenarios::need_sasl(name))
    });
    let trials: Vec<Trial> = trials.collect();
    let conclusion = libtest_mimic::run(&arguments, trials);
    java::stop();
    clusters.stop();
    conclusion.exit();
}
