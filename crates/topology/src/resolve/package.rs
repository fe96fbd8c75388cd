//! Resolves `package`.
//!
//! * [`notation`]: the rules for names and versions.
//! * [`application`]: the application's own types.
//! * [`runtime`]: the runtime that the packages depend on.

pub(super) mod notation;
mod application;
pub(super) mod runtime;

use std::collections::BTreeSet;

use super::contract::Contracts;
use super::fields::{Field, Fields};
use crate::diagnostic::Diagnostic;
use crate::findings::Findings;
use crate::grammar::Shape;
use crate::grammar::package::{JAVA, PACKAGE, PYTHON, RUST};
use crate::internal::ir::{JavaDependency, JavaPackage, Package, PythonPackage, RustPackage, SchemaId};
use application::Bindable;

/// Reads the `package` of the root manifest. `keys` are the schemas of the topics' keys.
pub(super) fn resolve(
    root: &Fields<'_>,
    contracts: &Contracts<'_>,
    keys: &BTreeSet<SchemaId>,
    findings: &mut Findings,
) -> Package {
    let bindable = Bindable { contracts, keys };
    let Some(fields) = section(root, "package", &PACKAGE, findings) else { return Package::default() };
    Package {
        declared: Some(fields.place),
        version: fields.get("version").and_then(|field| notation::VERSION.read(&field, findings)),
        license: notation::LICENSE.get(&fields, "license", findings),
        rust: section(&fields, "rust", &RUST, findings).map(|fields| {
            let (types, dependencies) = bindable.rust(&fields, findings);
            RustPackage {
                declared: fields.place,
                name: notation::CRATE_PREFIX.get(&fields, "name", findings),
                registry: notation::REGISTRY.get(&fields, "registry", findings),
                types,
                dependencies,
            }
        }),
        python: section(&fields, "python", &PYTHON, findings).map(|fields| PythonPackage {
            declared: fields.place,
            name: notation::DISTRIBUTION.get(&fields, "name", findings),
            module: notation::MODULE.get(&fields, "module", findings),
            classes: bindable.python(&fields, findings),
        }),
        java: section(&fields, "java", &JAVA, findings).map(|fields| java(&fields, &bindable, findings)),
    }
}

fn section<'t>(parent: &Fields<'t>, key: &str, shape: &Shape, findings: &mut Findings) -> Option<Fields<'t>> {
    let field = parent.get(key)?;
    Fields::read(shape, None, field.key, field.value, findings)
}

fn java(fields: &Fields<'_>, bindable: &Bindable<'_, '_>, findings: &mut Findings) -> JavaPackage {
    let mut java = JavaPackage {
        declared: fields.place,
        group: notation::GROUP.get(fields, "group", findings),
        name: notation::ARTIFACT.get(fields, "name", findings),
        package: notation::JAVA_PACKAGE.get(fields, "package", findings),
        classes: bindable.java(fields, findings),
        dependencies: Vec::new(),
        spring_boot: fields.get("spring_boot").and_then(|field| field.flag(findings)).unwrap_or(false),
    };
    let list = fields.get("dependencies").filter(|field| field.items("a list of artifacts", findings).is_some());
    for item in list.iter().flat_map(Field::one_or_many) {
        let next = dependency(&item, &java, findings);
        java.dependencies.extend(next);
    }
    java
}

/// Reads an item of `dependencies`. `java` has the earlier ones.
fn dependency(item: &Field<'_>, java: &JavaPackage, findings: &mut Findings) -> Option<JavaDependency> {
    let text = notation::COORDINATES.read(item, findings)?.value;
    let [group, artifact, version] = notation::coordinates(&text)?.map(str::to_owned);
    let (label, help) = if java.group.as_ref() == Some(&group) && java.name.as_ref() == Some(&artifact) {
        ("the generated library has this name", "give the library another `name`")
    } else if java.dependencies.iter().any(|earlier| earlier.group == group && earlier.artifact == artifact) {
        ("an earlier dependency has this name", "remove one of the two")
    } else {
        return Some(JavaDependency { group, artifact, version });
    };
    let finding = Diagnostic::error("name::taken", format!("two artifacts are named `{group}:{artifact}`"));
    findings.push(item.point(finding, label).help(help));
    None
}
