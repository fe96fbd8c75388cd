//! Resolves `lints`, which maps codes to levels, and the levels that the manifest's version implies.

use schema::internal::CollectMap as _;

use super::allowance::{CodeErrors, configurable_code};
use super::fields::Fields;
use crate::findings::Findings;
use crate::grammar::version::{CHANGED_DEFAULTS, ManifestVersion};
use crate::grammar::word::value_of;
use crate::internal::ir::{Layer, Lint, LintLevel, Lints};
use crate::rule::Rule;
use crate::source::Spanned;

const ERRORS: CodeErrors =
    CodeErrors { unknown: "lints::unknown-code", fixed: "lints::error", refusal: "whose level cannot be set" };

pub(super) fn resolve(
    root: &Fields<'_>,
    version: &Spanned<ManifestVersion>,
    rules: &[&Rule],
    findings: &mut Findings,
) -> Lints {
    let mut lints = defaults(version);
    let Some(table) = root.get("lints") else { return lints };
    for entry in table.named_entries(findings).unwrap_or_default() {
        let code = configurable_code(table.value, entry.key, rules, &ERRORS, findings);
        if let Some((code, level)) = code.zip(entry.word(findings)) {
            lints.insert(code, Lint { level, layer: Layer::Declaration });
        }
    }
    lints
}

fn defaults(version: &Spanned<ManifestVersion>) -> Lints {
    let changed = CHANGED_DEFAULTS.iter().filter(|default| default.since <= version.value);
    let lints = changed.filter_map(|default| {
        let ["lints", code] = default.path else { return None };
        let level: LintLevel = value_of(default.new)?;
        Some((*code, Lint { level: Spanned::new(level, version.location), layer: Layer::BuiltIn }))
    });
    lints.collect_map()
}
