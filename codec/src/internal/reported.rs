//! The parts of a store's identity that are recorded only so that an edit of them can be reported or migrated.
//!
//! Each is a [`Dependency`] with a constant digest, so no release refuses state because of it. Only its steps differ.

use crate::state_identity::{Dependency, DependencyKind, Properties, StateIdentity};

/// The stages that compute the records of a store, each with a digest of its expressions.
pub const UPSTREAM: &str = "upstream stages";

/// The items of the `functions` file that those stages use, each with a digest. Resolving the identity adds them.
pub const UPSTREAM_CODE: &str = "upstream code";

/// What the partial aggregates of an aggregation depend on, beyond its state. Absent if it cannot get any.
pub const PARTIALS: &str = "partial aggregates";

/// The step of [`PARTIALS`] that is `true` if a window needs its late records.
pub const LATE_RECORDS: &str = "late records";

/// The fields of an aggregation in the order of its manifest and its partial aggregates, if its changelog has another.
pub const DECLARED_ORDER: &str = "declared order";

/// The name and the original name of the stage from whose rows a migration can recompute this store.
pub const DERIVED_FROM: &str = "derived from";

/// The names of the dependencies whose results a migration can recompute from the rows of this store.
pub const DERIVABLE: &str = "derivable";

/// Follows a name in [`DERIVABLE`] if that dependency needs the values of the rows, and not only their keys.
pub const READS_VALUES: &str = "values";

/// The time to live of the rows, as the name of the only step. Absent if they do not expire.
pub const TTL: &str = "time to live";

/// Records pairs of a name and a value as one of these parts.
pub fn record(identity: &mut StateIdentity, part: &str, steps: Vec<(String, String)>) {
    let dependency = Dependency {
        kind: DependencyKind::Topic,
        stage: String::new(),
        digests: vec![String::new()],
        steps,
        properties: Properties::new(),
        names: None,
    };
    identity.dependencies.insert(part.to_owned(), dependency);
}

/// The pairs of a part; `None` if the identity lacks it, as those of release 0.2.0 do.
pub fn steps<'i>(identity: &'i StateIdentity, part: &str) -> Option<&'i [(String, String)]> {
    Some(&identity.dependencies.get(part)?.steps)
}

/// Whether the name of a dependency is that of one of these parts.
pub fn is_part(name: &str) -> bool {
    [UPSTREAM, UPSTREAM_CODE, PARTIALS, DECLARED_ORDER, DERIVED_FROM, DERIVABLE, TTL].contains(&name)
}
