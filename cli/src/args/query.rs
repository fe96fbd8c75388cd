//! Arguments of `query`.

use clap::Args;
use records::Point;

use super::Format;

#[derive(Debug, Args)]
#[command(
    after_help = "Examples:\n  topology processors query report\n  topology processors query report counts tea\n  \
                        topology processors query report minutes EU --since 10m\n  topology processors query report counts --prefix te --format json"
)]
pub(crate) struct QueryArgs {
    /// Name of the processor.
    #[arg(value_name = "PROCESSOR")]
    pub(crate) processor: String,
    /// Stage whose state store to query. Default: list all stateful stages.
    #[arg(value_name = "STAGE")]
    pub(crate) stage: Option<String>,
    /// Key to look up: a string, a number, or base64 for bytes. Default: show the first keys.
    #[arg(value_name = "KEY", allow_negative_numbers = true)]
    pub(crate) key: Option<String>,
    /// Only keys with this prefix.
    #[arg(long, value_name = "TEXT", requires = "stage", conflicts_with = "key")]
    pub(crate) prefix: Option<String>,
    /// Maximum number of keys to show. Default: 20.
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u32).range(1..=10_000))]
    #[arg(requires = "stage", conflicts_with = "key")]
    pub(crate) limit: Option<u32>,
    /// Only windows that end after this time: a duration such as `10m` (that long ago), or a timestamp such as
    /// `2026-03-01T09:30:00Z`.
    #[arg(long, value_name = "TIME", requires = "stage", value_parser = moment)]
    pub(crate) since: Option<i64>,
    /// Only windows that start before this time.
    #[arg(long, value_name = "TIME", requires = "stage", value_parser = moment)]
    pub(crate) until: Option<i64>,
    /// HTTP address of the instance to query. Default: an instance that `up` runs.
    #[arg(long, value_name = "HOST:PORT")]
    pub(crate) at: Option<String>,
    /// Output format.
    #[arg(long, value_enum, default_value_t = Format::Human)]
    pub(crate) format: Format,
}

/// Parses a duration or a timestamp into milliseconds since the epoch.
fn moment(text: &str) -> Result<i64, &'static str> {
    match text.parse() {
        Ok(Point::Time(moment)) => Ok(moment),
        _ => Err("expected a duration such as `10m` (that long ago) or a timestamp such as `2026-03-01T09:30:00Z`"),
    }
}
