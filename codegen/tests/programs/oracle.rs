//! Compares the generated codecs with `apache-avro`.
//!
//! For every record type, `apache-avro` encodes random values. The generated code decodes and re-encodes them, and
//! `apache-avro` must decode the original value from the result, so each side reads what the other writes. Each value
//! must also round-trip through JSON, and work as a `HashSet` key.

mod roots;

use std::collections::{HashMap, HashSet};
use std::fmt::Debug;
use std::hash::Hash;

use apache_avro::rabin::Rabin;
use apache_avro::schema::{
    DecimalSchema, FixedSchema, InnerDecimalSchema, Name, Names, RecordSchema, Schema, UuidSchema,
};
use apache_avro::types::Value;
use serde::Serialize;
use serde::de::DeserializeOwned;
use topology_codec::{Cursor, Decode, Record, Viewable, from_bytes, to_bytes, view};

const ROUNDS: u64 = 300;

fn main() {
    roots::check_all();
    manual_checks();
    former_names_still_work();
}

/// User code that uses the former names of unions in collections must still compile.
fn former_names_still_work() {
    use awkward_events::{UnionsInArray, UnionsInArrayView};
    fn length(item: &awkward_events::unions::UnionsInArray) -> usize {
        use awkward_events::UnionsInArray::*;
        match item {
            String(text) => text.len(),
            Four(bytes) => bytes.0.len(),
        }
    }
    let item: awkward_events::UnionsInArrayItem = UnionsInArray::String("tea".to_owned());
    assert_eq!((length(&item), UnionsInArray::from(UnionsInArrayView::String("tea"))), (3, item));
}

/// Exchanges values of one record with `apache-avro`.
pub fn check<T>()
where
    T: Record + Viewable + Serialize + DeserializeOwned + Debug + Eq + Hash,
{
    let schema = Schema::parse_str(T::SCHEMA).unwrap_or_else(|error| panic!("{}: {error}", T::NAME));
    // The oracle's canonical form of a logical type is `{"type":"int"}`; the specification and Java say `"int"`.
    if !T::SCHEMA.contains("logicalType") {
        let fingerprint = schema.fingerprint::<Rabin>().bytes;
        assert_eq!(fingerprint, T::FINGERPRINT.to_le_bytes(), "fingerprint of {}", T::NAME);
    }
    let mut names = Names::new();
    collect_names(&schema, &mut names);
    let writer = apache_avro::writer::datum::GenericDatumWriter::builder(&schema).build().expect("a writer");
    let reader = apache_avro::reader::datum::GenericDatumReader::builder(&schema).build().expect("a reader");
    let mut reused: Option<T> = None;
    for seed in 0..ROUNDS {
        let mut random = Random { rng: fastrand::Rng::with_seed(seed), names: &names, size: 40 };
        let original = random.value(&schema);
        let bytes = writer.write_value_to_vec(original.clone()).unwrap_or_else(|error| panic!("{}: {error}", T::NAME));
        let ours: T = from_bytes(&bytes).unwrap_or_else(|error| panic!("{}: {error} in {bytes:?}", T::NAME));
        let back = to_bytes(&ours);
        assert_eq!(through_view::<T>(&bytes).as_ref(), Some(&back), "the view of {} with seed {seed}", T::NAME);
        let read = reader.read_value(&mut &back[..]).unwrap_or_else(|error| panic!("{}: {error}", T::NAME));
        assert_eq!(read, original, "{} with seed {seed}", T::NAME);
        let reused = reused.get_or_insert_with(|| from_bytes(&bytes).expect("it was just decoded"));
        survives_corruption::<T>(&bytes, reused, &mut random);
        let json = serde_json::to_string(&ours).unwrap_or_else(|error| panic!("{}: {error}", T::NAME));
        let back: T = serde_json::from_str(&json).unwrap_or_else(|error| panic!("{}: {error} in {json}", T::NAME));
        assert_eq!(back, ours, "{json}");
        assert!(HashSet::from([ours]).contains(&back), "{json}");
    }
    println!("{}: {ROUNDS} values exchanged", T::NAME);
}

/// Corrupt bytes must give an error or another value, never a panic, and the view must agree with the owned value. So must
/// `reused`, which holds the result of earlier calls, and its errors.
fn survives_corruption<T: Record + Viewable>(bytes: &[u8], reused: &mut T, random: &mut Random<'_>) {
    let mut survives = |bytes: &[u8]| {
        let again = reused.read_into(0, bytes).map(|()| to_bytes(&*reused));
        assert_eq!(
            format!("{again:?}"),
            format!("{:?}", T::read(0, bytes).map(|value| to_bytes(&value))),
            "{}",
            T::NAME
        );
        let ours = from_bytes::<T>(bytes).ok().map(|value| to_bytes(&value));
        assert_eq!(through_view::<T>(bytes), ours, "{} in {bytes:?}", T::NAME);
    };
    survives(bytes);
    for end in 0..bytes.len().min(64) {
        survives(&bytes[..end]);
    }
    for _ in 0..8 {
        let mut damaged = bytes.to_vec();
        if !damaged.is_empty() {
            let at = random.below(damaged.len() as u64) as usize;
            damaged[at] = random.rng.u8(..);
        }
        survives(&damaged);
    }
}

/// Decodes the bytes as a view, reads all its fields, and encodes the owned value again.
fn through_view<T: Record + Viewable>(bytes: &[u8]) -> Option<Vec<u8>> {
    let view = view::<T>(bytes).ok()?;
    assert!(!format!("{view:?}").is_empty());
    Some(to_bytes::<T>(&view.into()))
}

fn collect_names(schema: &Schema, names: &mut Names) {
    if let Some(name) = schema.name() {
        if matches!(schema, Schema::Ref { .. }) || names.insert(name.clone(), schema.clone()).is_some() {
            return;
        }
    }
    match schema {
        Schema::Record(record) => record.fields.iter().for_each(|field| collect_names(&field.schema, names)),
        Schema::Array(array) => collect_names(&array.items, names),
        Schema::Map(map) => collect_names(&map.types, names),
        Schema::Union(union) => union.variants().iter().for_each(|variant| collect_names(variant, names)),
        _ => {}
    }
}

/// A small deterministic generator of values.
struct Random<'a> {
    rng: fastrand::Rng,
    names: &'a HashMap<Name, Schema>,
    /// The remaining budget for collections and unions. Once it is spent they stay minimal, so that recursion ends.
    size: u32,
}

impl Random<'_> {
    fn below(&mut self, count: u64) -> u64 {
        self.rng.u64(..count)
    }

    fn take(&mut self) -> bool {
        let has = self.size > 0;
        self.size = self.size.saturating_sub(1);
        has
    }

    /// A number of random bit length.
    fn long(&mut self) -> i64 {
        let bits = self.below(64);
        self.rng.i64(..) >> bits
    }

    fn text(&mut self) -> String {
        const CHARS: [char; 8] = ['a', 'Z', '"', '\\', '\0', 'é', '中', '🦀'];
        let length = self.below(12);
        (0..length).map(|_| CHARS[self.below(8) as usize]).collect()
    }

    fn bytes(&mut self, length: usize) -> Vec<u8> {
        (0..length).map(|_| self.rng.u8(..)).collect()
    }

    fn decimal(&mut self, schema: &DecimalSchema) -> Value {
        // The oracle preserves the number of bytes, so the input must have the minimal length that our encoder writes.
        let bytes = match &schema.inner {
            InnerDecimalSchema::Fixed(fixed) => {
                let mut bytes = self.bytes(fixed.size);
                let significant = bytes.len().min(15);
                let padding = bytes.len() - significant;
                let sign = if bytes[padding] >= 0x80 { 0xff } else { 0 };
                bytes[..padding].fill(sign);
                bytes
            }
            InnerDecimalSchema::Bytes => {
                let number = self.long();
                let bytes = number.to_be_bytes();
                let keep = (0..8).find(|start| {
                    let rest = &bytes[*start..];
                    rest.len() == 1 || !matches!((rest[0], rest[1]), (0, 0..0x80) | (0xff, 0x80..))
                });
                bytes[keep.unwrap_or(7)..].to_vec()
            }
        };
        Value::Decimal(bytes.into())
    }

    fn value(&mut self, schema: &Schema) -> Value {
        match schema {
            Schema::Null => Value::Null,
            Schema::Boolean => Value::Boolean(self.below(2) == 1),
            Schema::Int => Value::Int(self.long() as i32),
            Schema::Long => Value::Long(self.long()),
            Schema::Float => Value::Float(self.long() as f32 / 3.0),
            Schema::Double => Value::Double(self.long() as f64 / 3.0),
            Schema::Bytes => {
                let length = self.below(9) as usize;
                Value::Bytes(self.bytes(length))
            }
            Schema::String => Value::String(self.text()),
            Schema::Array(array) => {
                let count = if self.take() { self.below(4) } else { 0 };
                Value::Array((0..count).map(|_| self.value(&array.items)).collect())
            }
            Schema::Map(map) => {
                let count = if self.take() { self.below(4) } else { 0 };
                Value::Map((0..count).map(|_| (self.text(), self.value(&map.types))).collect())
            }
            Schema::Union(union) => {
                let variants = union.variants();
                let ends = |variant: &Schema| !matches!(variant, Schema::Record(_) | Schema::Ref { .. });
                let position = match variants.iter().position(ends) {
                    Some(end) if !self.take() => end,
                    _ => self.below(variants.len() as u64) as usize,
                };
                Value::Union(position as u32, Box::new(self.value(&variants[position])))
            }
            Schema::Record(record) => self.record(record),
            Schema::Enum(symbols) => {
                let position = self.below(symbols.symbols.len() as u64) as usize;
                Value::Enum(position as u32, symbols.symbols[position].clone())
            }
            Schema::Fixed(FixedSchema { size, .. }) => Value::Fixed(*size, self.bytes(*size)),
            Schema::Ref { name } => {
                let schema = self.names[name].clone();
                self.value(&schema)
            }
            Schema::Decimal(decimal) => self.decimal(decimal),
            Schema::Uuid(UuidSchema::String | UuidSchema::Bytes | UuidSchema::Fixed(_)) => {
                let bytes = self.bytes(16).try_into().expect("16 bytes");
                Value::Uuid(apache_avro::Uuid::from_bytes(bytes))
            }
            Schema::Date => Value::Date(self.long() as i32),
            Schema::TimeMillis => Value::TimeMillis(self.below(86_400_000) as i32),
            Schema::TimeMicros => Value::TimeMicros(self.below(86_400_000_000) as i64),
            Schema::TimestampMillis => Value::TimestampMillis(self.long()),
            Schema::TimestampMicros => Value::TimestampMicros(self.long()),
            Schema::TimestampNanos => Value::TimestampNanos(self.long()),
            Schema::LocalTimestampMillis => Value::LocalTimestampMillis(self.long()),
            Schema::LocalTimestampMicros => Value::LocalTimestampMicros(self.long()),
            Schema::LocalTimestampNanos => Value::LocalTimestampNanos(self.long()),
            Schema::Duration(_) => {
                let bytes: [u8; 12] = self.bytes(12).try_into().expect("12 bytes");
                Value::Duration(bytes.into())
            }
            other => panic!("no random value for {other:?}"),
        }
    }

    fn record(&mut self, record: &RecordSchema) -> Value {
        Value::Record(record.fields.iter().map(|field| (field.name.clone(), self.value(&field.schema))).collect())
    }
}

/// Checks the behaviour that the oracle cannot verify.
fn manual_checks() {
    use awkward_events::defaults::{Defaults, Inner, State};
    let defaults = Defaults::default();
    assert_eq!(serde_json::from_str::<Defaults>("{}").expect("every field has a default"), defaults);
    assert_eq!(Defaults::new(), defaults);
    assert_eq!(Inner::new(7), defaults.inner);
    assert_eq!(defaults.quotes, "a\"b\\c\"#\n\u{0}\u{202e} é {}");
    assert_eq!((defaults.int, defaults.long), (i32::MIN, i64::MIN));
    assert_eq!((defaults.float, defaults.double, defaults.whole), (-1.5e-7, 3.14159265, 1e300));
    assert_eq!(defaults.bytes, [0, 255]);
    assert_eq!(defaults.some.as_deref(), Some("some"));
    assert_eq!(defaults.later_branch, Some("text".to_owned().into()));
    assert_eq!(defaults.state, State::Off);
    assert_eq!(defaults.inner, Inner { a: 7, b: "from the field".to_owned() });
    assert_eq!(defaults.price.to_string(), "-2.56");
    assert_eq!(defaults.id.to_string(), "123e4567-e89b-12d3-a456-426614174000");
    assert_eq!("OFF".parse(), Ok(State::Off));
    assert_eq!(format!("{:>5}", State::On), "   ON");
    assert!("off".parse::<State>().is_err());
    stops_at_depth();
}

/// A list of a million nodes must give an error, not a stack overflow, on a thread with the default stack size.
fn stops_at_depth() {
    let deep: Vec<u8> = [0x02, 0x02].repeat(1_000_000);
    let wide: Vec<u8> = [[0; 300].as_slice(), &[0x02]].concat().repeat(1_000);
    let thread = std::thread::spawn(move || {
        let error = awkward_events::recursion::List::decode(&mut Cursor::new(&deep)).expect_err("too deep");
        assert!(error.to_string().starts_with("records are nested more than 128 deep"), "{error}");
        let error = awkward_events::wide::Wide::decode(&mut Cursor::new(&wide)).expect_err("too deep");
        assert!(error.to_string().starts_with("records are nested more than"), "{error}");
    });
    thread.join().expect("no panic");
}
