//! Validates topic names.

use std::collections::HashMap;

use kafka_protocol::error::ResponseError;

use crate::api::machine::Machine;
use crate::protocol::api_error::ApiError;

/// Validates a topic name with Kafka's rules and error messages.
pub(crate) fn check(name: &str) -> Result<(), ApiError> {
    let why = match name {
        "" => "the empty string is not allowed".to_owned(),
        "." => "'.' is not allowed".to_owned(),
        ".." => "'..' is not allowed".to_owned(),
        _ if name.encode_utf16().count() > 249 => {
            format!("the length of '{name}' is longer than the max allowed length 249")
        }
        _ if !name.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"._-".contains(&byte)) => {
            format!("'{name}' contains one or more characters other than ASCII alphanumerics, '.', '_' and '-'")
        }
        _ => return Ok(()),
    };
    Err(ApiError::new(ResponseError::InvalidTopicException, format!("Topic name is invalid: {why}")))
}

/// Detects topic names that differ from an existing name only in `.` and `_`. Kafka rejects them because their metric
/// names would collide.
#[derive(Debug)]
pub(crate) struct Collisions(HashMap<String, String>);

impl Collisions {
    pub(crate) fn of(machine: &Machine) -> Self {
        let names = machine.metadata.topics().map(|topic| &topic.name).filter(|name| name.contains(['.', '_']));
        Self(names.map(|name| (name.replace('.', "_"), name.clone())).collect())
    }

    pub(crate) fn check(&self, name: &str) -> Result<(), ApiError> {
        match self.0.get(&name.replace('.', "_")) {
            Some(known) if known != name => {
                let message = format!("Topic '{name}' collides with existing topic: {known}");
                Err(ApiError::new(ResponseError::InvalidTopicException, message))
            }
            _ => Ok(()),
        }
    }
}
