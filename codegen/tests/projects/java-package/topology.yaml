# A library with its own package and with existing classes. The Protobuf class is that of the project `java`.
# Both have the same `key.proto`.
topology: notes
version: 1

package:
  java:
    package: com.acme.notes
    spring_boot: true
    classes:
      note: topology.runtime.PackageTest.Note
      key: codegentestsprojectsjava.events.protobuf.int_.class_.Key

schemas:
  note: note.avsc
  key: key.proto

topics:
  notes: { value: note }
  keyed: { key: key, value: note, cleanup: compact }

consumers:
  filing: { language: java, topics: [notes], produces: [keyed] }
