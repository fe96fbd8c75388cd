//! An application's type for `event.json`. It rejects negative cents, and has a variant that the schema lacks.

use serde::{Deserialize, Serialize};

#[derive(Debug, PartialEq, Serialize, Deserialize)]
#[serde(tag = "kind", rename_all = "lowercase")]
pub enum Event {
    Placed { cents: u32, coupon: Option<String> },
    Lost,
}
