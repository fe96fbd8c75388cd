//! Converts manifest names into names that are valid for Kubernetes, Grafana and Linux.
//!
//! A valid name is unchanged. Otherwise, disallowed characters are replaced and a hash of the original is appended to
//! avoid collisions.

use topology::internal::ir::Topology;

/// The maximum length of a DNS label and of a label value.
const LABEL: usize = 63;
const CLUSTER: usize = 36;
const DASHBOARD: usize = 40;
const USER: usize = 31;
/// The maximum length of a workload name. It leaves room in a label for Kubernetes' pod and revision suffixes.
const WORKLOAD: usize = 52;
/// The maximum length of a resource name.
const RESOURCE: usize = 253;

/// The topology's name plus its prefix, so that environments can share a namespace: `shop-dev` for the prefix `dev.`.
pub(crate) fn system(topology: &Topology) -> String {
    let (name, prefix) = (&topology.name.value, topology.prefix());
    let Some(stem) = prefix.strip_suffix(['.', '_', '-']) else { return name.to_string() };
    let mut others = topology.environments.iter().map(|other| other.overrides.namespace.prefix());
    let is_ambiguous = others.any(|other| other != prefix && other.strip_suffix(['.', '_', '-']) == Some(stem));
    label(&format!("{name}-{}", if is_ambiguous { prefix } else { stem }))
}

/// The name of a Kafka cluster, short enough for Strimzi's suffixes.
pub(crate) fn cluster(name: &str) -> String {
    sanitize(name, CLUSTER, |_| false)
}

/// The name of a node pool. Strimzi names a pod `CLUSTER-POOL-ID`, which must be a DNS label.
pub(crate) fn node_pool(cluster: &str, role: &str) -> String {
    let fits = format!("{cluster}-{cluster}-controllers-0").len() <= LABEL;
    if fits { format!("{cluster}-{role}s") } else { format!("{role}s-{:08x}", hash(cluster)) }
}

/// The `uid` of a Grafana dashboard.
pub(crate) fn dashboard(name: &str) -> String {
    sanitize(name, DASHBOARD, |_| false)
}

/// The name of a Linux user.
pub(crate) fn user(name: &str) -> String {
    sanitize(name, USER, |_| false)
}

/// The name of a workload and its related resources.
pub(crate) fn workload(name: &str) -> String {
    sanitize(name, WORKLOAD, |_| false)
}

/// The value of a label, or a name that is part of an address.
pub(crate) fn label(name: &str) -> String {
    sanitize(name, LABEL, |_| false)
}

/// The name of any other resource, which may have dots.
pub(crate) fn resource(name: &str) -> String {
    sanitize(name, RESOURCE, |character| character == '.')
}

fn sanitize(name: &str, max_length: usize, is_extra_allowed: fn(char) -> bool) -> String {
    let is_taken = |character: char| {
        character.is_ascii_lowercase() || character.is_ascii_digit() || character == '-' || is_extra_allowed(character)
    };
    let is_end = |character: char| character.is_ascii_lowercase() || character.is_ascii_digit();
    // Each dot-separated part must be valid too.
    let fits = name.len() <= max_length
        && name.split('.').all(|part| part.starts_with(is_end) && part.ends_with(is_end))
        && name.chars().all(is_taken);
    if fits {
        return name.to_owned();
    }
    let taken =
        |character: char| if is_end(character.to_ascii_lowercase()) { character.to_ascii_lowercase() } else { '-' };
    let prefix: String = name.chars().map(taken).take(max_length - 9).collect();
    let prefix = prefix.trim_matches('-');
    format!("{prefix}{}{:08x}", if prefix.is_empty() { "" } else { "-" }, hash(name))
}

/// A hash that is stable across platforms and versions (FNV-1a).
pub(crate) fn hash(name: &str) -> u32 {
    name.bytes().fold(0x811c_9dc5, |number, byte| (number ^ u32::from(byte)).wrapping_mul(0x0100_0193))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn valid_names_are_unchanged() {
        assert_eq!(workload("shop-billing"), "shop-billing");
        assert_eq!(resource("com.example.orders-v1"), "com.example.orders-v1");
        assert_eq!(workload(&"a".repeat(52)).len(), 52);
    }

    #[test]
    fn other_names_become_valid_and_stay_distinct() {
        let long = "a".repeat(249);
        let others = ["Orders", "orders", "order_s", "order.s", "a..b", "-a-", "_", "._", &long, &long[1..]];
        let mut names = std::collections::BTreeSet::new();
        for other in others {
            let name = workload(other);
            assert!(name.len() <= WORKLOAD && !name.starts_with('-') && !name.ends_with('-'), "{other}: {name}");
            assert!(name.chars().all(|character| matches!(character, 'a'..='z' | '0'..='9' | '-')), "{other}: {name}");
            assert!(names.insert(name), "{other} has the name of another");
        }
        assert_eq!(resource("Order_Events"), "order-events-3d929a69");
    }
}
