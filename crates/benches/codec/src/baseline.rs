//! The baseline: the same operations with `apache-avro`, on a struct that derives Serde's traits.

use apache_avro::reader::datum::GenericDatumReader;
use apache_avro::writer::datum::GenericDatumWriter;
use apache_avro::{Decimal, Schema, from_value, to_value};
use codec::Record;
use serde::{Deserialize, Serialize};

/// The order type as a user of `apache-avro` would declare it.
#[derive(Serialize, Deserialize)]
pub(crate) struct Order {
    id: String,
    customer: String,
    region: Region,
    status: Status,
    amount: Decimal,
    lines: Vec<Line>,
    note: Option<String>,
    created_at: i64,
}

#[derive(Serialize, Deserialize)]
struct Line {
    sku: String,
    quantity: i32,
    price: Decimal,
}

#[derive(Serialize, Deserialize)]
#[serde(rename_all = "UPPERCASE")]
enum Region {
    Eu,
    Us,
    Apac,
}

#[derive(Serialize, Deserialize)]
#[serde(rename_all = "UPPERCASE")]
enum Status {
    New,
    Paid,
    Cancelled,
}

/// A reader and a writer that `apache-avro` has prepared for the order schema.
pub(crate) struct Baseline {
    reader: GenericDatumReader<'static>,
    writer: GenericDatumWriter<'static>,
}

impl Baseline {
    /// Parses the schema and leaks it, because a service would also keep it for the life of the process.
    pub(crate) fn new() -> Self {
        let schema = Schema::parse_str(shop_events::Order::SCHEMA).expect("the generated schema is valid");
        let schema: &'static Schema = Box::leak(Box::new(schema));
        Self {
            reader: GenericDatumReader::builder(schema).build().expect("the schema resolves"),
            writer: GenericDatumWriter::builder(schema).build().expect("the schema resolves"),
        }
    }

    /// Decodes through the `Value` API.
    pub(crate) fn decode_value(&self, mut bytes: &[u8]) -> Order {
        let value = self.reader.read_value(&mut bytes).expect("the bytes are an order");
        from_value(&value).expect("the value is an order")
    }

    /// Decodes directly into the struct.
    pub(crate) fn decode_serde(&self, mut bytes: &[u8]) -> Order {
        self.reader.read_deser(&mut bytes).expect("the bytes are an order")
    }

    /// Encodes through the `Value` API.
    pub(crate) fn encode_value(&self, order: &Order, out: &mut Vec<u8>) {
        let value = to_value(order).expect("the order is a value");
        self.writer.write_value(out, value).expect("writing to a Vec cannot fail");
    }

    /// Encodes directly from the struct.
    pub(crate) fn encode_serde(&self, order: &Order, out: &mut Vec<u8>) {
        self.writer.write_ser(out, order).expect("writing to a Vec cannot fail");
    }
}
