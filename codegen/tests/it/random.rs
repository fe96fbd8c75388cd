//! Tests the property that a flow compiles if `lint` reports no error for it.
//!
//! Each seed grows one processor. Stages are generated at random, mostly ignoring types, and `lint` alone decides which
//! ones are accepted. All processors are compiled in one run of cargo. `TOPOLOGY_FLOWS=100..150` selects other seeds.
//!
//! * `manifest`: writes the manifest, and runs `lint` on it.
//! * `stages`: generates stages and their expressions.

mod manifest;
mod stages;

use std::collections::BTreeSet;
use std::ops::Range;

use topology::ir::Topology;

use crate::workspace::{Workspace, files, load, repository};
use manifest::Flow;
use stages::{OPERATORS, StageGenerator};

const SEEDS: Range<u64> = 0..3;

/// The number of stages to try before an operator is skipped.
const ATTEMPTS: usize = 24;

#[test]
fn flows_that_pass_lint_compile() {
    let seeds = std::env::var("TOPOLOGY_FLOWS").map_or(SEEDS, |seeds| {
        let (first, end) = seeds.split_once("..").expect("TOPOLOGY_FLOWS is a range such as 100..150");
        first.parse().expect("a seed is a number")..end.parse().expect("a seed is a number")
    });
    let names = generated_names();
    let flows: Vec<Flow> = seeds.map(|seed| grow(seed, &names)).collect();
    let loaded = manifest::load(&flows);
    assert!(manifest::passes_lint(&loaded), "flows that pass lint alone pass it together");
    assert_all_operators(loaded.topology.as_ref().expect("it passes lint"));

    let workspace = Workspace::new();
    workspace.write("", &files(&loaded));
    std::fs::copy(manifest::folder().join("functions.rs"), workspace.path("functions.rs")).expect("it can be copied");
    let output = workspace.cargo(&["check", "--quiet", "--workspace", "--keep-going"]);
    let errors = String::from_utf8_lossy(&output.stderr);
    let has_failed = |flow: &Flow| errors.contains(&format!("could not compile `random-{}`", flow.name()));
    let failed: Vec<Flow> = flows.into_iter().filter(has_failed).collect();
    assert!(output.status.success(), "{}\n{errors}", manifest::text(&failed));
}

/// Generates a processor that uses each operator about twice.
fn grow(seed: u64, names: &[String]) -> Flow {
    let mut generator = StageGenerator::new(seed, names);
    let mut flow = Flow::new(seed);
    let mut loaded = manifest::load(std::slice::from_ref(&flow));
    for operator in generator.operators() {
        for _ in 0..ATTEMPTS {
            let Some(grown) = generator.stage(operator, &flow, loaded.topology.as_ref()) else { continue };
            let checked = manifest::load(std::slice::from_ref(&grown));
            if manifest::passes_lint(&checked) {
                (flow, loaded) = (grown, checked);
                break;
            }
        }
    }
    flow
}

/// Guards against a generator whose stages `lint` always rejects.
fn assert_all_operators(topology: &Topology) {
    let stages = topology.processors().flat_map(|(_, processor)| &processor.flow);
    let used: BTreeSet<&str> = stages.map(|stage| stage.operation.word()).collect();
    let missing: Vec<_> = OPERATORS.iter().filter(|operator| !used.contains(*operator)).collect();
    assert!(missing.is_empty(), "no flow has {missing:?}");
}

/// The variables, parameters and keywords of generated flows, as names for stages.
fn generated_names() -> Vec<String> {
    let files = files(&load(&repository().join("codegen/tests/projects/awkward/topology.yaml")));
    let code = files.iter().filter(|file| file.path.ends_with("/flow.rs")).flat_map(|file| file.text.lines());
    let code =
        code.filter(|line| ["let ", "for ", "|"].iter().any(|binding| line.contains(binding)) && !line.contains("///"));
    let words = code.flat_map(|line| line.split(|letter: char| !letter.is_ascii_alphanumeric() && letter != '_'));
    let names = words.filter(|word| word.len() > 1 && word.bytes().all(|letter| letter.is_ascii_lowercase()));
    names
        .chain(["self", "crate", "type", "stage", "stage-state", "state-other"])
        .map(str::to_owned)
        .collect::<BTreeSet<_>>()
        .into_iter()
        .collect()
}
