//! The offline driver: runs an admin operation against a cluster, without joining the service's group.
//!
//! It parses the request, connects, passes records to the operation up to an end offset, fetches the schemas that they
//! need, and sends progress, results and errors to the CLI. The operation decides how a record changes the state.

use std::collections::HashMap;
use std::fmt::Display;
use std::io::Write as _;
use std::marker::PhantomData;
use std::process::ExitCode;
use std::sync::Arc;
use std::time::{Duration, Instant};

use auth::kafka::ClientConfig;
use rdkafka::error::KafkaResult;
use serde_json::Value;
use tokio::task::block_in_place;
use topology_codec::admin::{ErrorReply, Operation, Progress, Request};

use super::connection;
use super::reader::MergingReader;
use super::terminal::{self, Printable, Terminal};
use crate::client::config;
use crate::client::standalone::for_bulk_reads;
use crate::engine::{Failure, RawRecord};
use crate::processor::Processor;
use crate::record::error::Chain;
use crate::schema::topic_schemas::SideSchemas;
use crate::service::settings::Settings;
use crate::service::{self, Service, ServiceError};
use crate::streams::admin_io::stdout;
use crate::streams::operator::global_table::follow::fetch_schema;

/// The number of records that [`Scan::next_batch`] reads.
pub(super) const RECORDS_PER_BATCH: usize = 1000;
const REPORT_INTERVAL: Duration = Duration::from_secs(1);

/// The connection of operation `O` to the cluster and to the CLI.
pub(super) struct Driver<O> {
    pub(super) service: Service,
    pub(super) group: &'static str,
    /// The consumer configuration.
    pub(super) config: ClientConfig,
    pub(super) partition_counts: HashMap<String, i32>,
    /// Whether the CLI accepts progress reports.
    pub(super) reports_progress: bool,
    /// Receives the results in place of the CLI, if an operator started the process directly.
    pub(super) terminal: Option<Arc<Terminal>>,
    operation: PhantomData<O>,
}

/// The purpose of a scan, which selects its progress message.
#[derive(Clone, Copy, Debug)]
pub(super) enum Phase {
    /// Processing source records or events.
    Replaying,
    /// Reading the stored state.
    Comparing,
}

/// One pass of a reader to its end offsets.
pub(super) struct Scan<'d, O> {
    driver: &'d Driver<O>,
    phase: Phase,
    reported: Instant,
}

/// Why an operation did not process a record.
pub(super) enum ProcessError {
    /// The driver fetches the schema, and the record is processed again.
    UnknownSchema { schemas: Arc<SideSchemas>, id: u32 },
    /// The operation fails.
    Fatal(ServiceError),
}

impl ProcessError {
    /// Classifies a failure: an unknown schema is recoverable, and `fatal` converts any other failure to an error.
    pub(super) fn of(failure: Failure, fatal: impl FnOnce(&Failure) -> ServiceError) -> Self {
        match failure {
            Failure::UnknownSchema { schemas, id } => Self::UnknownSchema { schemas, id },
            failure => Self::Fatal(fatal(&failure)),
        }
    }
}

/// Runs an operation and returns the exit code.
pub(super) fn run<O: Operation>(
    processor: Processor,
    request: Value,
    execute: impl AsyncFnOnce(Processor, O, Driver<O>) -> Result<(), ServiceError>,
) -> ExitCode {
    let Request { operation, status_replies } = match serde_json::from_value::<Request<O>>(request) {
        Ok(request) => request,
        Err(cause) => {
            let message = format!("this service does not support the request in {}: {cause}", O::VARIABLE);
            return service::failed(&error(message, "run `topology generate`, and run the command again"));
        }
    };
    let report = if status_replies { send_error } else { service::failed };
    service::run_reporting(processor.application.info, Settings::from_env, report, async move |service| {
        let driver = Driver::connect(service, processor.application.group, status_replies)?;
        execute(processor, operation, driver).await
    })
}

impl<O: Operation> Driver<O> {
    pub(super) fn connect(service: Service, group: &'static str, reports_progress: bool) -> Result<Self, ServiceError> {
        let mut config = for_bulk_reads(config::consumer_config(&service, group));
        // Many partitions are read at once, and each has its own fetch queue.
        config.set("queued.min.messages", "10000").set("queued.max.messages.kbytes", "2048");
        // A static member would fence an instance with the same id, and would stay in the group after the operation.
        config.remove("group.instance.id");
        let partition_counts = connection::partition_counts(&config)?;
        Ok(Self { service, group, config, partition_counts, reports_progress, terminal: None, operation: PhantomData })
    }

    pub(super) fn partition_count(&self, topic: &str) -> Result<i32, ServiceError> {
        self.partition_counts.get(topic).copied().filter(|count| *count > 0).ok_or_else(|| {
            error(format!("the cluster has no topic `{topic}`"), "run `topology apply` to create the project's topics")
        })
    }

    pub(super) fn partitions(&self, topics: &[&'static str]) -> Result<Vec<(&'static str, i32)>, ServiceError> {
        let mut partitions = Vec::new();
        for &topic in topics {
            partitions.extend((0..self.partition_count(topic)?).map(|partition| (topic, partition)));
        }
        Ok(partitions)
    }

    /// Starts a scan, for an operation that has work to do between batches.
    pub(super) fn scan(&self, phase: Phase) -> Scan<'_, O> {
        Scan { driver: self, phase, reported: Instant::now() }
    }

    /// Passes every record to `process` with its topic, up to the reader's end offsets.
    pub(super) async fn read(
        &self,
        reader: &mut MergingReader,
        phase: Phase,
        mut process: impl FnMut(&'static str, &RawRecord<'_>) -> Result<(), ProcessError>,
    ) -> Result<(), ServiceError> {
        let mut scan = self.scan(phase);
        while scan.next_batch(reader, &mut process).await? {}
        Ok(())
    }

    /// Fetches a missing schema, so that the record can be processed again. Returns any other error.
    pub(super) async fn recover(&self, error: ProcessError) -> Result<(), ServiceError> {
        match error {
            ProcessError::UnknownSchema { schemas, id } => {
                fetch_schema(self.service.registry(), self.service.shutdown(), &schemas, id).await;
                self.check_interrupt()
            }
            ProcessError::Fatal(error) => Err(error),
        }
    }

    pub(super) fn check_interrupt(&self) -> Result<(), ServiceError> {
        if self.service.shutdown().is_set() { Err(interrupted()) } else { Ok(()) }
    }

    /// Sends a result to the CLI or the terminal. Fails if stdout is closed.
    pub(super) fn send(&self, output: &O::Output) -> Result<(), ServiceError>
    where
        O::Output: Printable,
    {
        self.send_serialised(output, serde_json::to_string(output))
    }

    /// Like `send`, for a message of any type. `json` is the serialised message.
    pub(super) fn send_serialised(
        &self,
        output: &impl Printable,
        json: serde_json::Result<String>,
    ) -> Result<(), ServiceError> {
        match &self.terminal {
            Some(terminal) => terminal.print(output, json),
            None => send_line(json),
        }
    }
}

impl<O: Operation> Scan<'_, O> {
    /// Passes up to [`RECORDS_PER_BATCH`] records to `process`. Returns whether more may follow.
    pub(super) async fn next_batch(
        &mut self,
        reader: &mut MergingReader,
        mut process: impl FnMut(&'static str, &RawRecord<'_>) -> Result<(), ProcessError>,
    ) -> Result<bool, ServiceError> {
        let driver = self.driver;
        for _ in 0..RECORDS_PER_BATCH {
            let Some(index) = reader.next(driver.service.shutdown()).await else {
                return driver.check_interrupt().map(|()| false);
            };
            if let Some((topic, raw)) = reader.record(index) {
                while let Err(error) = process(topic, &raw) {
                    driver.recover(error).await?;
                }
            }
            reader.advance(index);
        }
        if driver.reports_progress && self.reported.elapsed() >= REPORT_INTERVAL {
            self.reported = Instant::now();
            let (read, of) = reader.progress();
            let progress = match self.phase {
                Phase::Replaying => Progress::Replaying { read, of },
                Phase::Comparing => Progress::Comparing { compared: read, of },
            };
            match driver.terminal {
                Some(_) => terminal::note(&progress.text()),
                None => send_line(serde_json::to_string(&progress))?,
            }
        }
        driver.check_interrupt().map(|()| true)
    }
}

/// Sends a serialised message to the CLI.
pub(super) fn send_line(line: serde_json::Result<String>) -> Result<(), ServiceError> {
    writeln!(stdout(), "{}", line.map_err(ServiceError::client)?).map_err(ServiceError::client)
}

/// Sends a fatal error to the CLI, or prints it to stderr if stdout is closed.
fn send_error(error: &ServiceError) -> ExitCode {
    match send_line(serde_json::to_string(&ErrorReply::from_text(&Chain(error).to_string()))) {
        Ok(()) => ExitCode::FAILURE,
        Err(_) => service::failed(error),
    }
}

/// Makes a blocking read request to the cluster, before anything has been written.
pub(super) fn blocking<T>(request: impl FnOnce() -> KafkaResult<T>) -> Result<T, ServiceError> {
    block_in_place(request).map_err(|cause| {
        let help = "check the cluster, and run the command again; the unfinished step has changed nothing";
        error(format!("cannot read from the cluster: {cause}"), help)
    })
}

pub(super) fn error(message: impl Display, help: &str) -> ServiceError {
    ServiceError::Record { record: message.to_string(), help: help.to_owned() }
}

pub(super) fn interrupted() -> ServiceError {
    error("the command was interrupted", "run it again; the unfinished step has changed nothing")
}
