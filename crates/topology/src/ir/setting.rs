//! The application settings of a service.

use super::{Service, Stage};
use crate::case::snake_case;
use crate::expression::{Expression, Used};
use crate::name::SettingName;
use crate::secret::has_password;
use crate::setting_kind::SettingKind;
use crate::source::Location;

/// A configuration value that a service reads at startup.
#[derive(Clone, PartialEq)]
pub struct Setting {
    /// Its name, which is also the name of a Rust field.
    pub name: SettingName,
    /// The location of its name.
    pub declared: Location,
    /// Its type.
    pub kind: SettingKind,
    /// Its default. A setting without one is required.
    pub default: Option<String>,
    /// Its description.
    pub doc: Option<String>,
}

impl Setting {
    /// The variable through which expressions read the settings.
    pub const VARIABLE: &str = "settings";

    /// The name of its field in Rust.
    pub fn field(&self) -> String {
        snake_case(self.name.as_str())
    }

    /// Whether its default must never be shown: the setting is a secret, or the default is a URL with a password.
    pub fn has_secret_default(&self) -> bool {
        self.default.as_deref().is_some_and(|default| self.kind == SettingKind::Secret || has_password(default))
    }
}

/// Omits a default that is a secret.
impl std::fmt::Debug for Setting {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let default = if self.has_secret_default() { Some("<secret>") } else { self.default.as_deref() };
        f.debug_struct("Setting")
            .field("name", &self.name)
            .field("kind", &self.kind)
            .field("default", &default)
            .finish_non_exhaustive()
    }
}

impl Service {
    /// The fields of the variable `settings` in expressions. A function of that name shadows the variable.
    pub fn expression_settings(&self) -> &[Setting] {
        let functions = self.processor().and_then(|processor| processor.functions.as_ref());
        let is_hidden = functions.is_some_and(|functions| functions.names.contains(Setting::VARIABLE));
        if is_hidden { &[] } else { &self.settings }
    }

    /// Whether the expressions or functions of a processor use its settings. If they do not, the processor can start
    /// without values for the settings.
    pub fn flow_reads_settings(&self) -> bool {
        let Some(processor) = self.processor().filter(|_| !self.settings.is_empty()) else { return false };
        let has_variable = !self.expression_settings().is_empty();
        let reads = |expression: &Expression| {
            expression.words().contains("Settings::current")
                || (has_variable && expression.parse().is_ok_and(|it| Used::of(&it).contains(Setting::VARIABLE)))
        };
        processor.functions.as_ref().is_some_and(|functions| functions.reads_settings)
            || processor.flow.iter().flat_map(Stage::expressions).any(|(expression, _)| reads(expression))
    }
}
