//! The public modules, which gather the items of all layers by task.

mod aliases;

pub use aliases::root::*;

/// The addresses, security settings and timeouts of a cluster and a registry.
pub mod connection {
    pub use auth::{Route, Url};

    pub use crate::client::connection::{
        Connection, RegistryEndpoint, SaslLogin, Security, Timeouts, Tls, bootstrap_servers, filled_url, registry_url,
    };
}

/// The desired state of the cluster and the registry, as plain data.
pub mod desired {
    pub use schema::compatibility::Level;

    pub use crate::api::aliases::desired::*;
    pub use crate::facade::state::{ConnectorRules, Desired};
    pub use crate::resource::acl::model::DesiredAcl;
    pub use crate::resource::connector::model::DesiredConnector;
    pub use crate::resource::external::{External, ExternalSubject, ExternalTopic};
    pub use crate::resource::ownership::origin::DesiredEnvironment;
    pub use crate::resource::state::DesiredAccess;
    pub use crate::resource::subject::model::{DesiredReference, DesiredSubject, Subject};
    pub use crate::resource::subject::partitioning::{KeyedSource, Partitioning};
    pub use crate::resource::topic::model::{DesiredReader, DesiredTopic};
    pub use crate::resource::user::model::DesiredUser;
}

/// The current state of a cluster and a registry, as plain data.
pub mod observed {
    pub use crate::api::aliases::observed::*;
    pub use crate::client::registry::wire::Verdict;
    pub use crate::facade::state::{Observed, ObservedAuthorizer};
    pub use crate::model::reply::Reply;
    pub use crate::monitor::lag::{GroupMember, GroupStatus, PartitionLag};
    pub use crate::monitor::layout::{Broker, Controllers, Folder, Layout, Partition, Reassignment};
    pub use crate::monitor::liveness::{BrokerLiveness, ClusterLiveness};
    pub use crate::monitor::settings::{EffectiveSetting, SettingSource};
    pub use crate::monitor::sizes::TopicLog;
    pub use crate::resource::acl::model::{Decision, ObservedAccess, ObservedAcl, decision};
    pub use crate::resource::connector::model::{ObservedConnect, ObservedConnector};
    pub use crate::resource::replica::model::{PlacedBroker, PlacedPartition, Placement};
    pub use crate::resource::state::ObservedClients;
    pub use crate::resource::subject::model::{
        Earlier, EarlierReference, ObservedRegistry, ObservedSubject, Registered,
    };
    pub use crate::resource::topic::model::{Defaults, ObservedGroup, ObservedTopic};
    pub use crate::resource::topic::rename::{ObservedRename, Stretch};
}

/// The ownership records of a cluster, which say which manifest created or adopted each resource.
pub mod claims {
    pub use crate::client::cluster::ownership_log::CLAIMS_TOPIC;
    pub use crate::facade::claims::{ClaimLog, Claims};
    pub use crate::resource::ownership::external::ExternalUse;
    pub use crate::resource::ownership::{Claim, Claimant, Deletion};
    pub use crate::resource::topic::model::{TopicReader, TopicUse};
    pub use crate::resource::{Applied, Claimed};
}

/// The run history that a cluster stores. Each `apply` and `destroy` is a run.
pub mod runs {
    pub use crate::api::aliases::runs::*;
    pub use crate::engine::runs::{Runs, Unreadable, runs};
    pub use crate::model::run::{Invocation, Outcome, Purpose, RunId};
    pub use crate::resource::run::{Fate, Owner, Run, RunState, RunStep};
}

/// Compares the values of topic configs as Kafka does.
pub mod setting {
    pub use crate::model::config::{Limit, limit, same_config, same_value, words};
}

/// A blocking client for Confluent's Schema Registry REST API, with export and import of a whole registry.
pub mod registry {
    pub use crate::backup::{Archive, ArchivedSubject, ImportPlan, Imported, Settings, Watch};
    pub use crate::client::registry::Client;
    pub use crate::client::registry::wire::{
        Against, Config, Listing, NewSchema, Refusal, Registration, SchemaReference, SchemaVersion, Scope, Verdict,
    };
}

/// A blocking client for the REST API of Kafka Connect.
pub mod connect {
    pub use crate::facade::reads::owner;
    pub use crate::resource::connector::client::ConnectClient;
    pub use crate::resource::connector::risk::reset_risk;
    pub use crate::resource::connector::status::{ConnectorOffset, ConnectorState, ConnectorStatus, InstanceStatus};
}

/// Reads the current state of the cluster and the registry in bulk.
pub mod observe {
    pub use crate::facade::reads::{
        everything, observe, observe_run, observe_with_claims, ownership_records, placement, replicas,
    };
}

/// Checks declared schemas for compatibility with the registered versions, without sending requests.
pub mod contracts {
    pub use crate::facade::plans::{check, deployment_orders, diagnostics};
}

/// Compares the desired state with the current state, and computes the steps between them.
///
/// [`plan()`](crate::plan()) is a pure function of two values, and `apply` runs exactly its result. The rules:
///
/// * **The manifest is authoritative for the topics and subjects that it declares, and ignores all others.** An
///   undeclared override on a declared topic is reset to the broker's default, and an undeclared compatibility level to
///   the registry's. Configs that other tools own are left alone: see [`KEPT_CONFIG`](plan::KEPT_CONFIG).
/// * **Nothing is deleted implicitly.** The [ownership records](claims) identify resources that this manifest owns and
///   no longer declares. They are listed in a [`Notice`](plan::Notice), as are unneeded ACLs of the manifest's
///   principals. They are deleted only [on request](crate::Desired::deleting).
/// * **Resources of another manifest are left alone**: changing one is a problem.
/// * **An impossible change is a [`Problem`](plan::Problem)**, such as fewer partitions, or more replicas than brokers.
///   The rest of the plan is shown, but does not run while there are problems.
/// * **An incompatible schema is a problem**: a changed schema must pass both the built-in check and the registry's, so
///   that nothing is written unless everything can be.
/// * **Order**: topics, partitions, configs; then for each subject, modes that allow writes, looser compatibility
///   levels, other settings, schemas, stricter levels, and modes that forbid writes. A schema follows its references.
///   ACLs are created after topics, and deleted last. Connectors follow everything that is created.
pub mod plan {
    pub use crate::api::aliases::plan::*;
    pub use crate::engine::ownership::handover::Adoption;
    pub use crate::engine::plan::stakes::{Stake, Unreviewed};
    pub use crate::engine::plan::{Counts, FORMAT_VERSION, Plan};
    pub use crate::facade::plans::{
        adopt, cancel, check_external_schemas, elect, plan, plan_with_claims, reassign, release, release_external, undo,
    };
    pub use crate::model::config::{KEPT_CONFIG, Override};
    pub use crate::model::problem::Problem;
    pub use crate::resource::change::*;
    pub use crate::resource::notice::Notice;
    pub use crate::resource::notice::connectors::{DatabaseWarning, UnknownConnectorKeys};
    pub use crate::resource::notice::encodings::{ChangedEncoding, UncheckedEncodings};
    pub use crate::resource::notice::teams::{AffectedReader, ForeignTopicAcls, SharedSubjects, UnaffectedReader};
    pub use crate::resource::ownership::external::ExternalUses;
    pub use crate::resource::ownership::origin::Origin;
    pub use crate::resource::ownership::{ClaimRepair, PlannedClaim};
    pub use crate::resource::step::Step;
    pub use crate::resource::subject::differences::Difference;
    pub use crate::resource::topic::model::is_internal;
}

/// Detects changes to a cluster since a manifest was last applied.
pub mod drift {
    pub use crate::engine::drift::accept::Acceptance;
    pub use crate::engine::drift::unreadable::Unreadable;
    pub use crate::engine::drift::{Drift, Drifted};
    pub use crate::facade::reads::{accept, drift};
    pub use crate::model::drift::Fate;
}

/// Checks the credentials, the brokers, the ACLs and the registry of a connection, without changing anything.
pub mod doctor {
    pub use crate::facade::reads::diagnose;
    pub use crate::model::check::{Check, CheckStatus};
}

/// The passwords that a running plan sets. A plan contains only their sources.
pub mod passwords {
    pub use crate::client::connection::Passwords;
}

/// The inputs of a pull request comment, and formatting helpers. Plans and reports have `to_text` methods.
pub mod render {
    pub use crate::engine::render::markdown::Review;
    pub use crate::engine::render::markdown::findings::Findings;
    pub use crate::text::{ids, size};
}

/// Executes exactly the steps of a plan, and reports the outcome of each.
pub mod apply {
    pub use crate::engine::apply::{apply, apply_as, apply_in_turn};
    pub use crate::engine::plan::validate::validate;
    pub use crate::resource::journal::{Event, Report, StepReport};
    pub use crate::resource::subject::apply::Parallelism;
}

/// Reads broker readiness, consumer lag and topic sizes.
pub mod status {
    pub use crate::monitor::status::{
        LAG_TIMEOUTS, PROBE_DEADLINE, group_lag, groups, logs, offset_metadata, probe, reach, silent, subscription_lag,
        uses,
    };
    pub use crate::monitor::unresponsive::SilentBroker;
}

/// The lag, the time lag and the status of consumer groups, and the record counts of topics, as the log shows them.
pub mod lag {
    pub use crate::monitor::lag::backlog::{
        Appended, Backlog, GroupBacklog, LagReport, NextRecord, PartitionOwner, PartitionRecords, ReadProblem,
        TopicRecords,
    };
    pub use crate::monitor::lag::document::GroupDocument;
    pub use crate::monitor::lag::quantity::{Accuracy, Quantity};
    pub use crate::monitor::lag::verdict::{Progress, Verdict};
    pub use crate::monitor::status::{backlogs, count_lag};
}

/// Reads partition logs for searches. It is for the crates of this workspace, and may change in any release.
#[doc(hidden)]
pub mod log {
    pub use crate::client::log::{
        FetchPosition, Fetched, Leaders, LogClient, LogEntry, LogError, LogRecord, Visibility,
    };
}

/// Polls the liveness of the brokers of a cluster over persistent connections.
pub mod liveness {
    pub use crate::api::aliases::liveness::*;
    pub use crate::monitor::liveness::{LivenessPoller, expected_brokers};
}

/// The errors of cluster and registry operations, each with advice.
pub mod error {
    pub use crate::model::error::{Attempt, Cause, Error, MissingPassword, Reason};
}

/// For the crates of this workspace. It may change in any release.
#[doc(hidden)]
pub mod internal {
    pub use crate::backup::inventory::{SubjectInventory, applications, subjects};
    pub use crate::client::cluster::shared::retain_existing_topics;
    pub use crate::client::join::join_all;
    pub use crate::client::registry::hosted_on;
    pub use crate::client::registry::ids::version_by_id;
    pub use crate::client::registry::listing::{SubjectNames, latest_versions, subject_history};
    pub use crate::engine::apply::apply_admitted;
    pub use crate::engine::apply::queue::Admission;
    pub use crate::engine::drift::accept::accept;
    pub use crate::engine::drift::drift;
    pub use crate::engine::observe::run::observe_run;
    pub use crate::engine::observe::{
        everything, for_one_plan, observe, observe_with_claims, ownership_records, placement, replicas,
    };
    pub use crate::engine::ownership::handover::{adopt, release, release_external};
    pub use crate::engine::ownership::wanted_flows::store_wanted_digest;
    pub use crate::engine::plan::left_out::{leave_out_blocked, left_out_steps};
    pub use crate::engine::plan::replicas::{cancel, elect, reassign};
    pub use crate::engine::plan::stakes::unreviewed_losses;
    pub use crate::engine::plan::{plan, plan_with_claims};
    pub use crate::engine::render::plan_in_full;
    pub use crate::engine::runs::revisions::{History, ancestry, history, last_applied, revision_risk};
    pub use crate::engine::undo::undo;
    pub use crate::facade::state::bridge;
    pub use crate::model::packing::SharedMap;
    pub use crate::model::revision::{Ancestry, CommitId, Relation, Revision};
    pub use crate::monitor::doctor::diagnose;
    pub use crate::monitor::lag::subscription::subscriptions;
    pub use crate::monitor::poller::poll_cluster;
    pub use crate::resource::acl::authorization::{Authorization, overrides};
    pub use crate::resource::acl::model::ObservedAuthorizer;
    pub use crate::resource::connector::catalog::{Catalogs, read_catalogs, take_observed_catalogs};
    pub use crate::resource::connector::model::ConnectorRules;
    pub use crate::resource::connector::observe::{connector_statuses, owner};
    pub use crate::resource::connector::risk::{LOST_DELETIONS, SERVER_LOCK, captures_changes, locks_server};
    pub use crate::resource::connector::settings::with_connect;
    pub use crate::resource::connector::snapshot::completion::{SnapshotScope, take_snapshot};
    pub use crate::resource::connector::snapshot::deletion::require_reviewed_deletions;
    pub use crate::resource::connector::snapshot::model::{SnapshotFailure, StaleTables, TableSnapshot};
    pub use crate::resource::connector::snapshot::record::forget_snapshots;
    pub use crate::resource::connector::snapshot::state::{stale_tables, store_fingerprints};
    pub use crate::resource::notice::methods::{backfill_available, database_notice, path_changed, store_changed};
    pub use crate::resource::ownership::origin::{desired_environment, destroying};
    pub use crate::resource::ownership::wanted_flows::wanted_digest;
    pub use crate::resource::ownership::{ClaimLog, Claims};
    pub use crate::resource::selection::Selection;
    pub use crate::resource::selection::selector::Selector;
    pub use crate::resource::state::{Desired, Observed};
    pub use crate::resource::subject::contracts::denied_schema_changes;
    pub use crate::resource::subject::external::check_external_schemas;
    pub use crate::resource::subject::observe::declared::declared_version;
    pub use crate::resource::subject::observe::observe_subjects;
    pub use crate::resource::topic::diff::is_empty_state_risk;
    pub use crate::resource::topic::recreate::recreate_topics;
    pub use crate::resource::topic::risk::KEYS_MOVE;

    pub mod contracts {
        pub use crate::resource::subject::contracts::{check, deployment_orders, diagnostics};
    }
}
