//! The typed form of the lines that say what an edit does to a store.
//!
//! Plans and reports keep these lines as text, because their JSON is released. Only this module writes and reads them.

use std::fmt;

use super::Verb;

const DROPS_UNPRODUCED: &str = "stored values that those rows do not produce: drop";
const DISCARDS_EARLIER_STATE: &str = "its earlier state lacks the records since its removal, and is not used";

/// One line of a report.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Effect<'l> {
    /// What happens to the stored values of a field. A line does not tell [`Verb::Restart`] from [`Verb::Add`].
    Field {
        /// Its name. An empty one stands for the whole value, and is written as `value`.
        name: &'l str,
        /// Its earlier name, if it was renamed.
        was: Option<&'l str>,
        /// What happens.
        verb: Verb,
    },
    /// The results of a stage are recomputed.
    Derive {
        /// That stage.
        stage: &'l str,
        /// The stage whose rows are read.
        from: &'l str,
    },
    /// A derived store loses the values that the rows of its base do not produce.
    DropsUnproduced,
    /// The setting with this name has another value than the state was computed with.
    SettingChanged(&'l str),
    /// A removed stage has returned, and starts empty.
    DiscardsEarlierState,
    /// A line on which no decision depends.
    Other(&'l str),
}

impl<'l> Effect<'l> {
    /// Reads a line.
    pub fn of(line: &'l str) -> Self {
        match line {
            DROPS_UNPRODUCED => Self::DropsUnproduced,
            DISCARDS_EARLIER_STATE => Self::DiscardsEarlierState,
            _ => Self::field(line)
                .or_else(|| Self::derive(line))
                .or_else(|| Self::setting(line))
                .unwrap_or(Self::Other(line)),
        }
    }

    /// Whether the values of a field include the edit only for later records.
    pub fn applies_from_now(self) -> bool {
        matches!(self, Self::Field { verb: Verb::Continue | Verb::Add | Verb::Restart, .. })
    }

    fn field(line: &'l str) -> Option<Self> {
        let (subject, text) = line.rsplit_once(": ")?;
        let verb = [Verb::Keep, Verb::Continue, Verb::Add, Verb::Drop].into_iter().find(|it| it.to_string() == text)?;
        let renamed = subject.strip_suffix("`)").and_then(|rest| rest.split_once(" (was `"));
        let (name, was) = renamed.map_or((subject, None), |(name, was)| (name, Some(was)));
        Some(Self::Field { name, was, verb })
    }

    fn derive(line: &'l str) -> Option<Self> {
        let names = line.strip_prefix("stage `")?.strip_suffix("`)")?;
        let (stage, from) = names.split_once("`: derive (from the rows of `")?;
        Some(Self::Derive { stage, from })
    }

    fn setting(line: &'l str) -> Option<Self> {
        line.strip_prefix("the setting `")?.strip_suffix("` has another value").map(Self::SettingChanged)
    }
}

impl fmt::Display for Effect<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match *self {
            Self::Field { name, was, verb } => {
                f.write_str(if name.is_empty() { "value" } else { name })?;
                was.iter().try_for_each(|was| write!(f, " (was `{was}`)"))?;
                write!(f, ": {verb}")
            }
            Self::Derive { stage, from } => write!(f, "stage `{stage}`: derive (from the rows of `{from}`)"),
            Self::DropsUnproduced => f.write_str(DROPS_UNPRODUCED),
            Self::SettingChanged(name) => write!(f, "the setting `{name}` has another value"),
            Self::DiscardsEarlierState => f.write_str(DISCARDS_EARLIER_STATE),
            Self::Other(line) => f.write_str(line),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_effect_is_read_from_its_line() {
        for effect in [
            Effect::Field { name: "cents", was: None, verb: Verb::Keep },
            Effect::Field { name: "cents", was: Some("sum"), verb: Verb::Continue },
            Effect::Field { name: "derive", was: None, verb: Verb::Add },
            Effect::Field { name: "drop", was: None, verb: Verb::Drop },
            Effect::Derive { stage: "top", from: "totals" },
            Effect::DropsUnproduced,
            Effect::SettingChanged("rate"),
            Effect::DiscardsEarlierState,
            Effect::Other("grace of 5s: from now (closed windows stay closed)"),
        ] {
            assert_eq!(Effect::of(&effect.to_string()), effect);
        }
    }
}
