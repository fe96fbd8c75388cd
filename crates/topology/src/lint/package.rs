//! Checks the versions of the generated packages and of their runtime.
//!
//! The runtime's version is not checked during resolution, because an earlier revision of the manifest, which `lint
//! --against` resolves too, was written for an earlier `topology`.

use crate::diagnostic::{Diagnostic, Severity};
use crate::internal::ir::{Language, RuntimeDependency, Topology, Version};
use crate::rule::Rule;

const GENERATOR: &str = env!("CARGO_PKG_VERSION");
const PRIVATE_RUNTIME: &str = concat!("runtime: { version: ", env!("CARGO_PKG_VERSION"), ", registry: acme }\n");

const RUNTIME_VERSION: Rule = Rule {
    code: "package::runtime-version",
    severity: Severity::Error,
    summary: "A version of the runtime that the generated code cannot use.",
    why: "Generated code needs a runtime with the version of `topology`, or a later one.",
    example: "runtime: { version: 0.1.0, registry: acme }\n",
    fix: PRIVATE_RUNTIME,
};

const PUBLIC_RUNTIME: Rule = Rule {
    code: "package::public-runtime",
    severity: Severity::Warning,
    summary: "A version of the runtime without a `registry`.",
    why: "The runtime is not published on the public registries, which package managers use by default. A package \
          with its name there belongs to a third party, and a build would run its code.",
    example: concat!("runtime: { version: ", env!("CARGO_PKG_VERSION"), " }\n"),
    fix: PRIVATE_RUNTIME,
};

const PYTHON_VERSION: Rule = Rule {
    code: "package::python-version",
    severity: Severity::Error,
    summary: "A pre-release that a Python package cannot have.",
    why: "Python has only alpha, beta and development releases and release candidates, and pip refuses other versions.",
    example: "package: { version: 1.4.0-nightly.3, python: {} }\n",
    fix: "package: { version: 1.4.0-dev.3, python: {} }\n",
};

pub(super) const RULES: &[Rule] = &[RUNTIME_VERSION, PUBLIC_RUNTIME, PYTHON_VERSION];

pub(super) fn check(topology: &Topology, findings: &mut Vec<Diagnostic>) {
    findings.extend(topology.runtime_dependency().and_then(runtime_version));
    findings.extend(public_runtime(topology));
    findings.extend(python_version(topology));
}

fn runtime_version(runtime: &RuntimeDependency) -> Option<Diagnostic> {
    let version = runtime.version.as_deref()?;
    if Version::parse(version)?.supports(Version::parse(GENERATOR)?) {
        return None;
    }
    Some(
        RUNTIME_VERSION
            .finding(format!(
                "the code that topology {GENERATOR} generates cannot use version {version} of the runtime"
            ))
            .label(runtime.declared?, "this version")
            .help(format!("write `version: {GENERATOR}`, or use topology {version}")),
    )
}

fn public_runtime(topology: &Topology) -> Option<Diagnostic> {
    let runtime = topology.runtime_dependency().filter(|it| it.version.is_some() && it.registry.is_none())?;
    let remedy = match runtime.git {
        None => "add `registry: NAME`, and configure your package managers to use it",
        Some(_) if topology.package_languages().contains(&Language::Java) => {
            "configure Maven to use it, and `allow` this warning; or remove `version`"
        }
        Some(_) => return None,
    };
    Some(
        PUBLIC_RUNTIME
            .finding("the runtime may be fetched from a public registry")
            .label(runtime.declared?, "this version has no `registry`")
            .help(format!("publish the runtime of `topology package` to your own registry, {remedy}")),
    )
}

fn python_version(topology: &Topology) -> Option<Diagnostic> {
    let package = topology.package();
    let version = package.version.as_ref().filter(|_| package.python_version().is_none())?;
    topology.package_languages().contains(&Language::Python).then(|| {
        PYTHON_VERSION
            .finding(format!("the Python package cannot have version {}", version.value))
            .label(version.location, "this pre-release")
            .help("end the version with `-alpha.N`, `-beta.N`, `-rc.N`, `-dev.N` or `-SNAPSHOT`")
    })
}
