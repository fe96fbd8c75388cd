//! Serializes bytes as Base64, also inside options, lists and maps.

use std::collections::BTreeMap;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use serde::de::Error;
use serde::{Deserialize, Deserializer, Serialize, Serializer};

/// A type that contains bytes, and converts to the same structure with Base64 strings.
pub trait Bytes: Sized {
    /// The same structure with strings in place of bytes.
    type Text: Serialize + for<'de> Deserialize<'de>;

    /// Encodes the bytes as Base64.
    fn to_text(&self) -> Self::Text;

    /// Decodes the Base64 strings, or returns an error message.
    fn from_text(text: Self::Text) -> Result<Self, String>;
}

/// Writes the value with its bytes as Base64.
pub fn serialize<T: Bytes, S: Serializer>(value: &T, serializer: S) -> Result<S::Ok, S::Error> {
    value.to_text().serialize(serializer)
}

/// Reads a value whose bytes are Base64.
pub fn deserialize<'de, T: Bytes, D: Deserializer<'de>>(deserializer: D) -> Result<T, D::Error> {
    T::from_text(Deserialize::deserialize(deserializer)?).map_err(D::Error::custom)
}

impl Bytes for Vec<u8> {
    type Text = String;

    fn to_text(&self) -> String {
        STANDARD.encode(self)
    }

    fn from_text(text: String) -> Result<Self, String> {
        STANDARD.decode(text).map_err(|error| format!("the string is not Base64: {error}"))
    }
}

impl<const N: usize> Bytes for [u8; N] {
    type Text = String;

    fn to_text(&self) -> String {
        STANDARD.encode(self)
    }

    fn from_text(text: String) -> Result<Self, String> {
        let bytes = Vec::from_text(text)?;
        bytes.try_into().map_err(|bytes: Vec<u8>| format!("expected {N} bytes, found {}", bytes.len()))
    }
}

impl<T: Bytes> Bytes for Option<T> {
    type Text = Option<T::Text>;

    fn to_text(&self) -> Self::Text {
        self.as_ref().map(T::to_text)
    }

    fn from_text(text: Self::Text) -> Result<Self, String> {
        text.map(T::from_text).transpose()
    }
}

impl<T: Bytes> Bytes for Vec<T> {
    type Text = Vec<T::Text>;

    fn to_text(&self) -> Self::Text {
        self.iter().map(T::to_text).collect()
    }

    fn from_text(text: Self::Text) -> Result<Self, String> {
        text.into_iter().map(T::from_text).collect()
    }
}

impl<T: Bytes> Bytes for BTreeMap<String, T> {
    type Text = BTreeMap<String, T::Text>;

    fn to_text(&self) -> Self::Text {
        self.iter().map(|(key, value)| (key.clone(), value.to_text())).collect()
    }

    fn from_text(text: Self::Text) -> Result<Self, String> {
        text.into_iter().map(|(key, value)| Ok((key, T::from_text(value)?))).collect()
    }
}
