//! Subject name strategies, which determine the subjects of a topic's schemas.

/// A subject name strategy of Confluent's serializers.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Strategy {
    /// `TopicNameStrategy`: `<topic>-key` or `<topic>-value`.
    Topic,
    /// `RecordNameStrategy`: `<record name>`, regardless of the topic.
    Record,
    /// `TopicRecordNameStrategy`: `<topic>-<record name>`.
    TopicRecord,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Part {
    Key,
    Value,
}

impl Part {
    pub(crate) fn name(self) -> &'static str {
        match self {
            Self::Key => "key",
            Self::Value => "value",
        }
    }
}

impl Strategy {
    /// Parses the name of a Java class. An unknown class falls back to `TopicNameStrategy`.
    pub(crate) fn of_class(name: &str) -> Self {
        match name.rsplit('.').next() {
            Some("RecordNameStrategy") => Self::Record,
            Some("TopicRecordNameStrategy") => Self::TopicRecord,
            _ => Self::Topic,
        }
    }

    /// Whether a schema of `subject` is valid for this part of the topic's records. The broker does not parse schemas,
    /// so it accepts any record name.
    pub(crate) fn accepts(self, topic: &str, part: Part, subject: &str) -> bool {
        match self {
            Self::Topic => {
                let rest = subject.strip_prefix(topic).and_then(|rest| rest.strip_prefix('-'));
                rest == Some(part.name())
            }
            Self::Record => true,
            Self::TopicRecord => {
                subject.strip_prefix(topic).is_some_and(|rest| rest.len() > 1 && rest.starts_with('-'))
            }
        }
    }

    /// Describes the valid subjects, for error messages.
    pub(crate) fn describe(self, topic: &str, part: Part) -> String {
        match self {
            Self::Topic => format!("subject '{topic}-{}'", part.name()),
            Self::Record => "any subject".to_owned(),
            Self::TopicRecord => format!("a subject '{topic}-<record name>'"),
        }
    }
}
