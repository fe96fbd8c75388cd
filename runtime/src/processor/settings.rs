//! Reads a processor's settings before it starts: from the environment, from a `Config`, or from the defaults in a test.

use std::any::{Any, TypeId, type_name};
use std::process::ExitCode;

use super::Processor;
use crate::service::embed::{Config, Error};
use crate::service::own_settings::{self, OwnSettings};

/// Provides the settings of a flow.
pub(super) struct SettingsSource {
    type_id: TypeId,
    read: ReadSettings,
    /// The value from [`Processor::with_settings`].
    given: Option<Box<dyn Any + Send + Sync>>,
}

type ReadSettings = Box<dyn FnOnce(&mut OwnSettings) -> Box<dyn Any + Send + Sync> + Send>;

impl Processor {
    /// Declares that the flow uses settings, which `read` parses at startup.
    #[doc(hidden)]
    #[must_use]
    pub fn reads_settings<S: Any + Send + Sync>(mut self, read: fn(&mut OwnSettings) -> S) -> Self {
        let read: ReadSettings = Box::new(move |own| Box::new(read(own)));
        self.settings = Some(SettingsSource { type_id: TypeId::of::<S>(), read, given: None });
        self
    }

    /// Sets the settings that expressions and functions see. Default: those of the environment for `run`, those of the
    /// configuration for `spawn`, and the manifest's defaults in a test harness.
    ///
    /// # Panics
    ///
    /// If the flow uses the settings of another service.
    #[must_use]
    #[track_caller]
    pub fn with_settings<S: Any + Send + Sync>(mut self, settings: S) -> Self {
        if let Some(source) = &mut self.settings {
            let (name, found) = (self.application.info.name, type_name::<S>());
            assert!(source.type_id == TypeId::of::<S>(), "`{found}` is not the type of the settings of `{name}`");
            source.given = Some(Box::new(settings));
        }
        self
    }

    /// Calls `run` with the settings of the environment, or reports their problems.
    pub(crate) fn with_process_settings(mut self, run: impl FnOnce(Self) -> ExitCode) -> ExitCode {
        let Some(read) = self.unread_settings() else { return run(self) };
        own_settings::read(read, |value| {
            self.application.enrich_config.settings.set(value);
            run(self)
        })
    }

    pub(crate) fn load_settings(&mut self, config: &Config) -> Result<(), Error> {
        let Some(read) = self.unread_settings() else { return Ok(()) };
        own_settings::from_config(config, read).map(|value| self.application.enrich_config.settings.set(value))
    }

    /// Applies the settings that were given in code. If there are none, returns the parser that reads them.
    fn unread_settings(&mut self) -> Option<ReadSettings> {
        let SettingsSource { read, given, .. } = self.settings.take()?;
        let Some(value) = given else { return Some(read) };
        self.application.enrich_config.settings.set(value);
        None
    }
}
