//! Compares renamed topics with their old topics, and plans the copies.

use topology::name::TopicName;

use super::{CopyRecords, ObservedRename};
use crate::model::problem::Problem;
use crate::resource::change::Change;
use crate::resource::notice::Notice;
use crate::resource::state::{Desired, Observed};
use crate::resource::step::{Findings, Step};
use crate::resource::topic::diff::has_active_consumers;
use crate::resource::topic::model::{DesiredTopic, ObservedTopic};
use crate::resource::topic::risk::shorter_retention;

pub(crate) fn compare(desired: &Desired, observed: &Observed, findings: &mut Findings) {
    for (topic, from) in &desired.renamed {
        let (Some(seen), Some(wanted)) = (observed.renames.get(topic.as_str()), desired.topics.get(topic)) else {
            continue;
        };
        let (new, old) = (topic.to_string(), from.to_string());
        if seen.is_complete() {
            findings.notices.push(match loss(seen, wanted, observed.topics.get(topic.as_str())) {
                None => Notice::Copied { from: old, topic: new },
                Some(why) => Notice::CopiesDeleted { from: old, topic: new, why },
            });
        } else if !seen.is_due() {
            findings.notices.push(Notice::NotCopied { from: old, topic: new });
        } else if let Some(problem) = obstacle(topic, from, wanted, seen) {
            findings.problems.push(problem);
        } else {
            findings.steps.push(copy(topic, from, wanted, seen));
        }
    }
}

/// Refuses to delete the old topic of a rename while it has records that the new one has lost.
pub(crate) fn only_copy(old: &str, observed: &Observed) -> Option<Problem> {
    let (new, rename) = observed.renames.iter().find(|(_, rename)| rename.from == old && rename.deleted_copies > 0)?;
    Some(Problem {
        about: format!("topic/{old}"),
        what: format!("topic `{old}` has the only copy of about {} records", rename.deleted_copies),
        why: format!("They were copied to `{new}` and have since been deleted there, usually by its retention."),
        help: format!("recover them from `{old}` first; to discard them, remove `was: {old}` from the manifest"),
        details: Vec::new(),
    })
}

/// Why the new topic may lack records that were copied to it.
fn loss(rename: &ObservedRename, wanted: &DesiredTopic, new: Option<&ObservedTopic>) -> Option<String> {
    if rename.deleted_copies > 0 {
        return Some(format!("about {} copies have been deleted from it", rename.deleted_copies));
    }
    let mut configs = new.filter(|new| !new.withheld).map(|new| &new.config).into_iter().chain([&wanted.config]);
    configs.find_map(|config| shorter_retention(&rename.old, config))
}

fn obstacle(topic: &TopicName, from: &TopicName, wanted: &DesiredTopic, seen: &ObservedRename) -> Option<Problem> {
    let problem = |what: String, why: &str, help: String| {
        Some(Problem { about: format!("topic/{topic}"), what, why: why.into(), help, details: Vec::new() })
    };
    let partitions = seen.partitions.len();
    if (wanted.partitions as usize) < partitions {
        let what = format!(
            "topic `{topic}` has fewer partitions than its predecessor `{from}`: {} instead of {partitions}",
            wanted.partitions
        );
        return problem(
            what,
            "Each record is copied to the partition with the same number.",
            format!("write `partitions: {partitions}`"),
        );
    }
    if seen.seen.reading().next().is_some() {
        return Some(has_active_consumers(from.as_str(), &format!("renamed to `{topic}`"), &seen.seen));
    }
    if !seen.seen.hidden_groups.is_empty() {
        let what =
            format!("topic `{from}` cannot be renamed to `{topic}`: some groups that may read it cannot be described");
        let help =
            format!("grant this principal Describe and Read on these groups: {}", seen.seen.hidden_groups.join(", "));
        return problem(what, "These groups would lose their committed offsets.", help);
    }
    if !seen.is_in_transaction {
        return None;
    }
    let what = format!("topic `{from}` cannot be renamed to `{topic}`: it still has an active producer");
    problem(
        what,
        "The topic has an open transaction, whose records would not be copied.",
        "stop its producers and plan again".into(),
    )
}

fn copy(topic: &TopicName, from: &TopicName, wanted: &DesiredTopic, seen: &ObservedRename) -> Step {
    let is_wider = wanted.partitions as usize > seen.partitions.len();
    let is_stamped = wanted.config.get("message.timestamp.type").is_some_and(|kind| kind == "LogAppendTime");
    let risks = [
        (
            is_wider,
            "The new topic has more partitions, so new records of a key may go to a different partition than the \
             copied ones.",
        ),
        (is_stamped, "The new topic uses LogAppendTime, so each record gets the time of the copy as its timestamp."),
        (
            seen.is_new_in_use,
            "The copies are appended after the records that the new topic already has, whichever producer wrote them.",
        ),
    ];
    let groups = seen.seen.readers.iter().map(|reader| reader.group.clone()).collect();
    let change =
        CopyRecords { topic: topic.clone(), from: from.clone(), records: seen.left(), ends: seen.ends(), groups };
    Step {
        risks: risks.iter().filter(|(holds, _)| *holds).map(|(_, risk)| (*risk).to_owned()).collect(),
        ..Step::new(
            format!("topic/{topic}/records"),
            format!("it is renamed from `{from}`"),
            Change::CopyRecords(change),
        )
    }
}
