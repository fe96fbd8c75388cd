//! The records inside a [pack], which a processor writes to a repartition topic.

use codec::pack::{self, Pack};

use crate::headers::Header;
use crate::read::Record;

impl Record {
    /// The records of a pack, which all have its offset. The damaged rest of a pack is one more record, without a key.
    /// `None` for any other record, and for a pack without an intact record.
    pub fn unpack(&self) -> Option<Vec<Self>> {
        let pack = Pack::read(self.pack_header()?, self.value.as_deref()?).ok()?;
        let owned = |bytes: Option<&[u8]>| bytes.map(<[u8]>::to_vec);
        let record = |index| Self {
            place: self.place.clone(),
            timestamp: Some(pack.record(index).timestamp),
            key: owned(pack.record(index).key),
            value: owned(pack.record(index).value),
            headers: pack
                .headers(index)
                .map(|(name, value)| Header { name: name.to_vec(), value: owned(value) })
                .collect(),
        };
        Some((0..pack.count()).map(record).collect())
    }

    fn pack_header(&self) -> Option<&[u8]> {
        if self.key.is_some() || !pack::may_hold_packs(&self.place.topic) {
            return None;
        }
        let header = self.headers.iter().rfind(|header| header.name == pack::HEADER.as_bytes())?;
        Some(header.value.as_deref().unwrap_or_default())
    }
}
