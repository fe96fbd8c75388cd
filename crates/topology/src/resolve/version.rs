//! Resolves `version`, which selects the defaults of the manifest.

use super::damage::children;
use super::fields::Fields;
use crate::diagnostic::Diagnostic;
use crate::findings::Findings;
use crate::grammar::version::ManifestVersion;
use crate::source::Spanned;
use crate::syntax::Tree;

/// The version of a manifest. A missing or incorrect one is replaced by the first, which refuses the least.
pub(super) fn resolve(root: &Fields<'_>, findings: &mut Findings) -> Spanned<ManifestVersion> {
    let field = root.require("version", &ManifestVersion::NEWEST.0.to_string(), findings);
    field.and_then(|field| field.word(findings)).unwrap_or_else(|| Spanned::new(ManifestVersion(1), root.place))
}

/// The error for a manifest of a later version. Other findings about it would only mislead, because its keys are unknown.
pub(crate) fn too_new(tree: &Tree<'_>) -> Option<Diagnostic> {
    let (_, value) = children(tree.root()?).find(|(key, _)| key.text() == "version")?;
    let newest = ManifestVersion::NEWEST.0;
    let version = value.text().parse::<u32>().ok().filter(|version| *version > newest)?;
    let release = env!("CARGO_PKG_VERSION");
    let message =
        format!("the manifest has version {version}, but topology {release} reads only versions up to {newest}");
    let finding = Diagnostic::error("manifest::newer-version", message)
        .label(value.location(), "an unknown version")
        .note("The version selects the defaults, so the meaning of this manifest is unknown.")
        .help(format!("install a later release of `topology`; if the number is a mistake, write `version: {newest}`"));
    Some(finding)
}
