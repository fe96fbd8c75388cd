// Test cases for KafkaJS and its registry client: references and round trips, in all three formats.

const kafkajs = require("@kafkajs/confluent-schema-registry");

const { id, note, received, record, refusal, send, url, user } = require("./harness.cjs");

const { AVRO, JSON: JSON_TYPE, PROTOBUF } = kafkajs.SchemaType;

// A client with an empty cache, as another process would have.
function freshClient() {
  const [username, password] = (user ?? "").split(":");
  return new kafkajs.SchemaRegistry({ host: url, auth: user && { username, password } });
}

// Registers a schema and its reference, sends a value, and reads it with a fresh client.
async function roundTrip(name, schema, value, inner) {
  const registry = freshClient();
  let references;
  if (inner) {
    await registry.register({ type: schema.type, schema: inner.schema }, { subject: `${name}-inner` });
    references = [{ name: inner.name, subject: `${name}-inner`, version: 1 }];
  }
  const { id } = await registry.register({ ...schema, references }, { subject: `${name}-value` });
  await send(name, await registry.encode(id, value));
  const [message] = await received(name, 1);
  console.log(`${name}:`, JSON.stringify(await freshClient().decode(message.value)));
  return { registry, id };
}

module.exports = async () => {
  const status = { name: "shop.Status", schema: JSON.stringify({ type: "enum", name: "shop.Status", symbols: ["NEW"] }) };
  const order = record("Order", id, { name: "status", type: "shop.Status" });
  const { registry, id: orderId } = await roundTrip(
    "kafkajs-avro",
    { type: AVRO, schema: order },
    { id: "b", status: "NEW" },
    status,
  );
  console.log("the latest is found:", (await registry.getLatestSchemaId("kafkajs-avro-value")) === orderId);
  console.log("a version is found:", (await registry.getRegistryId("kafkajs-avro-value", 1)) === orderId);

  const unit = { name: "kafkajs/unit.proto", schema: 'syntax = "proto3"; package shop; message Unit { string name = 1; }' };
  const customer =
    'syntax = "proto3"; package shop; import "kafkajs/unit.proto"; message Customer { string id = 1; Unit unit = 2; }';
  await roundTrip("kafkajs-protobuf", { type: PROTOBUF, schema: customer }, { id: "c", unit: { name: "EUR" } }, unit);

  const code = { $id: "http://shop/code", type: "string" };
  const click = { type: "object", properties: { id: { type: "string" }, code: { $ref: "http://shop/code" } } };
  const inner = { name: "http://shop/code", schema: JSON.stringify(code) };
  await roundTrip("kafkajs-json", { type: JSON_TYPE, schema: JSON.stringify(click) }, { id: "d", code: "x" }, inner);

  const plain = { type: AVRO, schema: record("Plain", id) };
  await freshClient().register(plain, { subject: "kafkajs-plain" });
  await freshClient().register({ ...plain, schema: record("Plain", id, note) }, { subject: "kafkajs-plain" });
  const broken = { ...plain, schema: record("Plain", id, { name: "n", type: "int" }) };
  console.log("a broken contract:", await refusal(() => freshClient().register(broken, { subject: "kafkajs-plain" })));
};
