//! Generates well-formed request bodies from plausible values and boundary values, deterministically for each seed.

use crate::api::data::tests::world::{NAME, TOPIC, batch};
use crate::protocol::shape::{Length, SHAPES, Shape};

/// The random choices for request bodies.
#[derive(Clone, Debug)]
pub(crate) struct Rng(fastrand::Rng);

impl Rng {
    pub(crate) fn new(seed: u64) -> Self {
        Self(fastrand::Rng::with_seed(seed))
    }

    /// Returns a number in `0..below`.
    pub(crate) fn below(&mut self, below: usize) -> usize {
        self.0.usize(..below.max(1))
    }

    fn pick<T: Copy>(&mut self, from: &[T]) -> T {
        from[self.below(from.len())]
    }
}

/// Generates a body for one version of an API.
pub(crate) fn body(key: i16, version: i16, rng: &mut Rng) -> Vec<u8> {
    let fits = |(from, to, _): &&crate::protocol::shape::Versions| (*from..=*to).contains(&version);
    let (_, _, shape) = SHAPES[&key].iter().find(fits).unwrap();
    let mut out = Vec::new();
    write(shape, rng, &mut out);
    out
}

fn write(shape: &Shape, rng: &mut Rng, out: &mut Vec<u8>) {
    match shape {
        Shape::Fixed(16) => {
            let uuid = if rng.below(2) == 0 { TOPIC } else { uuid::Uuid::from_u128(rng.below(3) as u128) };
            out.extend_from_slice(uuid.as_bytes());
        }
        Shape::Fixed(size) => {
            let value: i64 = rng.pick(&[-1, -1, 0, 0, 0, 1, 1, 2, 3, 5, -2, 1000, 60_000, i64::MAX, i64::MIN, 0x7f]);
            out.extend_from_slice(&value.to_be_bytes()[8 - size..]);
        }
        Shape::Bytes { length, nullable } => {
            if *nullable && rng.below(4) == 0 {
                return size(*length, None, out);
            }
            let bytes = if *length == Length::Int || rng.below(12) == 0 { blob(rng) } else { name(rng) };
            size(*length, Some(bytes.len()), out);
            out.extend_from_slice(&bytes);
        }
        Shape::Array { length, nullable, element } => {
            if *nullable && rng.below(4) == 0 {
                return size(*length, None, out);
            }
            let count = rng.pick(&[0, 1, 1, 1, 2, 3]);
            size(*length, Some(count), out);
            (0..count).for_each(|_| write(element, rng, out));
        }
        Shape::Struct(fields) => fields.iter().for_each(|field| write(field, rng, out)),
        Shape::NullableStruct(fields) => {
            if rng.below(2) == 0 {
                out.push(0xff);
            } else {
                out.push(1);
                for field in fields {
                    write(field, rng, out);
                }
            }
        }
        Shape::Newer { shape, .. } => write(shape, rng, out),
        Shape::Absent => {}
        Shape::Tags(known) => {
            let Some((tag, shape)) = known.first().filter(|_| rng.below(3) == 0) else { return out.push(0) };
            let mut field = Vec::new();
            write(shape, rng, &mut field);
            out.extend_from_slice(&[1, u8::try_from(*tag).unwrap(), u8::try_from(field.len()).unwrap_or(0)]);
            out.extend_from_slice(&field);
        }
    }
}

fn size(length: Length, size: Option<usize>, out: &mut Vec<u8>) {
    let size = size.map_or(-1, |size| i32::try_from(size).unwrap());
    match length {
        Length::Short => out.extend_from_slice(&i16::try_from(size).unwrap().to_be_bytes()),
        Length::Int => out.extend_from_slice(&size.to_be_bytes()),
        Length::Compact => {
            let mut rest = u32::try_from(size + 1).unwrap();
            while rest >= 0x80 {
                out.push(u8::try_from(rest & 0x7f).unwrap() | 0x80);
                rest >>= 7;
            }
            out.push(u8::try_from(rest).unwrap());
        }
    }
}

fn name(rng: &mut Rng) -> Vec<u8> {
    const NAMES: [&str; 20] = [
        NAME,
        NAME,
        NAME,
        "",
        "group",
        "member",
        "consumer",
        "range",
        "uniform",
        "1",
        "2",
        "__consumer_offsets",
        "*",
        "User:alice",
        "127.0.0.1",
        "cleanup.policy",
        "retention.ms",
        "a b",
        "user",
        "client-id",
    ];
    rng.pick(&NAMES).as_bytes().to_vec()
}

fn blob(rng: &mut Rng) -> Vec<u8> {
    match rng.below(4) {
        0 => Vec::new(),
        1 => (0..rng.below(40)).map(|_| u8::try_from(rng.below(256)).unwrap()).collect(),
        2 => {
            let mut bytes = batch(1_700_000_000_000, &["a", "b"]);
            let at = rng.below(bytes.len());
            bytes[at] = u8::try_from(rng.below(256)).unwrap();
            bytes
        }
        _ => batch(1_700_000_000_000, &["a"]),
    }
}
