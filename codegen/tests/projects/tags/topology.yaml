# JSON Schemas with defaults and tags. Every language reads and writes `cases.txt`.
topology: tags
version: 2

schemas:
  event: event.json
  sample: sample.json
  shelf: shelf.json

topics:
  samples: { key: shelf, key_framing: none, value: sample, framing: none }
  events: { key: string, value: event, framing: none, headers: { source: shop } }
