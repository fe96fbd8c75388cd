# Every key of a Python service, and names that mean something to Python.
topology: python
version: 1

schemas:
  names: names.avsc
  tree: tree.json
  members: members.proto
  stamp: { file: members.proto, message: list.Stamp }

topics:
  events: { key: string, value: names, doc: "Ends in a \"quote\"" }
  list: { key: long, value: tree, cleanup: compact, config: { max.message.bytes: 2000 } }
  class: { value: members }
  1st: { key: int, value: [names, stamp, members], subject_name_strategy: topic_record }
  bytes: { key: bytes, value: bytes }

producers:
  import:
    language: python
    topics: [events, list, class, 1st, bytes]
    settings:
      int: 5
      float: 0.5
      runtime: true
      from_env: { type: duration, default: 1h30m, doc: A name that the class has. }
      lambda: { type: secret }

consumers:
  print:
    language: python
    topics: [events, list, class]
    produces: [list, 1st]
    start: latest
    deadline: 100ms
    on_error: { retries: 2, retry_topics: [1m, 10m], then: dead_letter }
    settings: { str: text }
  message:
    language: python
    topics: [bytes]
    produces: [list]
    batch: 3
    on_error: { retries: 0, then: skip }
  async:
    language: python
    topics: [bytes, 1st]
    concurrency: 8
