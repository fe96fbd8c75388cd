//! Encodes Avro values into a buffer.
//!
//! Each function appends one value. None can fail, because every value of these Rust types has an encoding.

use std::collections::BTreeMap;

/// Writes a `boolean`.
#[inline]
pub fn boolean(value: bool, out: &mut Vec<u8>) {
    out.push(u8::from(value));
}

/// Writes an `int`.
#[inline]
pub fn int(value: i32, out: &mut Vec<u8>) {
    long(i64::from(value), out);
}

/// Writes a `long`.
#[inline]
pub fn long(value: i64, out: &mut Vec<u8>) {
    let zigzag = ((value << 1) ^ (value >> 63)).cast_unsigned();
    match u8::try_from(zigzag) {
        Ok(byte) if byte < 0x80 => out.push(byte),
        _ => multi_byte_varint(zigzag, out),
    }
}

/// Not inlined, because most numbers in events (lengths, counts, indexes) have one byte.
#[inline(never)]
fn multi_byte_varint(mut value: u64, out: &mut Vec<u8>) {
    if value >> 56 != 0 || out.capacity() - out.len() < size_of::<u64>() {
        return bytewise_varint(value, out);
    }
    // Spread up to eight groups of seven bits over the bytes of one word, and mark all but the last.
    value = (value & 0x0fff_ffff) | (value >> 28 << 32);
    value += 3 * (value & 0x0fff_c000_0fff_c000);
    value += value & 0x3f80_3f80_3f80_3f80;
    let last = (value | 1).ilog2() / 8;
    value |= 0x8080_8080_8080_8080 & ((1 << (8 * last)) - 1);
    // Appending a fixed number of bytes and truncating is faster than a variable-length copy.
    let end = out.len() + last as usize + 1;
    out.extend_from_slice(&value.to_le_bytes());
    out.truncate(end);
}

/// The slow path for a number of more than eight bytes, or a buffer that may have to grow.
#[inline(never)]
fn bytewise_varint(mut value: u64, out: &mut Vec<u8>) {
    while value >= 0x80 {
        out.push(value.to_le_bytes()[0] | 0x80);
        value >>= 7;
    }
    out.push(value.to_le_bytes()[0]);
}

/// Writes a `float`.
#[inline]
pub fn float(value: f32, out: &mut Vec<u8>) {
    out.extend_from_slice(&value.to_le_bytes());
}

/// Writes a `double`.
#[inline]
pub fn double(value: f64, out: &mut Vec<u8>) {
    out.extend_from_slice(&value.to_le_bytes());
}

/// Writes a `fixed`.
#[inline]
pub fn fixed(value: &[u8], out: &mut Vec<u8>) {
    out.extend_from_slice(value);
}

/// Writes `bytes`.
#[inline]
pub fn bytes(value: &[u8], out: &mut Vec<u8>) {
    length(value.len(), out);
    out.extend_from_slice(value);
}

/// Writes a `string`.
#[inline]
pub fn string(value: &str, out: &mut Vec<u8>) {
    bytes(value.as_bytes(), out);
}

/// Writes the index of an enum symbol or a union branch.
#[inline]
pub fn index(value: usize, out: &mut Vec<u8>) {
    length(value, out);
}

/// Writes a union of `null` (branch 0) and one other type.
#[inline]
pub fn option<T>(value: Option<&T>, out: &mut Vec<u8>, write: impl FnOnce(&T, &mut Vec<u8>)) {
    match value {
        None => index(0, out),
        Some(value) => {
            index(1, out);
            write(value, out);
        }
    }
}

/// Writes a union of one type and `null` (branch 1).
#[inline]
pub fn option_null_last<T>(value: Option<&T>, out: &mut Vec<u8>, write: impl FnOnce(&T, &mut Vec<u8>)) {
    match value {
        None => index(1, out),
        Some(value) => {
            index(0, out);
            write(value, out);
        }
    }
}

/// Writes an `array` as one block.
#[inline]
pub fn array<T>(items: &[T], out: &mut Vec<u8>, mut write: impl FnMut(&T, &mut Vec<u8>)) {
    if !items.is_empty() {
        length(items.len(), out);
        for item in items {
            write(item, out);
        }
    }
    index(0, out);
}

/// Writes a `map` as one block, in key order.
#[inline]
pub fn map<T>(entries: &BTreeMap<String, T>, out: &mut Vec<u8>, mut write: impl FnMut(&T, &mut Vec<u8>)) {
    if !entries.is_empty() {
        length(entries.len(), out);
        for (key, value) in entries {
            string(key, out);
            write(value, out);
        }
    }
    index(0, out);
}

#[inline]
fn length(length: usize, out: &mut Vec<u8>) {
    // Nothing in memory is longer than `isize::MAX`.
    long(i64::try_from(length).unwrap_or(i64::MAX), out);
}
