//! Adapts the built-in aggregate functions to the string values that these tests compare.

use runtime::codec::{Decode, Encode};
use runtime::stream::aggregate::{Collect, Count, Max, Min, Sum};

/// An aggregate function that takes strings, and formats its result as a string.
pub(crate) trait Aggregate: Encode + Decode + Clone + Default + Send + Sync + 'static {
    fn add(&mut self, value: Option<&str>);
    fn to_text(&self) -> String;
}

impl Aggregate for Count {
    fn add(&mut self, _: Option<&str>) {
        self.add();
    }

    fn to_text(&self) -> String {
        self.value::<i64>().to_string()
    }
}

impl Aggregate for Sum<i64> {
    fn add(&mut self, value: Option<&str>) {
        self.add(value.and_then(|value| value.parse::<i64>().ok()).expect("the value is a number"));
    }

    fn to_text(&self) -> String {
        self.value().to_string()
    }
}

macro_rules! string_aggregates {
    ($($aggregate:ty => $to_text:expr;)*) => {$(
        impl Aggregate for $aggregate {
            fn add(&mut self, value: Option<&str>) {
                self.add(value.expect("the value is not null"));
            }

            fn to_text(&self) -> String {
                $to_text(self.value())
            }
        }
    )*};
}

string_aggregates! {
    Min<String> => std::convert::identity;
    Max<String> => std::convert::identity;
    Collect<String> => |texts: Vec<String>| texts.concat();
}
