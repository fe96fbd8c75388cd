//! Resolves `defaults.services` and `defaults.schemas`, whose built-in values depend on the version of the manifest.

use super::fields::{Field, Fields};
use crate::diagnostic::Diagnostic;
use crate::findings::Findings;
use crate::grammar::schema::SCHEMA_DEFAULTS;
use crate::grammar::service::SERVICE_DEFAULTS;
use crate::grammar::version::{COMPRESSION, INHERIT_HEADERS, ManifestVersion, PROTOBUF_FORM, UNKNOWN_FIELDS};
use crate::grammar::word::value_of;
use crate::internal::ir::{InheritedHeaders, ProtobufForm, ServiceDefaults};
use crate::syntax::Kind;

pub(super) fn services(
    defaults: Option<&Fields<'_>>,
    version: ManifestVersion,
    findings: &mut Findings,
) -> ServiceDefaults {
    let field = defaults.and_then(|defaults| defaults.get("services"));
    let fields = field.and_then(|field| Fields::read(&SERVICE_DEFAULTS, None, field.key, field.value, findings));
    let declared = |key: &str| fields.as_ref()?.get(key);
    let compression = declared("compression").and_then(|field| field.word(findings)).map(|codec| codec.value);
    let compression = compression.or_else(|| value_of(COMPRESSION.value_in(version)));
    let headers = declared("inherit_headers").and_then(|field| inherited_headers(&field, findings));
    let headers = headers.or_else(|| named_headers(INHERIT_HEADERS.value_in(version)));
    let unknown_fields = declared("unknown_fields").and_then(|field| field.word(findings)).map(|word| word.value);
    let unknown_fields = unknown_fields.or_else(|| value_of(UNKNOWN_FIELDS.value_in(version)));
    ServiceDefaults {
        unknown_fields: unknown_fields.expect("the default is `keep` or `drop`"),
        compression: compression.expect("the default is a codec"),
        inherited_headers: headers.expect("the default is `all` or `trace`"),
    }
}

pub(super) fn protobuf_form(
    defaults: Option<&Fields<'_>>,
    version: ManifestVersion,
    findings: &mut Findings,
) -> ProtobufForm {
    let field = defaults.and_then(|defaults| defaults.get("schemas"));
    let fields = field.and_then(|field| Fields::read(&SCHEMA_DEFAULTS, None, field.key, field.value, findings));
    let declared = fields.and_then(|fields| fields.get("protobuf")?.word(findings)).map(|form| form.value);
    declared.or_else(|| value_of(PROTOBUF_FORM.value_in(version))).expect("the default is `compiled` or `source`")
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
