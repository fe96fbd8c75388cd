//! Turns the names in generated code into names on the cluster, by adding the prefix of the environment.
//!
//! A name is translated once, where a public function receives it. The rest of the runtime has only names on the cluster, so transactional
//! ids, state files, outbox rows and metrics follow. Application code sees only declared names, and behaves alike in all environments.
//! Services are declared before their configuration is read, so the prefix comes from the environment of the process.

use std::collections::BTreeSet;
use std::sync::{LazyLock, Mutex, PoisonError};

/// The variable with the prefix. Earlier releases treat it as an unknown librdkafka property, and refuse to start.
pub(crate) const PREFIX_VARIABLE: &str = "TOPOLOGY_KAFKA_PREFIX";
/// The variable with the topics that do not get the prefix, separated by commas.
pub(crate) const UNPREFIXED_VARIABLE: &str = "TOPOLOGY_UNPREFIXED_TOPICS";

/// The prefix of this process; empty if it has none. The settings report a value that is not valid.
pub(crate) static PREFIX: LazyLock<String> = LazyLock::new(|| std::env::var(PREFIX_VARIABLE).unwrap_or_default());
/// The value of [`UNPREFIXED_VARIABLE`] in this process.
pub(crate) static UNPREFIXED: LazyLock<String> =
    LazyLock::new(|| std::env::var(UNPREFIXED_VARIABLE).unwrap_or_default());

/// A group, a subject or an outbox with the prefix.
pub(crate) fn name(declared: &'static str) -> &'static str {
    /// Each name is leaked once.
    static NAMES: Mutex<BTreeSet<&'static str>> = Mutex::new(BTreeSet::new());
    if PREFIX.is_empty() {
        return declared;
    }
    let prefixed = format!("{}{declared}", *PREFIX);
    let mut names = NAMES.lock().unwrap_or_else(PoisonError::into_inner);
    names.get(prefixed.as_str()).copied().unwrap_or_else(|| {
        let leaked = &*prefixed.leak();
        names.insert(leaked);
        leaked
    })
}

/// The name of a topic on the cluster.
pub(crate) fn topic(declared: &'static str) -> &'static str {
    if of_topic(declared).is_empty() { declared } else { name(declared) }
}

/// The prefix of a topic; empty if it has none.
pub(crate) fn of_topic(declared: &str) -> &'static str {
    if UNPREFIXED.split(',').any(|other| other.trim() == declared) { "" } else { PREFIX.as_str() }
}

/// The names of several topics on the cluster.
pub(crate) fn topics(declared: &'static [&'static str]) -> &'static [&'static str] {
    each(declared, topic)
}

/// Translates the names in a list. With a prefix the result is leaked, so this is only for the declaration of a service.
pub(crate) fn each<T: Copy>(declared: &'static [T], translate: impl Fn(T) -> T) -> &'static [T] {
    if PREFIX.is_empty() { declared } else { declared.iter().copied().map(translate).collect::<Vec<_>>().leak() }
}

/// The prefix of the subjects that a subject references. They are prefixed if the referencing subject is.
pub(crate) fn of_references(subject: &str) -> &'static str {
    if subject.starts_with(PREFIX.as_str()) { PREFIX.as_str() } else { "" }
}
