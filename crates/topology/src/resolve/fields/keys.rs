//! Checks the keys of a mapping against its shape, and suggests a correction for each unknown key.

use super::{Fields, Shortened, later, list};
use crate::alias;
use crate::diagnostic::Diagnostic;
use crate::findings::Findings;
use crate::grammar::{INCLUDED, MANIFEST, Shape};
use crate::syntax::Value;

/// Keys that users of other tools expect. Each entry has the noun of the shape, the key, and help that names the
/// alternative.
const ALTERNATIVES: [(&str, &str, &str); 7] = [
    ("the error handling of", "dead_letter", DEAD_LETTER_RETENTION),
    ("the error handling of", "retention", DEAD_LETTER_RETENTION),
    (
        "`internal_topics`",
        "changelog",
        "remove it: state is restored from the changelog, so a retention would lose state that is still in use",
    ),
    ("processor", "command", OTHER_PROCESSOR),
    ("processor", "external", OTHER_PROCESSOR),
    (
        "the cluster of environment",
        "profile",
        "move it next to `cluster`, such as `prod: { profile: msk, cluster: { ... } }`",
    ),
    (
        "stage",
        "branch",
        "write a `filter`, and an `else` for the rest, such as `large: { from: orders, filter: total > 1000 }` and \
         `rest: { else: large }`",
    ),
];

const DEAD_LETTER_RETENTION: &str =
    "to set the retention, write `internal_topics: { dead_letter: { retention: 3d } }` next to `on_error`";

const OTHER_PROCESSOR: &str = "declare a stream processor that is not generated under `consumers`, with `produces`";

/// Keys that enable a behaviour in other tools that is always on here. Each entry has the noun of the shape, the key,
/// and an explanation.
const NEEDLESS: [(&str, &str, &str); 1] = [(
    "aggregate",
    "snapshot",
    "The state of an aggregate is written with every commit, as if a snapshot were taken after every command. A \
     starting instance restores the latest state and replays no events.",
)];

impl Fields<'_> {
    pub(super) fn check_keys(&mut self, shape: &Shape, findings: &mut Findings) {
        for (key, _) in self.entries() {
            let text = key.text();
            if shape.names().any(|name| name == text) {
                continue;
            }
            let current = alias::current_key(shape.noun, text);
            if current != text {
                if let Some((other, _)) = self.entries().find(|(other, _)| other.text() == current) {
                    findings.push(both_names(key, other));
                }
                continue;
            }
            if shape.later.contains(&text) {
                findings.push(later(&format!("key `{text}` of {}", self.subject), key.location()));
                continue;
            }
            if let Some((.., why)) = NEEDLESS.iter().find(|(noun, key, _)| (*noun, *key) == (shape.noun, text)) {
                let message = format!("{} does not need `{text}`", self.subject);
                let finding = Diagnostic::warning("manifest::needless-key", message);
                findings.push(finding.label(key.location(), "this key has no effect").note(*why).help("remove it"));
                continue;
            }
            let finding = Diagnostic::error(
                "manifest::unknown-key",
                format!("{} has the unknown key `{}`", self.subject, Shortened(text)),
            )
            .label(key.location(), "no such key")
            .note(format!("The valid keys are {}.", list(&shape.names().collect::<Vec<_>>())));
            let alternative = ALTERNATIVES.iter().find(|(noun, key, _)| (*noun, *key) == (shape.noun, text));
            if let Some((.., instead)) = alternative {
                findings.push(finding.help(*instead));
                continue;
            }
            if shape.noun == INCLUDED.noun && MANIFEST.key(text).is_some() {
                findings
                    .push(finding.help(format!("`{text}` applies to the whole system; move it to the root manifest")));
                continue;
            }
            let nearest = findings.nearest(text, shape.names());
            self.misspelt = self.misspelt.or(nearest.map(|_| shape.keys));
            findings.push(match nearest {
                Some(nearest) => {
                    finding.help(format!("did you mean `{nearest}`?")).fix(key.location(), nearest.to_owned())
                }
                None => finding.help("remove the key, or use one of the valid keys"),
            });
        }
    }
}

/// The error for a mapping that has a key under both its old name and its current name.
pub(in crate::resolve) fn both_names(old: Value<'_>, current: Value<'_>) -> Diagnostic {
    let (old_name, name) = (old.text(), current.text());
    Diagnostic::error("manifest::duplicate-key", format!("`{name}` is also set under its old name `{old_name}`"))
        .label(old.location(), "the old name")
        .label(current.location(), "the current name")
        .help(format!("remove `{old_name}`"))
}
