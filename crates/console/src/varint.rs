//! Zigzag varints, in which a number near 0 takes one byte whatever its sign. The histories are stored in them.

use std::collections::VecDeque;

pub(crate) fn write(bytes: &mut VecDeque<u8>, number: i64) {
    let mut rest = ((number << 1) ^ (number >> 63)).cast_unsigned();
    loop {
        let [low, ..] = rest.to_le_bytes();
        rest >>= 7;
        if rest == 0 {
            return bytes.push_back(low);
        }
        bytes.push_back(low | 0x80);
    }
}

/// Reads a number that [`write()`] has written; `None` at the end.
pub(crate) fn read(bytes: &mut impl Iterator<Item = u8>) -> Option<i64> {
    let (mut number, mut shift) = (0_u64, 0);
    loop {
        let byte = bytes.next()?;
        number |= u64::from(byte & 0x7f) << shift;
        if byte < 0x80 {
            return Some((number >> 1).cast_signed() ^ -(number & 1).cast_signed());
        }
        shift += 7;
    }
}
