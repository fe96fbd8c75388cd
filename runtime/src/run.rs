//! The entry point of a processor, which selects normal processing, a manifest test or an admin operation.

use std::process::ExitCode;

use crate::processor::Processor;
use crate::service::embed;
use crate::testing::script;

impl Processor {
    /// Runs the processor until the process is asked to stop (exit code 0) or a record stops it (exit code 1).
    ///
    /// A process that the CLI starts does something else: `topology test` runs a test without a cluster, `topology aggregates history` reads the
    /// events of aggregates, and `topology replay` rebuilds the state from the input. With the argument `admin`, the process
    /// runs these operations without the CLI.
    pub fn run(self) -> ExitCode {
        self.with_process_settings(Self::dispatch)
    }

    fn dispatch(self) -> ExitCode {
        if script::is_requested() {
            return script::run(self);
        }
        std::cfg_select! {
            feature = "streams" => match crate::admin::AdminMode::requested() {
                Some(mode) => mode.run(self),
                None => self.run_on_cluster::<crate::admin::auto_migration::AutoMigration>(),
            },
            _ => self.application.run(),
        }
    }

    /// Starts the processor on the current Tokio runtime, inside an application; see [`embed`].
    ///
    /// # Errors
    ///
    /// Fails if the configuration is not valid, or outside a Tokio runtime. The handle reports later errors.
    pub fn spawn(mut self, config: embed::Config) -> Result<embed::ServiceHandle, embed::Error> {
        self.load_settings(&config)?;
        // Joining the group would process live records during a test, or write state during a replay.
        let refusal =
            "`topology test`, `replay`, `history` and `aggregates` need a binary that calls `run`, not `spawn`";
        if script::is_requested() {
            return Err(embed::Error::new(embed::ErrorKind::Config, refusal));
        }
        std::cfg_select! {
            feature = "streams" => match crate::admin::AdminMode::requested_by_cli() {
                Some(_) => Err(embed::Error::new(embed::ErrorKind::Config, refusal)),
                None => self.spawn_on_cluster(config),
            },
            _ => self.application.spawn(config),
        }
    }
}
