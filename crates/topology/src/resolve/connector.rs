//! Resolves `connectors`.

mod short_form;

use std::num::NonZeroU32;

use indexmap::IndexMap;

use super::declared::Declared;
use super::fields::{Field, Fields, Shortened, name};
use super::presence::{Environments, OnlyIn};
use super::section::Section;
use super::service::list;
use super::tables::{TableSources, is_table_source};
use super::topic::owner;
use crate::diagnostic::Diagnostic;
use crate::findings::Findings;
use crate::grammar::connector::CONNECTOR;
use crate::internal::ir::{
    ConfigEntry, ConfigPart, ConfigText, Connect, Connector, ConnectorId, ConnectorKind, ConnectorSettings, Layer,
    MavenArtifact, Plugin, ServiceId, TopicId,
};
use crate::secret::name::Certainty;
use crate::source::{Sources, Spanned};
use crate::syntax::Kind;

pub(super) use short_form::refuse_topic_keys;

/// The limit for `tasks`, which is far more than any connector needs.
const MAX_TASKS: u32 = 10_000;

pub(super) struct Connectors<'t> {
    pub(super) list: Vec<Connector>,
    /// The overridable values that each connector declares itself.
    pub(super) settings: Vec<ConnectorSettings>,
    pub(super) declared: Declared<'t, ConnectorId>,
    pub(super) only_in: OnlyIn<'t, ConnectorId>,
}

impl<'t> Connectors<'t> {
    pub(super) fn resolve(
        (section, tables): (&Section<'t>, &TableSources<'t>),
        (topics, services): (&Declared<'t, TopicId>, &Declared<'t, ServiceId>),
        sources: &Sources,
        findings: &mut Findings,
    ) -> Self {
        let declared = section.declarations();
        let mut found = Self { list: Vec::new(), settings: Vec::new(), declared, only_in: Vec::new() };
        for entry in &section.entries {
            let fields = Fields::of_named(&CONNECTOR, entry.key, entry.value, findings);
            let resolved = fields.and_then(|fields| connector(entry, &fields, (topics, tables, sources), findings));
            let id = ConnectorId(found.list.len());
            found.declared.declare(entry.key, resolved.is_some().then_some(id));
            if let Some((connector, own)) = resolved {
                found.only_in.extend(fields.and_then(|fields| fields.get("environments")).map(|field| (id, field)));
                found.list.push(connector);
                found.settings.push(own);
            }
        }
        check_names(&found.list, services, findings);
        found
    }

    /// Gives each environment values of its own if a source has `tables`, whose slot is named after the environment.
    pub(super) fn distinguish(&self, environments: &mut Environments<'_, '_>) {
        if environments.list.len() > 1 && self.list.iter().any(|connector| connector.capture.is_some()) {
            for index in 0..environments.list.len() {
                environments.overrides_mut(index).has_connect = true;
            }
        }
    }
}

/// Reports the names that would be ambiguous in diagrams, lag reports and logs.
fn check_names(connectors: &[Connector], services: &Declared<'_, ServiceId>, findings: &mut Findings) {
    for connector in connectors {
        let Some(place) = services.place(connector.name.as_str()) else { continue };
        findings.push(
            Diagnostic::error("name::taken", format!("connector `{}` has the name of a service", connector.name))
                .label(connector.declared, "this name")
                .label(place, "the service is declared here")
                .note("Diagrams and lag reports show both by their names.")
                .help("rename one of the two"),
        );
    }
    if let Some((place, connector)) = services.place(Connect::PROCESS).zip(connectors.first()) {
        findings.push(
            Diagnostic::error("name::reserved", format!("a service cannot be named `{}`", Connect::PROCESS))
                .label(place, "this name")
                .label(connector.declared, "the manifest has connectors")
                .note("The Connect worker has a process, a group and a principal with this name.")
                .help("choose another name"),
        );
    }
}

fn connector<'t>(
    entry: &Field<'t>,
    fields: &Fields<'t>,
    (topics, tables, sources): (&Declared<'t, TopicId>, &TableSources<'t>, &Sources),
    findings: &mut Findings,
) -> Option<(Connector, ConnectorSettings)> {
    let declared = entry.key.location();
    let name = name("connector", entry.key.text(), declared, findings);
    let has_tables = is_table_source(fields);
    let (capture, implied) = tables.get(entry.key_name()).and_then(|it| short_form::capture(it, topics)).unzip();
    let mirror = fields.get("reads").and_then(|_| short_form::mirror(fields, findings));
    let is_short = has_tables || fields.get("table").is_some();
    let (default_class, default_plugin) =
        is_short.then(|| short_form::implementation(capture.as_ref().map(|it| it.database))).unzip();
    let class = match default_class.filter(|_| fields.get("class").is_none()) {
        Some(class) => Some(Spanned::new(class.to_owned(), declared)),
        None => fields.require("class", "CLASS", findings).and_then(|field| class(&field, findings)),
    };
    let direction = direction(fields, topics, findings);
    let plugins = match fields.get("plugins") {
        Some(list) => list.one_or_many().iter().filter_map(|field| plugin(field, sources, findings)).collect(),
        None => default_plugin.into_iter().map(|plugin| Spanned::new(plugin, declared)).collect(),
    };
    let mut own = own_settings(fields, direction.as_ref().map(|(kind, _)| *kind), findings);
    if has_tables {
        refuse_topic_keys(&mut own, Layer::Declaration, findings);
    }
    let unchecked = fields.get("unchecked_keys").map_or_default(|field| field.one_or_many());
    let unchecked_keys =
        unchecked.iter().filter_map(|key| Some(key.text("a key", findings)?.value.to_owned())).collect();
    let doc = fields.get("doc").and_then(|field| field.prose(findings));
    let owner = fields.get("owner").and_then(|field| owner(&field, findings));
    let dead_letters = fields.get("dead_letters").and_then(|field| topics.find(&field, findings));
    let group = fields.get("group").and_then(|field| field.name("group", findings));
    let (kind, mut written) = direction?;
    let mut topics = if has_tables { implied? } else { Vec::new() };
    written.retain(|topic| topics.iter().all(|known| known.value != topic.value));
    topics.extend(written);
    let is_sink = kind == ConnectorKind::Sink;
    let connector = Connector {
        name: name?,
        declared,
        exists: true,
        doc,
        owner,
        class: class?,
        kind,
        topics,
        dead_letters: dead_letters.filter(|_| is_sink),
        group: group.filter(|_| is_sink),
        plugins,
        unchecked_keys,
        tasks: Spanned::new(NonZeroU32::MIN, declared),
        principal: None,
        config: IndexMap::new(),
        capture,
        mirror,
    };
    Some((connector, own))
}

fn class(field: &Field<'_>, findings: &mut Findings) -> Option<Spanned<String>> {
    const EXPECTED: &str = "the name of a Java class";
    let text = field.text(EXPECTED, findings)?;
    if text.value.is_empty() || !text.value.chars().all(|c| c.is_alphanumeric() || "._$".contains(c)) {
        return field.mismatch(EXPECTED, findings);
    }
    Some(Spanned::new(text.value.to_owned(), text.location))
}

/// Decides whether the connector is a source or a sink, and reads its `writes` or `reads`.
fn direction<'t>(
    fields: &Fields<'t>,
    topics: &Declared<'t, TopicId>,
    findings: &mut Findings,
) -> Option<(ConnectorKind, Vec<Spanned<TopicId>>)> {
    let (kind, field) = match ["writes", "tables", "database"].into_iter().find_map(|key| fields.get(key)) {
        Some(writes) => (ConnectorKind::Source, writes),
        None if fields.get("reads").is_some() => (ConnectorKind::Sink, fields.get("reads")?),
        None => {
            findings.push_absence(
                Diagnostic::error(
                    "manifest::missing-key",
                    format!("{} has neither `writes` nor `reads`", fields.subject),
                )
                .label(fields.place, "its topics are missing here")
                .help("add `writes: [TOPIC]` to a source, or `reads: [TOPIC]` to a sink"),
            );
            return None;
        }
    };
    let of_sinks =
        ["reads", "dead_letters", "group", "table", "key_column"].into_iter().filter_map(|key| fields.get(key));
    for other in of_sinks.filter(|_| kind == ConnectorKind::Source) {
        let message = format!("{} has both `{}` and `{}`", fields.subject, field.key_name(), other.key_name());
        findings.push(
            Diagnostic::error("connector::misplaced-key", message)
                .label(other.key.location(), "only a sink has this key")
                .label(field.key.location(), "this makes it a source")
                .help("remove one of the two"),
        );
    }
    if matches!(field.key_name(), "tables" | "database") {
        return is_table_source(fields).then(|| (kind, Vec::new()));
    }
    let has_regex = || match fields.get("config").map(|config| config.value.kind()) {
        Some(Kind::Mapping(entries)) => entries.iter().any(|(key, _)| key.text() == "topics.regex"),
        _ => false,
    };
    let is_empty = matches!(field.value.kind(), Kind::Sequence(items) if items.is_empty());
    if is_empty && (kind == ConnectorKind::Source || has_regex()) {
        findings.push(unknown_topics(&field));
        return Some((kind, Vec::new()));
    }
    let found = list(&field, topics, findings)?;
    (!found.is_empty()).then_some((kind, found))
}

fn unknown_topics(field: &Field<'_>) -> Diagnostic {
    Diagnostic::warning("connector::unknown-topics", format!("the topics of {} are not declared", field.subject))
        .label(field.key.location(), "the list is empty")
        .note("Its topics are not created, get no ACLs, and are not checked against its converters.")
        .help("declare them under `topics`, and list them here")
}

fn plugin(field: &Field<'_>, sources: &Sources, findings: &mut Findings) -> Option<Spanned<Plugin>> {
    const EXPECTED: &str = "a path, or `GROUP:ARTIFACT:VERSION[:EXTENSION[:CLASSIFIER]]`";
    let Spanned { value: text, location } = field.text(EXPECTED, findings)?;
    let directory = sources.get(location.file).directory();
    let plugin = match MavenArtifact::parse(text) {
        Some(artifact) => Plugin::Maven(artifact),
        None if text.is_empty() || text.contains(':') => return field.mismatch(EXPECTED, findings),
        None if directory.is_empty() || text.starts_with('/') => Plugin::Path(text.to_owned()),
        None => Plugin::Path(format!("{directory}/{text}")),
    };
    Some(Spanned::new(plugin, location))
}

/// Reads the values that can differ by environment, from a connector or from its override.
pub(super) fn own_settings(
    fields: &Fields<'_>,
    kind: Option<ConnectorKind>,
    findings: &mut Findings,
) -> ConnectorSettings {
    let mut config = config(fields, findings);
    let derived = kind.unwrap_or(ConnectorKind::Source).derived_keys();
    for (key, instead) in derived.iter().copied().chain([("name", ""), (Connector::MANIFEST_KEY, "")]) {
        let Some(entry) = config.shift_remove(key) else { continue };
        let help = match instead {
            "" => "remove it: it follows from the names of the connector and the topology".to_owned(),
            _ => format!("remove it, and use the connector's key `{instead}`"),
        };
        findings.push(
            Diagnostic::error("connector::misplaced-key", format!("`config` of {} sets `{key}`", fields.subject))
                .label(entry.key, "derived from the manifest")
                .note("ACLs, prefixes and checks follow the keys of the connector, and would not see this value.")
                .help(help),
        );
    }
    ConnectorSettings {
        tasks: fields.get("tasks").and_then(|field| field.count(MAX_TASKS, findings)),
        principal: fields.get("principal").and_then(|field| field.name("principal", findings)),
        config,
    }
}

/// Reads the `config` of a connector or a worker.
pub(super) fn config(fields: &Fields<'_>, findings: &mut Findings) -> IndexMap<String, ConfigEntry> {
    let entries = fields.get("config").and_then(|field| field.named_entries(findings)).unwrap_or_default();
    let read = |entry: &Field<'_>| {
        let written = entry.verbatim("a string, a number or a boolean", findings)?;
        let text = ConfigText::new(written.value);
        let certainty = text.secret_certainty(entry.key_name());
        if certainty.is_some() {
            findings.conceal(written.location);
        }
        match (certainty, ambiguous_placeholder(entry, &text)) {
            (Some(Certainty::Certain), _) => findings.push(written_secret(entry)),
            (_, Some(finding)) => findings.push(finding),
            (Some(Certainty::Likely), None) => findings.push(likely_secret(entry)),
            (None, None) => {}
        }
        let value = Spanned::new(text, written.location);
        Some((entry.key_name().to_owned(), ConfigEntry { key: entry.key.location(), value }))
    };
    entries.iter().filter_map(read).collect()
}

fn written_secret(entry: &Field<'_>) -> Diagnostic {
    let message = format!("`{}` of {} contains a secret in plain text", Shortened(entry.key_name()), entry.subject);
    entry
        .point(Diagnostic::error("connector::written-secret", message), "visible to anyone who can read this file")
        .note("Plans, ownership records and exports contain the configuration as it is written.")
        .help("write `${env:NAME}` for a variable of the worker, or `${NAME}` for a variable of the CLI")
}

fn likely_secret(entry: &Field<'_>) -> Diagnostic {
    let message = format!("`{}` of {} looks like a secret in plain text", Shortened(entry.key_name()), entry.subject);
    entry
        .point(Diagnostic::warning("connector::likely-secret", message), "visible to anyone who can read this file")
        .note("`apply` sends the value without showing it. Exports replace it with a variable if its key clearly names a secret.")
        .help("write `${env:NAME}` for a variable of the worker, or `${NAME}` for one of the CLI; if it is no secret, `allow` this finding")
}

/// The error for a placeholder that is probably meant for the connector or for a shell.
fn ambiguous_placeholder(entry: &Field<'_>, text: &ConfigText) -> Option<Diagnostic> {
    let is_variable = |name: &str| {
        !name.is_empty() && name.bytes().all(|byte| byte.is_ascii_uppercase() || byte.is_ascii_digit() || byte == b'_')
    };
    let help = text.parts().into_iter().find_map(|part| match part {
        ConfigPart::Variable(name) if !is_variable(name) => Some(format!(
            "write `$${{{0}}}` to pass `${{{0}}}` to the connector, or name an environment variable in upper case",
            Shortened(name)
        )),
        ConfigPart::Reference(reference) if reference.contains(":-") => {
            Some("remove the default: write `${NAME}`, and override the value under `environments`".to_owned())
        }
        ConfigPart::Literal(rest) if rest != "${" && rest.contains("${") => {
            Some("close it with `}`, or write `$${` for a literal `${`".to_owned())
        }
        _ => None,
    })?;
    let message = format!("`{}` of {} has an ambiguous `${{`", Shortened(entry.key_name()), entry.subject);
    let finding = Diagnostic::error("connector::placeholder", message);
    Some(entry.point(finding, "neither a variable nor a reference to a config provider").help(help))
}
