topology: shop
version: 1
environments:
  one:
    cluster: { provider: external, bootstrap_servers: "${SERVERS}" }
    registry: { url: "${REGISTRY}" }
    connect: { url: "http://connect.invalid" }
defaults: { topics: { partitions: 1, replication_factor: 1, retention: forever } }
schemas: { order: order.avsc }
topics:
  orders: { key: string, value: order }
  ledger: { value: string, protected: true }
  notes:  { value: string, config: { max.message.bytes: 2000000 } }
  rates:  { value: string, external: true }
producers: { checkout: { topics: [orders, ledger, notes] } }
consumers: { billing: { topics: [orders, ledger, rates] } }
connectors: { copy: { class: Copy, reads: [notes], config: { password: "${SECRET}" } } }
access:
  quotas: [{ user: analytics, consumer_byte_rate: 10MiB }]
