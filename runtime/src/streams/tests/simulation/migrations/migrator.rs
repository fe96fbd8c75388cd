//! Runs the new build as `topology migrate` does, and the checks with which a service starts.

use std::future::poll_fn;
use std::path::Path;
use std::pin::Pin;
use std::rc::Rc;
use std::sync::atomic::Ordering;
use std::sync::{Arc, LazyLock};
use std::task::Poll;

use auth::kafka::ClientConfig;
use tokio::runtime::{Builder, Runtime};
use topology_codec::internal::migration::{MigrateRequest, MigratedStore};

use super::build::Build;
use super::engine::{GROUP, install, installed, processor, topics};
use crate::admin::tests::migrate;
use crate::client::producer::Producer;
use crate::service::settings::Settings;
use crate::service::{Service, ServiceError, Shutdown};
use crate::streams::checkpoint::{Recovery, Rewrite};
use crate::streams::tests::INFO;
use crate::streams::tests::simulation::admin::AdminProcess;
use crate::streams::tests::simulation::files::Files;
use crate::streams::tests::simulation::world::World;

/// `block_in_place` needs this kind of runtime. The operation still runs only on the thread of the test.
static RUNTIME: LazyLock<Runtime> = LazyLock::new(|| {
    Builder::new_multi_thread().worker_threads(1).enable_time().build().expect("the test can start a Tokio runtime")
});

/// The process that converts the state.
pub(super) struct Migrator {
    pub(super) process: Rc<AdminProcess>,
    world: Arc<World>,
    build: Rc<Build>,
    operation: Pin<Box<dyn Future<Output = Result<(), ServiceError>>>>,
    _files: Files,
}

impl Migrator {
    pub(super) fn new(world: &Arc<World>, build: &Rc<Build>) -> Self {
        let files = Files::new();
        let service = service(&files.folder);
        let request = MigrateRequest::default();
        Self {
            process: AdminProcess::start(world, GROUP, topics(), service.shutdown().clone()),
            world: Arc::clone(world),
            build: Rc::clone(build),
            operation: Box::pin(async move { Box::pin(migrate(processor(), request, service)).await }),
            _files: files,
        }
    }

    /// What it has reported to the CLI.
    pub(super) fn reports(&self) -> Vec<MigratedStore> {
        let stdout = self.process.stdout.borrow();
        stdout.split(|byte| *byte == b'\n').filter_map(|line| serde_json::from_slice(line).ok()).collect()
    }

    /// The first call runs until the process waits for the savepoint. The second confirms that, and runs it to its end.
    pub(super) fn proceed(&mut self) -> Result<(), String> {
        let running = installed();
        install(&self.build);
        let was_fault_free = self.world.is_fault_free.swap(true, Ordering::Relaxed);
        if let Some(confirmation) = self.process.confirmation.take() {
            confirmation.send(()).ok();
        }
        let outcome = RUNTIME.block_on(poll_fn(|context| match self.operation.as_mut().poll(context) {
            Poll::Pending if self.process.confirmation.borrow().is_some() => Poll::Ready(Ok(())),
            polled => polled,
        }));
        self.world.is_fault_free.store(was_fault_free, Ordering::Relaxed);
        install(&running);
        outcome.map_err(|error| error.to_string())
    }
}

impl Drop for Migrator {
    fn drop(&mut self) {
        // This ends the task that the service has on the watch thread.
        self.process.shutdown.stop();
    }
}

/// Checks that the installed build would start, and passes what the checks find to its instances.
pub(super) fn check_start(world: &Arc<World>) {
    let process = AdminProcess::start(world, GROUP, topics(), Shutdown::new());
    let processor = processor();
    let layout = processor.layout().expect("the flow is stateful");
    let recovery = Recovery::new(layout.clone(), &ClientConfig::default(), &process.shutdown).expect("it is simulated");
    assert_eq!(recovery.outdated(), Ok(None), "the service does not start");
    let gate = Arc::clone(Producer::in_memory(&[]).format_gate());
    recovery.set_format_gate(Arc::clone(&gate));
    let settings = &processor.application.enrich_config.settings;
    let stores: Vec<_> =
        processor.streams.identities.iter().map(|store| (store.changelog, store.resolve(settings))).collect();
    let refusal = recovery.unmigrated(&stores).expect("it is simulated");
    assert!(refusal.is_none(), "the service does not start: {refusal:?}");
    world.window_boundary.store(gate.window_boundary(), Ordering::Relaxed);
    let metadata = Rewrite::new(&recovery).and_then(|rewrite| rewrite.metadata()).expect("it is simulated");
    let partitions = layout.inputs.iter().flat_map(|topic| (0..world.partitions).map(move |number| (*topic, number)));
    world.broker().offset_metadata = partitions.map(|tp| (tp, metadata.clone())).collect();
}

fn service(state_dir: &Path) -> Service {
    // The setting is required, but no client is created from it.
    let servers = ("TOPOLOGY_BOOTSTRAP_SERVERS".into(), "simulation.invalid:9092".into());
    let variables = [servers, ("TOPOLOGY_STATE_DIR".into(), state_dir.into())];
    let settings = Settings::of(variables.into(), Vec::new()).expect("the settings are complete");
    Service::new(INFO, settings, ([127, 0, 0, 1], 0).into()).expect("it needs no certificate")
}
