//! Serializes untyped objects with their properties sorted by name.
//!
//! `serde_json` does so itself, unless any crate of the build enables its feature `preserve_order`. The bytes of a key
//! decide its partition, so they must not depend on that.

use std::collections::BTreeMap;

use serde::{Serialize, Serializer};
use serde_json::Value;

/// Untyped JSON, or a container of it.
pub(crate) trait Untyped {
    /// Serializes the value with sorted properties at every depth.
    fn sorted<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error>;
}

struct Sorted<'a, T>(&'a T);

impl<T: Untyped> Serialize for Sorted<'_, T> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        self.0.sorted(serializer)
    }
}

impl Untyped for Value {
    fn sorted<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        match self {
            Self::Array(items) => items.sorted(serializer),
            Self::Object(object) => {
                let properties = object.iter().map(|(name, value)| (name, Sorted(value)));
                if object.keys().is_sorted() {
                    serializer.collect_map(properties)
                } else {
                    properties.collect::<BTreeMap<_, _>>().serialize(serializer)
                }
            }
            scalar => scalar.serialize(serializer),
        }
    }
}

impl<T: Untyped> Untyped for Option<T> {
    fn sorted<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        self.as_ref().map(Sorted).serialize(serializer)
    }
}

impl<T: Untyped> Untyped for Vec<T> {
    fn sorted<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_seq(self.iter().map(Sorted))
    }
}

impl<T: Untyped> Untyped for BTreeMap<String, T> {
    fn sorted<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_map(self.iter().map(|(name, value)| (name, Sorted(value))))
    }
}
