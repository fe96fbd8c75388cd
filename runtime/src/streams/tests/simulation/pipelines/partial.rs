//! A partial aggregate that lists its records, so that a late one can be reported record by record.

use crate::streams::tests::simulation::batch::Operator;
use crate::streams::tests::simulation::*;

/// The time and the value of each record.
#[derive(Debug, Default)]
pub(crate) struct Listed(pub(crate) Vec<(i64, i64)>);

impl Encode for Listed {
    fn encode(&self, out: &mut Vec<u8>) {
        self.0.encode(out);
    }
}

impl PartialFunctions for Listed {
    const STAGE: u32 = 1;
    const FUNCTIONS: &'static [&'static [u32]] = &[&[1]];

    fn merge(&mut self, later: Self) {
        self.0.extend(later.0);
    }

    fn growth(&self, scratch: &mut Vec<u8>) -> Option<usize> {
        Some(crate::streams::operator::aggregate::encoded_growth(self, scratch))
    }

    fn decode_function(&mut self, _: usize, cursor: &mut Cursor<'_>) -> Result<(), DecodeError> {
        Decode::decode(cursor).map(|records| self.0 = records)
    }
}

/// How a stateless task combines the records for an operator with this grace period, if it does.
pub(super) fn grouping(operator: Operator, grace: i64) -> Option<Grouping> {
    match operator {
        Operator::Window { size, every } if size == every => Some(Grouping::Tumbling { size, offset: 0 }),
        Operator::Session(gap) => Some(Grouping::Session { gap, grace }),
        Operator::Sliding(_) => Some(Grouping::Record),
        _ => None,
    }
}
