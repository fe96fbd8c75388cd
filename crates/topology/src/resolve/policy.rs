//! Resolves `policies`. `lint` checks the declarations against them.

mod value;

use std::cell::RefCell;

use regex_lite::Regex;
use schema::compatibility::Level;

use super::declared::Declared;
use super::fields::{Field, Fields, Shortened};
use super::section::Section;
use super::{topic, unit};
use crate::diagnostic::{Diagnostic, Severity};
use crate::findings::Findings;
use crate::grammar::Shape;
use crate::grammar::policy::{ACLS, BOUNDS, CONNECTORS, EXEMPTION, POLICY, SCHEMAS, SERVICES, TOPICS};
use crate::grammar::word::{Cleanup, Word};
use crate::internal::ir::{
    Bounds, ConnectorId, Constraint, Date, Declaration, Exemption, InternalKind, Policy, PolicyRules, Property,
    Required, SchemaId, ServiceId, TopicId,
};
use crate::kafka::acl::{Acl, Operation};
use crate::kafka::topic_config;
use crate::source::Spanned;
use crate::syntax::Kind;

/// The declarations that policies can refer to.
pub(super) struct Names<'s, 't> {
    pub(super) environments: &'s Declared<'t, usize>,
    pub(super) schemas: &'s Declared<'t, SchemaId>,
    pub(super) topics: &'s Declared<'t, TopicId>,
    pub(super) services: &'s Declared<'t, ServiceId>,
    pub(super) connectors: &'s Declared<'t, ConnectorId>,
    /// The principals that exemptions have named so far.
    pub(super) principals: RefCell<Vec<Spanned<String>>>,
}

/// The keys that select the declarations to which the rules apply.
const SELECTORS: [&str; 4] = ["matching", "with_cleanup", "with_operation", "internal"];

type ReadBound = fn(&Field<'_>, &mut Findings) -> Option<u64>;

pub(super) fn resolve<'t>(section: &Section<'t>, names: &Names<'_, 't>, findings: &mut Findings) -> Vec<Policy> {
    section.entries.iter().filter_map(|entry| policy(entry, names, findings)).collect()
}

/// The selectors that only the rules for topics or for ACLs have.
#[derive(Default)]
struct Selectors {
    internal_topics: Option<Vec<InternalKind>>,
    acl_operations: Vec<Operation>,
}

fn policy<'t>(entry: &Field<'t>, names: &Names<'_, 't>, findings: &mut Findings) -> Option<Policy> {
    let fields = Fields::of_named(&POLICY, entry.key, entry.value, findings)?;
    let reason = reason(&fields, findings);
    let severity = fields.get("severity").and_then(|field| field.word(findings));
    let environments = fields.get("environments").map(|field| {
        let items = non_empty(&field, "a list of environments", findings);
        items.iter().filter_map(|item| Some(names.environments.find(item, findings)?.value)).collect()
    });
    let mut selectors = Selectors::default();
    let [topics, services, connectors, schemas, acls] = [
        ("topics", &TOPICS),
        ("services", &SERVICES),
        ("connectors", &CONNECTORS),
        ("schemas", &SCHEMAS),
        ("acls", &ACLS),
    ]
    .map(|(key, shape)| fields.get(key).and_then(|field| rules(&field, shape, &mut selectors, findings)));
    let boundaries = fields.get("boundaries").and_then(|field| field.flag(findings)?.then(|| field.key.location()));
    if ["topics", "services", "connectors", "schemas", "acls", "boundaries"].iter().all(|key| fields.get(key).is_none())
    {
        fields.require("topics", "{ require: [owner] }", findings);
    }
    let exemptions = fields.get("exemptions").filter(|field| field.items("a list of exemptions", findings).is_some());
    let exemptions = exemptions.iter().flat_map(Field::one_or_many);
    let exemptions = exemptions.filter_map(|item| exemption(&item, names, findings)).collect();
    Some(Policy {
        name: Spanned::new(entry.key_name().to_owned(), entry.key.location()),
        reason: reason?,
        severity: severity.map_or(Severity::Error, |severity| severity.value),
        environments,
        topics,
        services,
        connectors,
        schemas,
        acls,
        acl_operations: selectors.acl_operations,
        internal_topics: selectors.internal_topics,
        boundaries,
        exemptions,
    })
}

fn reason(fields: &Fields<'_>, findings: &mut Findings) -> Option<String> {
    let field = fields.require("reason", "TEXT", findings)?;
    let reason = field.prose(findings)?;
    if reason.is_empty() { field.mismatch("a reason", findings) } else { Some(reason) }
}

pub(super) fn non_empty<'t>(field: &Field<'t>, expected: &str, findings: &mut Findings) -> Vec<Field<'t>> {
    match field.items(expected, findings) {
        Some(items) if items.is_empty() => field.mismatch(expected, findings).unwrap_or_default(),
        Some(_) => field.one_or_many(),
        None => Vec::new(),
    }
}

fn words<W: Word>(field: &Field<'_>, findings: &mut Findings) -> Vec<Spanned<W>> {
    non_empty(field, "a list", findings).iter().filter_map(|item| item.word(findings)).collect()
}

/// The rules for one kind of declaration.
fn rules(field: &Field<'_>, shape: &Shape, selectors: &mut Selectors, findings: &mut Findings) -> Option<PolicyRules> {
    let fields = Fields::read(shape, field.subject.name, field.key, field.value, findings)?;
    if shape.names().filter(|key| !SELECTORS.contains(key)).all(|key| fields.get(key).is_none()) {
        let (key, example) =
            if shape.noun == ACLS.noun { ("operation", "[read, write]") } else { ("require", "[doc]") };
        fields.require(key, example, findings);
    }
    let mut rules = PolicyRules::default();
    for field in shape.names().filter_map(|key| fields.get(key)) {
        let mut add = |found: Option<Constraint>| {
            rules.constraints.extend(found.map(|constraint| Spanned::new(constraint, field.key.location())));
        };
        match field.key_name() {
            "matching" => rules.matching = Some(pattern(&field, findings)?),
            "with_cleanup" => {
                let is_compact = field.word::<Cleanup>(findings)?.value == Cleanup::Compact;
                rules.cleanup = Some(if is_compact { "compact" } else { "delete" });
            }
            "with_operation" => {
                selectors.acl_operations = words::<Operation>(&field, findings).iter().map(|word| word.value).collect();
            }
            "internal" => selectors.internal_topics = Some(internal_kinds(&field, findings)),
            "name" => add(pattern(&field, findings).map(Constraint::Name)),
            "require" => {
                for key in words::<Required>(&field, findings) {
                    if key.value == Required::Protected && shape.noun != TOPICS.noun {
                        field.report_mismatch("a list of `owner` and `doc`", findings);
                    } else {
                        add(Some(Constraint::Requires(key.value)));
                    }
                }
            }
            "partitions" => add(bounds(&field, integer, findings).map(Constraint::Partitions)),
            "replication_factor" => add(bounds(&field, integer, findings).map(Constraint::ReplicationFactor)),
            "instances" => add(bounds(&field, integer, findings).map(Constraint::Instances)),
            "retention" => add(bounds(&field, retention, findings).map(Constraint::Retention)),
            "compatibility" => {
                let levels = words::<Level>(&field, findings).into_iter().map(|level| level.value);
                add(Some(Constraint::Compatibility(levels.collect())));
            }
            "config" if shape.noun == CONNECTORS.noun => {
                for entry in field.named_entries(findings).unwrap_or_default() {
                    add(value::rule(&entry, Property::ConnectorConfig(entry.key_name().to_owned()), findings));
                }
            }
            "config" => {
                for entry in field.named_entries(findings).unwrap_or_default() {
                    add(value::config(&entry, findings));
                }
            }
            "settings" => {
                for entry in field.named_entries(findings).unwrap_or_default() {
                    add(value::rule(&entry, Property::Setting(entry.key_name().to_owned()), findings));
                }
            }
            _ => add(value::of_key(&field, findings)),
        }
    }
    Some(rules)
}

/// Reads `internal`: `true` for all kinds, `false` for none, or a list of kinds.
fn internal_kinds(field: &Field<'_>, findings: &mut Findings) -> Vec<InternalKind> {
    if matches!(field.value.kind(), Kind::Sequence(_)) {
        return field.one_or_many().iter().filter_map(|item| Some(item.word(findings)?.value)).collect();
    }
    let is_all = field.flag(findings).unwrap_or(false);
    InternalKind::WORDS.iter().map(|(_, kind)| *kind).filter(|_| is_all).collect()
}

fn check_config_key(entry: &Field<'_>, findings: &mut Findings) {
    let key = entry.key_name();
    if topic_config::keys().any(|known| known == key) || topic_config::needs_external_cluster(key, "") {
        return;
    }
    let finding = Diagnostic::error("topic::unknown-config", format!("`{}` is not a topic setting", Shortened(key)));
    let finding = finding.label(entry.key.location(), "no topic can have this setting");
    let nearest = findings.nearest(key, topic_config::keys().collect::<Vec<&str>>().into_iter());
    findings.push(finding.help(nearest.map_or_else(|| "remove it".to_owned(), |key| format!("did you mean `{key}`?"))));
}

fn pattern(field: &Field<'_>, findings: &mut Findings) -> Option<Spanned<Regex>> {
    let text = field.verbatim("a regular expression", findings)?;
    // Compile the pattern on its own first, so that a stray `)` cannot close the anchoring group.
    match Regex::new(text.value).and_then(|_| Regex::new(&format!("^(?:{})$", text.value))) {
        Ok(regex) => Some(Spanned::new(regex, text.location)),
        Err(error) => {
            let message = format!("`{}` is not a regular expression", Shortened(text.value));
            let finding = field.point(Diagnostic::error("policy::pattern", message), error.to_string());
            findings.push(finding.help("write an expression for the whole name, such as `orders\\..+`"));
            None
        }
    }
}

fn bounds(field: &Field<'_>, read: ReadBound, findings: &mut Findings) -> Option<Bounds> {
    if !field.is_mapping() {
        let example = if field.key_name() == "retention" { "{ min: 1d, max: 30d }" } else { "{ min: 1, max: 12 }" };
        return field.mismatch(&format!("a range such as `{}: {example}`", field.key_name()), findings);
    }
    let fields = Fields::read(&BOUNDS, field.subject.name, field.key, field.value, findings)?;
    if fields.get("max").is_none() {
        fields.require("min", "VALUE", findings)?;
    }
    let [min, max] = ["min", "max"].map(|key| fields.get(key).and_then(|field| read(&field, findings)));
    if min.zip(max).is_some_and(|(min, max)| min > max) {
        findings.push(empty_range(field));
        return None;
    }
    Some(Bounds { min, max })
}

fn empty_range(field: &Field<'_>) -> Diagnostic {
    let message = format!("`{}` of {} has a `min` above its `max`", field.key_name(), field.subject);
    let finding = field.point(Diagnostic::error("manifest::empty-range", message), "no value is in this range");
    finding.help("swap the two values")
}

fn integer(field: &Field<'_>, findings: &mut Findings) -> Option<u64> {
    Some(field.number(0..=u32::MAX, findings)?.value.into())
}

fn retention(field: &Field<'_>, findings: &mut Findings) -> Option<u64> {
    Some(topic::retention_ms(field, findings)?.value.parse().unwrap_or(Bounds::UNLIMITED))
}

/// An integer, a duration in milliseconds or a size in bytes.
fn quantity(field: &Field<'_>, findings: &mut Findings) -> Option<u64> {
    const EXPECTED: &str = "an integer, a duration or a size";
    let text = field.text(EXPECTED, findings)?.value;
    let duration = || u64::try_from(unit::duration(text).ok()?.as_millis()).ok();
    text.parse()
        .ok()
        .or_else(duration)
        .or_else(|| unit::bytes(text).ok())
        .or_else(|| field.mismatch(EXPECTED, findings))
}

fn exemption<'t>(item: &Field<'t>, names: &Names<'_, 't>, findings: &mut Findings) -> Option<Exemption> {
    const EXPECTED: &str =
        "a mapping with one of `topic`, `service`, `connector`, `schema` and `principal`, and a `reason`";
    let Kind::Mapping(entries) = item.value.kind() else { return item.mismatch(EXPECTED, findings) };
    let key = entries.iter().next().map_or(item.key, |(key, _)| key);
    let fields = Fields::read(&EXEMPTION, item.subject.name, key, item.value, findings)?;
    let reason = reason(&fields, findings);
    let until = fields.get("until").map(|field| date(&field, findings));
    let (declaration, field) = match ["topic", "service", "connector", "schema", "principal"].map(|key| fields.get(key))
    {
        [Some(field), None, None, None, None] => {
            (Declaration::Topic(names.topics.find(&field, findings)?.value), field)
        }
        [None, Some(field), None, None, None] => {
            (Declaration::Service(names.services.find(&field, findings)?.value), field)
        }
        [None, None, Some(field), None, None] => {
            (Declaration::Connector(names.connectors.find(&field, findings)?.value), field)
        }
        [None, None, None, Some(field), None] => {
            (Declaration::Schema(names.schemas.find(&field, findings)?.value), field)
        }
        [None, None, None, None, Some(field)] => (principal(&field, names, findings)?, field),
        _ => {
            let message =
                format!("{} does not name exactly one topic, service, connector, schema or principal", fields.subject);
            let finding = Diagnostic::error("manifest::wrong-type", message).label(fields.place, "this exemption");
            findings.push(finding.help(format!("write {EXPECTED}")));
            return None;
        }
    };
    let until = until.map_or(Some(None), |until| until.map(Some))?;
    Some(Exemption { declaration: Spanned::new(declaration, field.location()), reason: reason?, until })
}

fn principal(field: &Field<'_>, names: &Names<'_, '_>, findings: &mut Findings) -> Option<Declaration> {
    const EXPECTED: &str = "a principal such as `User:ops`";
    let text = field.text(EXPECTED, findings)?;
    if !Acl::is_principal(text.value) {
        return field.mismatch(EXPECTED, findings);
    }
    let mut known = names.principals.borrow_mut();
    let position = known.iter().position(|principal| principal.value == text.value).unwrap_or(known.len());
    if position == known.len() {
        known.push(Spanned::new(text.value.to_owned(), text.location));
    }
    Some(Declaration::Principal(position))
}

fn date(field: &Field<'_>, findings: &mut Findings) -> Option<Spanned<Date>> {
    const EXPECTED: &str = "an existing date such as `2027-03-31`";
    let text = field.text(EXPECTED, findings)?;
    match unit::timestamp(&format!("{}T00:00:00Z", text.value)).and_then(|millis| Date::of_unix_time(millis / 1000)) {
        Some(date) => Some(Spanned::new(date, text.location)),
        None => field.mismatch(EXPECTED, findings),
    }
}
