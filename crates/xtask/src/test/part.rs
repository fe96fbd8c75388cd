//! Divides the tests of a tier into parts that can run separately.

use std::str::FromStr;

/// The `number`th of `count` parts, from 1.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Part {
    number: usize,
    count: usize,
}

impl Part {
    pub(crate) const WHOLE: Self = Self { number: 1, count: 1 };

    /// Takes the items in turns, because neighbours tend to be equally slow.
    pub(super) fn select<T>(self, items: impl IntoIterator<Item = T>) -> impl Iterator<Item = T> {
        items.into_iter().skip(self.number - 1).step_by(self.count)
    }

    /// The first part also has the checks that are no tests.
    pub(super) fn has_checks(self) -> bool {
        self.number == 1
    }
}

impl FromStr for Part {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let parts = text.split_once('/').and_then(|(number, count)| number.parse().ok().zip(count.parse().ok()));
        match parts {
            Some((number, count)) if (1..=count).contains(&number) => Ok(Self { number, count }),
            _ => Err(format!("there is no part `{text}`; the second of ten parts is `2/10`")),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_item_is_in_exactly_one_part() {
        let select = |part: &str| part.parse::<Part>().unwrap().select(0..7).collect::<Vec<_>>();
        assert_eq!(["1/3", "2/3", "3/3"].map(select), [vec![0, 3, 6], vec![1, 4], vec![2, 5]]);
        for wrong in ["0/3", "4/3", "1/0", "3", "a/b"] {
            assert!(wrong.parse::<Part>().unwrap_err().contains("`2/10`"));
        }
    }
}
