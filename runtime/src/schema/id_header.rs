//! Reads the record headers in which Confluent's serializers can name a schema, instead of in a prefix of the payload.
//!
//! The header is converted to the prefix, so that everything else sees one wire format. A header usually has a GUID,
//! which gets an id that is valid in this process only. Such an id has its highest bit set, unlike those of a registry.

use std::collections::BTreeMap;
use std::fmt;
use std::sync::{PoisonError, RwLock};

use super::topic_schemas::Undecodable;

pub(crate) const KEY_SCHEMA_ID: &str = "__key_schema_id";
pub(crate) const VALUE_SCHEMA_ID: &str = "__value_schema_id";

const LOCAL: u32 = 1 << 31;

/// The GUID of each local id.
static GUIDS: RwLock<BTreeMap<u32, [u8; 16]>> = RwLock::new(BTreeMap::new());

/// Decodes a payload, and discards the value.
pub(crate) type Check<'a> = &'a dyn Fn(&[u8]) -> Result<(), Undecodable>;

/// The payload with the prefix that `header` stands for; `None` if the payload is to be read as it is.
///
/// The header has precedence. But a program that passes headers on may have copied it from another record, so it is
/// ignored if the payload can be decoded only without it.
pub(crate) fn with_prefix(header: &[u8], payload: &[u8], check: Check<'_>) -> Option<Vec<u8>> {
    let prefixed = match header {
        [0, _, _, _, _, ..] => [header, payload].concat(),
        [1, rest @ ..] => {
            let (guid, indexes) = rest.split_first_chunk()?;
            [&[0][..], &local_id(*guid).to_be_bytes(), indexes, payload].concat()
        }
        _ => return None,
    };
    let may_decode = |bytes: &[u8]| matches!(check(bytes), Ok(()) | Err(Undecodable::UnknownId(_)));
    (!may_decode(payload) || may_decode(&prefixed)).then_some(prefixed)
}

fn local_id(guid: [u8; 16]) -> u32 {
    let mut id = u32::from_be_bytes([guid[0], guid[1], guid[2], guid[3]]) | LOCAL;
    if GUIDS.read().unwrap_or_else(PoisonError::into_inner).get(&id) != Some(&guid) {
        let mut guids = GUIDS.write().unwrap_or_else(PoisonError::into_inner);
        while *guids.entry(id).or_insert(guid) != guid {
            id = id.wrapping_add(1) | LOCAL;
        }
    }
    id
}

/// The GUID for which an id stands, as text.
pub(crate) fn guid_of(id: u32) -> Option<String> {
    let guid = *GUIDS.read().unwrap_or_else(PoisonError::into_inner).get(&id)?;
    let hex = format!("{:032x}", u128::from_be_bytes(guid));
    Some([&hex[..8], &hex[8..12], &hex[12..16], &hex[16..20], &hex[20..]].join("-"))
}

/// Displays a schema id as the record has it: as a number or as a GUID.
pub(crate) struct DisplayId(pub(crate) u32);

impl fmt::Display for DisplayId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&guid_of(self.0).unwrap_or_else(|| self.0.to_string()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn guids_that_begin_alike_get_different_ids() {
        let ids = [1_u128, 2, 1].map(|guid| local_id(guid.to_be_bytes()));
        assert!(ids[0] != ids[1] && ids[0] == ids[2]);
        assert_eq!(DisplayId(ids[1]).to_string(), "00000000-0000-0000-0000-000000000002");
        assert_eq!(DisplayId(7).to_string(), "7");
    }

    #[test]
    fn the_header_has_precedence_unless_only_the_prefix_fits() {
        let header = [0, 0, 0, 0, 9];
        let payload = [0, 0, 0, 0, 7, 1];
        let prefixed = Some([&header[..], &payload].concat());
        assert_eq!(with_prefix(&header, &payload, &|_| Ok(())), prefixed);
        assert_eq!(with_prefix(&header, &payload, &|_| Err(Undecodable::Null)), prefixed);
        let only_prefix = |bytes: &[u8]| if bytes == payload { Ok(()) } else { Err(Undecodable::Null) };
        assert_eq!(with_prefix(&header, &payload, &only_prefix), None);
        assert_eq!(with_prefix(&[1, 2, 3], &payload, &|_| Ok(())), None);
    }
}
