//! How a resource differs from its last applied state.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::config::Override;

/// How a resource has changed.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "fate", rename_all = "snake_case")]
pub enum Fate {
    /// It was deleted.
    Gone,
    /// It was deleted and recreated under the same name.
    MadeAnew,
    /// Its settings have changed.
    Changed {
        /// The applied and the current value of each changed setting.
        settings: BTreeMap<String, Override>,
    },
}
