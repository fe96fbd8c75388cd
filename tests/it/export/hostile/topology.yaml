# The test adds text to every string: in place of a `§`, or else at one end. It adds text to a key only in place of a `§`.
topology: shop
version: 1
environments:
  strimzi:
    cluster:
      provider: external
      bootstrap_servers: "shop-kafka-bootstrap.kafka.svc:9093,b§.example.com:9093"
      security: { protocol: sasl_ssl, mechanism: scram-sha-512, username: admin, password: "${PASSWORD§}" }
    registry: { url: "https://registry§.example.com", username: shop, password: "${REGISTRY}" }
    kubernetes:
      volume: { size: 5Gi, class: fast }
      image_pull_secrets: login
      node_selector: { "disk§": ssd }
      tolerations: [{ key: dedicated, value: streams }]
      spread: zone
      priority_class: high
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
    services: { ledger: { settings: { greeting: hi } } }
  plain:
    cluster: { provider: external, bootstrap_servers: "b§.example.com:9092" }
    registry: local
  local: { cluster: { provider: embedded, brokers: 1 } }
defaults: { topics: { replication_factor: 1, partitions: 2 } }
schemas:
  order: { file: "order§.avsc", metadata: { properties: { "team§": sales } } }
topics:
  orders:
    doc: The orders.
    owner: sales
    key: string
    value: order
    retention: 7d
    config: { "confluent.setting§": text, leader.replication.throttled.replicas: "0:1" }
producers:
  web: { doc: Takes orders., owner: sales, topics: [orders], settings: { title: { default: Shop, doc: The title. } } }
consumers:
  ledger:
    doc: Books orders.
    topics: [orders]
    group: books
    principal: "User:ledger§"
    command: [python3, ledger.py, "--§=1"]
    image: example.com/ledger
    ready: /ready§
    ports: { api: { port: 3000, allow_from: [ingress] } }
    settings: { greeting: hello, farewell: bye, api_key: { type: secret } }
access:
  grants: [{ principal: "User:analytics§", read: [orders], group: reports }]
  acls:
    - { principal: "User:bi§", allow: read, topic: hr, host: 10.0.0.7 }
    - { principal: "User:bi§", allow: read, group: bi }
    - { principal: "User:bi§", allow: write, transactional_id: load }
  users: { "audit§": { password_file: audit.txt } }
  quotas: [{ client_id: batch, producer_byte_rate: 1MiB }]
