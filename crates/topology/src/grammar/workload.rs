//! The keys under `ports` and `resources` of a service.

use super::{Key, MapKey, Shape, TEXTS, Type, key};

pub(super) const PORTS: Key = key(
    "ports",
    Type::Map(MapKey::Text, &Type::Either(&[Type::Integer, Type::Mapping(&PORT)])),
    "The TCP ports on which the service listens, by name, for exports. `http` is the port of `TOPOLOGY_HTTP_LISTEN`.",
);
pub(super) const RESOURCES_KEY: Key =
    key("resources", Type::Mapping(&RESOURCES), "The CPU and memory of each instance, for exports.");

pub(crate) const PORT: Shape = Shape {
    noun: "port",
    keys: &[
        key("port", Type::Integer, "The port number, from 1024. Required."),
        key("allow_from", TEXTS, "The Kubernetes namespaces whose pods may connect, or `\"*\"` for every client."),
    ],
    later: &[],
};

pub(crate) const RESOURCES: Shape = Shape {
    noun: "`resources`",
    keys: &[
        key("requests", Type::Mapping(&AMOUNTS), "The amounts that are reserved for an instance."),
        key("limits", Type::Mapping(&AMOUNTS), "The amounts that an instance cannot exceed."),
    ],
    later: &[],
};

pub(crate) const AMOUNTS: Shape = Shape {
    noun: "the resource",
    keys: &[
        key("cpu", Type::Text, "A number of cores, such as `2`, `0.5` or `500m`."),
        key("memory", Type::Text, "A size, such as `512Mi` or `1.5GiB`."),
    ],
    later: &[],
};
