//! The earlier names of public items. They keep working without a warning, and are not documented.

pub use crate::{filter::SyntaxError as Mistake, offsets as positions, sample::Rng as Dice, timestamp as moment};

#[doc(hidden)]
pub mod letters {
    pub use crate::dlq_headers::{DeadLetterHeaders as Letter, retry_record as again};
}

#[doc(hidden)]
pub mod mailbox {
    pub use crate::dlq::{DeadLetterQueue as Mailbox, delete_before};
}

#[doc(hidden)]
pub mod misfit {
    pub use crate::validation::ValidationError as Misfit;
}
