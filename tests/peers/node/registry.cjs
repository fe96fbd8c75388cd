// Runs Node's registry clients against a registry and a cluster. Every test case prints a line.

const { start } = require("./harness.cjs");
const confluent = require("./confluent.cjs");
const kafkaJs = require("./kafkajs.cjs");

async function run() {
  const confluentTopics = ["node-orders", "node-clicks", "node-customers"];
  await start([...confluentTopics, "kafkajs-avro", "kafkajs-protobuf", "kafkajs-json"]);
  await confluent();
  await kafkaJs();
}

run().then(
  () => process.exit(0),
  (error) => {
    console.error(error);
    process.exit(1);
  },
);
