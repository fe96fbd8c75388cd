//! Compiles the Rust example of the release notes for 0.2.0.

#![expect(dead_code, reason = "the example only has to compile")]

use provision::claims::Claimed;
use topology::ir::{Topic, Workload};

fn without_tombstones(topic: Topic) -> Topic {
    Topic { tombstones: false, ..topic }
}

fn only_ports(workload: Workload) -> Workload {
    let Workload { ports, .. } = workload;
    Workload { ports, ..Workload::default() }
}

fn topic_name(resource: &Claimed) -> Option<&str> {
    match resource {
        Claimed::Topic(name) => Some(name),
        _ => None,
    }
}

#[test]
fn the_guide_shows_the_code_of_this_file() {
    let blocks = super::manual::Page::read("release-notes/0.2.0.md").blocks;
    let example = blocks.iter().find(|block| block.language == "rust").expect("the guide has an example");
    assert!(include_str!("upgrading.rs").contains(&example.text), "{}", example.location);
}
