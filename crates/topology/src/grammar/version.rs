//! The versions of the manifest, and the defaults in which they differ.
//!
//! A version only selects defaults, and each of them has a key. So `resolve` replaces the version with explicit values,
//! and `upgrade` preserves the meaning of a manifest by writing down the defaults that it relied on.

use schema::Format;

use super::word::Word;
use crate::internal::ir::{Service, ServiceKind, Stage, Topology};

/// The `version` of a manifest.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct ManifestVersion(pub(crate) u32);

impl ManifestVersion {
    pub(crate) const NEWEST: Self = Self(2);
}

impl Word for ManifestVersion {
    const NOUN: &'static str = "a manifest version";
    const WORDS: &'static [(&'static str, Self)] = &[("1", Self(1)), ("2", Self(2))];
}

/// A default that a version has changed.
#[derive(Debug)]
pub(crate) struct ChangedDefault {
    /// The keys that lead to the value, from the root of the manifest.
    pub(crate) path: &'static [&'static str],
    /// The first version with the new default.
    pub(crate) since: ManifestVersion,
    pub(crate) old: &'static str,
    pub(crate) new: &'static str,
    /// Whether a topology has anything that the default can affect.
    pub(crate) affects: fn(&Topology) -> bool,
}

/// Every changed default. The manifest reference has the same table.
pub(crate) const CHANGED_DEFAULTS: &[ChangedDefault] = &[
    denied_for_protobuf(&["lints", "FIELD_NUMBER_CHANGED"]),
    denied_for_protobuf(&["lints", "ENUM_VALUE_NUMBER_CHANGED"]),
    denied_for_protobuf(&["lints", "RESERVED_NUMBER_USED"]),
    NULL_ORDER,
    COMPRESSION,
    INHERIT_HEADERS,
    UNKNOWN_FIELDS,
    PROTOBUF_FORM,
    JSON_TYPES,
    REMOVED_ACCESS,
    NEWER_VERSIONS,
    ON_PROBLEM,
];

const NULL_ORDER: ChangedDefault = ChangedDefault {
    path: &["lints", "expression::null-order"],
    since: ManifestVersion(2),
    old: "warn",
    new: "deny",
    affects: |topology| topology.processors().any(|(_, processor)| processor.flow.iter().any(may_order)),
};

pub(crate) const COMPRESSION: ChangedDefault = ChangedDefault {
    path: &["defaults", "services", "compression"],
    since: ManifestVersion(2),
    old: "lz4",
    new: "none",
    // A package also has the properties of a plain producer for each topic.
    affects: |topology| {
        let writes = |service: &Service| service.has_generated_code() && service.writes().next().is_some();
        topology.services.iter().any(writes) || !topology.package_languages().is_empty()
    },
};

pub(crate) const INHERIT_HEADERS: ChangedDefault = ChangedDefault {
    path: &["defaults", "services", "inherit_headers"],
    since: ManifestVersion(2),
    old: "all",
    new: "trace",
    affects: |topology| {
        let mut generated = topology.services.iter().filter(|service| service.has_generated_code());
        generated.any(|service| matches!(&service.kind, ServiceKind::Consumer(it) if !it.produces.is_empty()))
    },
};

pub(crate) const UNKNOWN_FIELDS: ChangedDefault = ChangedDefault {
    path: &["defaults", "services", "unknown_fields"],
    since: ManifestVersion(2),
    old: "drop",
    new: "keep",
    affects: |topology| topology.processors().any(|(_, processor)| topology.routes_unknown_fields(processor)),
};

pub(crate) const PROTOBUF_FORM: ChangedDefault = ChangedDefault {
    path: &["defaults", "schemas", "protobuf"],
    since: ManifestVersion(2),
    old: "source",
    new: "compiled",
    affects: has_protobuf,
};

pub(crate) const JSON_TYPES: ChangedDefault = ChangedDefault {
    path: &["defaults", "schemas", "json_types"],
    since: ManifestVersion(2),
    old: "structural",
    new: "annotated",
    affects: |topology| topology.schemas.iter().any(|schema| schema.format() == Format::Json),
};

pub(crate) const REMOVED_ACCESS: ChangedDefault = ChangedDefault {
    path: &["defaults", "apply", "removed_access"],
    since: ManifestVersion(2),
    old: "keep",
    new: "revoke",
    affects: |topology| topology.access.is_some(),
};

pub(crate) const NEWER_VERSIONS: ChangedDefault = ChangedDefault {
    path: &["defaults", "apply", "newer_versions"],
    since: ManifestVersion(2),
    old: "keep",
    new: "delete",
    affects: |topology| !topology.schemas.is_empty(),
};

pub(crate) const ON_PROBLEM: ChangedDefault = ChangedDefault {
    path: &["defaults", "apply", "on_problem"],
    since: ManifestVersion(2),
    old: "stop",
    new: "continue",
    affects: |_| true,
};

impl ChangedDefault {
    pub(crate) fn value_in(&self, version: ManifestVersion) -> &'static str {
        if version < self.since { self.old } else { self.new }
    }
}

const fn denied_for_protobuf(path: &'static [&'static str]) -> ChangedDefault {
    ChangedDefault { path, since: ManifestVersion(2), old: "warn", new: "deny", affects: has_protobuf }
}

fn may_order(stage: &Stage) -> bool {
    let signs = ["<", ">", ".min(", ".max(", "cmp(", ".clamp("];
    stage.expressions().iter().any(|(expression, _)| signs.iter().any(|sign| expression.text.contains(sign)))
}

fn has_protobuf(topology: &Topology) -> bool {
    topology.schemas.iter().any(|schema| schema.format() == Format::Protobuf)
}
