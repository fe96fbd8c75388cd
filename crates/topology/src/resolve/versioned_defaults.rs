//! Resolves `defaults.services`, `defaults.schemas` and `defaults.apply`, whose built-in values depend on the version of the manifest.

use schema::compatibility::Level;

use super::fields::{Field, Fields};
use crate::diagnostic::Diagnostic;
use crate::findings::Findings;
use crate::grammar::schema::SCHEMA_DEFAULTS;
use crate::grammar::service::SERVICE_DEFAULTS;
use crate::grammar::topic::APPLY_DEFAULTS;
use crate::grammar::version::{
    COMPRESSION, ChangedDefault, INHERIT_HEADERS, JSON_TYPES, ManifestVersion, NEWER_VERSIONS, ON_PROBLEM,
    PROTOBUF_FORM, REMOVED_ACCESS, UNKNOWN_FIELDS,
};
use crate::grammar::word::{Word, value_of};
use crate::internal::ir::{ApplyDefaults, InheritedHeaders, JsonTypeStyle, ProtobufForm, ServiceDefaults};
use crate::syntax::Kind;

pub(super) fn services(
    defaults: Option<&Fields<'_>>,
    version: ManifestVersion,
    findings: &mut Findings,
) -> ServiceDefaults {
    let field = defaults.and_then(|defaults| defaults.get("services"));
    let fields = field.and_then(|field| Fields::read(&SERVICE_DEFAULTS, None, field.key, field.value, findings));
    let declared = |key: &str| fields.as_ref()?.get(key);
    let compression = word(fields.as_ref(), &COMPRESSION, version, findings);
    let headers = declared("inherit_headers").and_then(|field| inherited_headers(&field, findings));
    let headers = headers.or_else(|| named_headers(INHERIT_HEADERS.value_in(version)));
    ServiceDefaults {
        unknown_fields: word(fields.as_ref(), &UNKNOWN_FIELDS, version, findings),
        compression,
        inherited_headers: headers.expect("the default is `all` or `trace`"),
    }
}

/// The form of Protobuf files, the style of JSON types, and the global compatibility level.
pub(super) fn schemas(
    defaults: Option<&Fields<'_>>,
    version: ManifestVersion,
    findings: &mut Findings,
) -> (ProtobufForm, JsonTypeStyle, Option<Level>) {
    let field = defaults.and_then(|defaults| defaults.get("schemas"));
    let fields = field.and_then(|field| Fields::read(&SCHEMA_DEFAULTS, None, field.key, field.value, findings));
    let level = fields.as_ref().and_then(|fields| fields.get("global_compatibility")?.word(findings));
    let json_types = word(fields.as_ref(), &JSON_TYPES, version, findings);
    (word(fields.as_ref(), &PROTOBUF_FORM, version, findings), json_types, level.map(|level| level.value))
}

pub(super) fn apply(defaults: Option<&Fields<'_>>, version: ManifestVersion, findings: &mut Findings) -> ApplyDefaults {
    let field = defaults.and_then(|defaults| defaults.get("apply"));
    let fields = field.and_then(|field| Fields::read(&APPLY_DEFAULTS, None, field.key, field.value, findings));
    ApplyDefaults {
        removed_access: word(fields.as_ref(), &REMOVED_ACCESS, version, findings),
        newer_versions: word(fields.as_ref(), &NEWER_VERSIONS, version, findings),
        on_problem: word(fields.as_ref(), &ON_PROBLEM, version, findings),
    }
}

/// The declared value of a key, or else its default in this version.
fn word<W: Word>(
    fields: Option<&Fields<'_>>,
    default: &ChangedDefault,
    version: ManifestVersion,
    findings: &mut Findings,
) -> W {
    let declared = fields.and_then(|fields| fields.get(default.path.last()?)?.word(findings)).map(|word| word.value);
    declared.or_else(|| value_of(default.value_in(version))).expect("a default is one of the words of its key")
}

/// Reads `inherit_headers`, of a consumer or of the defaults.
pub(super) fn inherited_headers(field: &Field<'_>, findings: &mut Findings) -> Option<InheritedHeaders> {
    const EXPECTED: &str = "`all`, `trace`, or a list of header names such as `[tenant]`";
    if !matches!(field.value.kind(), Kind::Sequence(_)) {
        let word = field.text(EXPECTED, findings)?;
        return named_headers(word.value).or_else(|| field.mismatch(EXPECTED, findings));
    }
    let name = |item: &Field<'_>| match item.text("the name of a header", findings)?.value {
        pattern if pattern.contains('*') => {
            let finding = Diagnostic::error("manifest::wrong-type", format!("`{pattern}` is a pattern, not a header"));
            findings.push(item.point(finding, "`*` has no meaning here").help("list each header, or write `all`"));
            None
        }
        name => Some(name.to_owned()),
    };
    Some(InheritedHeaders::Listed(field.one_or_many().iter().filter_map(name).collect()))
}

fn named_headers(word: &str) -> Option<InheritedHeaders> {
    match word {
        "all" => Some(InheritedHeaders::All),
        "trace" => Some(InheritedHeaders::Listed(Vec::new())),
        _ => None,
    }
}
