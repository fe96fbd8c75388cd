//! Parses and encodes [`OffsetMetadata`]: an address, followed by parts of the form ` label1=value`.
//!
//! The digit in a label is the format version of its part. Earlier releases search the string for their labels, so the
//! order of the parts is fixed, and a new one belongs before the pending results. Release 0.2.0-beta takes any 16
//! hexadecimal digits for a changelog id, so the parts of a stateful processor separate their hashes.

use std::fmt::{self, Write as _};

use super::parts::{CommittedTopic, HolderList, Mark, OffsetMetadata};
use super::skips::{SkipRequest, SkipRequests};
use super::{MAX_CHANGELOG_IDS, RetiredChangelogs};
use crate::flow_record::{GroupInput, Refusal};

/// Brokers accept 4096 bytes by default. The rest is for a mark that release 0.2.0 appends.
pub(super) const MAX_LENGTH: usize = 3900;

pub(super) const CHANGELOGS: &str = " changelogs1=";
const PACKS: &str = " packs1=";
const SKIPS: &str = " skip1=";
const TOPIC: &str = " topic1=";
const INPUTS: &str = " inputs1=";
const STATEFUL_SINKS: &str = " writes1=";
pub(super) const PENDING_1: &str = " pending1=";
pub(super) const PENDING_2: &str = " pending2=";
const RETIRED: &str = " retired1=";
const SINKS: &str = " sinks1=";
const REACHED: &str = " reached1=";
const TIME: &str = " time1=";
const REPLACED: &str = " replaced1=";
const REFUSED: &str = " refused1=";

const UNKNOWN_TOPIC: &str = "unknown";
/// The suffix of a truncated list of holders.
const TRUNCATED: &str = "...";

impl OffsetMetadata {
    /// Parses the metadata of any release or application. Malformed values are ignored.
    pub fn parse(text: &str) -> Self {
        let mut metadata = Self { address: split_at_label(text).0.to_owned(), ..Self::default() };
        for (label, value) in labelled_values(text) {
            let word = value.split(' ').next().unwrap_or_default();
            match label {
                CHANGELOGS => metadata.changelogs = Some(ids(word).collect()),
                PACKS => metadata.reads_packs = true,
                SKIPS => metadata.skips = SkipRequests(word.split(',').filter_map(skip_request).collect()),
                TOPIC => metadata.topic = committed_topic(word),
                INPUTS => metadata.inputs = Some(word.split(',').filter_map(hex).collect()),
                STATEFUL_SINKS => metadata.stateful_sinks = Some(word.split(',').filter_map(hex).collect()),
                PENDING_1 | PENDING_2 => {
                    metadata.pending = Some(HolderList {
                        holders: holders(value).map(|(topic, holder)| (topic.to_owned(), holder.to_owned())).collect(),
                        is_truncated: value.ends_with(TRUNCATED),
                        is_format_1: label == PENDING_1,
                    });
                }
                RETIRED => metadata.retired = RetiredChangelogs(ids(word).collect()),
                SINKS => metadata.sinks = Some(chunks(word, 8).filter_map(hex).collect()),
                REACHED => metadata.reached = Some(chunks(word, 8).filter_map(hex).collect()),
                TIME => metadata.time = word.parse().ok(),
                REPLACED => metadata.mark = successor(value).map(Mark::Replaced),
                REFUSED => metadata.mark = Some(Mark::Refused(Refusal::from_word(word))),
                _ => metadata.unknown.extend([label, value]),
            }
        }
        metadata
    }

    /// Encodes the metadata, without its least important parts if brokers would reject its size.
    pub fn encode(mut self) -> String {
        loop {
            let mut text = String::new();
            // Writing to a String cannot fail.
            self.write(&mut text).ok();
            if text.len() <= MAX_LENGTH || !self.shrink(text.len() - MAX_LENGTH) {
                return text;
            }
        }
    }

    fn write(&self, text: &mut String) -> fmt::Result {
        text.push_str(&self.address);
        if self.has_parts() {
            text.push_str(CHANGELOGS);
            self.changelog_ids().iter().take(MAX_CHANGELOG_IDS).try_for_each(|id| write!(text, "{id:016x}"))?;
        }
        text.extend(self.reads_packs.then_some(PACKS));
        for (at, SkipRequest { offset, index, value_hash }) in self.skips.0.iter().enumerate() {
            write!(text, "{}{offset}:{index}:{value_hash:08x}", if at == 0 { SKIPS } else { "," })?;
        }
        match self.topic {
            Some(CommittedTopic::Id { id, scope }) => write!(text, "{TOPIC}{id:08x}:{scope:08x}")?,
            Some(CommittedTopic::Unknown) => text.extend([TOPIC, UNKNOWN_TOPIC]),
            None => {}
        }
        write_hashes(text, INPUTS, self.inputs.as_deref(), ",")?;
        text.push_str(&self.unknown);
        write_hashes(text, STATEFUL_SINKS, self.stateful_sinks.as_deref(), ",")?;
        if let Some(list) = &self.pending {
            text.push_str(if list.is_format_1 { PENDING_1 } else { PENDING_2 });
            self.holders().try_for_each(|(topic, holder)| write!(text, "{topic}:{holder},"))?;
            text.extend(list.is_truncated.then_some(TRUNCATED));
        }
        for (at, id) in self.retired.0.iter().enumerate() {
            write!(text, "{}{id:016x}", if at == 0 { RETIRED } else { "" })?;
        }
        write_hashes(text, SINKS, self.sinks.as_deref(), "")?;
        write_hashes(text, REACHED, self.reached.as_deref(), "")?;
        if let Some(time) = self.time.filter(|_| self.sinks.is_some()) {
            write!(text, "{TIME}{time}")?;
        }
        match &self.mark {
            Some(Mark::Replaced(GroupInput { group, topic })) => write!(text, "{REPLACED}{topic} {group}"),
            Some(Mark::Refused(refusal)) => write!(text, "{REFUSED}{}", refusal.word()),
            None => Ok(()),
        }
    }
}

fn write_hashes(text: &mut String, label: &str, hashes: Option<&[u32]>, separator: &str) -> fmt::Result {
    let Some(hashes) = hashes else { return Ok(()) };
    text.push_str(label);
    for (at, hash) in hashes.iter().enumerate() {
        write!(text, "{}{hash:08x}", if at == 0 { "" } else { separator })?;
    }
    Ok(())
}

/// The label and the value of each part.
pub(super) fn labelled_values(text: &str) -> impl Iterator<Item = (&str, &str)> {
    let mut rest = split_at_label(text).1;
    std::iter::from_fn(move || {
        let (label, tail) = rest.split_at(rest.find('=')? + 1);
        // A group id can contain any text.
        let (value, next) = if label == REPLACED { (tail, "") } else { split_at_label(tail) };
        rest = next;
        Some((label, value))
    })
}

/// Splits text before its first label.
fn split_at_label(text: &str) -> (&str, &str) {
    let starts_label = |at: &usize| {
        let version = text[at + 1..].trim_start_matches(|letter: char| letter.is_ascii_lowercase());
        matches!(version.as_bytes(), [b'0'..=b'9', b'=', ..])
    };
    text.split_at(text.match_indices(' ').map(|(at, _)| at).find(starts_label).unwrap_or(text.len()))
}

pub(super) fn holders(list: &str) -> impl Iterator<Item = (&str, &str)> {
    list.split(',').filter_map(|entry| entry.split_once(':'))
}

pub(super) fn ids(word: &str) -> impl Iterator<Item = u64> {
    chunks(word, 16).filter_map(|digits| u64::from_str_radix(digits, 16).ok())
}

fn chunks(word: &str, length: usize) -> impl Iterator<Item = &str> {
    (0..word.len() / length).filter_map(move |at| word.get(at * length..(at + 1) * length))
}

fn hex(digits: &str) -> Option<u32> {
    u32::from_str_radix(digits, 16).ok()
}

fn skip_request(entry: &str) -> Option<SkipRequest> {
    let (offset, rest) = entry.split_once(':')?;
    let (index, value_hash) = rest.split_once(':')?;
    Some(SkipRequest { offset: offset.parse().ok()?, index: index.parse().ok()?, value_hash: hex(value_hash)? })
}

fn committed_topic(word: &str) -> Option<CommittedTopic> {
    match word.split_once(':') {
        Some((id, scope)) => Some(CommittedTopic::Id { id: hex(id)?, scope: hex(scope)? }),
        None => (word == UNKNOWN_TOPIC).then_some(CommittedTopic::Unknown),
    }
}

fn successor(value: &str) -> Option<GroupInput> {
    let (topic, group) = value.split_once(' ')?;
    Some(GroupInput { group: group.to_owned(), topic: topic.to_owned() })
}

#[cfg(test)]
mod tests;
