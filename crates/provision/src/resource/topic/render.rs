//! Formats changes to topics.

use super::model::{AddPartitions, AlterConfig, CreateTopic, DEFAULT_REPLICAS, ProtectTopic};
use super::rename::CopyRecords;
use crate::model::config::override_text;
use crate::text::{Paint, arrow, attributes, in_line, line};

pub(crate) fn creation(text: &mut String, change: &CreateTopic, paint: Paint) {
    let CreateTopic { topic, partitions, replication_factor, config } = change;
    line(text, 0, format!("{} topic {topic}", paint.add("+")));
    let replicas = match *replication_factor {
        DEFAULT_REPLICAS => "the cluster's default".to_owned(),
        count => count.to_string(),
    };
    let numbers = [("partitions", partitions.to_string()), ("replication_factor", replicas)];
    let config = config.iter().map(|(key, value)| (key.as_str(), value.clone()));
    attributes(text, numbers.into_iter().chain(config));
}

pub(crate) fn added_partitions(text: &mut String, change: &AddPartitions, paint: Paint) {
    line(text, 0, format!("{} topic {}", paint.change("~"), change.topic));
    attributes(text, [("partitions", arrow(&change.before, &change.after))]);
}

pub(crate) fn config(text: &mut String, AlterConfig { topic, config }: &AlterConfig, paint: Paint) {
    line(text, 0, format!("{} topic {topic}", paint.change("~")));
    attributes(text, config.iter().map(|(key, value)| (key.as_str(), override_text(value))));
}

pub(crate) fn protection(text: &mut String, ProtectTopic { topic, protected }: &ProtectTopic, paint: Paint) {
    line(text, 0, format!("{} topic {topic}", paint.change("~")));
    attributes(text, [("protected", arrow(&!protected, protected))]);
}

pub(crate) fn copy(text: &mut String, CopyRecords { topic, from, records, groups, .. }: &CopyRecords, paint: Paint) {
    line(text, 0, format!("{} topic {topic}", paint.change("~")));
    let groups = (!groups.is_empty()).then(|| ("offsets", format!("of {}", in_line(groups))));
    attributes(text, [("records", format!("about {records}, copied from topic {from}"))].into_iter().chain(groups));
}
