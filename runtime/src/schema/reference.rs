//! Reads the fields of [`topology_codec::Reference::name`].

/// The name that the referring schema uses.
pub(crate) fn name(reference: &str) -> &str {
    reference.split_once('\t').map_or(reference, |(name, _)| name)
}

/// The subject under which the referenced schema is looked up.
pub(super) fn subject(reference: &str, prefix: &str) -> String {
    field(reference, 1, prefix).unwrap_or_else(|| format!("{prefix}{reference}"))
}

/// The subject as the referring schema is registered with it.
pub(super) fn relative_subject(reference: &str, prefix: &str) -> String {
    field(reference, 3, prefix).unwrap_or_else(|| subject(reference, prefix))
}

fn field(reference: &str, index: usize, prefix: &str) -> Option<String> {
    Some(reference.split('\t').nth(index)?.replace("${prefix}", prefix))
}
