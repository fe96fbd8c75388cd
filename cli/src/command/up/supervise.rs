//! Runs the first `up` of a project, which supervises the processes from their startup to their shutdown.

use std::time::{Duration, Instant};

use launch::control;
use launch::folder::Project as StateFolder;
use launch::ports::PortPlan;
use launch::run::Run;
use launch::supervisor::{Others, Settings, Supervisor, Urgency};
use operate::internal::local::cluster::{self, Infrastructure};
use operate::internal::local::{Endpoints, REGISTRY, console, worker};
use operate::internal::processes::failed;
use operate::internal::savepoint::stop_at_savepoints;
use topology::internal::ir::Cluster;

use super::Job;
use super::startup::Startup;
use crate::exit::ExitStatus;
use crate::failure::Failure;
use crate::humanize::seconds;
use crate::interrupt::Signals;
use crate::supervision::EventPrinter;
use crate::toolchain;

/// How long the cluster may take to become ready.
const CLUSTER_READY_TIMEOUT: Duration = Duration::from_mins(2);

pub(super) async fn run(job: Job<'_>, folder: &StateFolder, mut signals: Signals) -> Result<ExitStatus, Failure> {
    let terminal = job.terminal;
    let cannot = |error: launch::Error| failed("the environment could not be started", &error);
    let progress = |line: &str| terminal.info(line);
    let begin = Run::begin(folder, job.environment.name.as_str(), &progress);
    let (run, orphans) = tokio::select! {
        begun = begin => begun.map_err(cannot)?,
        name = signals.next() => return Err(Failure::interrupt(name)),
    };
    if !orphans.is_empty() {
        terminal.step("Stopped", &format!("{} processes left behind by a killed `up`", orphans.len()));
    }
    let supervisor = Supervisor::new(run, Settings::default());
    let shown = job
        .instances
        .iter()
        .map(|instance| instance.name.clone())
        .chain([REGISTRY, worker::PROCESS].map(str::to_owned));
    // The output of a detached supervisor is a file that is not rotated, so it omits the logs of the processes.
    let shown = shown.filter(|_| !job.is_detached);
    let lines = tokio::spawn(EventPrinter::new(terminal, shown.collect()).follow(supervisor.events()));
    Startup::InProgress.record(folder)?;

    // The control socket stays open until the last process exits, so that `down` can report progress.
    let _server = control::serve(supervisor.clone(), std::sync::Arc::new(cluster::rebuild_probe)).map_err(cannot)?;
    let outcome = tokio::select! {
        outcome = serve(job, &supervisor) => outcome,
        name = signals.next() => Ok(Some(name)),
        () = supervisor.stop_requested() => Ok(None),
    };
    match &outcome {
        Ok(Some(name)) => terminal.step("Stopping", &format!("({name}; again to kill)")),
        Ok(None) => terminal.step("Stopping", "(requested by `topology down`)"),
        Err(_) => terminal.step("Stopping", "all started processes"),
    }
    if matches!(outcome, Ok(Some(_))) {
        // Another signal ends the drain, and `stop` receives it too.
        tokio::task::block_in_place(|| stop_at_savepoints(job.project, |_| true, &terminal));
    }
    stop(&supervisor, &mut signals).await;
    lines.abort();
    match outcome {
        Ok(Some(_)) => terminal.step("Stopped", "all processes; the data is preserved"),
        // `down` may go on to purge the data.
        Ok(None) => terminal.step("Stopped", "all processes"),
        Err(_) => {}
    }
    outcome.map(|_| ExitStatus::Clean)
}

/// Starts all processes, and then waits until the future is dropped. Returns only on failure.
async fn serve(job: Job<'_>, supervisor: &Supervisor) -> Result<Option<&'static str>, Failure> {
    let began = Instant::now();
    let terminal = job.terminal;
    let cannot = |error: launch::Error| failed("the environment could not be started", &error);
    let folder = supervisor.folder().clone();
    let ports = job.ports(&[]).map_err(cannot)?;
    for moved in ports.moved() {
        terminal.info(&format!("     port changed: {moved}"));
    }
    // The cluster starts while the services are built; the first failure cancels both.
    let start = async {
        let infrastructure = job.infrastructure(&folder, supervisor.run_id(), &ports).await?;
        supervisor.set_endpoints(infrastructure.endpoints.to_record()).map_err(cannot)?;
        let changes = supervisor.reconcile(infrastructure.processes.clone(), Others::Keep).await.map_err(cannot)?;
        supervisor.wait_ready(&changes.started, CLUSTER_READY_TIMEOUT).await.map_err(cannot)?;
        if matches!(job.environment.cluster, Cluster::Kafka(_)) {
            cluster::wait_for_discovery(&infrastructure.endpoints).await?;
        }
        terminal.step("Cluster", &format!("ready after {}", seconds(began.elapsed())));
        start_worker(job, supervisor, &infrastructure, &ports).await?;
        let console = job.console(&infrastructure, &ports)?;
        supervisor.reconcile(console.into_iter().collect(), Others::Keep).await.map_err(cannot)?;
        let planned = Box::pin(job.plan(&infrastructure.endpoints)).await?;
        Ok::<_, Failure>((infrastructure, planned))
    };
    toolchain::java::remove_copies(job.project);
    let build =
        toolchain::build(job.project, job.topology, toolchain::Goal::Run(job.profile), supervisor.run_id(), terminal);
    let ((infrastructure, planned), built) = tokio::try_join!(start, build)?;
    let apply_began = Instant::now();
    job.apply(&planned).await?;
    terminal.step("Topics", &format!("and schemas ready in {}", seconds(apply_began.elapsed())));

    let services_began = Instant::now();
    let mut specs = job.services(&built, &infrastructure, &ports)?;
    let unfinished = || job.show_unfinished_backfills(&planned.plan);
    let is_migrated =
        job.migrate_or_omit(&planned, (&built, supervisor.run_id()), &mut specs).inspect_err(|_| unfinished())?;
    if is_migrated {
        job.backfill(&planned, &built, supervisor.run_id()).inspect_err(|_| unfinished())?;
    } else {
        unfinished();
    }
    let changes = supervisor.reconcile(specs.clone(), Others::Keep).await.map_err(cannot)?;
    let mut readiness = if job.is_detached {
        supervisor.wait_stable(&changes.started, &changes, job.ready_timeout).await
    } else {
        supervisor.wait_ready(&changes.started, job.ready_timeout).await
    };
    if let Err(launch::Error::NotReady { processes }) = &mut readiness {
        // In the foreground, the logs of the services have already been printed.
        let is_shown = |name: &str| !job.is_detached && job.instances.iter().any(|instance| instance.name == name);
        for process in processes.iter_mut().filter(|process| is_shown(&process.name)) {
            process.lines.clear();
        }
    }
    match &readiness {
        Ok(()) if !is_migrated => {}
        Ok(()) if specs.is_empty() => {
            terminal.step("Services", "none: there is nothing to launch");
        }
        Ok(()) => terminal.step("Services", &format!("ready after {}", seconds(services_began.elapsed()))),
        // Healthy processes keep running; the next `up` restarts only the fixed service.
        Err(error) => terminal.report(&unready(error).render(terminal.color)),
    }
    let startup = if is_migrated && readiness.is_ok() { Startup::Ready } else { Startup::Unready };
    if startup == Startup::Ready || !job.is_detached {
        announce(job, &infrastructure.endpoints, ports.get(console::PROCESS), &specs, began.elapsed());
    }
    startup.record(supervisor.project())?;
    std::future::pending().await
}

async fn start_worker(
    job: Job<'_>,
    supervisor: &Supervisor,
    infrastructure: &Infrastructure,
    ports: &PortPlan,
) -> Result<(), Failure> {
    let began = Instant::now();
    let others = infrastructure.processes.iter().map(|process| (&process.name, process.kind));
    let process = job.worker_process((&infrastructure.endpoints, others), supervisor.run_id(), ports).await?;
    let Some(process) = process else { return Ok(()) };
    let cannot = |error: launch::Error| failed("the Connect worker could not be started", &error);
    let changes = supervisor.reconcile(vec![process], Others::Keep).await.map_err(cannot)?;
    supervisor.wait_ready(&changes.started, super::worker::READY_TIMEOUT).await.map_err(cannot)?;
    job.terminal.step("Connect", &format!("ready after {}", seconds(began.elapsed())));
    Ok(())
}

fn unready(error: &launch::Error) -> Failure {
    failed("not every service is ready; the other processes keep running", error)
        .help("fix the service and run `topology up` in another terminal; only changed services are restarted")
}

fn announce(
    job: Job<'_>,
    endpoints: &Endpoints,
    console: Option<u16>,
    services: &[launch::ProcessSpec],
    took: Duration,
) {
    let terminal = job.terminal;
    terminal
        .step("Up", &format!("{} in environment {} after {}", job.topology.name, job.environment.name, seconds(took)));
    terminal.info(&format!("{:>12} {}", "brokers", endpoints.bootstrap_servers.join(",")));
    if let Some(url) = &endpoints.registry_url {
        terminal.info(&format!("{:>12} {url}", "registry"));
    }
    if let Some(url) = worker::url(job.project, job.environment) {
        terminal.info(&format!("{:>12} {url}", "connect"));
    }
    if let Some(port) = console {
        terminal.info(&format!("{:>12} http://127.0.0.1:{port}", "console"));
    }
    for (service, instance) in services.iter().zip(job.instances) {
        let path = if instance.has_metrics() { "/metrics" } else { instance.ready_path().unwrap_or_default() };
        for port in &service.ports {
            terminal.info(&format!("{:>12} http://127.0.0.1:{}{path}", service.name, port.number));
        }
    }
    for host in job.topology.deployed_services() {
        for guest in job.topology.guests(host) {
            terminal.info(&format!("{:>12} runs in {}", guest.name.as_str(), host.name));
        }
    }
    if job.is_detached {
        terminal.info("             `topology status` shows more; `topology down` stops");
    } else {
        terminal.info("             `topology status` in another terminal shows more; Ctrl-C stops\n");
    }
}

/// Stops the processes in reverse order. Another signal kills the remaining ones.
async fn stop(supervisor: &Supervisor, signals: &mut Signals) {
    supervisor.stop(Urgency::Graceful);
    loop {
        tokio::select! {
            () = supervisor.stopped() => return,
            _ = signals.next() => supervisor.stop(Urgency::Kill),
        }
    }
}
