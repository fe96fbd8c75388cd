# JSON Schemas with defaults and tags. Every language reads and writes `cases.txt`, and has a type of its
# own for `event`.
topology: tags
version: 2

package:
  rust:
    types: { event: tags_model::Event }
    dependencies: { tags-model: { path: model } }
  python: { classes: { event: tags_model.Event } }
  java: { classes: { event: topology.runtime.TagsTest.Own } }

schemas:
  event: event.json
  sample: sample.json
  shelf: shelf.json

topics:
  samples: { key: shelf, key_framing: none, value: sample, framing: none }
  events: { key: string, value: event, framing: none, headers: { source: shop } }
  latest: { key: string, value: event, cleanup: compact }
  copies: { key: string, value: event }

producers:
  web: { topics: [events, latest] }

consumers:
  relay: { topics: [events], produces: [latest], on_error: { retries: 0, then: dead_letter } }
  audit: { topics: [latest], on_error: { retries: 0, then: dead_letter } }

processors:
  placed:
    flow:
      all: { source: events }
      some: { from: all, filter: "matches!(event, Event::Placed(_))" }
      out: { from: some, sink: copies }
