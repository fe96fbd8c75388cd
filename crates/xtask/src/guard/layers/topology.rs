//! The layers of `topology`. The comments name the eight groups of its `lib.rs`.

use super::Layered;

pub(super) const CRATE: Layered = Layered {
    source: "crates/topology/src",
    layers: &[
        // Source
        &["source", "limit", "files", "name", "case", "alias"],
        &["diagnostic", "template", "verbatim"],
        &["rule", "encoding"],
        // Syntax
        &["findings"],
        &["syntax"],
        &["yaml"],
        // Intermediate representation
        &["kafka", "pricing", "setting_kind", "expression"],
        &["platform", "secret"],
        &["ir"],
        &["rust"],
        &["typing"],
        // Resolution
        &["sql"],
        &["grammar"],
        &["resolve"],
        // Analysis
        &["access", "cost", "graph"],
        &["effective"],
        // Lint
        &["lint"],
        &["allowance"],
        &["levels"],
        &["compatibility"],
        &["explain"],
        &["load"],
        &["check", "causes"],
        // Import
        &["import"],
        &["convert"],
        // Editor
        &["json_schema", "editor"],
        &["fix", "edit"],
        &["pull", "reimport", "upgrade"],
        // The released API
        &["facade"],
        &["shared"],
        // The fixtures of unit tests
        &["testing"],
    ],
    restrictions: &[],
};
