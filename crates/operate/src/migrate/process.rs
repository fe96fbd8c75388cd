//! Runs the process of the new build that converts the state, and shows its progress.
//!
//! It starts before the savepoint and reads the state beside the running instances, which shortens their pause.

use std::pin::Pin;
use std::time::{Duration, Instant};

use codec::admin::{Progress, Reply};
use codec::internal::migration::MigratedStore;
use codec::internal::migration_status::MigrationStatus;
use launch::command::Helper;
use serde::Deserialize;
use tokio::runtime::Runtime;
use tokio::sync::mpsc::{UnboundedSender, unbounded_channel};
use tokio::sync::oneshot;

use crate::event::{Event, Observer};
use crate::failure::Failure;
use crate::interrupt;
use crate::operations::program::ServiceProgram;

const PROGRESS_INTERVAL: Duration = Duration::from_secs(3);
/// How long a cancelled process may take to abort its transaction and delete its files, before it is killed.
const EXIT_TIMEOUT: Duration = Duration::from_secs(5);

type Exit<'a> = Pin<Box<dyn Future<Output = Result<Vec<MigratedStore>, Failure>> + 'a>>;

/// A process that writes nothing before [`finish`](Self::finish). Dropping it cancels the migration.
pub(super) struct MigratorProcess<'a> {
    /// `None` once the process has exited.
    running: Option<(Exit<'a>, UnboundedSender<Vec<u8>>)>,
    stores: Vec<MigratedStore>,
    runtime: Runtime,
}

#[derive(Deserialize)]
#[serde(untagged)]
enum MigratorMessage {
    Status(MigrationStatus),
    Store(Box<MigratedStore>),
}

impl<'a> MigratorProcess<'a> {
    /// Starts `process`, and waits until it needs the savepoint. A dry run needs none, and exits instead.
    pub(super) fn start(
        program: ServiceProgram<'a>,
        process: Helper,
        observer: &'a dyn Observer,
    ) -> Result<Self, Failure> {
        // A processor that has lost its last store has nothing to convert.
        if program.service.processor().is_some_and(|processor| !processor.has_state()) {
            return Ok(Self { running: None, stores: Vec::new(), runtime: interrupt::runtime()? });
        }
        let (stdin, input) = unbounded_channel();
        let (ready, is_ready) = oneshot::channel();
        let exit: Exit<'a> = Box::pin(run(program, process.words(input), ready, observer));
        let mut started = Self { running: Some((exit, stdin)), stores: Vec::new(), runtime: interrupt::runtime()? };
        started.wait(async { is_ready.await.ok() })?;
        Ok(started)
    }

    /// Confirms that no instance processes records, and waits for the results.
    pub(super) fn finish(mut self) -> Result<Vec<MigratedStore>, Failure> {
        if let Some((_, stdin)) = &self.running {
            // If the process has failed meanwhile, its exit gives the reason.
            stdin.send(b"go\n".to_vec()).ok();
        }
        self.wait(std::future::pending())?;
        Ok(std::mem::take(&mut self.stores))
    }

    /// Waits for the exit, a signal, or `Some` from `event`.
    fn wait(&mut self, event: impl Future<Output = Option<()>>) -> Result<(), Failure> {
        let Some((exit, _)) = &mut self.running else { return Ok(()) };
        let exited = self.runtime.block_on(interrupt::until_signal(async {
            tokio::select! {
                stores = exit => Ok(Some(stores)),
                Some(()) = event => Ok(None),
            }
        }))?;
        if let Some(stores) = exited {
            self.running = None;
            self.stores = stores?;
        }
        Ok(())
    }
}

impl Drop for MigratorProcess<'_> {
    fn drop(&mut self) {
        if let Some((exit, stdin)) = self.running.take() {
            drop(stdin);
            self.runtime.block_on(async { drop(tokio::time::timeout(EXIT_TIMEOUT, exit).await) });
        }
    }
}

async fn run(
    program: ServiceProgram<'_>,
    process: Helper,
    ready: oneshot::Sender<()>,
    observer: &dyn Observer,
) -> Result<Vec<MigratedStore>, Failure> {
    let mut ready = Some(ready);
    let mut stores = Vec::new();
    let mut shown = Instant::now();
    let mut show = |text: String| {
        if shown.elapsed() >= PROGRESS_INTERVAL {
            shown = Instant::now();
            observer.notify(Event::Notice(&format!("{}: {text}", program.service.name)));
        }
    };
    let receive = |reply: Reply<MigratorMessage>| match reply {
        Reply::Progress(Progress::Replaying { read, of }) => show(format!("replayed {read} of {of} source records")),
        Reply::Progress(Progress::Comparing { compared, of }) => {
            show(format!("read {compared} of {of} stored records"));
        }
        Reply::Output(MigratorMessage::Status(MigrationStatus::Ready)) => {
            if let Some(ready) = ready.take() {
                ready.send(()).ok();
            }
        }
        Reply::Output(MigratorMessage::Status(status)) => show(status.to_string()),
        Reply::Output(MigratorMessage::Store(store)) => stores.push(*store),
    };
    program.wait(process, receive).await?;
    Ok(stores)
}
