//! Fuzzes the state machine with requests of every supported API. They are well-formed and use plausible values, but
//! some have a corrupted byte.
//!
//! No request may cause a panic, and every response must be encodable. By default the test runs one seed;
//! `TOPOLOGY_STORM_SECONDS=3600 cargo test -p topology-broker storm` tries further seeds for an hour.

use std::panic::{AssertUnwindSafe, catch_unwind};
use std::time::{Duration, Instant};

use bytes::BytesMut;
use kafka_protocol::messages::ApiKey;

use super::header;
use crate::api::data::tests::world::World;
use crate::api::machine::Outcome;
use crate::protocol::frame::{read, write};
use crate::protocol::shape::tests::generate::{Rng, body};
use crate::protocol::supported_apis::SUPPORTED_APIS;

/// The number of rounds for each seed. All rounds use the same cluster.
const ROUNDS: i64 = 30;

#[test]
fn random_requests_do_not_panic_the_state_machine() {
    let seconds = std::env::var("TOPOLOGY_STORM_SECONDS").ok().and_then(|seconds| seconds.parse().ok());
    let end = Instant::now() + Duration::from_secs(seconds.unwrap_or(0));
    for seed in 2.. {
        let failures = storm(seed);
        assert!(failures.is_empty(), "seed {seed}:\n{}", failures.join("\n"));
        if Instant::now() >= end {
            break;
        }
    }
}

fn storm(seed: u64) -> Vec<String> {
    let mut rng = Rng::new(seed);
    let mut world = World::new();
    let mut failures = Vec::new();
    for round in 0..ROUNDS {
        for &(key, min, max) in SUPPORTED_APIS {
            for version in min.max(if key == 0 { 3 } else { 0 })..=max {
                failures.extend(one(&mut world, &mut rng, key, version));
            }
        }
        world.pass(round * 1000);
    }
    failures
}

/// Sends one random request, and returns a description of the failure, if any.
fn one(world: &mut World, rng: &mut Rng, key: i16, version: i16) -> Option<String> {
    let api = ApiKey::try_from(key).unwrap();
    let mut frame = header(api, version);
    frame.extend_from_slice(&body(key, version, rng));
    if rng.below(4) == 0 {
        // The first eight bytes have the API key, the version and the correlation id, and stay intact.
        let at = 8 + rng.below(frame.len() - 8);
        frame[at] = u8::try_from(rng.below(256)).unwrap();
    }
    let body = read(frame.freeze()).ok()?.body?;
    let description = format!("API {key} version {version}: {body:?}");
    let broker = 1 + i32::try_from(rng.below(3)).unwrap();
    match catch_unwind(AssertUnwindSafe(|| world.send(broker, version, body))) {
        Err(_) => Some(format!("a panic at {description}")),
        Ok(Outcome::Reply(response)) => {
            let written = write(&mut BytesMut::new(), api, version, 1, &response);
            written.err().map(|error| format!("{error} at {description}: {response:?}"))
        }
        Ok(_) => None,
    }
}
