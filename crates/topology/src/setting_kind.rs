//! The types of application settings, and their inference from an untyped value.

/// The type of a setting.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SettingKind {
    /// Any string.
    String,
    /// A 64-bit integer.
    Int,
    /// A number.
    Float,
    /// `true` or `false`.
    Bool,
    /// A duration such as `30s`.
    Duration,
    /// A string that is never printed, and has no default.
    Secret,
}

impl SettingKind {
    /// Whether a string is a valid value of this type.
    pub fn takes(self, text: &str) -> bool {
        match self {
            Self::String | Self::Secret => true,
            Self::Int => text.parse::<i64>().is_ok(),
            Self::Float => text.parse::<f64>().is_ok(),
            Self::Bool => matches!(text, "true" | "false"),
            Self::Duration => codec::duration::parse(text).is_ok(),
        }
    }

    /// Its name in the manifest.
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

    /// The narrowest type that accepts an unquoted value.
    pub(crate) fn of(text: &str) -> Self {
        let kind = [Self::Bool, Self::Int, Self::Float].into_iter().find(|kind| kind.takes(text));
        kind.unwrap_or(if implies_duration(text) { Self::Duration } else { Self::String })
    }
}

/// Whether a setting without `type` is inferred to be a duration: one number with one unit other than `w`.
///
/// This is narrower than the duration grammar on purpose. Earlier releases inferred `1w` and `1h30m` as strings, and
/// inferring a duration now would change the type of a field in generated code.
fn implies_duration(text: &str) -> bool {
    let digits = text.bytes().take_while(u8::is_ascii_digit).count();
    digits > 0 && matches!(&text[digits..], "ms" | "s" | "m" | "h" | "d") && text[..digits].parse::<u32>().is_ok()
}
