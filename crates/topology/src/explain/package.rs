//! Rules of the keys `package` and `runtime`.

use super::Rule;
use crate::diagnostic::Severity;

pub(super) const RULES: &[Rule] = &[
    Rule {
        code: "package::notation",
        severity: Severity::Error,
        summary: "A name, version, license or Git source that a package cannot have.",
        why: "The value is copied into the generated packages, where Cargo, pip, Maven or a compiler must accept it.",
        example: "package: { version: 1.4, python: { module: acme-shop } }\n",
        fix: "package: { version: 1.4.0, python: { module: acme_shop } }\n",
    },
    Rule {
        code: "package::runtime-sources",
        severity: Severity::Error,
        summary: "A `runtime` with two sources.",
        why: "Cargo takes the runtime from a directory, a Git repository or a registry, so one key would be ignored.",
        example: "runtime: { path: ../topology, registry: acme }\n",
        fix: "runtime: { path: ../topology }\n",
    },
    Rule {
        code: "package::unbindable-schema",
        severity: Severity::Error,
        summary: "An entry of `classes` or `types` for a schema that cannot have an existing type.",
        why: "JSON values can have an existing type, and in Java also Avro records and Protobuf messages. A JSON key \
              cannot, because other bytes would change its partition.",
        example: "\
schemas: { note: untitled.json }
topics: { notes: { key: note, value: string } }
package: { java: { classes: { note: com.acme.Note } } }
",
        fix: "\
schemas: { note: untitled.json }
topics: { notes: { key: note, value: string } }
package: { java: {} }
",
    },
];
