//! The keys under `kubernetes` of a service or an environment.

use super::{Key, Shape, TEXT_MAP, TEXTS, Type, key, word};
use crate::internal::ir::TaintEffect;

pub(super) const KUBERNETES_KEY: Key = key(
    "kubernetes",
    Type::Mapping(&KUBERNETES),
    "Volumes, autoscaling, pull secrets and scheduling in the Kubernetes export. Those of an environment are defaults.",
);

const SPREAD_ITEM: Type = Type::Either(&[Type::Text, Type::Mapping(&SPREAD)]);

pub(crate) const KUBERNETES: Shape = Shape {
    noun: "`kubernetes`",
    keys: &[
        key("volume", Type::Mapping(&VOLUME), "The volume of each pod that has state or an SQLite outbox."),
        key(
            "autoscaling",
            Type::Either(&[Type::Flag, Type::Mapping(&AUTOSCALING)]),
            "Autoscaling on consumer lag. With `false`, the service has `instances` replicas.",
        ),
        key("image_pull_secrets", TEXTS, "The Secrets with the credentials for the image registry."),
        key("node_selector", TEXT_MAP, "The labels that a node must have."),
        key("tolerations", Type::List(&Type::Mapping(&TOLERATION)), "The node taints that the pods tolerate."),
        key(
            "spread",
            Type::Either(&[SPREAD_ITEM, Type::List(&SPREAD_ITEM)]),
            "The node labels across whose values the pods are spread, such as `topology.kubernetes.io/zone`.",
        ),
        key("priority_class", Type::Text, "The name of the pods' PriorityClass."),
    ],
    later: &[],
};

pub(crate) const VOLUME: Shape = Shape {
    noun: "`volume`",
    keys: &[
        key("size", Type::Text, "A size, such as `50Gi`. Default: `5Gi`, or `20Gi` with `store: disk`."),
        key("class", Type::Text, "The name of a StorageClass. Default: that of the Kubernetes cluster."),
    ],
    later: &[],
};

pub(crate) const AUTOSCALING: Shape = Shape {
    noun: "`autoscaling`",
    keys: &[
        key("min", Type::Integer, "The minimum number of replicas. Default: `instances`."),
        key("max", Type::Integer, "The maximum number of replicas. Default: the partition count."),
        key("lag_threshold", Type::Integer, "The target lag per replica, in records. Default: 1000."),
    ],
    later: &[],
};

pub(crate) const TOLERATION: Shape = Shape {
    noun: "the toleration",
    keys: &[
        key("key", Type::Text, "The key of the taint. Required."),
        key("value", Type::Text, "The value of the taint. Default: any."),
        key("effect", word::<TaintEffect>(), "The effect of the taint. Default: any."),
    ],
    later: &[],
};

pub(crate) const SPREAD: Shape = Shape {
    noun: "the spread constraint",
    keys: &[
        key("topology_key", Type::Text, "The node label. Required."),
        key("max_skew", Type::Integer, "The largest difference between the pod counts of two values. Default: 1."),
        key("required", Type::Flag, "Whether a pod stays pending rather than exceed the skew. Default: `false`."),
    ],
    later: &[],
};
