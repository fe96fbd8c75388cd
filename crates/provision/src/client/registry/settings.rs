//! Reads and changes configs and modes at every scope.

use schema::compatibility::Level;
use serde::Deserialize;
use serde_json::{Map, Value, json};

use super::transport::Retry;
use super::wire::{Config, Refusal, Scope};
use super::{Client, absent, encode};

#[derive(Deserialize)]
struct ModeResponse {
    mode: String,
}

impl Client {
    /// The settings of a scope itself, not those that it inherits; `None` if it has none.
    pub fn config(&self, scope: Scope<'_>) -> Result<Option<Config>, Refusal> {
        let config: Option<Config> = absent(self.get(&scope.path("/config")))?;
        let (Scope::Subject(subject), Some(Config { compatibility: Some(Level::None), .. })) = (scope, &config) else {
            return Ok(config);
        };
        // Apicurio reports `NONE` for a subject that inherits its level.
        let is_inherited = match self.apicurio_level()? {
            None => false,
            Some(Level::None) => true,
            Some(_) => self.effective_config(subject)?.compatibility != Some(Level::None),
        };
        Ok(config.filter(|_| !is_inherited))
    }

    /// Whether [`Self::config`] has found that a subject with the level `NONE` looks like one without a level.
    pub(crate) fn hides_level_none(&self) -> bool {
        self.apicurio_level.get() == Some(&Some(Level::None))
    }

    fn apicurio_level(&self) -> Result<Option<Level>, Refusal> {
        if let Some(known) = self.apicurio_level.get() {
            return Ok(*known);
        }
        let is_apicurio = match self.get::<Vec<String>>("/contexts") {
            // Only Apicurio writes the default context with colons.
            Ok(contexts) => contexts == [":.:"],
            Err(refusal) if refusal.is_absent() || refusal.is_unknown_request() || refusal.status == 403 => false,
            Err(refusal) => return Err(refusal),
        };
        let global = if is_apicurio { self.config(Scope::Global)? } else { None };
        Ok(*self.apicurio_level.get_or_init(|| global?.compatibility))
    }

    /// Updates the settings of a scope, by their Confluent names. `null` removes a setting, and omitted settings are
    /// unchanged.
    pub fn set_config(&self, scope: Scope<'_>, settings: Map<String, Value>) -> Result<(), Refusal> {
        let body = Value::Object(settings);
        self.transport.text("PUT", &scope.path("/config"), Some(&body), Retry::Idempotent).map(drop)
    }

    /// Deletes all settings of a scope.
    pub fn delete_config(&self, scope: Scope<'_>) -> Result<(), Refusal> {
        // Deleting settings that do not exist counts as success.
        absent(self.transport.text("DELETE", &scope.path("/config"), None, Retry::Idempotent)).map(drop)
    }

    /// The mode of a scope itself, as the registry writes it; `None` if it has none.
    pub fn mode(&self, scope: Scope<'_>) -> Result<Option<String>, Refusal> {
        let mode: Option<ModeResponse> = absent(self.get(&scope.path("/mode")))?.flatten();
        Ok(mode.map(|mode| mode.mode))
    }

    /// The effective settings of a subject: its own, or those of its context or of the registry.
    pub fn effective_config(&self, subject: &str) -> Result<Config, Refusal> {
        let path = Scope::Subject(subject).path("/config") + "?defaultToGlobal=true";
        match self.get(&path) {
            // Not every registry supports `defaultToGlobal`.
            Err(refusal) if refusal.is_unknown_request() || refusal.is_absent() => {
                let own = absent(self.get(&Scope::Subject(subject).path("/config")))?;
                own.map_or_else(|| self.config(Scope::Global).map(Option::unwrap_or_default), Ok)
            }
            response => response,
        }
    }

    /// The effective mode of a subject: its own, or that of its context or of the registry. `None` if the registry does
    /// not report it.
    pub fn effective_mode(&self, subject: &str) -> Result<Option<String>, Refusal> {
        let path = Scope::Subject(subject).path("/mode") + "?defaultToGlobal=true";
        match self.get::<Option<ModeResponse>>(&path) {
            Err(refusal) if refusal.is_unknown_request() || refusal.is_absent() => Ok(None),
            response => Ok(response?.map(|response| response.mode)),
        }
    }

    /// Sets the mode of a scope, such as `READONLY`. `force` allows IMPORT mode for a subject that has versions.
    pub fn set_mode(&self, scope: Scope<'_>, mode: &str, force: bool) -> Result<(), Refusal> {
        let path = scope.path("/mode") + if force { "?force=true" } else { "" };
        self.transport.text("PUT", &path, Some(&json!({ "mode": mode })), Retry::Idempotent).map(drop)
    }

    /// Deletes the mode of a scope.
    pub fn delete_mode(&self, scope: Scope<'_>) -> Result<(), Refusal> {
        absent(self.transport.text("DELETE", &scope.path("/mode"), None, Retry::Idempotent)).map(drop)
    }
}

impl Scope<'_> {
    fn path(self, root: &str) -> String {
        match self {
            Self::Global => root.to_owned(),
            Self::Subject(subject) => format!("{root}/{}", encode(subject)),
        }
    }
}
