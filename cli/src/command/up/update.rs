//! Runs an `up` while another is running: builds and applies, then has the supervisor restart the changed processes.

use std::time::{Duration, Instant};

use launch::control::Client;
use launch::proc::identity::RunId;
use launch::state::ProcessRecord;
use launch::status::Status;
use launch::supervisor::{Action, Others};
use launch::{Kind, ProcessSpec};
use operate::internal::local::{Endpoints, running};
use operate::internal::plan;
use operate::internal::processes::failed;

use super::Job;
use crate::exit::ExitStatus;
use crate::failure::Failure;
use crate::humanize::seconds;
use crate::interrupt::Signals;
use crate::terminal::Terminal;
use crate::{supervision, toolchain};

/// How long the cluster may take to restart.
const ACTION_TIMEOUT: Duration = Duration::from_mins(1);

pub(super) async fn run(job: Job<'_>, client: Client, mut signals: Signals) -> Result<ExitStatus, Failure> {
    tokio::select! {
        done = reconcile(job, client) => done,
        name = signals.next() => Err(Failure::interrupt(name)),
    }
}

pub(super) async fn reconcile(job: Job<'_>, client: Client) -> Result<ExitStatus, Failure> {
    let began = Instant::now();
    let terminal = job.terminal;
    let cannot = |error: launch::Error| failed("the running environment could not be changed", &error);
    let status = client.status().await.map_err(cannot)?;
    let name = job.environment.name.as_str();
    if status.environment != name {
        return Err(Failure::usage(format!("environment `{}` is running, not `{name}`", status.environment))
            .help("stop it with `topology down` first: one project runs one environment at a time"));
    }
    let Some(endpoints) = Endpoints::from_record(&status.endpoints) else {
        return Err(
            Failure::environment("the running `up` is still starting").help("run the command again once it is up")
        );
    };
    let run = RunId::new().map_err(cannot)?;
    start_cluster(&client, &status, terminal).await?;
    let build = toolchain::build(job.project, job.topology, toolchain::Goal::Run(job.profile), &run, terminal);
    let prepare = async {
        let worker = Box::pin(update_worker(job, &client, (&status, &endpoints), &run)).await?;
        Ok::<_, Failure>((worker, job.plan(&endpoints).await?))
    };
    let ((worker, planned), built) = tokio::try_join!(prepare, build)?;
    plan::refuse_unreadable_state(&planned.plan)?;
    job.apply(&planned).await?;

    let mut ours = ports_in_use(&status);
    ours.extend(worker.iter().flat_map(|worker| &worker.ports).map(|port| port.number));
    let folder = running::folder(job.project).environment(name);
    let ports = job.ports(&ours).map_err(cannot)?;
    let infrastructure = job.infrastructure(&folder, &run, &ports).await?;
    let services = job.services(&built, &infrastructure, &ports)?;
    let console = job.console(&infrastructure, &ports)?;
    let mut specs = infrastructure.processes;
    // The worker stops once its last connector is deleted.
    specs.extend(worker.filter(|_| job.worker().is_some()));
    specs.extend(services);
    specs.extend(console);

    let migrated = job.migrate(&planned, &built, &run).and_then(|()| job.backfill(&planned, &built, &run));
    migrated.inspect_err(|_| job.show_unfinished_backfills(&planned.plan))?;
    let unready = |error: launch::Error| failed("not all processes are ready", &error);
    let changes = client
        .reconcile(specs, Others::Stop, job.ready_timeout, supervision::notices(terminal))
        .await
        .map_err(unready)?;
    supervision::report_changes(&changes, terminal);
    terminal.step("Unchanged", &format!("{} processes", changes.unchanged.len()));
    terminal.step("Up", &format!("to date after {}", seconds(began.elapsed())));
    Ok(ExitStatus::Clean)
}

fn ports_in_use(status: &Status) -> Vec<u16> {
    status.processes.iter().flat_map(|process| &process.record.ports).map(|port| port.number).collect()
}

/// Starts the Connect worker if it is new or down, and restarts it if its plugins, properties or variables have changed.
async fn update_worker(
    job: Job<'_>,
    client: &Client,
    (status, endpoints): (&Status, &Endpoints),
    run: &RunId,
) -> Result<Option<ProcessSpec>, Failure> {
    if job.worker().is_none() {
        return Ok(None);
    }
    let cannot = |error: launch::Error| failed("the Connect worker could not be started", &error);
    let ports = job.ports(&ports_in_use(status)).map_err(cannot)?;
    let others = status.processes.iter().map(|process| (&process.record.name, process.record.kind));
    let worker = job.worker_process((endpoints, others), run, &ports).await?;
    let (specs, notices) = (worker.iter().cloned().collect(), supervision::notices(job.terminal));
    let changes = client.reconcile(specs, Others::Keep, super::worker::READY_TIMEOUT, notices).await.map_err(cannot)?;
    supervision::report_changes(&changes, job.terminal);
    Ok(worker)
}

/// Restarts the brokers and the registry if they have exited, because the plan needs them.
async fn start_cluster(client: &Client, status: &Status, terminal: Terminal) -> Result<(), Failure> {
    let records = status.processes.iter().map(|process| &process.record);
    let is_infrastructure = |kind: Kind| !matches!(kind, Kind::Service | Kind::Console);
    let is_down = |record: &&ProcessRecord| is_infrastructure(record.kind) && record.phase.is_over();
    let down: Vec<String> = records.filter(is_down).map(|record| record.name.clone()).collect();
    if down.is_empty() {
        return Ok(());
    }
    let cannot = |error: launch::Error| failed("the cluster could not be started again", &error);
    let changes =
        client.act(Action::Start, down, ACTION_TIMEOUT, supervision::notices(terminal)).await.map_err(cannot)?;
    supervision::report_changes(&changes, terminal);
    Ok(())
}
