//! What a service is told that is not about Kafka.

use crate::name::SettingName;
use crate::source::Location;

/// A value that a service needs from outside.
#[derive(Clone, Debug)]
pub struct Setting {
    /// Its name: that of a field in Rust.
    pub name: SettingName,
    /// Where its name is written.
    pub declared: Location,
    /// What it is.
    pub kind: SettingKind,
    /// What it is where nobody says otherwise; without one it has to be given.
    pub default: Option<String>,
    /// What people should know.
    pub doc: Option<String>,
}

/// What a setting is.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SettingKind {
    /// Any text.
    String,
    /// A whole number of 64 bits.
    Int,
    /// A number.
    Float,
    /// `true` or `false`.
    Bool,
    /// A duration such as `30s`.
    Duration,
    /// A text that is never printed; it has no default.
    Secret,
}

impl SettingKind {
    /// Whether a text is one.
    pub fn takes(self, text: &str) -> bool {
        match self {
            Self::String | Self::Secret => true,
            Self::Int => text.parse::<i64>().is_ok(),
            Self::Float => text.parse::<f64>().is_ok(),
            Self::Bool => matches!(text, "true" | "false"),
            Self::Duration => codec::duration::parse(text).is_ok(),
        }
    }

    /// The word for it.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::String => "string",
            Self::Int => "int",
            Self::Float => "float",
            Self::Bool => "bool",
            Self::Duration => "duration",
            Self::Secret => "secret",
        }
    }

    /// The narrowest kind that a plain value is of.
    pub(crate) fn of(text: &str) -> Self {
        let kind = [Self::Bool, Self::Int, Self::Float].into_iter().find(|kind| kind.takes(text));
        kind.unwrap_or(if implies_duration(text) { Self::Duration } else { Self::String })
    }
}

/// Whether a setting without `type` is inferred to be a duration: one number and one unit other than `w`.
///
/// This is narrower than the grammar on purpose. `1w` and `1h30m` have always been inferred as strings, and the inferred type
/// is that of a generated field.
fn implies_duration(text: &str) -> bool {
    let digits = text.bytes().take_while(u8::is_ascii_digit).count();
    digits > 0 && matches!(&text[digits..], "ms" | "s" | "m" | "h" | "d") && text[..digits].parse::<u32>().is_ok()
}
