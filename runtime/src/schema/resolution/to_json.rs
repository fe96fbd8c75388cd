//! Converts Avro records to JSON according to their schema.
//!
//! The JSON matches the output of `topology topic tail`. That command uses the compiler's schema crate, which services
//! do not link; `streams::queries` tests both on the same records.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD as BASE64;
use serde_json::Value;
use topology_codec::{
    Cursor, Date, Decimal, Decode as _, DecodeError, Duration, LocalTimestampMicros, LocalTimestampMillis,
    LocalTimestampNanos, TimeMicros, TimeMillis, TimestampMicros, TimestampMillis, TimestampNanos, Uuid,
};

use super::ResolutionError;
use super::schema::{Arena, Node, NodeId, Primitive};

/// Converts the records of one schema to and from JSON.
#[derive(Debug)]
pub(crate) struct JsonCodec {
    pub(super) arena: Arena,
    pub(super) root: NodeId,
}

impl JsonCodec {
    /// Creates a codec for a schema that defines every type it uses.
    pub(crate) fn of(schema: &str) -> Result<Self, ResolutionError> {
        let mut arena = Arena::default();
        let root = arena.parse("own", &[], schema)?;
        Ok(Self { arena, root })
    }

    /// Decodes a record as JSON.
    pub(crate) fn json(&self, bytes: &[u8]) -> Result<String, DecodeError> {
        let mut cursor = Cursor::new(bytes);
        let json = self.node(self.root, &mut cursor)?;
        cursor.finish().map(|()| json)
    }

    /// Returns a string rather than a JSON value, so that fields stay in schema order.
    fn node(&self, id: NodeId, cursor: &mut Cursor<'_>) -> Result<String, DecodeError> {
        Ok(match self.arena.node(id) {
            Node::Primitive { primitive, logical } => leaf(*primitive, logical.as_deref(), cursor)?.to_string(),
            Node::Fixed { size, logical, .. } => {
                let bytes = (0..*size).map(|_| cursor.fixed().map(|[byte]| byte)).collect::<Result<Vec<u8>, _>>()?;
                fixed(logical.as_deref(), &bytes).to_string()
            }
            Node::Enum { symbols, .. } => text(&symbols[cursor.symbol("enum", symbols.len())?]),
            Node::Array(items) => format!("[{}]", cursor.array(|cursor| self.node(*items, cursor))?.join(",")),
            Node::Map(values) => {
                let entries = cursor.map(|cursor| self.node(*values, cursor))?;
                object(entries.iter().map(|(key, value)| (key.as_str(), value)))
            }
            Node::Union(branches) => self.union(branches, cursor)?,
            Node::Record { fields, .. } => cursor.nested(|cursor| {
                let values = fields.iter().map(|field| self.node(field.node, cursor));
                let values = values.collect::<Result<Vec<_>, _>>()?;
                Ok(object(fields.iter().map(|field| field.name.as_str()).zip(&values)))
            })?,
            Node::Pending => "null".to_owned(),
        })
    }

    fn union(&self, branches: &[NodeId], cursor: &mut Cursor<'_>) -> Result<String, DecodeError> {
        let branch = branches[cursor.branch("union", branches.len())?];
        let value = self.node(branch, cursor)?;
        let is_optional = branches.len() == 2 && branches.iter().any(|branch| self.is_null(*branch));
        Ok(if is_optional || self.is_null(branch) { value } else { object([(self.name(branch), &value)]) })
    }

    pub(super) fn is_null(&self, id: NodeId) -> bool {
        matches!(self.arena.node(id), Node::Primitive { primitive: Primitive::Null, .. })
    }

    /// The name of a union branch in Avro's JSON encoding.
    pub(super) fn name(&self, id: NodeId) -> &str {
        match self.arena.node(id) {
            Node::Primitive { primitive, .. } => primitive.name(),
            Node::Fixed { name, .. } | Node::Enum { name, .. } | Node::Record { name, .. } => &name.full,
            Node::Array(_) => "array",
            Node::Map(_) => "map",
            Node::Union(_) | Node::Pending => "union",
        }
    }
}

fn text(text: &str) -> String {
    Value::from(text).to_string()
}

/// Builds an object from fields whose values are already JSON.
fn object<'a>(members: impl IntoIterator<Item = (&'a str, &'a String)>) -> String {
    let members = members.into_iter().map(|(name, value)| format!("{}:{value}", text(name)));
    format!("{{{}}}", members.collect::<Vec<_>>().join(","))
}

fn leaf(primitive: Primitive, logical: Option<&str>, cursor: &mut Cursor<'_>) -> Result<Value, DecodeError> {
    Ok(match (primitive, logical) {
        (Primitive::Null, _) => Value::Null,
        (Primitive::Boolean, _) => cursor.boolean()?.into(),
        (Primitive::Int, Some("date")) => Date(cursor.int()?).to_string().into(),
        (Primitive::Int, Some("time-millis")) => TimeMillis(cursor.int()?).to_string().into(),
        (Primitive::Int, _) => cursor.int()?.into(),
        (Primitive::Long, logical) => moment(logical, cursor.long()?),
        // Formatted as a float: as a double, 0.1 would be 0.10000000149011612.
        (Primitive::Float, _) => number(cursor.float()?.to_string().parse().unwrap_or(f64::NAN)),
        (Primitive::Double, _) => number(cursor.double()?),
        (Primitive::Bytes, logical) => decimal(logical, cursor.byte_slice()?),
        (Primitive::String, _) => cursor.string()?.into(),
    })
}

fn moment(logical: Option<&str>, number: i64) -> Value {
    match logical {
        Some("time-micros") => TimeMicros(number).to_string().into(),
        Some("timestamp-millis") => TimestampMillis(number).to_string().into(),
        Some("timestamp-micros") => TimestampMicros(number).to_string().into(),
        Some("timestamp-nanos") => TimestampNanos(number).to_string().into(),
        Some("local-timestamp-millis") => LocalTimestampMillis(number).to_string().into(),
        Some("local-timestamp-micros") => LocalTimestampMicros(number).to_string().into(),
        Some("local-timestamp-nanos") => LocalTimestampNanos(number).to_string().into(),
        _ => number.into(),
    }
}

fn fixed(logical: Option<&str>, bytes: &[u8]) -> Value {
    match (logical, <[u8; 16]>::try_from(bytes)) {
        (Some("uuid"), Ok(uuid)) => Uuid::from_bytes(uuid).to_string().into(),
        (Some("duration"), _) if bytes.len() == 12 => {
            Duration::decode(&mut Cursor::new(bytes)).map_or(Value::Null, |duration| duration.to_string().into())
        }
        (logical, _) => decimal(logical, bytes),
    }
}

/// Bytes, which may be a decimal; one beyond 128 bits stays bytes.
fn decimal(logical: Option<&str>, bytes: &[u8]) -> Value {
    let scale = logical.and_then(|logical| logical.strip_prefix("decimal of scale ")?.parse::<usize>().ok());
    let unscaled = Decimal::<0>::from_be_bytes(bytes).map(Decimal::unscaled);
    let Some((scale, unscaled)) = scale.zip(unscaled) else { return BASE64.encode(bytes).into() };
    let digits = format!("{:0width$}", unscaled.unsigned_abs(), width = scale + 1);
    let (whole, fraction) = digits.split_at(digits.len() - scale);
    let (sign, point) = (if unscaled < 0 { "-" } else { "" }, if scale == 0 { "" } else { "." });
    format!("{sign}{whole}{point}{fraction}").into()
}

/// NaN and infinities are written as strings.
fn number(number: f64) -> Value {
    match number {
        number if number.is_nan() => "NaN".into(),
        f64::INFINITY => "Infinity".into(),
        f64::NEG_INFINITY => "-Infinity".into(),
        number => number.into(),
    }
}
