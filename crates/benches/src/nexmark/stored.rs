//! Stores Flink's measurements, under a hash of everything that they depend on, so that a later run need not start Flink.

use std::fs;
use std::hash::{BuildHasher as _, BuildHasherDefault, DefaultHasher};
use std::path::{Path, PathBuf};
use std::process::Command;

use topology_tests::binary::{repository, target};
use topology_tests::kafka::distribution;

use crate::results::Digest;
use crate::sql::Job;
use crate::usage::{Measurement, Usage};
use crate::{Query, Settings, flink};

/// Increase this when the digest, the broker's settings or the meaning of a figure changes.
const VERSION: u32 = 1;

/// The file for the measurement of a query with these settings.
pub(crate) fn path(query: Query, settings: &Settings) -> PathBuf {
    let script = Job { query, events: settings.events, server: "", topic: "", folder: "" }.script(settings);
    let input = (include_str!("events.rs"), flink::WARM_UP_EVENTS);
    let program = [flink::PROGRAM, flink::POM].map(|file| fs::read(repository().join(file)).ok());
    let java =
        (Command::new("java").arg("-fullversion").output().ok().map(|java| java.stderr), flink::jvm_options(settings));
    let processors = fs::read_to_string("/proc/cpuinfo").unwrap_or_default();
    let model = processors.lines().find(|line| line.starts_with("model name"));
    let machine = (model, std::thread::available_parallelism().ok(), distribution().version.to_string());
    let hash = BuildHasherDefault::<DefaultHasher>::new().hash_one((VERSION, script, input, program, java, machine));
    Path::new(&target()).join(format!("bench-nexmark-flink/{}-{}-{hash:016x}.json", query.name, settings.events))
}

pub(crate) fn read(path: &Path) -> Option<Measurement> {
    let (count, sum, rounds): (u64, u64, Vec<[f64; 7]>) = serde_json::from_slice(&fs::read(path).ok()?).ok()?;
    let rounds = rounds.into_iter().map(|[cpu, jit, gc, broker, written_megabytes, peak_megabytes, wall]| Usage {
        cpu,
        jit,
        gc,
        broker,
        written_megabytes,
        peak_megabytes,
        wall,
    });
    Some(Measurement { rounds: rounds.collect(), digest: Digest { count, sum } })
}

pub(crate) fn write(path: &Path, Measurement { rounds, digest }: &Measurement) {
    let figures =
        |run: &Usage| [run.cpu, run.jit, run.gc, run.broker, run.written_megabytes, run.peak_megabytes, run.wall];
    let json = serde_json::json!([digest.count, digest.sum, rounds.iter().map(figures).collect::<Vec<_>>()]);
    let folder = path.parent().expect("the file is in the target directory");
    fs::create_dir_all(folder).and_then(|()| fs::write(path, json.to_string())).expect("the directory is writable");
}
