//! The settings of a service that only the Kubernetes export uses: its volume, autoscaling, pull secrets and scheduling.

use std::fmt;

use super::MemorySize;
use crate::source::Spanned;

/// The values under `kubernetes` of a service or an environment. A field is `None` if it is not declared.
#[derive(Clone, Debug, Default, PartialEq)]
#[non_exhaustive]
pub struct KubernetesSettings {
    /// The size of each pod's volume.
    pub volume_size: Option<Spanned<MemorySize>>,
    /// The storage class of the volumes.
    pub volume_class: Option<Spanned<String>>,
    /// Whether the service is scaled on consumer lag.
    pub autoscaling: Option<Spanned<bool>>,
    /// The minimum number of replicas. It does not exceed the maximum.
    pub min_replicas: Option<Spanned<u32>>,
    /// The maximum number of replicas.
    pub max_replicas: Option<Spanned<u32>>,
    /// The target lag per replica, in records.
    pub lag_threshold: Option<Spanned<u32>>,
    /// The names of the Secrets for the image registry.
    pub image_pull_secrets: Option<Spanned<Vec<String>>>,
    /// The labels that a node must have, each with its value.
    pub node_selector: Option<Spanned<Vec<(String, String)>>>,
    /// The tolerated taints.
    pub tolerations: Option<Spanned<Vec<Toleration>>>,
    /// The topology spread constraints.
    pub spread: Option<Spanned<Vec<SpreadConstraint>>>,
    /// The name of the priority class.
    pub priority_class: Option<Spanned<String>>,
}

/// A node taint that pods tolerate.
#[derive(Clone, Debug, PartialEq)]
#[non_exhaustive]
pub struct Toleration {
    /// The key of the taint.
    pub key: String,
    /// Its value; `None` matches any.
    pub value: Option<String>,
    /// Its effect; `None` matches any.
    pub effect: Option<TaintEffect>,
}

/// What a taint does to the pods that do not tolerate it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TaintEffect {
    /// They are not scheduled on the node.
    NoSchedule,
    /// They are scheduled elsewhere if possible.
    PreferNoSchedule,
    /// They are not scheduled on the node, and running pods are evicted.
    NoExecute,
}

/// Spreads the pods of a service across the values of a node label.
#[derive(Clone, Debug, PartialEq)]
#[non_exhaustive]
pub struct SpreadConstraint {
    /// The node label.
    pub topology_key: String,
    /// The maximum difference in pod count between any two values of the label; at least 1.
    pub max_skew: u32,
    /// Whether a pod stays pending rather than exceed the skew.
    pub is_required: bool,
}

impl KubernetesSettings {
    /// Overrides these values with those of `other`. Lists are replaced, not merged. If an inherited replica bound
    /// contradicts the opposite bound in `other`, it is clamped to that bound.
    pub fn overridden_by(self, other: &Self) -> Self {
        let other = other.clone();
        let is_below = |min: &Spanned<u32>| other.max_replicas.as_ref().is_none_or(|max| min.value <= max.value);
        let is_above = |max: &Spanned<u32>| other.min_replicas.as_ref().is_none_or(|min| min.value <= max.value);
        let min = self.min_replicas.and_then(|min| if is_below(&min) { Some(min) } else { other.max_replicas.clone() });
        let max = self.max_replicas.and_then(|max| if is_above(&max) { Some(max) } else { other.min_replicas.clone() });
        Self {
            volume_size: other.volume_size.or(self.volume_size),
            volume_class: other.volume_class.or(self.volume_class),
            autoscaling: other.autoscaling.or(self.autoscaling),
            min_replicas: other.min_replicas.or(min),
            max_replicas: other.max_replicas.or(max),
            lag_threshold: other.lag_threshold.or(self.lag_threshold),
            image_pull_secrets: other.image_pull_secrets.or(self.image_pull_secrets),
            node_selector: other.node_selector.or(self.node_selector),
            tolerations: other.tolerations.or(self.tolerations),
            spread: other.spread.or(self.spread),
            priority_class: other.priority_class.or(self.priority_class),
        }
    }

    /// The declared values as text, each with its path in the manifest.
    pub(crate) fn entries(&self) -> impl Iterator<Item = (String, Spanned<String>)> {
        let entries = [
            ("volume.size", shown(self.volume_size.as_ref())),
            ("volume.class", shown(self.volume_class.as_ref())),
            ("autoscaling", shown(self.autoscaling.as_ref())),
            ("autoscaling.min", shown(self.min_replicas.as_ref())),
            ("autoscaling.max", shown(self.max_replicas.as_ref())),
            ("autoscaling.lag_threshold", shown(self.lag_threshold.as_ref())),
            ("image_pull_secrets", listed(self.image_pull_secrets.as_ref(), String::clone)),
            ("node_selector", listed(self.node_selector.as_ref(), |(label, value)| format!("{label}={value}"))),
            ("tolerations", listed(self.tolerations.as_ref(), Toleration::to_string)),
            ("spread", listed(self.spread.as_ref(), |spread| spread.topology_key.clone())),
            ("priority_class", shown(self.priority_class.as_ref())),
        ];
        entries.into_iter().filter_map(|(key, text)| Some((format!("kubernetes.{key}"), text?)))
    }
}

fn shown<T: fmt::Display>(value: Option<&Spanned<T>>) -> Option<Spanned<String>> {
    value.map(|value| Spanned::new(value.value.to_string(), value.location))
}

fn listed<T>(list: Option<&Spanned<Vec<T>>>, item: impl Fn(&T) -> String) -> Option<Spanned<String>> {
    list.map(|list| Spanned::new(list.value.iter().map(item).collect::<Vec<_>>().join(","), list.location))
}

impl TaintEffect {
    /// Its name in Kubernetes and in the manifest.
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::NoSchedule => "NoSchedule",
            Self::PreferNoSchedule => "PreferNoSchedule",
            Self::NoExecute => "NoExecute",
        }
    }
}

/// Formats the toleration in the notation of `kubectl taint`: `key=value:effect`.
impl fmt::Display for Toleration {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let value = self.value.as_ref().map_or_default(|value| format!("={value}"));
        let effect = self.effect.map_or_default(|effect| format!(":{}", effect.as_str()));
        write!(f, "{}{value}{effect}", self.key)
    }
}
