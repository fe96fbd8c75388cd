//! Runs the tests that a manifest declares for its processors, without a cluster.
//!
//! Each test runs the service's executable, which reads and writes the same bytes as it would with Kafka.
//!
//! * `codecs`: encoding and decoding keys and values; `validation`: values that do not match their topics.
//! * `script`: the input lines of a test; `stubs`: its answers to `enrich` calls; `runner`: its processes.
//! * `comparison`: the differences between the expected and the actual output; `report`: the results as JSON.

mod codecs;
mod validation;
mod stubs;
mod script;
mod runner;
mod comparison;
mod report;

use schema::suggest::nearest;
use topology::Diagnostic;
use topology::internal::ir::{NEEDS_ONE_PARTITION, Service, Test, TestPartitions, Topology};

use self::codecs::TopicCodecs;
use crate::failure::Failure;
use crate::interrupt;
use crate::operations::program::ServiceProgram;
use crate::text::harmless;

pub use self::comparison::{FieldDiff, Mismatch, RecordDiff};
pub use self::report::{TestReport, TestSummary, test_report};
pub use self::validation::validate;

/// Runs the tests of one manifest.
#[derive(Debug)]
pub struct TestRunner {
    codecs: TopicCodecs,
}

impl TestRunner {
    /// Prepares the codecs of the tested topics.
    pub fn new(topology: &Topology) -> Result<Self, Failure> {
        Ok(Self { codecs: TopicCodecs::of(topology)? })
    }

    /// Runs a test. A failing test without `partitions` is retried on one partition, and may then pass with a warning.
    pub fn run<'t>(&mut self, program: &ServiceProgram<'t>, test: &'t Test) -> Result<TestResult<'t>, Failure> {
        let service = program.service;
        let mut run = |partitions| {
            let output = interrupt::block_on(program.run_test(test, partitions, &self.codecs))?;
            let failures = comparison::failures(service, test, &output, &mut self.codecs);
            Ok::<_, Failure>(TestResult {
                service,
                test,
                failures,
                on_declared_partitions: Vec::new(),
                logs: output.logs,
            })
        };
        let result = run(test.partitions.unwrap_or(TestPartitions::Declared))?;
        if result.failures.is_empty() || !test.ignores_partitions() {
            return Ok(result);
        }
        let on_one = run(TestPartitions::One)?;
        Ok(if on_one.failures.is_empty() {
            TestResult { on_declared_partitions: result.failures, ..on_one }
        } else {
            result
        })
    }
}

/// The result of a test.
#[derive(Debug)]
pub struct TestResult<'t> {
    /// The processor.
    pub service: &'t Service,
    /// The test.
    pub test: &'t Test,
    /// The unmet expectations; empty if the test passed.
    pub failures: Vec<Mismatch>,
    /// The failures with the declared partition counts, if the test passed only on a single partition.
    pub(crate) on_declared_partitions: Vec<Mismatch>,
    /// The lines that expressions printed or logged.
    pub logs: Vec<String>,
}

impl TestResult<'_> {
    /// The warning about a test that passed only on one partition.
    pub fn warning(&self) -> Option<Diagnostic> {
        self.outcome().warning()
    }

    fn outcome(&self) -> Outcome<'_> {
        let Self { service, test, failures, on_declared_partitions, logs } = self;
        Outcome { processor: service.name.as_str(), test, failures, on_declared_partitions, logs }
    }
}

/// What a report needs of a result.
#[derive(Clone, Copy)]
pub(crate) struct Outcome<'r> {
    pub(crate) processor: &'r str,
    pub(crate) test: &'r Test,
    pub(crate) failures: &'r [Mismatch],
    pub(crate) on_declared_partitions: &'r [Mismatch],
    pub(crate) logs: &'r [String],
}

impl Outcome<'_> {
    pub(crate) fn warning(&self) -> Option<Diagnostic> {
        let mismatch = self.on_declared_partitions.first()?;
        let name = &self.test.name;
        let message = format!("test `{}` passes only if every topic has one partition", harmless(&name.value));
        let finding = Diagnostic::warning(NEEDS_ONE_PARTITION, message)
            .label(name.location, format!("on the declared partitions, {}", mismatch.message))
            .note(
                "Each partition has its own state and watermark, so a record neither advances event time for the \
                 keys of other partitions nor joins with their records. A cluster would not produce the expected \
                 results.",
            )
            .help(
                "add `partitions: declared` to the test and adapt it to the results that it then shows, or add \
                 `partitions: 1` to keep it on one partition",
            );
        Some(finding)
    }
}

/// Selects tests by processor name or by part of the test name, in manifest order. Empty `names` selects all tests.
pub fn select<'t>(topology: &'t Topology, names: &[String]) -> Result<Vec<(&'t Service, &'t Test)>, Failure> {
    let tests = topology.processors().flat_map(|(service, it)| it.tests.iter().map(move |test| (service, test)));
    let tests: Vec<(&Service, &Test)> = tests.collect();
    if tests.is_empty() {
        return Err(Failure::usage("the manifest has no tests").help("add `tests` to a processor or an aggregate"));
    }
    let matches = |(service, test): &(&Service, &Test), name: &str| {
        service.name.as_str() == name || test.name.value.contains(name)
    };
    for name in names {
        if !tests.iter().any(|test| matches(test, name)) {
            let known = tests.iter().flat_map(|(service, test)| [service.name.as_str(), &test.name.value]);
            let failure = Failure::usage(format!("`{name}` matches no test name and no processor with tests"));
            return Err(match nearest(name, known) {
                Some(near) => failure.help(format!("did you mean `{near}`?")),
                None => failure.help("run `topology test` without names to run and list all tests"),
            });
        }
    }
    Ok(tests.into_iter().filter(|test| names.is_empty() || names.iter().any(|name| matches(test, name))).collect())
}
