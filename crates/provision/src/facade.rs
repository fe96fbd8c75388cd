//! The released API, on top of the states that the engine uses.
//!
//! * `state`: the released `Desired` and `Observed`, which programs build with literals, and their conversions.
//! * `claims`: the same for `Claims`.
//! * `reads`: the functions that reach a cluster. `plans`: the pure ones.
//! * `methods`: the methods of shared types that take a released type.

pub(crate) mod state;
pub(crate) mod claims;
pub(crate) mod reads;
pub(crate) mod plans;
mod methods;

/// The items that the root of the crate exports too.
pub(crate) mod root {
    pub use crate::facade::claims::Claims;
    pub use crate::facade::plans::{plan, plan_with_claims};
    pub use crate::facade::reads::{drift, everything, observe, observe_run, observe_with_claims, recreate_topics};
    pub use crate::facade::state::{Desired, Observed};
}
