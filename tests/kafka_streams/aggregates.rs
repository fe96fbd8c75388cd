//! Adapts the built-in aggregate functions to the string values that these tests compare.

use runtime::codec::{Decode, Encode};
use runtime::stream::aggregate::{Collect, Count, Max, Min, Sum};

/// An aggregate function that takes strings, and formats its result as a string.
pub(crate) trait Total: Encode + Decode + Clone + Default + Send + Sync + 'static {
    fn add(&mut self, value: Option<&str>);
    fn text(&self) -> String;
}

impl Total for Count {
    fn add(&mut self, _: Option<&str>) {
        self.add();
    }

    fn text(&self) -> String {
        self.value::<i64>().to_string()
    }
}

impl Total for Sum<i64> {
    fn add(&mut self, value: Option<&str>) {
        self.add(value.and_then(|value| value.parse::<i64>().ok()).expect("it is a number"));
    }

    fn text(&self) -> String {
        self.value().to_string()
    }
}

macro_rules! of_texts {
    ($($aggregate:ty => $text:expr;)*) => {$(
        impl Total for $aggregate {
            fn add(&mut self, value: Option<&str>) {
                self.add(value.expect("it is a text"));
            }

            fn text(&self) -> String {
                $text(self.value())
            }
        }
    )*};
}

of_texts! {
    Min<String> => std::convert::identity;
    Max<String> => std::convert::identity;
    Collect<String> => |texts: Vec<String>| texts.concat();
}
