# Names that mean something to Java, and every key of a Java service.
topology: java
version: 1

package:
  java: { spring_boot: true }

schemas:
  clash: clash.avsc
  key: key.proto

topics:
  class: { key: key, value: clash, cleanup: compact, doc: "Ends a comment */ \\u000a @deprecated" }
  numbers: { key: int, value: long }
  raw: { value: bytes, config: { max.message.bytes: "2000" } }

producers:
  new:
    language: java
    topics: [class, numbers, raw]
    settings:
      class: { type: int, default: 5 }
      ratio: { type: float, default: 0.5 }
      pause: { type: duration, default: 1m30s }
      to_string: { type: bool, default: true }
      from: { type: string, default: "\"a\"" }
      token: { type: secret }

consumers:
  doubling-service:
    language: java
    topics: [numbers]
    produces: [raw]
    concurrency: 4
    deadline: 5s
    start: latest
    on_error: { retries: 1, retry_topics: [1m], then: dead_letter }
  batches: { language: java, topics: [class, raw], batch: 10 }
