# The services of `cargo xtask bench languages`. Each program also has the same work on a hand-written client.
topology: bench
version: 1

allow: { topic::no-consumer: only the benchmark's services are measured }

environments:
  local: { cluster: { provider: embedded, brokers: 1 } }

defaults:
  topics: { partitions: 6, replication_factor: 1, retention: forever }

schemas:
  order: { file: order.avsc, compatibility: backward }

topics:
  orders: { key: string, value: order }
  totals: { key: string, value: order }

producers:
  python-produce: { language: python, topics: [orders] }
  java-produce: { language: java, topics: [orders] }

consumers:
  python-consume: { language: python, topics: [orders] }
  java-consume: { language: java, topics: [orders] }
  python-process: { language: python, topics: [orders], produces: [totals] }
  java-process: { language: java, topics: [orders], produces: [totals] }
