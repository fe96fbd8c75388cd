//! Lists the steps for the volumes of a `StatefulSet`, whose claim template Kubernetes does not update.
//!
//! A state volume is a cache, and can be replaced. The volume of an `SQLite` outbox is only ever enlarged or moved.

use serde_json::{Value as Json, json};

use super::super::secrets::with_metadata;
use super::object::Object;
use crate::upgrade::Steps;

const DRAIN: &str = "wait until the metric topology_outbox_seconds is 0";

/// The size in bytes, and the storage class, of a claim template.
fn claim<'a>(object: &Object<'a>) -> (Option<u64>, &'a Json) {
    let claim = &object.spec()["volumeClaimTemplates"][0]["spec"];
    (claim["resources"]["requests"]["storage"].as_str().and_then(bytes), &claim["storageClassName"])
}

/// Parses a quantity in the form that exports write, such as `5Gi`.
fn bytes(quantity: &str) -> Option<u64> {
    let unit = quantity.trim_start_matches(|character: char| character.is_ascii_digit());
    let base: u64 = if unit.ends_with('i') { 1024 } else { 1000 };
    let exponent = ["", "k", "M", "G", "T"].iter().position(|prefix| *prefix == unit.trim_end_matches('i'))?;
    quantity.strip_suffix(unit)?.parse::<u64>().ok()?.checked_mul(base.pow(exponent.try_into().ok()?))
}

/// Whether a workload's volume holds an `SQLite` database, which is the only copy of its data.
pub(super) fn has_database(object: &Object<'_>) -> bool {
    object.kind == "StatefulSet" && object.spec()["persistentVolumeClaimRetentionPolicy"]["whenDeleted"] != "Delete"
}

pub(super) fn differ(old: &Object<'_>, new: &Object<'_>) -> bool {
    claim(old) != claim(new)
}

/// Whether the existing volumes can be expanded while the pods run.
pub(super) fn grow(old: &Object<'_>, new: &Object<'_>) -> bool {
    let [(old_size, old_class), (new_size, new_class)] = [old, new].map(claim);
    old_class == new_class && old_size.zip(new_size).is_some_and(|(old, new)| old < new)
}

pub(super) fn expand(old: &Object<'_>, new: &Object<'_>, steps: &mut Steps) {
    let claims = old.kubectl(&format!("get pvc -l {} -o name", old.selector()));
    let patch = old.kubectl(&format!("patch \"$claim\" -p '{}'", size_patch(new)));
    let otherwise = if has_database(old) {
        "the volume keeps its size"
    } else {
        "omit `--cascade=orphan`: the pods then stop, and restore their state on new volumes"
    };
    steps.run(
        format!(
            "Expand the volumes of `{}`, and delete its StatefulSet without its pods, because a claim template cannot be \
             updated.\nIf the storage class does not allow expansion, {otherwise}.",
            old.name
        ),
        [format!("for claim in $({claims}); do {patch}; done"), old.command("delete", "--cascade=orphan --ignore-not-found")],
    );
}

/// The patch that gives a claim the size of a workload's template.
fn size_patch(object: &Object<'_>) -> Json {
    let resources = &object.spec()["volumeClaimTemplates"][0]["spec"]["resources"];
    json!({ "spec": { "resources": resources } })
}

/// The note that a claim with a database keeps its size and class although its template changes.
fn kept_claim(object: &Object<'_>) -> String {
    format!(
        "The claim `state-{}-0` has an SQLite database, so it keeps its size and class. To replace it, first {DRAIN}, and \
         copy the database yourself.",
        object.name
    )
}

/// Adds the step that replaces a `StatefulSet` whose claim template cannot be changed by expanding the volumes.
pub(super) fn replace(old: &Object<'_>, steps: &mut Steps) {
    let mut commands = old.delete();
    let outcome = if has_database(old) {
        kept_claim(old)
    } else {
        commands.push(old.kubectl(&format!("delete pvc -l {} --ignore-not-found", old.selector())));
        "The new pods get new volumes, and restore their state from the changelogs.".to_owned()
    };
    steps.run(
        format!("Delete the StatefulSet `{}`, because a claim template cannot be updated.\n{outcome}", old.name),
        commands,
    );
}

/// Adds the step that drains the outbox of a removed workload. It must precede the workload's deletion.
pub(super) fn abandon(old: &Object<'_>, steps: &mut Steps) {
    steps.manual(format!(
        "Stop the writes to the SQLite outbox of `{0}`, and {DRAIN}. Its claim `state-{0}-0` will remain.",
        old.name
    ));
}

/// Adds the steps that rebind a deleted workload's volume to its successor's claim, which is a copy of the old claim.
pub(super) fn rebind(old: &Object<'_>, new: &Object<'_>, steps: &mut Steps) {
    let [from, to] = [old, new].map(|object| format!("state-{}-0", object.name));
    let metadata = json!({ "name": to, "labels": new.spec()["selector"]["matchLabels"] });
    let commands = [
        format!("volume=$({})", old.kubectl(&format!("get pvc {from} -o 'jsonpath={{.spec.volumeName}}'"))),
        // Chain with `&&`: if this patch fails, deleting the claim would delete the data.
        r#"kubectl patch pv "$volume" -p '{"spec":{"persistentVolumeReclaimPolicy":"Retain"}}' &&"#.to_owned(),
        format!(
            "{} | {} | {} &&",
            old.kubectl(&format!("get pvc {from} -o json")),
            with_metadata(&metadata),
            new.kubectl("create -f -")
        ),
        format!("{} &&", old.kubectl(&format!("delete pvc {from}"))),
        r#"kubectl patch pv "$volume" -p '{"spec":{"claimRef":null}}'"#.to_owned(),
    ];
    steps.run(format!("Move the volume with the SQLite database of `{}` to the claim `{to}`.", old.name), commands);
    if grow(old, new) {
        steps.run(
            format!(
                "Expand the claim `{to}`. If the storage class does not allow expansion, the volume keeps its size."
            ),
            [
                new.kubectl(&format!("wait '--for=jsonpath={{.status.phase}}=Bound' pvc/{to} --timeout=5m")),
                new.kubectl(&format!("patch pvc {to} -p '{}'", size_patch(new))),
            ],
        );
    } else if differ(old, new) {
        steps.manual(kept_claim(new));
    }
}
