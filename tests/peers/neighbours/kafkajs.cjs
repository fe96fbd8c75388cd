// An application on KafkaJS with its defaults. Its role is `produce` or `consume`.
const { setTimeout } = require("node:timers/promises");
const { Kafka } = require("kafkajs");

const kafka = new Kafka({ brokers: process.env.TOPOLOGY_BOOTSTRAP_SERVERS.split(",") });

async function produce() {
  const producer = kafka.producer();
  await producer.connect();
  for (let id = 1; ; id++) {
    const value = JSON.stringify({ id, note: "n".repeat(500) });
    await producer.send({ topic: "orders", messages: [{ key: `key-${id % 40}`, value }] });
    console.log(`sent ${id}`);
    await setTimeout(20);
  }
}

async function consume() {
  const consumer = kafka.consumer({ groupId: "ledger" });
  await consumer.connect();
  await consumer.subscribe({ topics: ["invoices"], fromBeginning: true });
  await consumer.run({
    eachMessage: async ({ partition, message }) => {
      console.log(`read ${JSON.parse(message.value).id} ${message.key} ${partition}`);
    },
  });
}

process.argv[2] === "produce" ? produce() : consume();
