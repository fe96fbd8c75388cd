//! The logic of the CLI, apart from arguments and output. Only `topology-cli` uses these modules, and they may
//! change in any release.
//!
//! * [`project`]: the loaded manifest; [`git`]: its files at another revision.
//! * [`connect`]: the connection to the cluster and the registry of an environment.
//! * [`plan`]: the steps of planning; [`passwords`], [`invocation`]: the other inputs of a run; [`affected`]: the
//!   services and principals that a plan affects.
//! * [`local`]: the processes of `topology up`; [`group_status`]: the status of its consumer groups.
//! * [`console`]: the backend of the console; [`content`]: the notation of keys, values and headers.
//! * [`offsets`]: skipping one record of a pack.
//! * [`savepoint`]: draining processors before they stop.
//! * [`databases`]: the checks and the schemas of captured tables.
//! * [`snapshot`]: `topology connectors snapshot`.
//! * [`adoption`]: `topology processors adopt`.
//! * [`backfill`]: reading some stages from their sources again.
//! * [`remedy`]: the checks before a replay or a reset.
//! * [`migrate`]: the steps of `topology migrate`.
//! * [`registry_export`]: the files of `topology registry export`.
//! * [`import`]: the input of `topology import`; [`throughput`]: the measurement of `topology cost`.

pub mod project;
pub mod connect;
pub mod passwords;
pub mod invocation;
pub mod affected;
pub mod local;
pub mod group_status;
pub mod console;
pub mod savepoint;
pub mod adoption;
pub mod registry_export;
pub mod import;
pub mod throughput;

pub use monitoring::content;

pub use crate::operations::{aggregates, connectors, context, monitor, plan, processes, processor};
pub use crate::operations::{program, rebuild, replicas, settings, testing};

pub mod backfill {
    pub use crate::operations::plan::migration::stages_from_now;
    pub use crate::operations::rebuild::backfill::{Backfill, missing_history};
}

pub mod remedy {
    pub use crate::operations::processor::reset::reset_effects;
    pub use crate::operations::processor::reset_effects::ResetEffects;
    pub use crate::operations::rebuild::confirmation::{Confirmation, require_confirmation};
}

pub mod databases {
    pub use crate::databases::{DatabaseFinding, diagnose, findings, schemas};
}

pub mod snapshot {
    pub use crate::operations::connectors::snapshot::{SnapshotReport, not_in_sync, snapshot};
}

pub mod git {
    pub use crate::git::ancestry::head;
    pub use crate::git::{
        Revision, check_revision, deleted_files, file, has_file, is_unborn, previous_file, working_tree,
    };
}

pub mod offsets {
    pub use crate::offsets::skip_request::request_skip;
}

pub mod migrate {
    pub use crate::migrate::{MigrationReport, PathMigration, ProcessorMigration, StoreReport};
    pub use crate::operations::plan::migration::{
        candidates, changes_paths, is_on_new_path, needs_conversion, needs_savepoint, require_no_conflict,
        require_no_rebuild,
    };
}
