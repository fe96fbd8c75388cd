//! Refuses to derive results with a setting that the deployment may not have.
//!
//! A migration runs with the settings of the manifest and of the operator's shell, but a deployment can override them.

use codec::internal::migration::{Effect, MigratedStore};
use provision::Plan;
use provision::plan::Notice;

use crate::failure::Failure;

/// Fails if the migration has found a changed setting, and the plan shows no such edit of the manifest.
pub(super) fn require_declared(stores: &[MigratedStore], plan: &Plan, name: &str) -> Result<(), Failure> {
    let is_planned = |setting: &str| {
        let line = Effect::SettingChanged(setting).to_string();
        plan.notices.iter().any(|notice| {
            matches!(notice, Notice::StoreChanged { processor, verbs, .. } if processor == name && verbs.contains(&line))
        })
    };
    let mut settings = stores.iter().flat_map(|store| &store.migration.derivation).flat_map(|one| &one.settings);
    let Some(setting) = settings.find(|setting| !is_planned(setting)) else { return Ok(()) };
    Err(Failure::findings(format!(
        "the state of `{name}` was computed with another value of the setting `{setting}` than this command would use"
    ))
    .help(
        "write the value that the new version will have into the environment in the manifest, or run the service's \
         `admin migrate` with the settings of the deployment; nothing was changed",
    ))
}
