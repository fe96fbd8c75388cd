//! Keeps the earlier names of public items working.

use crate::failure::Failure;

impl Failure {
    /// The earlier name of [`Failure::environment`].
    #[doc(hidden)]
    pub fn world(message: impl Into<String>) -> Self {
        Self::environment(message)
    }
}
