//! Turns the names in generated code into names on the cluster, by adding the prefix of the environment.
//!
//! A name is prefixed once, when a public function receives it, so transactional ids, state files, outbox rows and
//! metrics use prefixed names. Application code sees only declared names, and behaves alike in all environments. The
//! prefix comes from the process's variables, because services are declared before their configuration is read.

use std::collections::BTreeSet;
use std::sync::{LazyLock, Mutex, PoisonError};

/// The variable with the prefix. Earlier releases treat it as an unknown librdkafka property, and refuse to start.
pub(crate) const PREFIX_VARIABLE: &str = "TOPOLOGY_KAFKA_PREFIX";
/// The variable that lists the topics without the prefix, separated by commas.
pub(crate) const UNPREFIXED_VARIABLE: &str = "TOPOLOGY_UNPREFIXED_TOPICS";

/// The prefix of this process, or an empty string. `Settings` validates it.
pub(crate) static PREFIX: LazyLock<String> = LazyLock::new(|| std::env::var(PREFIX_VARIABLE).unwrap_or_default());
/// The value of [`UNPREFIXED_VARIABLE`] in this process.
pub(crate) static UNPREFIXED: LazyLock<String> =
    LazyLock::new(|| std::env::var(UNPREFIXED_VARIABLE).unwrap_or_default());

/// Adds the prefix to the name of a group, a subject or an outbox.
pub(crate) fn name(declared: &'static str) -> &'static str {
    /// Each name is leaked once.
    static NAMES: Mutex<BTreeSet<&'static str>> = Mutex::new(BTreeSet::new());
    if PREFIX.is_empty() {
        return declared;
    }
    let prefixed = insert(&PREFIX, declared);
    let mut names = NAMES.lock().unwrap_or_else(PoisonError::into_inner);
    names.get(prefixed.as_str()).copied().unwrap_or_else(|| {
        let leaked = &*prefixed.leak();
        names.insert(leaked);
        leaked
    })
}

/// Puts a prefix before a name. In a subject, it follows the registry context.
pub(crate) fn insert(prefix: &str, name: &str) -> String {
    let (context, name) = split_context(name);
    format!("{context}{prefix}{name}")
}

fn split_context(subject: &str) -> (&str, &str) {
    subject.split_at(subject.strip_prefix(":.").and_then(|rest| rest.find(':')).map_or(0, |colon| colon + ":.:".len()))
}

/// The name of a topic on the cluster.
pub(crate) fn topic(declared: &'static str) -> &'static str {
    if of_topic(declared).is_empty() { declared } else { name(declared) }
}

/// The prefix of a topic; empty if it has none.
pub(crate) fn of_topic(declared: &str) -> &'static str {
    if UNPREFIXED.split(',').any(|other| other.trim() == declared) { "" } else { PREFIX.as_str() }
}

pub(crate) fn topics(declared: &'static [&'static str]) -> &'static [&'static str] {
    each(declared, topic)
}

/// Translates each name in a list. With a prefix the result is leaked, so call this only to declare a service.
pub(crate) fn each<T: Copy>(declared: &'static [T], translate: impl Fn(T) -> T) -> &'static [T] {
    if PREFIX.is_empty() { declared } else { declared.iter().copied().map(translate).collect::<Vec<_>>().leak() }
}

/// The prefix for the references of `subject`. References are prefixed only if `subject` is.
pub(crate) fn of_references(subject: &str) -> &'static str {
    if split_context(subject).1.starts_with(PREFIX.as_str()) { PREFIX.as_str() } else { "" }
}
