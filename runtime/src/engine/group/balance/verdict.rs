//! Decides from the description of a group whether its members may take the partitions of the followers.
//!
//! A description has the assignments, but not the subscriptions. It omits a partition that is being handed over.

use std::collections::BTreeSet;

use crate::librdkafka::GroupDescription;

/// The inputs of a processor, which all have the same number of partitions.
pub(super) struct Inputs {
    pub(super) leader: &'static str,
    pub(super) followers: Vec<&'static str>,
    pub(super) partitions: usize,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Verdict {
    /// All members subscribe only to the leader.
    Exclusive,
    /// The group may assign a follower.
    Shared {
        /// Whether a follower has no assigned partition.
        has_orphans: bool,
        /// Whether that ends when the other members have been replaced.
        is_temporary: bool,
    },
    /// The next generation will tell.
    Unsettled,
    /// The coordinator has not answered.
    Failed,
}

/// The other members that were assigned a follower, in the last generation that had any.
#[derive(Default)]
pub(super) struct Subscribers {
    generation: i32,
    members: BTreeSet<String>,
}

impl Inputs {
    /// `continues` is whether the previous generation was exclusive, so that no member can be handing over a follower.
    pub(super) fn judge(
        &self,
        group: &GroupDescription,
        (member, generation): (&str, i32),
        subscribers: &mut Subscribers,
        continues: bool,
    ) -> Verdict {
        let GroupDescription { assignments, is_stable, has_consumer_protocol, .. } = group;
        let is_settled = *is_stable && assignments.contains_key(member);
        if !has_consumer_protocol && !is_settled {
            return Verdict::Unsettled;
        }
        let owners = assignments.iter().filter(|(_, owned)| owned.iter().any(|(topic, _)| topic != self.leader));
        let mut members: BTreeSet<String> = owners.map(|(id, _)| id.clone()).collect();
        if *has_consumer_protocol || !members.is_empty() {
            members.remove(member);
            *subscribers = Subscribers { generation, members };
            let is_assigned = |follower: &&str| assignments.values().flatten().any(|(topic, _)| topic == follower);
            let has_orphans = !self.followers.iter().all(is_assigned);
            return Verdict::Shared { has_orphans, is_temporary: !has_consumer_protocol };
        }
        if generation == subscribers.generation + 1 && subscribers.members.iter().any(|id| assignments.contains_key(id))
        {
            return Verdict::Unsettled;
        }
        // While other members hand over all partitions of the followers, the shares of the leader are uneven.
        let shares = || assignments.values().map(Vec::len);
        let is_even = shares().sum::<usize>() >= self.partitions && shares().max() <= shares().min().map(|min| min + 1);
        if continues || is_even { Verdict::Exclusive } else { Verdict::Unsettled }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Each member is a name, and the first letter of the topic of each of its partitions.
    fn judge(members: &[(&str, &str)], generation: i32, subscribers: &mut Subscribers, continues: bool) -> Verdict {
        let owned = |topics: &str| topics.chars().map(String::from).zip(0..).collect();
        let assignments = members.iter().map(|(id, topics)| ((*id).to_owned(), owned(topics))).collect();
        let group = GroupDescription { is_stable: true, assignments, ..GroupDescription::default() };
        Inputs { leader: "l", followers: vec!["f"], partitions: 4 }.judge(
            &group,
            ("own", generation),
            subscribers,
            continues,
        )
    }

    #[test]
    fn a_follower_that_is_being_handed_over_is_not_taken() {
        let known = &mut Subscribers::default();
        let shared = Verdict::Shared { has_orphans: false, is_temporary: true };
        assert_eq!(judge(&[("own", "ll"), ("old", "llffff")], 1, known, true), shared);
        assert_eq!(judge(&[("own", "l"), ("old", "ll"), ("another", "l")], 2, known, false), Verdict::Unsettled);
        assert_eq!(judge(&[("own", "ll"), ("new", "ll")], 2, known, false), Verdict::Exclusive);
        assert_eq!(judge(&[("own", "ll"), ("old", "ll"), ("another", "")], 5, known, false), Verdict::Unsettled);
        assert_eq!(judge(&[("own", "ll"), ("new", "")], 6, known, true), Verdict::Exclusive);
        assert_eq!(judge(&[("new", "llll")], 7, known, true), Verdict::Unsettled);
    }
}
