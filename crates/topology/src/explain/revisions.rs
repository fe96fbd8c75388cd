//! The rules for changes to services and flows since an earlier revision.

use super::Rule;
use crate::diagnostic::Severity;

pub(super) const RULES: &[Rule] = &[
    Rule {
        code: crate::internal::compatibility::STARTS_OVER,
        severity: Severity::Warning,
        summary: "A service with a new consumer group that reads the same topic as a removed service.",
        why: "A consumer group is named after its service, so a renamed service starts at the earliest offset and \
              reprocesses every record. `was: OLD-NAME` keeps the committed offsets; adding `group: NAME` confirms that the \
              new group is intended. If the service already had a `group`, `allow` this code instead.",
        example: "",
        fix: "",
    },
    Rule {
        code: crate::internal::compatibility::STATE_CHANGED,
        severity: Severity::Error,
        summary: "A stateful stage whose schema, key type, functions, windows, partition count or retracted \
                  expressions differ from an earlier revision, or a removed stage whose results a sink still needs.",
        why: "The existing state was written by the earlier flow. An edit that no migration covers is an error, \
              and the service refuses to start until `topology migrate --force` has emptied the store, or \
              `topology replay` has rebuilt it. An edit that `topology migrate` covers is a warning, and one that \
              applies only to later records is a warning or advice. Both list a verb for each stored field. A compatible \
              change of a stored schema needs no rebuild.",
        example: "",
        fix: "",
    },
    Rule {
        code: crate::internal::compatibility::STATE_LEFT_BEHIND,
        severity: Severity::Warning,
        summary: "A new stateful stage that appears to be a removed stage under another name.",
        why: "A state store is identified by the name of its stage, so the stage starts with empty state. `was: \
              OLD-NAME` keeps the existing state. Any other new stateful stage is reported as advice.",
        example: "",
        fix: "",
    },
    Rule {
        code: crate::internal::compatibility::TOPIC_ABANDONED,
        severity: Severity::Warning,
        summary: "A repartition topic, or a subscription (`-questions`) or response (`-answers`) topic of a \
                  foreign-key join, that a flow no longer reads.",
        why: "Internal topics are named after stages. Records that are unread when the old flow stops are never \
              processed, because their source offsets are already committed. `was: OLD-NAME` continues with the old \
              topic.",
        example: "",
        fix: "",
    },
    Rule {
        code: crate::internal::compatibility::KEYS_MOVE,
        severity: Severity::Warning,
        summary: "A change that moves keys with a schema away from the partitions that hold their state.",
        why: "Producers of a declared topic hash the schema id with the key, and any change of the schema, even of a \
              `doc`, creates a new id. Internal topics are not affected, so a `key_by: key` upstream of the stateful \
              stage avoids this.",
        example: "",
        fix: "",
    },
    Rule {
        code: crate::internal::compatibility::AGGREGATES_MOVED,
        severity: Severity::Error,
        summary: "An aggregate whose partition count differs from an earlier revision.",
        why: "Keys would move to partitions that do not have their events, so each aggregate would restart with empty \
              state.",
        example: "",
        fix: "",
    },
];
