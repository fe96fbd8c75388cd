# An axum application with its own `main`, which produces through a generated client: see services/web.
topology: storefront
version: 2

runtime: { path: ../.. }        # uses this repository's runtime; by default, the runtime is vendored into generated/

environments:
  local: { cluster: { provider: embedded, brokers: 1 } }

topics:
  reviews: { doc: "Reviews, keyed by product.", key: string, value: string, partitions: 3, replication_factor: 1 }

producers:
  web: { doc: Accepts reviews over HTTP., topics: [reviews] }

consumers:
  moderation: { external: true, topics: [reviews] }
