//! Arguments of `migrate`.

use clap::Args;

use super::{Endpoints, OffsetChangeArgs};

#[derive(Debug, Args)]
#[command(
    after_help = "Builds the flow in this directory, and prints what happens to each stored field: keep, derive, from now or \
                  drop. The running instances then drain their internal topics and stop at a savepoint, while \
                  producers keep writing. The state is converted in one transaction, and the new version continues \
                  from the same offsets.\n\n\
                  The command also applies the topics, schemas and ACLs of the edit, and deletes none. A new path of \
                  processors starts where the old one has stopped. `topology up` migrates by itself."
)]
pub(crate) struct MigrateArgs {
    /// Processor. Default: all that need a migration, upstream first.
    #[arg(value_name = "PROCESSOR")]
    pub(crate) processor: Option<String>,
    /// Read this stage or field from the sources again, also without an edit. Repeatable.
    #[arg(long, value_name = "STAGE[.FIELD]")]
    pub(crate) backfill: Vec<String>,
    /// Empty the stores that cannot be converted. If no instance runs, also discard the records in flight.
    #[arg(long, requires = "processor")]
    pub(crate) force: bool,
    /// Do not prompt before the plan is applied, or before stored values or output rows are deleted or replaced.
    #[arg(short, long)]
    pub(crate) yes: bool,
    /// Build with optimizations. Use this under `topology up --release`.
    #[arg(long)]
    pub(crate) release: bool,
    #[command(flatten)]
    pub(crate) change: OffsetChangeArgs,
    #[command(flatten)]
    pub(crate) endpoints: Endpoints,
}
