//! Recognises the topics in which Connect workers store configurations, offsets and statuses.
//!
//! Neither the brokers nor the REST API say which they are, so this goes by their customary names.

use std::collections::BTreeMap;

use crate::resource::topic::model::ObservedTopic;

const SEPARATORS: [char; 3] = ['-', '_', '.'];

/// The last word in the name of each of the three topics.
const ENDINGS: [[&str; 2]; 3] = [["configs", "config"], ["offsets", "offset"], ["status", "statuses"]];

/// Marks every complete set of them as internal. Its names differ only in the last word, and have the word `connect`.
pub(crate) fn mark_internal(topics: &mut BTreeMap<String, ObservedTopic>) {
    let set = |(name, topic): (&String, &ObservedTopic)| {
        let stem = ENDINGS[0].iter().find_map(|ending| name.strip_suffix(ending))?;
        // A worker refuses a topic for configurations that has several partitions.
        if topic.partitions != 1 || !stem.ends_with(SEPARATORS) || stem.split(SEPARATORS).all(|word| word != "connect")
        {
            return None;
        }
        let existing =
            |endings: &[&str; 2]| endings.iter().map(|end| format!("{stem}{end}")).find(|it| topics.contains_key(it));
        ENDINGS.iter().map(existing).collect::<Option<Vec<String>>>()
    };
    let names: Vec<String> = topics.iter().filter_map(set).flatten().collect();
    for name in names {
        topics.entry(name).and_modify(|topic| topic.internal = true);
    }
}
