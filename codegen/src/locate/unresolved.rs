//! Finds the entry of `dependencies` that Cargo could not resolve.

use topology::diagnostic::Diagnostic;
use topology::internal::ir::{CrateDependency, Topology};

/// The finding for the dependency that the first error in Cargo's output names, if the manifest declares it.
pub fn unresolved_dependency(topology: &Topology, stderr: &[String]) -> Option<Diagnostic> {
    let report = stderr.iter().skip_while(|line| !line.contains("error")).cloned().collect::<Vec<_>>().join("\n");
    // Cargo quotes a name alone, or with its requirement: `regex = "^9"`.
    let position = |it: &CrateDependency| {
        let forms = [it.package(), &it.name].into_iter().flat_map(|name| [format!("`{name}`"), format!("`{name} =")]);
        forms.filter_map(|form| report.find(&form)).min()
    };
    let of_processors = topology.processors().flat_map(|(_, processor)| processor.dependencies.crates());
    let named = of_processors.chain(topology.rust_dependencies()).filter_map(|it| Some((position(it)?, it)));
    let (_, culprit) = named.min_by_key(|(position, _)| *position)?;
    let finding = Diagnostic::error("package::unresolved", format!("Cargo cannot resolve `{}`", culprit.name));
    Some(finding.label(culprit.declared, "declared here").help("correct this entry as Cargo says above"))
}
