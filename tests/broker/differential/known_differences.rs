//! The known differences between the embedded cluster and Apache Kafka, with their reasons.

/// A scenario's name (empty for all scenarios), a substring of the lines that may differ, and the reason.
type KnownDifference = (&'static str, &'static str, &'static str);

pub(crate) const KNOWN_DIFFERENCES: &[KnownDifference] = &[
    ("describe log dirs: sizes", "total_bytes", "an in-memory cluster has no disk, and reports −1 for unknown"),
    ("describe log dirs: sizes", "usable_bytes", "an in-memory cluster has no disk, and reports −1 for unknown"),
    (
        "denied: acls quotas and users",
        " permission.",
        "Kafka's message prints its internal request, with memory addresses",
    ),
    (
        "denied: acls quotas and users",
        "Cluster authorization failed.",
        "Kafka's message prints its internal request, with memory addresses",
    ),
    ("denied: the cluster", " permission.", "Kafka's message prints its internal request, with memory addresses"),
    (
        "denied: the cluster",
        "Cluster authorization failed.",
        "Kafka's message prints its internal request, with memory addresses",
    ),
];

/// Removes the lines that may differ from a transcript.
pub(crate) fn strip(scenario: &str, transcript: &str) -> String {
    let is_known = |line: &str| {
        KNOWN_DIFFERENCES.iter().any(|(name, text, _)| (name.is_empty() || *name == scenario) && line.contains(text))
    };
    transcript.lines().filter(|line| !is_known(line)).map(|line| format!("{line}\n")).collect()
}
