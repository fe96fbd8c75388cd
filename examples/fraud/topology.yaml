# Fraud detection in Python: two teams, a platform policy, and no Rust.
# It needs `python3` with `pip install confluent-kafka`. Run `topology up` to start it.
topology: fraud
version: 1
include: [teams/*/team.yaml, policies.yaml]

environments:
  local: { cluster: { provider: embedded, brokers: 3 } }
  prod:
    cluster:
      provider: external
      bootstrap_servers: "${KAFKA_BROKERS}"
      security: { protocol: sasl_ssl, mechanism: scram-sha-512, username: "${KAFKA_USER}", password: "${KAFKA_PASSWORD}" }
    topics:
      payments: { partitions: 48, retention: 30d }
      verdicts: { partitions: 48 }
    services:
      scorer: { instances: 6 }

defaults:
  topics: { partitions: 6, replication_factor: 3, retention: 7d, config: { min.insync.replicas: 2 } }

access: {}
