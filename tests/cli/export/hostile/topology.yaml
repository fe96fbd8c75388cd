# The test adds text to every string: in place of a `§`, or else at one end. It adds text to a key only in place of a `§`.
# A URL gets it in the path, because before that an `@` would make it a login, which exports omit.
# No export has the text of the missing keys: `upcast`, a cluster's `version`, and some of `policies`, `tests`, `allow`, `traffic` and stages.
topology: shop
version: 1
runtime: { path: runtime }
include: team§.yaml
allow: { "topic::single-replica": This is a test. }
delegations:
  - { to: "team*", may: override, topics: [audit], services: [auditor], declared_in: "team*", environments: [plain], doc: For SRE. }
policies:
  rules:
    reason: Reviewers need it.
    severity: warning
    environments: [local]
    topics: { matching: none, name: any, partitions: { min: 1 }, config: { compression.type: { one_of: zstd, not: gzip } } }
    services: { matching: none, name: any, group: books, principal: { matching: any }, image: any, settings: { "title§": Shop } }
    schemas: { matching: none, name: any }
    acls: { matching: none, principal: "User:bi§", host: 10.0.0.7 }
    exemptions:
      - { topic: orders, reason: It is old., until: "2099-03-31" }
      - { service: web, reason: It is old. }
      - { schema: order, reason: It is old. }
      - { principal: "User:bi§", reason: It is old. }
environments:
  strimzi:
    prefix: dev§.
    cluster:
      provider: external
      bootstrap_servers: "shop-kafka-bootstrap.kafka.svc:9093,b§.example.com:9093"
      security: { protocol: sasl_ssl, mechanism: scram-sha-512, username: admin, password: "${PASSWORD§}" }
    registry: { url: "https://registry.example.com/§", username: shop, password: "${REGISTRY}", ca_file: registry-ca.crt }
    connect: { url: "http://shop-connect-api:8083/§", image: example.com/connect, config: { "client.rack§": "a§" } }
    kubernetes:
      volume: { size: 5Gi, class: fast }
      image_pull_secrets: login
      node_selector: { "disk§": ssd }
      tolerations: [{ key: dedicated, value: streams }]
      spread: [zone, { topology_key: host }]
      priority_class: high
    defaults:
      topics: { retention: 9d, config: { "confluent.environment§": text } }
      internal_topics: &retention { dead_letter: { retention: 4d }, retry: { retention: 5d }, repartition: { retention: 30d } }
    services:
      counts:
        internal_topics: *retention
        ports: { api: { port: 3001, allow_from: [gateway] } }
        resources: { limits: { cpu: "2", memory: 2Gi } }
        kubernetes: &kubernetes
          volume: { size: 6Gi, class: slow }
          image_pull_secrets: mirror
          node_selector: { "pool§": streams }
          tolerations: [{ key: spot, value: always }]
          spread: [rack, { topology_key: node }]
          priority_class: low
    settings: { ledger: { greeting: hi, api_key: "${API_KEY}" } }
  oidc:
    cluster:
      provider: external
      bootstrap_servers: ["${BROKER§}:9093", "${REGION}.b§.example.com:9093"]
      security:
        protocol: sasl_ssl
        mechanism: oauthbearer
        token: { endpoint: "https://id.example.com/§", client_id: shop, client_secret: "${SECRET}", scope: kafka, audience: "${AUDIENCE}-§" }
        extensions: { "cluster§": lkc }
        ca_file: ca.crt
        cert_file: /etc/§client.crt
        key_file: client.key
        key_password: "${KEY_PASSWORD}"
    registry:
      url: "https://${HOST}/§"
      token: { command: [print-token, now] }
      headers: { "x-team§": sales }
    topics: { orders: { retention: 8d, config: { "confluent.other§": text }, traffic: { rate: 5/s, size: 1KiB } } }
    services:
      ledger: { settings: { greeting: hi }, principal: "User:books§", image: example.com/books }
      counts: { settings: { limit: many }, resources: { requests: { cpu: 250m, memory: 1Gi } } }
  plain:
    cluster: { provider: external, bootstrap_servers: "b§.example.com:9092" }
    registry: local
    allow: { "topic::single-replica": This is a test. }
  file:
    cluster:
      provider: external
      bootstrap_servers: "b§.example.com:9093"
      security: { protocol: sasl_ssl, mechanism: oauthbearer, token: { file: /run/§token } }
    registry: { url: "https://shop:secret@registry.example.com/§", cert_file: registry.crt, key_file: registry.key, key_password: "${KEY}" }
  msk:
    cluster:
      provider: external
      bootstrap_servers: "b§.example.com:9098"
      security: { protocol: sasl_ssl, mechanism: aws-msk-iam, region: eu-west-1 }
    registry: { url: "https://registry.example.com/§", token: "${TOKEN§}" }
  command:
    cluster:
      provider: external
      bootstrap_servers: "b§.example.com:9093"
      security: { protocol: sasl_ssl, mechanism: oauthbearer, token: { command: [print-token, now] } }
    registry:
      url: "https://registry.example.com/§"
      token: { endpoint: "https://id.example.com/§", client_id: shop, client_secret: "${SECRET}", scope: schemas, audience: registry }
  fixed:
    cluster:
      provider: external
      bootstrap_servers: "b§.example.com:9093"
      security: { protocol: sasl_ssl, mechanism: oauthbearer, token: "${TOKEN§}" }
    registry: { url: "https://registry.example.com/§", token: { file: registry.jwt } }
  local: { cluster: { provider: embedded, brokers: 1 } }
defaults:
  topics: { replication_factor: 1, partitions: 2, retention: 7d, config: { "confluent.default§": text } }
  internal_topics: *retention
schemas:
  customer: customer§.avsc
  refund: { file: refund§.avsc, references: { "Customer§": customer } }
  invoice: { file: invoice§.proto, message: Invoice }
  order:
    doc: An order.
    file: "order§.avsc"
    type: Order
    compatibility_group: major
    metadata: { properties: { "team§": sales }, tags: { "id§": [PII] }, sensitive: [key] }
    rules:
      domain:
        - name: positive
          doc: A rule.
          kind: condition
          mode: write
          type: CEL
          expr: message.amount > 0
          tags: [PII]
          params: { "limit§": low }
          on_success: NONE
          on_failure: ERROR
      migration:
        - { name: upgrade, doc: A rule., kind: transform, mode: upgrade, type: JSONATA, expr: amount, tags: [PII],
            params: { "limit§": low }, on_success: NONE, on_failure: ERROR }
      encoding:
        - { name: encrypt, doc: A rule., kind: transform, mode: write, type: ENCRYPT_PAYLOAD, expr: amount, tags: [PII],
            params: { "limit§": low }, on_success: NONE, on_failure: ERROR }
topics:
  orders:
    doc: The orders.
    owner: sales
    key: string
    value: order
    retention: 7d
    config: { "confluent.setting§": text, leader.replication.throttled.replicas: "0:1" }
  totals: { key: string, value: long, was: sums }
  texts: { key: string, value: string }
  traces: { key: string, value: string, environments: [plain], allow: { "topic::single-replica": This is a test. } }
  # With references, Kubernetes would have no schema Job.
  refunds: { key: string, value: refund, environments: [plain] }
  invoices: { key: string, value: invoice }
  names: { key: string, value: string, cleanup: compact }
  commands: { key: string, value: order }
  events: { key: string, value: order, retention: forever }
producers:
  probe: { topics: [traces], environments: [plain], was: tracer, principal: "User:probe§" }
  web: { doc: Takes orders., owner: sales, topics: [orders], settings: { title: { default: Shop, doc: The title. } } }
  feed:
    topics: [invoices]
    command: [python3, feed.py]
    image: example.com/feed
    ready: /ready§
    settings: { source: bank }
    ports: &ports { api: { port: 3002, allow_from: [ingress] } }
    resources: &resources { requests: { cpu: 250m, memory: 1Gi }, limits: { cpu: "2", memory: 2Gi } }
    kubernetes: *kubernetes
consumers:
  ledger:
    doc: Books orders.
    topics: [orders]
    owner: finance
    group: books
    principal: "User:ledger§"
    command: [python3, ledger.py, "--§=1"]
    image: example.com/ledger
    ready: /ready§
    ports: { api: { port: 3000, allow_from: [ingress] } }
    settings: { greeting: hello, farewell: bye, footer: { default: Thanks, doc: The footer. }, api_key: { type: secret } }
  mailer:
    topics: [totals]
    produces: [texts]
    deadline: 30s
    downtime: 1h
    on_error: { backoff: 1s, retry_topics: [1m], then: dead_letter }
    was: sender
    environments: [strimzi, oidc, plain, local]
    internal_topics: *retention
    resources: *resources
    kubernetes: *kubernetes
processors:
  counts:
    doc: Counts orders.
    owner: sales
    was: counter
    group: counting
    principal: "User:counts§"
    functions: counts§.rs
    idle: 1m
    downtime: 1h
    max_producer_delay: 1m
    max_clock_skew: 1h
    settings: { limit: few, unit: { default: piece, doc: The unit. } }
    ports: *ports
    resources: *resources
    kubernetes: *kubernetes
    on_error: { backoff: 1s, then: dead_letter }
    internal_topics: *retention
    flow:
      texts: { source: texts }
      some: { from: texts, filter: 'event != "§"' }
      upper: { from: some, map: 'format!("{}§", event)', into: string }
      keyed: { from: upper, key_by: 'format!("{}§", event)' }
      once: { from: keyed, dedupe: 10m }
      count: { from: once, window: { tumbling: 1d, grace: 10s, time_zone: Europe/Paris }, aggregate: count(), into: long, was: number }
      out: { from: count, sink: totals, headers: { "origin§": '"§"' } }
    tests:
      counts§:
        given: [{ in: texts, key: a, value: b, at: 0s, headers: { "trace§": id } }, { wait: 2d }]
        expect: { totals: [{ key: b, value: 1 }] }
  joins:
    on_error: { retry_topics: [1m], then: dead_letter }
    flow:
      texts: { source: texts }
      names: { global: names }
      named: { from: texts, join: names, "on": 'format!("{}§", event)', into: string, map: 'format!("§")' }
      seen: { from: named, peek: 'drop("§")' }
      words: { from: seen, flat_map: 'vec!["§".to_owned()]', into: string }
      all: { merge: [words, named] }
      out: { from: all, sink: traces, partition: '"§".len()' }
    environments: [plain]
aggregates:
  account:
    doc: Decides commands.
    owner: finance
    was: wallet
    group: accounts
    principal: "User:account§"
    commands: commands
    events: events
    state: order
    functions: account§.rs
    settings: { currency: euro, bank: { default: ours, doc: The bank. } }
    environments: [strimzi, oidc, plain, command, local]
    ports: *ports
    resources: *resources
    kubernetes: *kubernetes
    on_error: { backoff: 1s, then: dead_letter }
    internal_topics: *retention
connectors:
  archive: { doc: Archives., class: Sink, reads: [names], environments: [strimzi, local], config: { "file§": "a§" } }
access:
  grants: [{ principal: "User:analytics§", read: [orders], write: [texts], group: reports }]
  acls:
    - { principal: "User:bi§", allow: read, topic: hr, host: 10.0.0.7 }
    - { principal: "User:bi§", allow: read, group: bi }
    - { principal: "User:bi§", allow: write, transactional_id: load }
    - { principal: "User:bi§", allow: describe, delegation_token: token }
    - { principal: "User:bi§", allow: describe_tokens, user: "User:etl§" }
  users: { "audit§": { password_file: audit.txt }, etl: { password: "${ETL§}" } }
  quotas: [{ client_id: batch, producer_byte_rate: 1MiB }, { user: etl, consumer_byte_rate: 1MiB }]
