//! The information in a plan that needs no step. `text` has the wording.
//!
//! Released variants must keep their fields here. A new variant wraps a struct in the module for its area, which gives
//! the same JSON.

pub(crate) mod connectors;
pub(crate) mod encodings;
pub(crate) mod teams;
pub(crate) mod methods;
mod text;

use serde::{Deserialize, Serialize};

use super::subject::model::Subject;
use crate::model::run::{Invocation, RunId};

/// Information about a plan that needs no step.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "kind", rename_all = "snake_case")]
#[non_exhaustive]
pub enum Notice {
    /// Topics that the manifest does not declare. They are left alone.
    TopicsNotInManifest {
        /// Their names, sorted.
        topics: Vec<String>,
    },
    /// The plan creates ACLs on a cluster whose operator deletes them again.
    AclsOfStrimzi,
    /// The plan is limited to some resources and their dependencies.
    Partial {
        /// The values of `--target`.
        targets: Vec<String>,
    },
    /// This principal may not read the configs of these topics. They are left alone.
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
        /// The reason.
        why: String,
    },
    /// This principal may not read these subjects. They are left alone.
    SubjectsNotCompared {
        /// Their names, sorted.
        subjects: Vec<String>,
        /// The registry's message.
        why: String,
    },
    /// Topics are not deleted, because groups that cannot be described may consume them.
    ReadersNotKnown {
        /// The topics.
        topics: Vec<String>,
        /// The groups that this principal may not describe.
        groups: Vec<String>,
    },
    /// All records of a renamed topic have been copied.
    Copied {
        /// The earlier name.
        from: String,
        /// The name in the manifest.
        topic: String,
    },
    /// A renamed topic was copied, and may no longer have all the copied records.
    CopiesDeleted {
        /// The earlier name.
        from: String,
        /// The name in the manifest.
        topic: String,
        /// The reason.
        why: String,
    },
    /// Topics have a replication throttle that this program did not set. The throttle is not removed.
    ForeignThrottles {
        /// Their names, sorted.
        topics: Vec<String>,
    },
    /// Resources are owned under this manifest's name, but appear to belong to another manifest.
    NameShared {
        /// The name of the topology.
        manifest: String,
        /// Each with its kind, such as `topic orders`.
        things: Vec<String>,
    },
    /// A renamed topic has records that are not known to be copies from its old topic. Nothing is copied.
    NotCopied {
        /// The earlier name.
        from: String,
        /// The name in the manifest.
        topic: String,
    },
    /// Topics that the plan changes and that no manifest owns.
    NotMadeHere {
        /// Their names, sorted.
        topics: Vec<String>,
    },
    /// The ownership records of these resources cannot be read.
    ClaimsDamaged {
        /// Each with its kind, such as `topic orders`.
        things: Vec<String>,
    },
    /// A schema is registered, but a newer version follows it.
    NewerVersion {
        /// The subject.
        subject: Subject,
        /// The version that matches the declared schema.
        declared: u32,
        /// The newest version.
        latest: u32,
    },
    /// The built-in compatibility check rejects a schema that the registry would accept.
    RegistryDisagrees {
        /// The subject.
        subject: Subject,
    },
    /// The subject is an alias, so the declared schema is registered under its target.
    Alias {
        /// The name in the manifest.
        subject: Subject,
        /// The target of the alias.
        target: String,
    },
    /// A service would start without committed offsets, and an abandoned group has consumed the same topic.
    ProgressLeftBehind {
        /// The service.
        service: String,
        /// Its group, which is new.
        group: String,
        /// The abandoned group.
        left: String,
        /// A topic that both read.
        topic: String,
    },
    /// The stored state of an aggregate has a different schema than its `state`, so the aggregate will not start.
    StateOutdated {
        /// The aggregate.
        aggregate: String,
    },
    /// The stored state of a stage is incompatible with its declaration, so its processor will not start.
    StageOutdated {
        /// The processor.
        processor: String,
        /// The stage.
        stage: String,
    },
    /// An edit of a flow, its functions or its settings would make the results of a stage wrong, so its processor will not start.
    RebuildRequired {
        /// The processor.
        processor: String,
        /// The stage.
        stage: String,
        /// What has changed.
        reason: String,
    },
    /// An edit would lose the pending results or the state of a stage, so the processor will not start.
    ResultsStranded {
        /// The processor.
        processor: String,
        /// Which results are affected.
        reason: String,
        /// What to do so that the processor can start.
        remedy: String,
    },
    /// A stateful stage has a new source that repeats the records of its earlier source, so the processor will not start.
    RecordsRepeated {
        /// The processor.
        processor: String,
        /// Which stage and topics are affected.
        reason: String,
        /// What to do so that the processor can start.
        remedy: String,
    },
    /// A processor has a new path to the state of another, which must be deployed first. ACLs keep the service from
    /// waiting for that itself.
    PathNotRecorded {
        /// The processor.
        processor: String,
        /// Which path and state are affected.
        reason: String,
        /// What to do so that the processor can start.
        remedy: String,
    },
    /// The state of a processor has no identity, so an edit of its flow cannot be detected.
    StateIdentityNotChecked {
        /// The processor.
        processor: String,
    },
    /// An aggregation has state from a release that did not delete a group together with its last row.
    EmptyGroupsRemain {
        /// The processor.
        processor: String,
        /// The stage.
        stage: String,
    },
    /// The changelog of a stage or an aggregate records other state schemas than are declared now.
    StateSchemaChanged {
        /// The processor or aggregate.
        service: String,
        /// The stage; `None` for an aggregate.
        stage: Option<String>,
        /// Why the service cannot read the state; `None` if it can.
        incompatibility: Option<String>,
    },
    /// A changelog has values of other schemas, and could not be read in time to check them.
    StateSchemaNotChecked {
        /// The changelog.
        topic: String,
    },
    /// The source of a stateful sub-topology gets more partitions, which wait until state is moved into them.
    StateMustMove {
        /// The processor.
        processor: String,
        /// The old partition count.
        before: u32,
        /// The new partition count.
        after: u32,
    },
    /// An aggregate retracts the updates of its input, and its state was accumulated without retractions.
    RetractionsMissing {
        /// The processor.
        processor: String,
        /// The stage.
        stage: String,
    },
    /// A source has lost records, and another notice advises to rebuild the state of its processor.
    SourceTruncated {
        /// The processor.
        processor: String,
        /// The source topic.
        topic: String,
        /// The number of deleted offsets in all its partitions.
        offsets: i64,
    },
    /// A topic is not co-partitioned with the topic that it is joined with: equal keys are in different partitions.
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
        /// How to avoid losing records: an imperative sentence without a period.
        help: String,
    },
    /// A flow no longer has an internal topic, which could not be checked for unread records.
    AbandonedTopicNotChecked {
        /// The processor.
        processor: String,
        /// The topic.
        topic: String,
        /// The reason.
        why: String,
        /// How to avoid losing records: an imperative sentence without a period.
        help: String,
    },
    /// The registry accepted a schema but dropped its metadata or rules.
    NotKept {
        /// The subject.
        subject: Subject,
        /// What it dropped: `metadata` or `rules`.
        what: String,
    },
    /// The manifest needs ACLs, but the cluster refuses to list them.
    AccessNotCompared {
        /// The reason.
        why: String,
    },
    /// The manifest declares users, but the cluster refuses to list them.
    UsersNotCompared {
        /// The reason.
        why: String,
    },
    /// The manifest declares password revisions, but the applied revisions cannot be read.
    PasswordsNotCompared {
        /// The reason.
        why: String,
    },
    /// The manifest declares quotas, but the cluster refuses to list them.
    QuotasNotCompared {
        /// The reason.
        why: String,
    },
    /// Principals of the manifest have ACLs that they do not need. These ACLs are left alone.
    SurplusRights {
        /// Each ACL as a sentence without a period.
        rights: Vec<String>,
    },
    /// The resources of a kind that has no notice of its own could not be read. They are left alone.
    NotCompared {
        /// The plural of the kind, capitalised.
        resources: String,
        /// The reason.
        why: String,
    },
    /// A connector gets keys that its class does not declare, but may read.
    ConnectorKeysUnknown(connectors::UnknownConnectorKeys),
    /// Resources of a kind that the summary of a plan does not count are unchanged.
    Unchanged {
        /// The plural of the kind, capitalised.
        resources: String,
        /// Their number.
        count: usize,
    },
    /// Principals of the manifest have ACLs that it neither declares nor is known to have created. They are never deleted.
    AclsNotOwned {
        /// Each ACL as a sentence without a period.
        acls: Vec<String>,
    },
    /// ACLs that would be deleted are kept, because the principal that runs the command could not restore them.
    OwnAclsKept {
        /// That principal.
        principal: String,
        /// Each ACL as a sentence without a period.
        acls: Vec<String>,
    },
    /// Resources that this manifest owns and no longer declares. They are deleted only on request.
    LeftManifest {
        /// Each with its kind, such as `topic orders`.
        things: Vec<String>,
    },
    /// Like [`Notice::LeftManifest`], in an environment that omits some declarations of the manifest.
    NotInEnvironment {
        /// The name of the environment.
        environment: String,
        /// Each with its kind, such as `topic orders`.
        things: Vec<String>,
    },
    /// Topics that another manifest owns and that this manifest declares without changes.
    MadeByOther {
        /// The name of its topology.
        manifest: String,
        /// The topics.
        things: Vec<String>,
    },
    /// The ownership records cannot be read.
    ClaimsNotKnown {
        /// The reason.
        why: String,
    },
    /// A run of this manifest was interrupted. The next run finishes it.
    RunInterrupted {
        /// The run id.
        run: RunId,
        /// The manifest, user and purpose of the run.
        errand: Invocation,
        /// How many of its steps are known to be done.
        done: usize,
        /// The total number of steps.
        steps: usize,
    },
    /// Changes of a run that `undo` does not revert.
    NotUndone {
        /// Each change with the reason, as a sentence without a period.
        things: Vec<String>,
    },
    /// A run of this manifest is changing the cluster.
    RunUnderWay {
        /// The run id.
        run: RunId,
        /// The manifest, user and purpose of the run.
        errand: Invocation,
    },
    /// Partitions whose leader is unchanged, because the preferred leader is out of sync.
    LeadersLacking {
        /// Each as its topic and its number, such as `orders:3`.
        partitions: Vec<String>,
    },
    /// External topics or subjects could not be verified. That is normal for another team's resources.
    ExternalNotVerified {
        /// Each with its kind, such as `topic orders`.
        things: Vec<String>,
        /// The reason.
        why: String,
    },
    /// The manifest declares another encoding than the records of a topic have, although no step changes it.
    EncodingChanges(encodings::ChangedEncoding),
    /// The last records of these topics were not read in time, so their encoding was compared only with the registry.
    EncodingsNotChecked(encodings::UncheckedEncodings),
    /// An external topic is declared as compacted, but is not.
    ExternalNotCompacted {
        /// The topic.
        topic: String,
    },
    /// A subject, or a version of it, is not deleted because other schemas reference it.
    SubjectReferenced {
        /// The subject.
        subject: String,
        /// The versions that reference it.
        by: Vec<String>,
    },
    /// Soft-deleted subjects without an owner, which are deleted permanently only by name.
    SubjectsSoftDeleted {
        /// The subjects.
        subjects: Vec<String>,
    },
    /// Subjects that were named for permanent deletion, and that the registry does not have.
    NothingToPurge {
        /// The subjects.
        subjects: Vec<String>,
    },
    /// The declared schema reads the latest version of an external subject, but not all older ones.
    ExternalVersionsUnreadable {
        /// The subject.
        subject: Subject,
        /// The versions that it cannot read.
        versions: Vec<u32>,
    },
    /// Another manifest declares topics whose settings or schemas the plan changes.
    DeclaredByOther {
        /// The name of its topology.
        manifest: String,
        /// The topics, sorted.
        topics: Vec<String>,
    },
    /// Another manifest declares subjects that the plan changes.
    SubjectsDeclaredByOther(teams::SharedSubjects),
    /// The plan creates ACLs that match topics of another manifest.
    AclsOnTopicsOfOther(teams::ForeignTopicAcls),
    /// Another manifest cannot read the records of a new schema.
    ReaderBroken(teams::AffectedReader),
    /// Another manifest may be unable to read the records of a new schema correctly.
    ReaderUncertain(teams::AffectedReader),
    /// Another manifest can read the records of a new schema.
    ReaderUnaffected(teams::UnaffectedReader),
    /// An edit applies to a state store only from now on, unless that store is backfilled.
    #[non_exhaustive]
    BackfillAvailable {
        /// The processor.
        processor: String,
        /// How far back each of the store's sources reaches.
        reach: Vec<String>,
    },
    /// An edit of a flow affects a state store, and needs no rebuild.
    #[non_exhaustive]
    StoreChanged {
        /// The processor.
        processor: String,
        /// The stage.
        stage: String,
        /// A line for each field, such as `cents: keep`, and for each other effect.
        verbs: Vec<String>,
        /// Whether the new flow does not start until `topology migrate` has converted the store.
        needs_migration: bool,
        /// Whether `topology migrate` must stop the old flow at a savepoint.
        needs_savepoint: bool,
        /// Whether the rollout of an exported deployment can migrate the store instead.
        #[serde(default)]
        migrates_in_rollout: bool,
        /// The fields whose stored values are deleted, as `STAGE.FIELD`, or as `STAGE` if that has only one value.
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        deleted_values: Vec<String>,
        /// Whether the stage was removed, and its pending results are discarded.
        #[serde(default, skip_serializing_if = "std::ops::Not::not")]
        drops_stage: bool,
    },
    /// A finding about the database of a connector, which does not block the plan.
    Database(connectors::DatabaseWarning),
    /// The plan has problems, and contains only the steps that delete no data and do not depend on them.
    #[non_exhaustive]
    LeftOut {
        /// The [`id`](crate::plan::Step::id) of each other step.
        steps: Vec<String>,
        /// The change of each, as a line of text.
        changes: Vec<String>,
    },
    /// ACLs that this manifest no longer declares stay in effect, because another manifest declares them.
    #[non_exhaustive]
    AclsOfOther {
        /// The name of its topology.
        manifest: String,
        /// Each ACL as a sentence without a period.
        acls: Vec<String>,
    },
    /// A DENY ACL overrides an ACL that the manifest needs.
    RightDenied {
        /// The needed ACL, as a sentence without a period.
        right: String,
        /// Why it is needed, with the line of the manifest.
        reason: String,
    },
    /// Records reach a state store or a sink over a new path, which must not start before `topology migrate` has run.
    #[non_exhaustive]
    PathChanged {
        /// The processors whose flow changes.
        processors: Vec<String>,
        /// A line for each effect of the migration.
        effects: Vec<String>,
        /// What would go wrong without the migration.
        conflicts: Vec<Notice>,
    },
}
