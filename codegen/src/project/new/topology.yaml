# yaml-language-server: $schema=topology.schema.json
# {{name}}: `checkout` produces orders, `revenue` turns paid orders into payments, and `billing` consumes payments.
# Run `topology up` to start the system. Run `topology explain CODE` for details on a lint error or warning.
topology: {{name}}
version: 2

environments: # the clusters to run on; the first is the default
  local: { cluster: { provider: embedded, brokers: 3 } } # built into `topology`, needs no Java or Docker; for development only
  kafka: { cluster: { provider: kafka, version: "4.3.1", brokers: 3 } } # Apache Kafka on this machine: `topology up --env kafka`
  # prod:
  #   cluster:
  #     provider: external
  #     bootstrap_servers: "${KAFKA_BROKERS}"
  #     security: { protocol: sasl_ssl, mechanism: scram-sha-512, username: "${KAFKA_USER}", password: "${KAFKA_PASSWORD}" }
  #   registry: { url: "https://registry.example.com", username: "${REGISTRY_USER}", password: "${REGISTRY_PASSWORD}" }
  #   topics: { orders: { partitions: 24, retention: 30d } } # overrides; the same build runs in every environment
  #   services: { billing: { instances: 3 } }

defaults: # apply to every topic unless the topic overrides them
  topics: { partitions: 6, replication_factor: 3, config: { min.insync.replicas: 2 } }

policies: # rules that `topology lint` enforces, also in the files of teams: `include: [teams/*/team.yaml]`
  team-boundaries:
    reason: An included file may change, write to and grant access to only what it declares.
    boundaries: true

schemas:
  order: { file: schemas/order.avsc, compatibility: backward }
  payment: { file: schemas/payment.avsc, compatibility: backward }

topics:
  orders:
    doc: Every order, keyed by its id.
    key: string
    value: order
    retention: 7d
    owner: checkout
  payments:
    doc: Payments, keyed by order id.
    key: string
    value: payment
    retention: 30d
    owner: revenue

{{services}}
