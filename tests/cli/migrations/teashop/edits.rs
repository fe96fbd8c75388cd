//! Reads `edits.txt` of the fixture, and applies its edits.

use std::fs;
use std::path::Path;

use topology_tests::project;

const FILES: [&str; 4] = ["topology.yaml", "takings.rs", "sale.avsc", "total.avsc"];

pub(super) struct Edit {
    pub(super) name: String,
    /// Pairs of the old and the new text.
    replacements: Vec<(String, String)>,
}

pub(super) fn read(folder: &Path) -> Vec<Edit> {
    let text = fs::read_to_string(folder.join("edits.txt")).expect("the fixture has this file");
    text.split("\n# ").skip(1).map(Edit::parse).collect()
}

impl Edit {
    fn parse(section: &str) -> Self {
        let (name, body) = section.split_once('\n').expect("an edit has a heading");
        let lines: Vec<&str> = body.lines().collect();
        let blocks = lines.chunk_by(|one, next| one[..1] == next[..1]);
        let blocks: Vec<String> =
            blocks.map(|block| block.iter().map(|line| &line[2..]).collect::<Vec<_>>().join("\n")).collect();
        let replacements = blocks.chunks(2).map(|pair| (pair[0].clone(), pair[1].clone())).collect();
        Self { name: name.to_owned(), replacements }
    }

    pub(super) fn apply(&self, folder: &Path) {
        for (old, new) in &self.replacements {
            let mut files = FILES.iter().map(|name| folder.join(name));
            let file = files.find(|file| fs::read_to_string(file).is_ok_and(|text| text.contains(old)));
            project::edit(&file.expect(old), old, new);
        }
    }
}
