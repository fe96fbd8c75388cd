//! Schema subjects that other tools declare, with the schema files that they name.

use std::collections::BTreeMap;

use schema::Format;

use super::draft::{DeclaredSubject, Draft, Slot, Text};
use super::node::Part;
use super::{ReadFile, paths, without_bom};
use crate::encoding;
use crate::import::FoundSubject;
use crate::source::{Location, Sources};

/// The subject settings that a manifest supports, with their values.
const WORDS: [(&str, &[&str]); 2] = [
    (
        "compatibility",
        &["backward", "backward_transitive", "forward", "forward_transitive", "full", "full_transitive", "none"],
    ),
    ("mode", &["readwrite", "readonly", "import"]),
];

/// The format that a tool names. Registries assume Avro if none is given.
pub(super) fn format(word: Option<Part>) -> Result<Format, String> {
    let Some(word) = word.transpose()? else { return Ok(Format::Avro) };
    Format::from_registry(&word.to_uppercase()).ok_or_else(|| format!("`{word}` is not a schema format"))
}

/// Reads the schemas, and returns the location of each subject.
pub(super) fn read_schemas(draft: &mut Draft, sources: &Sources, read: ReadFile<'_>) -> BTreeMap<String, Location> {
    let mut places = BTreeMap::new();
    for DeclaredSubject { place, name, format, text, references, settings } in std::mem::take(&mut draft.schemas) {
        let what = format!("subject `{name}`");
        if places.contains_key(&name) {
            draft.skip(place, &what, "", "it is already declared");
            continue;
        }
        let text = match text {
            Text::Written(text) => Ok(text),
            Text::File(path) => self::text(&paths::beside(&sources.get(place.file).name, &path), read),
            Text::Unknown(why) => Err(why),
        };
        let is_known = |(key, word): &(String, String)| {
            WORDS.iter().any(|(known, words)| known == key && words.contains(&word.as_str()))
        };
        let (settings, others): (Vec<_>, Vec<_>) = settings.into_iter().partition(is_known);
        for (key, word) in others {
            draft.unresolved(
                place,
                &format!("the {key}"),
                &what,
                &format!("`{word}` is not a value that a schema registry accepts"),
            );
        }
        match format.and_then(|format| Ok((format, text?))) {
            Ok((format, schema)) => {
                draft.found.subjects.insert(name.clone(), FoundSubject { format, schema, references, settings });
                places.insert(name, place);
            }
            Err(why) => draft.mark(slot(&name, draft), place, (&what, ""), &why),
        }
    }
    places
}

pub(super) fn text(path: &str, read: ReadFile<'_>) -> Part {
    match read(path).map(encoding::decode) {
        Ok((text, None)) => Ok(without_bom(text)),
        Ok(_) => Err(format!("`{path}` is not UTF-8")),
        Err(error) => Err(format!("`{path}` cannot be read: {error}")),
    }
}

/// Where the manifest marks the unreadable schema of a subject: at the key or value of its topic, if it has a topic.
fn slot(subject: &str, draft: &Draft) -> Slot {
    match subject.rsplit_once('-').filter(|(topic, _)| draft.found.topics.contains_key(*topic)) {
        Some((topic, "key")) => Slot::Field(topic.to_owned(), "key"),
        Some((topic, "value")) => Slot::Field(topic.to_owned(), "value"),
        _ => Slot::Other,
    }
}
