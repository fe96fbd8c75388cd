//! Arguments of `replay`.

use clap::Args;
use records::Point;

use super::{Endpoints, OffsetChangeArgs};

#[derive(Debug, Args)]
#[command(
    after_help = "Without --from, rebuilds the state of a processor (backfill). A separate process reprocesses all \
                  source records with the flow in this directory while the instances keep running. When it has \
                  caught up, the instances pause briefly and continue with the new state. --dry-run reports how many \
                  rows would change.\n\n\
                  With --from, resets the offsets of the service to that point, so that it reprocesses every later \
                  record. With --from and --to, copies the records in that range to the service's retry topic and \
                  leaves its offsets unchanged; this requires `on_error: { then: dead_letter }`. In a compacted \
                  topic, only the records that survived compaction are reprocessed."
)]
pub(crate) struct ReplayArgs {
    /// Service or consumer group.
    #[arg(value_name = "SERVICE")]
    pub(crate) service: String,
    /// First record to reprocess: `earliest`, `-N` relative to the committed offset, a duration such as `10m` (that
    /// long ago), a timestamp such as `2026-03-01T09:30:00Z`, or an offset (for a single partition).
    #[arg(long, value_name = "POINT", allow_hyphen_values = true)]
    pub(crate) from: Option<Point>,
    /// Stop before this point, which has the same forms as --from. Default: no end.
    #[arg(long, value_name = "POINT", allow_hyphen_values = true, requires = "from")]
    pub(crate) to: Option<Point>,
    /// Only this topic.
    #[arg(long, requires = "from")]
    pub(crate) topic: Option<String>,
    /// Only this partition. Can be repeated.
    #[arg(long, value_name = "NUMBER", requires = "topic")]
    pub(crate) partition: Vec<i32>,
    /// Do not prompt when the rebuilt state may differ, for example because source records have expired.
    #[arg(short, long, conflicts_with = "from")]
    pub(crate) yes: bool,
    /// Rebuild the state with an optimised build, which takes longer to compile but reads large sources faster.
    #[arg(long, conflicts_with = "from")]
    pub(crate) release: bool,
    /// Rebuild the state without the records that fail, such as those that you have skipped with `offsets skip`.
    #[arg(long, conflicts_with = "from")]
    pub(crate) skip_failed: bool,
    #[command(flatten)]
    pub(crate) change: OffsetChangeArgs,
    #[command(flatten)]
    pub(crate) endpoints: Endpoints,
}
