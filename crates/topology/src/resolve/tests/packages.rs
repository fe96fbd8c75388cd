//! Tests of `runtime` and `package`, and of which packages a manifest has.

use super::topology;
use crate::internal::ir::{Language, RuntimeDependency, Version};
use crate::testing::{codes, load_section};

#[test]
fn a_mistake_is_one_finding() {
    for (section, code) in [
        ("runtime: { path: a, version: 0.3.0 }", "package::runtime-sources"),
        ("runtime: { git: 'file:///a', rev: b, registry: c }", "package::runtime-sources"),
        ("runtime: { registry: acme }", "manifest::missing-key"),
        ("runtime: { git: 'file:///a' }", "manifest::missing-key"),
        ("runtime: { rev: a }", "manifest::missing-key"),
        ("runtime: { version: 0.3 }", "package::notation"),
        ("runtime: { version: 0.3.0, registry: 'https://example.com' }", "package::notation"),
        ("runtime: { git: 'git@example.com:a.git', rev: b }", "package::notation"),
        ("runtime: { git: 'https://me:hunter2@example.com/a', rev: b }", "package::notation"),
        ("package: { version: 1.04.0 }", "package::notation"),
        ("package: { version: 1.4.0+7 }", "package::notation"),
        ("package: { version: 1.4.0- }", "package::notation"),
        ("package: { license: Apache 2.0 }", "package::notation"),
        ("package: { rust: { name: 9shop } }", "package::notation"),
        ("package: { python: { module: class } }", "package::notation"),
        ("package: { python: { module: json } }", "name::reserved"),
        ("package: { python: { name: Topology_Runtime } }", "name::reserved"),
        ("package: { java: { package: com.new.shop } }", "package::notation"),
        ("package: { java: { package: topology.runtime } }", "name::reserved"),
        ("package: { java: { classes: { order: com.acme.Order } } }", "reference::unresolved"),
        ("schemas: { a: text.avsc }\npackage: { java: { classes: { a: b.C } } }", "package::unbindable-schema"),
        ("schemas: { a: region.avsc }\npackage: { java: { classes: { a: b.C } } }", "package::unbindable-schema"),
        ("schemas: { a: text.avsc }\npackage: { python: { classes: { a: b.C } } }", "package::unbindable-schema"),
        ("schemas: { a: titled.json }\npackage: { python: { classes: { a: C } } }", "package::notation"),
        ("schemas: { a: titled.json }\npackage: { rust: { types: { a: 'Vec<b::C>' } } }", "package::notation"),
        ("schemas: { a: titled.json }\npackage: { rust: { types: { a: b::C } } }", "reference::unresolved"),
        ("package: { rust: { dependencies: { serde: { version: '1' } } } }", "package::notation"),
        ("package: { rust: { dependencies: { model: {} } } }", "manifest::missing-key"),
        ("package: { java: { dependencies: ['a:b'] } }", "package::notation"),
        ("package: { java: { dependencies: ['a:b:1', 'a:b:2'] } }", "name::taken"),
        ("package: { java: { group: a, name: b, dependencies: ['a:b:1'] } }", "name::taken"),
        (
            "package: { java: {} }\ntopics: { a: { value: int } }\nproducers: { java: { topics: [a] } }",
            "name::reserved",
        ),
    ] {
        let found: Vec<_> = codes(&load_section(section)).into_iter().collect();
        assert_eq!(found, [(code, 1)], "{section}");
    }
}

#[test]
fn a_pre_release_has_a_python_notation() {
    for (version, expected) in [
        ("1.4.0", Some("1.4.0")),
        ("1.4.0-rc.12", Some("1.4.0rc12")),
        ("1.4.0-beta2", Some("1.4.0b2")),
        ("1.4.0-SNAPSHOT", Some("1.4.0.dev0")),
        ("1.4.0-1", None),
        ("1.4.0-rc.1.2", None),
    ] {
        let found = topology(&format!("package: {{ version: {version} }}")).package().python_version();
        assert_eq!(found.as_deref(), expected);
    }
}

#[test]
fn a_runtime_supports_every_earlier_generator() {
    let supports = |runtime| Version::parse(runtime).unwrap().supports(Version::parse("0.3.2").unwrap());
    assert_eq!(["0.3.2", "0.3.10", "0.4.0", "1.0.0"].map(supports), [true; 4]);
    assert_eq!(["0.3.1", "0.3.2-rc.1", "0.2.9"].map(supports), [false; 3]);
}

#[test]
fn a_replaced_runtime_survives_the_selection_of_an_environment() {
    let mut original = topology("runtime: { path: a }\nenvironments: { e: { cluster: {}, prefix: e- } }");
    original.select(Some("e"));
    let mut copy = original.with_runtime_dependency(RuntimeDependency::released("0.3.0", None));
    copy.select(None);
    assert_eq!(copy.runtime_dependency().unwrap().version.as_deref(), Some("0.3.0"));
}

#[test]
fn services_and_entries_select_the_packages() {
    for (section, has_rust, other) in [
        ("", true, None),
        ("package: { python: {} }", false, Some(Language::Python)),
        ("package: { rust: {}, java: {} }", true, Some(Language::Java)),
        ("producers: { p: { topics: [a], external: true } }", false, None),
        ("producers: { p: { topics: [a], external: true, language: rust, outbox: postgres } }", true, None),
        ("producers: { p: { topics: [a], command: [sh], language: java } }", false, Some(Language::Java)),
    ] {
        let found = topology(&format!("topics: {{ a: {{ value: string }} }}\n{section}"));
        assert_eq!((found.has_rust_package(), found.package_languages().pop_first()), (has_rust, other), "{section}");
        assert!(found.languages().is_empty() && found.generated_services().next().is_none(), "{section}");
    }
}
