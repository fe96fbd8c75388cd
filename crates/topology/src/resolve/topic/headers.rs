//! Reads the constant headers of a topic. `lint` compares their schemas with those of the topic.

use crate::findings::Findings;
use crate::internal::ir::{ConstantHeader, HeaderValue};
use crate::resolve::fields::Field;
use crate::source::Spanned;
use crate::syntax::Kind;

pub(super) fn resolve(field: Option<Field<'_>>, findings: &mut Findings) -> Vec<ConstantHeader> {
    let entries = field.and_then(|field| field.named_entries(findings)).unwrap_or_default();
    entries
        .iter()
        .filter_map(|entry| Some(ConstantHeader { name: name(entry), value: value(entry, findings)? }))
        .collect()
}

fn value(entry: &Field<'_>, findings: &mut Findings) -> Option<HeaderValue> {
    if !matches!(entry.value.kind(), Kind::Mapping(_)) {
        let text = entry.verbatim("a string, or a mapping of schemas to strings", findings)?;
        return Some(HeaderValue::Common(text.value.to_owned()));
    }
    let entries = entry.named_entries(findings)?;
    let texts = entries.iter().filter_map(|it| Some((name(it), it.verbatim("a string", findings)?.value.to_owned())));
    Some(HeaderValue::BySchema(texts.collect()))
}

fn name(entry: &Field<'_>) -> Spanned<String> {
    Spanned::new(entry.key.text().to_owned(), entry.key.location())
}
