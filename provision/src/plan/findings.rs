//! What a comparison finds: steps, problems and notices.

use serde::{Deserialize, Serialize};

use super::change::Change;
use super::differences::Difference;
use super::{FORMAT_VERSION, MendedClaim, Plan, PlannedClaim};
use super::{interrupted, lockout, visibility};
use crate::claims::Claims;
use crate::desired::{Desired, Subject};
use crate::observed::Observed;
use crate::runs::{Errand, RunId};

/// One thing that `apply` does.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Step {
    /// Its identity in this plan, such as `topic/orders/create`.
    pub id: String,
    /// Why it is needed: a phrase.
    pub reason: String,
    /// Whether planning and applying the old manifest again would not bring the old state back.
    pub irreversible: bool,
    /// What may go wrong for data or services: full sentences.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub risks: Vec<String>,
    /// What changes in a schema; nothing for other steps and for the first schema of a subject.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub differences: Vec<Difference>,
    /// What is done.
    #[serde(flatten)]
    pub change: Change,
}

impl Step {
    /// Whether this step does what a reviewed one says. Another version may have had other words for it.
    pub fn does_as_reviewed(&self, reviewed: &Self) -> bool {
        self.id == reviewed.id && self.change.is_covered_by(&reviewed.change) && !lockout::exceeds(self, reviewed)
    }
}

/// Something declared that this version cannot do.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Problem {
    /// What it is about, such as `topic/orders`.
    pub about: String,
    /// What is the matter: a phrase with the numbers.
    pub what: String,
    /// Why it cannot be done: a sentence.
    pub why: String,
    /// What to do: an imperative sentence.
    pub help: String,
    /// Everything that it consists of, such as each difference that breaks a contract: phrases.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub details: Vec<String>,
}

/// Something that one should know and that needs no step.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "kind", rename_all = "snake_case")]
#[non_exhaustive]
pub enum Notice {
    /// Topics of the cluster that the manifest does not name. Nothing happens to them.
    TopicsNotInManifest {
        /// Their names, sorted.
        topics: Vec<String>,
    },
    /// The cluster keeps the settings of these topics from this principal. Nothing happens to them.
    SettingsNotCompared {
        /// Their names, sorted.
        topics: Vec<String>,
    },
    /// This principal may not describe these topics, so they may or may not exist. They are neither created nor changed.
    TopicsNotVisible {
        /// Their names, sorted.
        topics: Vec<String>,
    },
    /// This principal may not read records that the plan would check for incompatible state or partitioning.
    RecordsNotChecked {
        /// The topics of the check that was skipped, sorted.
        topics: Vec<String>,
    },
    /// The brokers did not validate the changes to these topics, and may still reject them.
    NotValidated {
        /// Their names, sorted.
        topics: Vec<String>,
        /// Why: a phrase.
        why: String,
    },
    /// The registry keeps these subjects from this principal. Nothing happens to them.
    SubjectsNotCompared {
        /// Their names, sorted.
        subjects: Vec<String>,
        /// What the registry says: a phrase.
        why: String,
    },
    /// Topics that are to go stay, since nobody knows whether some groups read them.
    ReadersNotKnown {
        /// The topics.
        topics: Vec<String>,
        /// The groups that this principal may not describe.
        groups: Vec<String>,
    },
    /// All that a topic has under its earlier name has been copied.
    Copied {
        /// The earlier name.
        from: String,
        /// The name in the manifest.
        topic: String,
    },
    /// A topic was copied from its earlier name, and may not have all of these records any more.
    CopiesDeleted {
        /// The earlier name.
        from: String,
        /// The name in the manifest.
        topic: String,
        /// Why: a phrase.
        why: String,
    },
    /// Topics have a replication throttle that this program did not set. It stays.
    ForeignThrottles {
        /// Their names, sorted.
        topics: Vec<String>,
    },
    /// Resources are owned under this manifest's name, and appear to be those of another manifest.
    NameShared {
        /// The name of the topology.
        manifest: String,
        /// Each with its kind, such as `topic orders`.
        things: Vec<String>,
    },
    /// A topic has records, and nothing says that they come from its earlier name. Nothing is copied.
    NotCopied {
        /// The earlier name.
        from: String,
        /// The name in the manifest.
        topic: String,
    },
    /// Topics that the plan changes, and that no manifest has made.
    NotMadeHere {
        /// Their names, sorted.
        topics: Vec<String>,
    },
    /// The cluster's record of whose these are cannot be read.
    ClaimsDamaged {
        /// Each with its kind, such as `topic orders`.
        things: Vec<String>,
    },
    /// A schema is registered, but a newer version follows it.
    NewerVersion {
        /// The subject.
        subject: Subject,
        /// The version that the manifest's schema is.
        declared: u32,
        /// The newest version.
        latest: u32,
    },
    /// The engine refuses a schema that the registry would take.
    RegistryDisagrees {
        /// The subject.
        subject: Subject,
    },
    /// The registry takes the name of a subject for another's, so what is declared goes there.
    Alias {
        /// The name in the manifest.
        subject: Subject,
        /// The subject that is meant.
        target: String,
    },
    /// A service would begin anew, and a group that no service has any more has read the same topic.
    ProgressLeftBehind {
        /// The service.
        service: String,
        /// Its group, which is new.
        group: String,
        /// The group that is left.
        left: String,
        /// A topic that both read.
        topic: String,
    },
    /// What is kept of an aggregate has another schema than its `state` has now: it does not start with that.
    StateOutdated {
        /// The aggregate.
        aggregate: String,
    },
    /// A stage keeps something else than what is kept for it: its processor does not start with that.
    StageOutdated {
        /// The processor.
        processor: String,
        /// The stage.
        stage: String,
    },
    /// An aggregate retracts the updates of its input, and its state was accumulated without retractions.
    RetractionsMissing {
        /// The processor.
        processor: String,
        /// The stage.
        stage: String,
    },
    /// Records of a topic are in other partitions than those of the same keys in a topic that is read together with it.
    KeysElsewhere {
        /// The processor that reads both.
        processor: String,
        /// The topic.
        topic: String,
    },
    /// The key schema of a declared topic gets a new id, which moves its keys away from the state that a service has for them.
    KeysMove {
        /// The processor or aggregate that has the state.
        service: String,
        /// The topic.
        topic: String,
        /// Whether the service is an aggregate, which cannot repartition its commands.
        is_aggregate: bool,
    },
    /// A flow no longer has an internal topic that running instances still use.
    AbandonedTopicInUse {
        /// The processor.
        processor: String,
        /// The topic.
        topic: String,
        /// How to lose no record: an imperative sentence without an end.
        help: String,
    },
    /// A flow no longer has an internal topic, and the cluster does not tell whether it has unread records.
    AbandonedTopicNotChecked {
        /// The processor.
        processor: String,
        /// The topic.
        topic: String,
        /// Why: a phrase.
        why: String,
        /// How to lose no record: an imperative sentence without an end.
        help: String,
    },
    /// A registry took a schema and dropped what is declared beside it.
    NotKept {
        /// The subject.
        subject: Subject,
        /// What it dropped: `metadata` or `rules`.
        what: String,
    },
    /// Rights follow from the manifest, and the cluster does not say which there are.
    AccessNotCompared {
        /// Why: a phrase.
        why: String,
    },
    /// Users are declared, and the cluster does not say which there are.
    UsersNotCompared {
        /// Why: a phrase.
        why: String,
    },
    /// Passwords have revisions, and the cluster does not say which it has.
    PasswordsNotCompared {
        /// Why: a phrase.
        why: String,
    },
    /// Quotas are declared, and the cluster does not say which there are.
    QuotasNotCompared {
        /// Why: a phrase.
        why: String,
    },
    /// Principals of the manifest may do more than they need. Nothing happens to these rights.
    SurplusRights {
        /// Each as a sentence without an end.
        rights: Vec<String>,
    },
    /// Principals of the manifest have ACLs that it neither declares nor is known to have created. They are never deleted.
    AclsNotOwned {
        /// Each as a sentence without an end.
        acls: Vec<String>,
    },
    /// ACLs that would be deleted are kept, because the principal that runs the command could not restore them.
    OwnAclsKept {
        /// That principal.
        principal: String,
        /// Each as a sentence without an end.
        acls: Vec<String>,
    },
    /// Things that this manifest has made and does not declare any more. Nothing happens to them unless that is asked for.
    LeftManifest {
        /// Each with its kind, such as `topic orders`.
        things: Vec<String>,
    },
    /// Topics that another manifest has made and this one declares as they are.
    MadeByOther {
        /// The name of its topology.
        manifest: String,
        /// The topics.
        things: Vec<String>,
    },
    /// The cluster remembers what manifests have made, and that cannot be used.
    ClaimsNotKnown {
        /// Why: a phrase.
        why: String,
    },
    /// A run of this manifest has stopped before its end. The next one finishes it.
    RunInterrupted {
        /// Its name.
        run: RunId,
        /// On whose behalf, and what for.
        errand: Errand,
        /// How many of its steps are known to be done.
        done: usize,
        /// How many it has.
        steps: usize,
    },
    /// What a run has changed and stays so when it is undone.
    NotUndone {
        /// Each with the reason: sentences without an end.
        things: Vec<String>,
    },
    /// A run of this manifest is changing the cluster.
    RunUnderWay {
        /// Its name.
        run: RunId,
        /// On whose behalf, and what for.
        errand: Errand,
    },
    /// Preferred leaders that lack records, so that others go on leading.
    LeadersLacking {
        /// Each as its topic and its number, such as `orders:3`.
        partitions: Vec<String>,
    },
    /// The cluster denies what somebody needs, and that outweighs every grant.
    RightDenied {
        /// What: a sentence without an end.
        right: String,
        /// Who needs it for what, with the line of the manifest.
        reason: String,
    },
}

/// What the comparisons find.
#[derive(Debug, Default)]
pub(super) struct Findings {
    pub(super) steps: Vec<Step>,
    pub(super) problems: Vec<Problem>,
    pub(super) notices: Vec<Notice>,
    pub(super) mended: Vec<MendedClaim>,
    pub(super) unchanged: usize,
    pub(super) unchanged_rights: usize,
    pub(super) unchanged_clients: usize,
}

impl Findings {
    /// The plan that follows.
    pub(super) fn into_plan(
        mut self,
        desired: &Desired,
        observed: &Observed,
        claims: &Claims,
        mut planned: Vec<PlannedClaim>,
    ) -> Plan {
        visibility::report(desired, observed, claims, &mut self);
        let dropped = lockout::assess(desired, observed, &mut self);
        planned.retain(|claim| !dropped.contains(&claim.step));
        self.steps.sort_by_key(|step| step.change.phase());
        let stakes = super::risks::assess(&mut self.steps, observed, &claims.uses);
        self.notices.extend(interrupted::notices(&claims.unfinished));
        let registry = observed.registry.as_ref().map(|registry| registry.url.clone());
        let deletion = desired.claimant.as_ref().and_then(|claimant| claimant.deletion.as_ref());
        Plan {
            format_version: FORMAT_VERSION,
            cluster_id: observed.cluster_id.clone(),
            registry: registry.or_else(|| claims.registry.clone()),
            desired_sha256: desired.digest(),
            steps: self.steps,
            problems: self.problems,
            notices: self.notices,
            unchanged: self.unchanged,
            unchanged_rights: self.unchanged_rights,
            unchanged_clients: self.unchanged_clients,
            claims: planned,
            mended: self.mended,
            destroys: deletion.is_some_and(|deletion| deletion.everything),
            undoes: None,
            after_run: claims.last_run.clone(),
            stakes: Some(stakes),
            target: None,
        }
    }

    /// Whether `compare` finds a step or a problem; if not, what it compared counts as unchanged.
    pub(super) fn count_unchanged(&mut self, compare: impl FnOnce(&mut Self)) {
        let before = (self.steps.len(), self.problems.len());
        compare(self);
        self.unchanged += usize::from(before == (self.steps.len(), self.problems.len()));
    }
}
