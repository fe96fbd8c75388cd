//! The released Rust types lose nothing on the way to the IR and back, and edits of their fields take effect.

use std::collections::BTreeMap;
use std::fs;
use std::num::NonZeroU32;
use std::path::{Path, PathBuf};

use codegen::Options;
use operate::internal::project::OnDisk;
use provision::observed::ObservedRegistry;
use provision::{Desired, Observed};
use schema::compatibility::{Level, Policy};
use topology::internal::{bridge, ir};
use topology::ir::{Implementation, Operation, ServiceKind, Side};
use topology::source::Sources;
use topology::{Loaded, Topology};
use topology_tests::binary;

use crate::folder::folder;

const FILES: [(&str, &str); 2] = [
    ("id.avsc", r#"{"type": "record", "name": "Id", "fields": [{"name": "id", "type": "long"}]}"#),
    ("seat.json", r#"{"title": "Seat", "type": "object", "properties": {"row": {"type": "integer"}}}"#),
];

/// A manifest with every key that the released types cannot express. Each `<a|b>` is a choice.
const TEMPLATE: &str = "topology: hall
version: <2|1>
environments:
  local: { cluster: { provider: embedded } }
  prod:
    cluster: { provider: embedded }
    <prefix: prod.|>
    defaults: { <internal_topics: { retry: { retention: 9d } }|> }
    topics: { guests: { <key_version: 3, |>replication_factor: <-1|2> } }
    services: { ushers: { <internal_topics: { dead_letter: { retention: 2d } }|> } }
    schemas: { id: { compatibility: <full|none> } }
defaults: { topics: { replication_factor: <-1|3|2> } }
schemas:
  id: { file: id.avsc<, subject: common-id, owner: desk|> }
  seat: seat.json
topics:
  guests: { key: id, value: string<, key_version: 1|><, compression: gzip|> }
  seats: { key: seat, value: seat<, key_framing: none|><, framing: none|><, partitioner: crc32|><, replication_factor: -1|> }
  unique: { key: id, value: string, replication_factor: <2|-1> }
producers:
  desk: { topics: [guests, seats], language: <python|java|rust> }
consumers:
  ushers:
    topics: [seats]
    <runs_in: desk|language: python>
    batch: 10
    <batch_wait: 2s|>
    <assignor: range|>
    <inherit_headers: [tenant]|>
    on_error: { retry_topics: [1m], then: dead_letter }
    <internal_topics: { dead_letter: { retention: 3d } }|>
  wardens: { topics: [seats], language: python<, broadcast: true|><, unknown_types: ignore|> }
processors:
  door:
    flow:
      guests: { source: guests }
      first: { from: guests, dedupe: <1h|5m> }
      out: { from: first, sink: unique }
      <|rows: { to_table: first, ttl: 1d }>
policies:
  readers: { reason: Audit., severity: warning, <acls: { operation: [read] }|topics: { require: [doc] }> }
<access: {}|>
";

/// The template with the choices of a seed. Seed 0 takes the first of each.
fn manifest(seed: u64) -> String {
    let mut random = fastrand::Rng::with_seed(seed);
    let mut parts = TEMPLATE.split(['<', '>']);
    let mut text = parts.next().unwrap_or_default().to_owned();
    while let Some((choices, rest)) = parts.next().zip(parts.next()) {
        let choices: Vec<&str> = choices.split('|').collect();
        text += choices[if seed == 0 { 0 } else { random.usize(..choices.len()) }];
        text += rest;
    }
    text
}

fn load(root: &Path) -> (Topology, ir::Topology, Sources) {
    let text = fs::read(root.join("topology.yaml")).expect("the manifest exists");
    let loaded = topology::load_project("topology.yaml", text.clone(), &OnDisk(root));
    assert!(loaded.is_whole(), "{}: {:#?}", root.display(), loaded.diagnostics);
    let Loaded { topology, sources, .. } = loaded;
    let model = topology::internal::load::load_project("topology.yaml", text, &OnDisk(root)).topology;
    (topology.expect("it is whole"), model.expect("it is whole"), sources)
}

fn seeded(seed: u64) -> (Topology, ir::Topology, Sources) {
    load(folder(&[("topology.yaml", &manifest(seed)), FILES[0], FILES[1]]).path())
}

fn empty_cluster() -> Observed {
    let registry = ObservedRegistry {
        url: String::new(),
        compatibility: Level::Backward,
        policy: Policy::Strict,
        subjects: BTreeMap::new(),
    };
    Observed { brokers: 3, registry: Some(registry), ..Observed::default() }
}

/// Compares the released functions with those of the IR, in every environment.
fn assert_round_trip((mut released, mut model, sources): (Topology, ir::Topology, Sources), name: &str) {
    // An unedited topology is not converted back, so both get the same edit.
    released.topics[0].doc = Some("Edited.".to_owned());
    model.topics[0].doc = Some("Edited.".to_owned());
    assert!(format!("{:?}", bridge::model(&released)) == format!("{model:?}"), "{name}");
    let options = Options::default();
    assert!(codegen::generate(&released, &options) == codegen::internal::generate(&model, &options), "{name}");
    assert_eq!(topology::lint(&released), topology::internal::lint(&model), "{name}");

    for (index, environment) in model.environments.iter().enumerate() {
        let mut selected = released.with_environment(Some(environment.name.as_str())).into_owned();
        selected.services[0].doc = Some("Edited too.".to_owned());
        let desired = Desired::for_environment(&selected, &selected.environments[index]);
        let desired = desired.with_access(&selected, &sources).claimed_by(&selected);

        let model = model.with_environment(Some(environment.name.as_str()));
        let expected = provision::internal::Desired::for_environment(&model, environment);
        let expected = expected.with_access(&model, &sources).claimed_by(&model);
        let (converted, observed) = provision::internal::bridge::models(desired.clone(), empty_cluster());
        assert_eq!(converted, expected, "{name} in {}", environment.name);
        let plan = provision::plan(&desired, &empty_cluster());
        assert!(!plan.steps.is_empty(), "{name}");
        assert_eq!(plan.to_json(), provision::internal::plan(&expected, &observed).to_json(), "{name}");
    }
}

#[test]
fn a_round_trip_preserves_the_plan_and_the_generated_code_of_every_example() {
    let examples = fs::read_dir(binary::repository().join("examples")).expect("the examples exist");
    let roots = examples.map(|entry| entry.expect("it can be listed").path());
    let roots: Vec<PathBuf> = roots.filter(|root| root.join("topology.yaml").exists()).collect();
    assert!(roots.len() >= 8, "{roots:?}");
    for root in roots {
        assert_round_trip(load(&root), &root.display().to_string());
    }
}

#[test]
fn a_round_trip_preserves_the_plan_and_the_generated_code_of_seeded_manifests() {
    for seed in 0..16 {
        assert_round_trip(seeded(seed), &format!("seed {seed}"));
    }
}

#[test]
fn a_round_trip_preserves_derived_stages_sets_and_stubs() {
    assert_round_trip(load(&binary::repository().join("tests/fixtures/stages")), "stages");
}

#[test]
fn the_released_fields_show_what_they_did_in_earlier_releases() {
    let (topology, ..) = seeded(0);
    let (seats, ushers) = (&topology.topics[1], &topology.services[2]);
    assert_eq!((seats.replication_factor.value.get(), topology.known_replicas(seats)), (3, None));
    assert!(!seats.is_unframed(Side::Key) && topology.is_unframed(seats, Side::Key));
    assert!(matches!(ushers.implementation, Implementation::External) && ushers.is_external());
    assert_eq!(topology.host(ushers).map(|host| host.name.as_str()), Some("desk"));
    assert_eq!(topology.batch_wait(ushers).map(|wait| wait.as_secs()), Some(2));
}

#[test]
fn an_edit_of_a_released_field_takes_effect_and_keeps_the_newer_keys() {
    let (mut topology, ..) = seeded(0);
    let replicas = |topology: &Topology, name: &str| {
        Desired::of(topology).topics[&name.parse().expect("a valid name")].replication_factor
    };
    assert_eq!((replicas(&topology, "seats"), replicas(&topology, "hall-ushers-dead-letters")), (0, 0));
    topology.topics[1].replication_factor.value = NonZeroU32::MIN;
    topology.topics[1].name = "chairs".parse().expect("a valid name");
    assert_eq!((replicas(&topology, "chairs"), replicas(&topology, "hall-ushers-dead-letters")), (1, 1));
    assert!(topology.is_unframed(&topology.topics[1], Side::Key));

    let before = codegen::generate(&topology, &Options::default());
    let ServiceKind::Processor(door) = &mut topology.services[1].kind else { panic!("`door` is a processor") };
    door.flow[1].operation = Operation::Merge;
    assert!(codegen::services::stores(&topology).is_empty());
    assert_ne!(codegen::generate(&topology, &Options::default()), before);

    topology.services.swap(0, 2);
    assert_eq!(topology.host(&topology.services[0]).map(|host| host.name.as_str()), Some("desk"));

    let mut desired = Desired::of(&topology);
    let digest = desired.digest();
    desired.topics.retain(|name, _| name.as_str() != "chairs");
    assert_ne!(desired.digest(), digest);
    assert!(!provision::plan(&desired, &empty_cluster()).to_json().contains("\"topic/chairs"));
}
