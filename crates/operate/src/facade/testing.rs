//! Runs the tests of a manifest, without a cluster.

use topology::internal::bridge::model;
use topology::ir::{Service, Test};
use topology::source::Sources;
use topology::{Diagnostic, Topology};

use super::program::ServiceProgram;
use crate::failure::Failure;
use crate::operations::testing::{self, Outcome};
pub use crate::operations::testing::{FieldDiff, Mismatch, RecordDiff, TestReport, TestSummary};

/// Reports the values of tests that do not match their topics.
pub fn validate(topology: &Topology) -> Result<Vec<Diagnostic>, Failure> {
    testing::validate(&model(topology))
}

/// Selects tests by processor name or by part of the test name, in manifest order. Empty `names` selects all tests.
pub fn select<'t>(topology: &'t Topology, names: &[String]) -> Result<Vec<(&'t Service, &'t Test)>, Failure> {
    let model = model(topology);
    let selected = testing::select(&model, names)?;
    let views = topology.processors().flat_map(|(service, it)| it.tests.iter().map(move |test| (service, test)));
    let tests = model.processors().flat_map(|(_, processor)| &processor.tests);
    let is_selected = tests.map(|test| selected.iter().any(|(_, one)| std::ptr::eq(*one, test)));
    Ok(views.zip(is_selected).filter_map(|(view, is_selected)| is_selected.then_some(view)).collect())
}

/// Runs the tests of one manifest.
#[derive(Debug)]
pub struct TestRunner(testing::TestRunner);

impl TestRunner {
    /// Prepares the codecs of the tested topics.
    pub fn new(topology: &Topology) -> Result<Self, Failure> {
        testing::TestRunner::new(&model(topology)).map(Self)
    }

    /// Runs a test. A failing test without `partitions` is retried on one partition, and may then pass with a warning.
    pub fn run<'t>(&mut self, program: &ServiceProgram<'t>, test: &'t Test) -> Result<TestResult<'t>, Failure> {
        let converted = program.converted();
        let testing::TestResult { failures, on_declared_partitions, logs, .. } =
            self.0.run(&converted.program(), test)?;
        Ok(TestResult { service: program.service, test, failures, on_declared_partitions, logs })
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
    on_declared_partitions: Vec<Mismatch>,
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

impl<'a> TestReport<'a> {
    /// Reports the results in their order.
    pub fn new(results: &'a [TestResult<'_>], sources: &'a Sources) -> Self {
        Self::of(results.iter().map(TestResult::outcome), sources)
    }
}
