//! A cheap filter for rename detection, which rules out most pairs of fields.
//!
//! It must be fast, because every removed field is compared with every new field, for each version of a subject.

use crate::avro::Field;
use crate::avro::model::Type;
use crate::suggest::distance;

/// A longer name is never considered similar to another name.
const MAX_NAME_LENGTH: usize = 64;

pub(super) struct FieldSignature {
    /// The name in lower case, without underscores.
    normalized_name: [u8; MAX_NAME_LENGTH],
    /// The length of the normalized name, or 0 if the name is too long.
    len: usize,
    /// A hash of the field's type, which is equal for equal types.
    shape: u64,
}

impl FieldSignature {
    pub(super) fn of(field: &Field) -> Self {
        let mut signature = Self { normalized_name: [0; MAX_NAME_LENGTH], len: 0, shape: shape(&field.schema) };
        if field.name.len() <= MAX_NAME_LENGTH {
            for byte in field.name.bytes().filter(|byte| *byte != b'_') {
                signature.normalized_name[signature.len] = byte.to_ascii_lowercase();
                signature.len += 1;
            }
        }
        signature
    }

    pub(super) fn may_have_same_type(&self, other: &Self) -> bool {
        self.shape == other.shape
    }

    /// Whether the edit distance between the names is at most a third of the shorter name's length.
    pub(super) fn has_similar_name(&self, other: &Self) -> bool {
        let limit = self.len.min(other.len) / 3;
        self.len > 0 && other.len > 0 && distance(self.normalized_name(), other.normalized_name(), limit).is_some()
    }

    fn normalized_name(&self) -> &[u8] {
        &self.normalized_name[..self.len]
    }
}

/// Hashes the structure of a type. All named types hash alike, because their ids are specific to one document.
fn shape(schema: &Type) -> u64 {
    let within = |kind: u64, inner: u64| kind.wrapping_add(inner.rotate_left(5)).wrapping_mul(0x9e37_79b9_7f4a_7c15);
    match schema {
        Type::Null => 1,
        Type::Boolean => 2,
        Type::Int => 3,
        Type::Long => 4,
        Type::Float => 5,
        Type::Double => 6,
        Type::Bytes => 7,
        Type::String => 8,
        Type::Logical(_) => 9,
        Type::Named(_) => 10,
        Type::Array(item) => within(11, shape(item)),
        Type::Map(value) => within(12, shape(value)),
        Type::Union(branches) => branches.iter().fold(13, |all, branch| within(all, shape(branch))),
    }
}
