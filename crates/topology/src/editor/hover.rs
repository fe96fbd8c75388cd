//! Describes the name or the key at a position, in Markdown.

use std::collections::BTreeSet;

use super::Project;
use super::cursor::Cursor;
use super::index::{Index, Name};
use crate::effective::Entry;
use crate::explain;
use crate::grammar::{MapKey, Symbol, Type};
use crate::internal::ir::{Connector, Payload, Service, TopicId, Topology};
use crate::source::{FileId, Sources};

/// The maximum number of readers or writers that are listed.
const MAX_NAMES: usize = 20;

impl Project {
    /// The description of the name or key at an offset.
    pub fn hover(&self, file: FileId, offset: usize) -> Option<String> {
        let trees = self.trees();
        let name = Index::of(&trees).at(file, offset).and_then(|found| self.describe(found.name));
        name.or_else(|| self.at_cursor((file, offset), key))
    }

    fn describe(&self, name: Name<'_>) -> Option<String> {
        let topology = self.loaded.topology.as_ref()?;
        let service = |name: &str| topology.services.iter().find(|service| service.name.as_str() == name);
        let (noun, doc, facts) = match name.symbol {
            Symbol::Topic => {
                let (id, topic) = topology.topics().find(|(_, topic)| topic.name.as_str() == name.text)?;
                let noun = if topic.external.is_some() { "external topic" } else { "topic" };
                (noun, topic.doc.as_deref(), self::topic(topology, id, &self.loaded.sources))
            }
            Symbol::Service => {
                let service = service(name.text)?;
                let reads = names(service.reads().map(|topic| topology[topic.value].name.as_str()));
                let writes = names(service.writes().map(|topic| topology[topic.value].name.as_str()));
                (service.noun(), service.doc.as_deref(), format!("- reads: {reads}\n- writes: {writes}"))
            }
            Symbol::Connector => {
                let connector = topology.connector(name.text)?;
                let reads = names(connector.reads().map(|topic| topology[topic.value].name.as_str()));
                let writes = names(connector.writes().map(|topic| topology[topic.value].name.as_str()));
                let facts = format!("- class: `{}`\n- reads: {reads}\n- writes: {writes}", connector.class);
                (connector.noun(), connector.doc.as_deref(), facts)
            }
            Symbol::Stage => {
                let flow = &service(name.scope)?.processor()?.flow;
                let stage = flow.iter().find(|stage| stage.name.as_str() == name.text)?;
                ("stage", None, types(topology, stage.key, stage.value))
            }
            Symbol::Schema => {
                let (id, schema) = topology.schemas().find(|(_, schema)| schema.name.as_str() == name.text)?;
                let record = topology.record_name(id).map_or_default(|record| format!("\n- type: `{record}`"));
                ("schema", schema.doc.as_deref(), format!("- file: `{}`{record}", schema.file))
            }
            Symbol::Environment | Symbol::Policy => return None,
        };
        let doc = doc.map_or_default(|doc| format!("{doc}\n\n"));
        Some(format!("{noun} `{}`\n\n{doc}{facts}", name.text))
    }
}

fn key(cursor: &Cursor<'_>) -> Option<String> {
    let word = cursor.is_key.then_some(cursor.word())?;
    cursor.types(cursor.parent()).into_iter().find_map(|of| match of {
        Type::Mapping(shape) => shape.key(&word).map(|key| format!("`{}`\n\n{}", key.name, key.doc)),
        Type::Map(MapKey::LintCode, _) => {
            explain::explain(&word).map(|rule| format!("`{}`\n\n{}\n\n{}", rule.code, rule.summary, rule.why))
        }
        _ => None,
    })
}

fn topic(topology: &Topology, id: TopicId, sources: &Sources) -> String {
    let users = |of_service: &dyn Fn(&Service) -> bool, of_connector: &dyn Fn(&Connector) -> bool| {
        let services = topology.services.iter().filter(|it| of_service(it)).map(|it| it.name.as_str());
        names(services.chain(topology.connectors.iter().filter(|it| of_connector(it)).map(|it| it.name.as_str())))
    };
    let mut text = format!(
        "{}\n- written by: {}\n- read by: {}\n",
        types(topology, topology[id].key.value, topology[id].value.value),
        users(&|it| it.writes().any(|topic| topic.value == id), &|it| it.writes().any(|topic| topic.value == id)),
        users(&|it| it.reads().any(|topic| topic.value == id), &|it| it.reads().any(|topic| topic.value == id)),
    );
    for environment in &topology.environments {
        text += &format!("\nIn environment `{}`:\n\n", environment.name);
        for setting in Entry::for_topic(topology, id, environment, sources).values {
            text += &format!("- `{}: {}` ({})\n", setting.key, setting.value, setting.origin());
        }
    }
    text
}

fn types(topology: &Topology, key: Payload, value: Payload) -> String {
    let written = |payload| match payload {
        Payload::Nothing => "`none`".to_owned(),
        Payload::Bytes => "`bytes`".to_owned(),
        Payload::String => "`string`".to_owned(),
        Payload::Int => "`int`".to_owned(),
        Payload::Long => "`long`".to_owned(),
        Payload::Schema(_) | Payload::OneOf(_) => {
            names(topology.schemas_of(payload).into_iter().map(|schema| topology[schema].name.as_str()))
        }
    };
    format!("- key: {}\n- value: {}", written(key), written(value))
}

fn names<'n>(names: impl Iterator<Item = &'n str>) -> String {
    let names: BTreeSet<&str> = names.collect();
    let shown = names.iter().take(MAX_NAMES).map(|name| format!("`{name}`")).collect::<Vec<_>>().join(", ");
    match names.len() {
        0 => "none".to_owned(),
        1..=MAX_NAMES => shown,
        count => format!("{shown} and {} more", count - MAX_NAMES),
    }
}
