//! The keys of `runtime` and `package`.

use super::{MapKey, Shape, Symbol, Type, key};

pub(crate) const RUNTIME: Shape = Shape {
    noun: "`runtime`",
    keys: &[
        key("path", Type::Text, "A directory that contains `runtime/` and `codec/`, relative to the manifest."),
        key("version", Type::Text, "The version of the runtime in your own registries, for all languages."),
        key("registry", Type::Text, "Cargo's name for the registry that has `version`."),
        key("git", Type::Text, "The URL of a Git repository of topology, for Cargo and pip."),
        key("rev", Type::Text, "The commit or tag of `git`."),
    ],
    later: &[],
};

pub(crate) const PACKAGE: Shape = Shape {
    noun: "`package`",
    keys: &[
        key("version", Type::Text, "The semantic version of the generated packages, such as `1.4.0`."),
        key("license", Type::Text, "An SPDX license expression, such as `MIT`."),
        key("rust", Type::Mapping(&RUST), "The crates. With this key, the events crate is always generated."),
        key("python", Type::Mapping(&PYTHON), "The Python package. With this key, it is always generated."),
        key("java", Type::Mapping(&JAVA), "The Java library. With this key, it is always generated."),
    ],
    later: &[],
};

pub(crate) const RUST: Shape = Shape {
    noun: "`package.rust`",
    keys: &[
        key("name", Type::Text, "The prefix of the crates' names. Default: the name of the topology."),
        key("registry", Type::Text, "Cargo's name for the registry to which the crates are published."),
        key(
            "types",
            Type::Map(MapKey::Reference(Symbol::Schema), &Type::Text),
            "Existing Serde types that producers and consumers use instead of generated ones, by JSON Schema.",
        ),
        key("dependencies", CRATES, "The crates with those types, by name."),
    ],
    later: &[],
};

/// Crates by name, each a version requirement or a mapping, as in a `Cargo.toml`.
pub(crate) const CRATES: Type = Type::Map(MapKey::Text, &Type::Either(&[Type::Text, Type::Mapping(&CRATE)]));

pub(crate) const CRATE: Shape = Shape {
    noun: "crate",
    keys: &[
        key("path", Type::Text, "The directory of the crate, relative to the manifest."),
        key("version", Type::Text, "Cargo's requirement for its version, such as `2.1`. `topology package` needs it."),
        key("registry", Type::Text, "Cargo's name for the registry that has `version`."),
        key("git", Type::Text, "The URL of the Git repository that has the crate."),
        key("rev", Type::Text, "The commit of that repository."),
        key("tag", Type::Text, "The tag of that repository."),
        key("branch", Type::Text, "The branch of that repository."),
        key("package", Type::Text, "The name of the crate, if the dependency has another one."),
        key("features", Type::List(&Type::Text), "The features to enable."),
        key("default-features", Type::Flag, "Whether its default features are enabled. Default: `true`."),
    ],
    later: &[],
};

pub(crate) const PYTHON: Shape = Shape {
    noun: "`package.python`",
    keys: &[
        key("name", Type::Text, "The name of the distribution, which pip installs."),
        key("module", Type::Text, "The module that applications import. Default: the name of the topology."),
        key(
            "classes",
            Type::Map(MapKey::Reference(Symbol::Schema), &Type::Text),
            "Existing Pydantic models to use instead of generated classes, by JSON Schema.",
        ),
    ],
    later: &[],
};

pub(crate) const JAVA: Shape = Shape {
    noun: "`package.java`",
    keys: &[
        key("group", Type::Text, "Maven's `groupId`."),
        key("name", Type::Text, "Maven's `artifactId`."),
        key("package", Type::Text, "The Java package of the generated classes. Default: the name of the topology."),
        key(
            "classes",
            Type::Map(MapKey::Reference(Symbol::Schema), &Type::Text),
            "Existing `SpecificRecord`, protoc or Jackson classes to use instead of generated ones, by schema.",
        ),
        key("dependencies", Type::List(&Type::Text), "The artifacts with those classes, as `GROUP:ARTIFACT:VERSION`."),
        key("spring_boot", Type::Flag, "Adds `@EnableTopology`, which runs services in Spring Boot. Default: `false`."),
    ],
    later: &[],
};
