//! Tests plans for topics that were removed from the manifest or belong to other manifests.

use std::collections::{BTreeMap, BTreeSet};

use super::{desired, existing, ids, observed, topic};
use crate::engine::plan::{Plan, plan_with_claims};
use crate::resource::Claimed;
use crate::resource::notice::Notice;
use crate::resource::ownership::{Claim, ClaimLog, Claimant, Claims};
use crate::resource::topic::model::{ObservedTopic, TopicReader, TopicUse};

/// The manifest `shop`, which declares `orders`, on a cluster that also has the topic `notes`.
struct Case {
    owner: &'static str,
    protected: bool,
    id: &'static str,
    seen: TopicUse,
    accepted: Option<&'static [&'static str]>,
}

impl Default for Case {
    fn default() -> Self {
        Self { owner: "shop", protected: false, id: "a", seen: TopicUse::default(), accepted: Some(&[]) }
    }
}

impl Case {
    fn plan(self) -> Plan {
        let mut desired = desired(&[("orders", topic(1, 1, &[]))]);
        desired.claimant = Some(Claimant { manifest: "shop".into(), protected: BTreeSet::new(), deletion: None });
        if let Some(accepted) = self.accepted {
            desired = desired.deleting(accepted.iter().map(ToString::to_string).collect());
        }
        let notes = ObservedTopic { id: Some("a".into()), ..existing(1, 1, &[]) };
        let observed = observed(&[("orders", existing(1, 1, &[])), ("notes", notes)]);
        let claim = Claim {
            manifest: self.owner.into(),
            protected: self.protected,
            topic_id: Some(self.id.into()),
            topic: None,
            ..Claim::default()
        };
        let log = ClaimLog::Told(BTreeMap::from([(Claimed::Topic("notes".into()), claim)]).into());
        let uses = BTreeMap::from([("notes".to_owned(), self.seen)]);
        plan_with_claims(&desired, &observed, &Claims { log, uses, ..Claims::default() })
    }
}

fn read_by(members: usize) -> TopicUse {
    TopicUse { records: 0, readers: vec![TopicReader { group: "billing".into(), members }], ..TopicUse::default() }
}

#[test]
fn a_removed_empty_topic_is_deleted_on_request() {
    let plan = Case::default().plan();
    assert_eq!(ids(&plan), ["topic/notes/delete"]);
    assert!(plan.notices.is_empty() && plan.claims[0].after.is_none(), "{plan:?}");
    let plan = Case { accepted: None, ..Case::default() }.plan();
    assert!(plan.is_empty());
    assert_eq!(plan.notices, [Notice::LeftManifest { things: vec!["topic notes".into()] }]);
}

#[test]
fn a_foreign_or_recreated_topic_is_not_deleted() {
    let others = Case { owner: "billing", ..Case::default() };
    let recreated = Case { id: "b", ..Case::default() };
    for case in [others, recreated] {
        let plan = case.plan();
        assert!(plan.is_empty(), "{plan:?}");
        assert_eq!(plan.notices, [Notice::TopicsNotInManifest { topics: vec!["notes".into()] }]);
    }
}

#[test]
fn a_protected_or_consumed_topic_is_never_deleted() {
    let accepted = Some(&["notes"][..]);
    for case in
        [Case { protected: true, accepted, ..Case::default() }, Case { seen: read_by(1), accepted, ..Case::default() }]
    {
        let plan = case.plan();
        assert!(plan.steps.is_empty() && plan.is_blocked(), "{plan:?}");
    }
}

#[test]
fn a_topic_with_data_is_deleted_only_if_the_loss_is_accepted() {
    for seen in [TopicUse { records: 7, ..TopicUse::default() }, read_by(0)] {
        let plan = Case { seen: seen.clone(), ..Case::default() }.plan();
        assert!(plan.problems[0].help.contains("--accept-loss notes"), "{plan:?}");
        let accepted = Case { seen, accepted: Some(&["notes"]), ..Case::default() }.plan();
        assert_eq!(ids(&accepted), ["topic/notes/delete"]);
        let reviewed_empty = Case::default().plan();
        assert!(reviewed_empty.steps[0].does_as_reviewed(&accepted.steps[0]));
        assert!(!accepted.steps[0].does_as_reviewed(&reviewed_empty.steps[0]), "the loss was not reviewed");
    }
}
