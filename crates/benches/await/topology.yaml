# The producer of `cargo xtask bench languages await`.
topology: bench
version: 1

allow: { topic::no-consumer: only the producer is measured }

environments:
  local: { cluster: { provider: embedded, brokers: 1 } }

defaults:
  topics: { replication_factor: 1, retention: forever }

schemas:
  order: { file: order.avsc, compatibility: backward }

topics:
  small: { key: string, value: order, partitions: 6 }
  medium: { key: string, value: order, partitions: 12 }
  large: { key: string, value: order, partitions: 48 }

producers:
  web: { language: python, topics: [small, medium, large] }
