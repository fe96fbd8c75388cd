//! Rules of keys, values and names of a manifest.

use super::Rule;
use crate::diagnostic::Severity;

pub(super) const RULES: &[Rule] = &[
    Rule {
        code: "allow::unknown-code",
        severity: Severity::Error,
        summary: "An allowance of a finding that does not exist.",
        why: "It allows nothing, and whoever wrote it believes that it does.",
        example: "topics: { clicks: { value: string, allow: { topic::unread: \"read by the warehouse\" } } }\n",
        fix: "topics: { clicks: { value: string, allow: { topic::unused: \"planned for the next release\" } } }\n",
    },
    Rule {
        code: "allow::error",
        severity: Severity::Error,
        summary: "An allowance of an error.",
        why: "What has an error cannot run, whoever accepts it.",
        example: "topics: { clicks: { value: string, allow: { topic::internal-name: \"it is ours\" } } }\n",
        fix: "topics: { clicks: { value: string } }\n",
    },
    Rule {
        code: "allow::no-reason",
        severity: Severity::Error,
        summary: "An allowance without a reason.",
        why: "Whoever reads the manifest later must see whether the reason still holds.",
        example: "topics: { clicks: { value: string, allow: { topic::unused: } } }\n",
        fix: "topics: { clicks: { value: string, allow: { topic::unused: \"planned for the next release\" } } }\n",
    },
    Rule {
        code: "manifest::missing-key",
        severity: Severity::Error,
        summary: "A key that must be there and is not.",
        why: "Nothing sensible can be taken in its place.",
        example: "topics: { clicks: { key: string } }\n",
        fix: "topics: { clicks: { key: string, value: string } }\n",
    },
    Rule {
        code: "manifest::unknown-key",
        severity: Severity::Error,
        summary: "A key that has no meaning at its place.",
        why: "It would be ignored, and what it was meant to say would not happen.",
        example: "topics: { clicks: { value: string, partition: 3 } }\n",
        fix: "topics: { clicks: { value: string, partitions: 3 } }\n",
    },
    Rule {
        code: "manifest::duplicate-key",
        severity: Severity::Error,
        summary: "A key is set under both its current name and its old name.",
        why: "Both names set the same thing, so one of the two values would be ignored.",
        example: "processors: { count: { store: disk, state: memory, flow: {} } }\n",
        fix: "processors: { count: { store: disk, flow: {} } }\n",
    },
    Rule {
        code: "manifest::needless-key",
        severity: Severity::Warning,
        summary: "A key for something that is always so.",
        why: "It changes nothing, whatever it says, and whoever reads it believes that it does.",
        example: "\
topics: { commands: { key: string, value: long }, history: { key: string, value: long, retention: forever } }
producers: { web: { topics: [commands] } }
aggregates: { account: { commands: commands, events: history, state: long, functions: account.rs, snapshot: { every: 100 } } }
consumers: { log: { topics: [history] } }
",
        fix: "\
topics: { commands: { key: string, value: long }, history: { key: string, value: long, retention: forever } }
producers: { web: { topics: [commands] } }
aggregates: { account: { commands: commands, events: history, state: long, functions: account.rs } }
consumers: { log: { topics: [history] } }
",
    },
    Rule {
        code: "manifest::later-version",
        severity: Severity::Error,
        summary: "Something that this version of `topology` does not have yet.",
        why: "It would be ignored, and what it was meant to say would not happen.",
        example: "\
topics: { clicks: { value: string } }
console: {}
",
        fix: "topics: { clicks: { value: string } }\n",
    },
    Rule {
        code: "manifest::wrong-type",
        severity: Severity::Error,
        summary: "A value of another type than its key takes.",
        why: "Nothing sensible can be taken in its place.",
        example: "topics: { clicks: { value: string, partitions: many } }\n",
        fix: "topics: { clicks: { value: string, partitions: 3 } }\n",
    },
    Rule {
        code: "manifest::out-of-range",
        severity: Severity::Error,
        summary: "A number outside of what its key allows.",
        why: "Kafka, or the generated code, would refuse it.",
        example: "topics: { clicks: { value: string, partitions: 0 } }\n",
        fix: "topics: { clicks: { value: string, partitions: 1 } }\n",
    },
    Rule {
        code: "manifest::unknown-word",
        severity: Severity::Error,
        summary: "A word that is none of those that its key takes.",
        why: "Nothing sensible can be taken in its place.",
        example: "topics: { clicks: { value: string, cleanup: compacted } }\n",
        fix: "topics: { clicks: { value: string, cleanup: compact } }\n",
    },
    Rule {
        code: "manifest::unit",
        severity: Severity::Error,
        summary: "A duration or a size without its unit, or with one that is not known.",
        why: "`7` could be milliseconds or days; which one it is must be written.",
        example: "topics: { clicks: { value: string, retention: 7 days } }\n",
        fix: "topics: { clicks: { value: string, retention: 7d } }\n",
    },
    Rule {
        code: "manifest::empty-range",
        severity: Severity::Error,
        summary: "A range whose end is before its beginning.",
        why: "No value is in it.",
        example: "\
topics: { clicks: { value: string } }
consumers: { log: { topics: [clicks], on_error: { backoff: 30s..1s } } }
",
        fix: "\
topics: { clicks: { value: string } }
consumers: { log: { topics: [clicks], on_error: { backoff: 1s..30s } } }
",
    },
    Rule {
        code: "manifest::open-variable",
        severity: Severity::Error,
        summary: "A `${` without a name and a `}`.",
        why: "A password with half of a variable in it is not a password.",
        example: "environments: { prod: { cluster: { provider: external, bootstrap_servers: [\"b1:9092\"], security: { protocol: sasl_ssl, mechanism: plain, username: shop, password: \"${SECRET\" } } } }\n",
        fix: "environments: { prod: { cluster: { provider: external, bootstrap_servers: [\"b1:9092\"], security: { protocol: sasl_ssl, mechanism: plain, username: shop, password: \"${SECRET}\" } } } }\n",
    },
    Rule {
        code: "manifest::misplaced-variable",
        severity: Severity::Error,
        summary: "A `${VARIABLE}` where variables are not filled in.",
        why: "They are filled in for `username` and `password` of `security` and of `registry`, and for the `settings` of an \
              environment. Elsewhere the text would be taken as it is written.",
        example: "environments: { prod: { cluster: { provider: external, bootstrap_servers: [\"${BROKER}:9092\"] } } }\n",
        fix: "environments: { prod: { cluster: { provider: external, bootstrap_servers: [\"b1:9092\"] } } }\n",
    },
    Rule {
        code: "manifest::misplaced-secret",
        severity: Severity::Error,
        summary: "A secret setting with a default.",
        why: "Everybody who reads the manifest would know it. A secret comes from a variable or a file when the service starts.",
        example: "\
topics: { clicks: { value: string } }
producers: { web: { topics: [clicks] } }
consumers: { log: { topics: [clicks], settings: { key: { type: secret, default: hush } } } }
",
        fix: "\
topics: { clicks: { value: string } }
producers: { web: { topics: [clicks] } }
consumers: { log: { topics: [clicks], settings: { key: { type: secret } } } }
",
    },
    Rule {
        code: "manifest::too-many-findings",
        severity: Severity::Error,
        summary: "More findings than can be shown.",
        why: "The first ones are shown; the others often follow from them.",
        example: "",
        fix: "",
    },
    Rule {
        code: "name::rule",
        severity: Severity::Error,
        summary: "A name that breaks the rule of its kind.",
        why: "Names become topics, groups, crates, processes and files, and each of these has rules.",
        example: "topics: { \"my topic\": { value: string } }\n",
        fix: "topics: { my-topic: { value: string } }\n",
    },
    Rule {
        code: "name::reserved",
        severity: Severity::Error,
        summary: "A name that already means something else.",
        why: "Each project has crates and words of these names.",
        example: "\
topics: { clicks: { value: string } }
consumers: { events: { topics: [clicks] } }
",
        fix: "\
topics: { clicks: { value: string } }
consumers: { log: { topics: [clicks] } }
",
    },
    Rule {
        code: "name::taken",
        severity: Severity::Error,
        summary: "Two services, or two other things, that would become one.",
        why: "Each service is a crate and a process of its name.",
        example: "\
topics: { clicks: { value: string } }
producers: { web: { topics: [clicks] } }
consumers: { web: { topics: [clicks] } }
",
        fix: "\
topics: { clicks: { value: string } }
producers: { web: { topics: [clicks] } }
consumers: { log: { topics: [clicks] } }
",
    },
    Rule {
        code: "reference::unresolved",
        severity: Severity::Error,
        summary: "The name of something that is not declared.",
        why: "What refers to it would have nothing to work with.",
        example: "\
topics: { clicks: { value: string } }
consumers: { log: { topics: [click] } }
",
        fix: "\
topics: { clicks: { value: string } }
consumers: { log: { topics: [clicks] } }
",
    },
];
