# Fraud detection with a service in each language, two teams and a platform policy: `checkout` (Java) takes payments, `scorer`
# (Python) decides on them, and `ledger` (Rust) books them. `docs/guides/other-languages.md` builds the same services step by step.
# It needs Python 3.15, JDK 25 and Maven. Run `topology up` to start it.
topology: fraud
version: 2
include: [teams/*/team.yaml, policies.yaml]

runtime: { path: ../.. }        # uses this repository's runtime; by default, the runtime is vendored into generated/

environments:
  local: { cluster: { provider: embedded, brokers: 3 } }

defaults:
  topics: { partitions: 6, replication_factor: 3, retention: 7d, config: { min.insync.replicas: 2 } }
