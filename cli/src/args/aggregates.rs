//! Arguments of `history` and `aggregates`.

use clap::{Args, Subcommand};
use operate::internal::aggregates::Moment;
use records::Point;

use super::{Endpoints, Format};

#[derive(Debug, Args)]
#[command(
    after_help = "Examples:\n  topology aggregates history account ada\n  topology aggregates history account ada --at 7\n  \
                        topology aggregates history account ada --at 2026-03-01T09:30:00Z --format json"
)]
pub(crate) struct HistoryArgs {
    /// Aggregate type, as named under `aggregates` in the manifest.
    #[arg(value_name = "AGGREGATE")]
    pub(crate) aggregate: String,
    /// Aggregate id: the key of its commands and events.
    #[arg(value_name = "ID", allow_negative_numbers = true)]
    pub(crate) id: String,
    /// Stop at this version or time: a number of events, a duration such as `10m` (that long ago), or a timestamp such
    /// as `2026-03-01T09:30:00Z`.
    #[arg(long, value_name = "VERSION|TIME", value_parser = moment)]
    pub(crate) at: Option<Moment>,
    /// Maximum number of events to show; the most recent ones are shown.
    #[arg(long, value_name = "N", default_value_t = 1000, value_parser = clap::value_parser!(u32).range(1..=1_000_000))]
    pub(crate) limit: u32,
    #[command(flatten)]
    pub(crate) endpoints: Endpoints,
    /// Output format.
    #[arg(long, value_enum, default_value_t = Format::Human)]
    pub(crate) format: Format,
}

fn moment(text: &str) -> Result<Moment, &'static str> {
    if let Ok(version) = text.parse() {
        return Ok(Moment::Version(version));
    }
    match text.parse() {
        Ok(Point::Time(time)) => Ok(Moment::Time(time)),
        _ => Err("expected a version, a duration such as `10m`, or a timestamp such as `2026-03-01T09:30:00Z`"),
    }
}

#[derive(Debug, Args)]
pub(crate) struct AggregatesArgs {
    #[command(subcommand)]
    pub(crate) command: AggregatesCommand,
}

#[derive(Debug, Subcommand)]
pub(crate) enum AggregatesCommand {
    /// Send a command to an aggregate and show the result
    Send(AggregatesSendArgs),
    /// Show the events of an aggregate and its state after each one
    History(HistoryArgs),
    /// Replay all events and compare the result with the stored state
    Verify(AggregatesVerifyArgs),
    /// Rebuild the state of every aggregate from its events, using the code in this directory
    Rebuild(AggregatesRebuildArgs),
}

#[derive(Debug, Args)]
#[command(
    after_help = "Use this after changing `evolve` or the schema of `state`. The service must be stopped. If the \
                  rebuild is interrupted, run it again."
)]
pub(crate) struct AggregatesRebuildArgs {
    /// Aggregate type, as named under `aggregates` in the manifest.
    #[arg(value_name = "AGGREGATE")]
    pub(crate) aggregate: String,
    /// If `up` runs the service, stop it first and start it again afterwards.
    #[arg(long)]
    pub(crate) restart: bool,
    #[command(flatten)]
    pub(crate) endpoints: Endpoints,
}

#[derive(Debug, Args)]
#[command(after_help = "Examples:\n  \
                        topology aggregates send account ada '{\"Deposit\": {\"amount\": 500}}'\n  \
                        topology aggregates send account ada 500\n\n\
                        Exit codes: 0 accepted · 1 rejected · 2 usage error · 3 outcome unknown")]
pub(crate) struct AggregatesSendArgs {
    /// Aggregate type, as named under `aggregates` in the manifest.
    #[arg(value_name = "AGGREGATE")]
    pub(crate) aggregate: String,
    /// Aggregate id.
    #[arg(value_name = "ID", allow_negative_numbers = true)]
    pub(crate) id: String,
    /// Command as JSON. If there are several command types, name the type: `{"Deposit": {...}}`.
    #[arg(value_name = "COMMAND", allow_negative_numbers = true)]
    pub(crate) command: String,
    /// Idempotency key: a repeated command with the same id has no further effect.
    #[arg(long, value_name = "TEXT")]
    pub(crate) command_id: Option<String>,
    /// Reject the command unless the aggregate is at this version (optimistic concurrency).
    #[arg(long, value_name = "VERSION")]
    pub(crate) expect: Option<u64>,
    /// HTTP address of the instance to send the command to. Default: an instance that `up` runs.
    #[arg(long, value_name = "HOST:PORT")]
    pub(crate) at: Option<String>,
}

#[derive(Debug, Args)]
#[command(
    after_help = "Events are replayed with the code in this directory, so you can preview the effect of a change to \
                  `evolve`.\n\n\
                  Exit codes: 0 all states match · 1 at least one state differs"
)]
pub(crate) struct AggregatesVerifyArgs {
    /// Aggregate type, as named under `aggregates` in the manifest.
    #[arg(value_name = "AGGREGATE")]
    pub(crate) aggregate: String,
    #[command(flatten)]
    pub(crate) endpoints: Endpoints,
    /// Output format.
    #[arg(long, value_enum, default_value_t = Format::Human)]
    pub(crate) format: Format,
}
