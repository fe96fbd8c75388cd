//! Rules of keys, values and names of a manifest.

use super::Rule;
use crate::diagnostic::Severity;

pub(super) const RULES: &[Rule] = &[
    Rule {
        code: "allow::unknown-code",
        severity: Severity::Error,
        summary: "An `allow` entry with an unknown code.",
        why: "The entry suppresses nothing, although it appears to.",
        example: "topics: { clicks: { value: string, allow: { topic::unread: \"read by the warehouse\" } } }\n",
        fix: "topics: { clicks: { value: string, allow: { topic::unused: \"planned for the next release\" } } }\n",
    },
    Rule {
        code: "allow::error",
        severity: Severity::Error,
        summary: "An `allow` entry for an error.",
        why: "A topology with an error cannot run, so only warnings and advice can be suppressed.",
        example: "topics: { clicks: { value: string, allow: { topic::internal-name: \"it is ours\" } } }\n",
        fix: "topics: { clicks: { value: string } }\n",
    },
    Rule {
        code: "allow::no-reason",
        severity: Severity::Error,
        summary: "An `allow` entry without a reason.",
        why: "The reason lets a later reader check whether the exception still applies.",
        example: "topics: { clicks: { value: string, allow: { topic::unused: } } }\n",
        fix: "topics: { clicks: { value: string, allow: { topic::unused: \"planned for the next release\" } } }\n",
    },
    Rule {
        code: "lints::unknown-code",
        severity: Severity::Error,
        summary: "An entry of `lints` with an unknown code.",
        why: "The entry sets no level, although it appears to.",
        example: "lints: { topic::unread: deny }\n",
        fix: "lints: { topic::no-consumer: deny }\n",
    },
    Rule {
        code: "lints::error",
        severity: Severity::Error,
        summary: "An entry of `lints` for an error that always applies.",
        why: "A topology with such an error cannot run, or violates a policy.",
        example: "lints: { topic::internal-name: warn }\n",
        fix: "lints: { topic::unused: allow }\n",
    },
    Rule {
        code: "manifest::newer-version",
        severity: Severity::Error,
        summary: "A manifest whose `version` this release of `topology` does not know.",
        why: "The version selects the defaults, so only a later release knows what the manifest means.",
        example: "",
        fix: "",
    },
    Rule {
        code: "manifest::missing-key",
        severity: Severity::Error,
        summary: "A required key that is missing.",
        why: "The key has no sensible default.",
        example: "topics: { clicks: { key: string } }\n",
        fix: "topics: { clicks: { key: string, value: string } }\n",
    },
    Rule {
        code: "manifest::unknown-key",
        severity: Severity::Error,
        summary: "A key that is not valid at its position.",
        why: "The key would be ignored, so the intended setting would not apply.",
        example: "topics: { clicks: { value: string, partition: 3 } }\n",
        fix: "topics: { clicks: { value: string, partitions: 3 } }\n",
    },
    Rule {
        code: "manifest::duplicate-key",
        severity: Severity::Error,
        summary: "A key that is set under both its current name and its old name.",
        why: "Both names set the same thing, so one of the two values would be ignored.",
        example: "processors: { count: { store: disk, state: memory, flow: {} } }\n",
        fix: "processors: { count: { store: disk, flow: {} } }\n",
    },
    Rule {
        code: "manifest::needless-key",
        severity: Severity::Warning,
        summary: "A key for behavior that is always enabled.",
        why: "The key has no effect, whatever its value, which misleads readers of the manifest.",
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
        summary: "A feature that this version of `topology` does not support yet.",
        why: "The key would be ignored, so the intended setting would not apply.",
        example: "\
topics: { clicks: { value: string } }
console: {}
",
        fix: "topics: { clicks: { value: string } }\n",
    },
    Rule {
        code: "manifest::wrong-type",
        severity: Severity::Error,
        summary: "A value of the wrong type for its key.",
        why: "The value cannot be used, and the intended value cannot be guessed.",
        example: "topics: { clicks: { value: string, partitions: many } }\n",
        fix: "topics: { clicks: { value: string, partitions: 3 } }\n",
    },
    Rule {
        code: "manifest::out-of-range",
        severity: Severity::Error,
        summary: "A number outside the allowed range.",
        why: "Kafka or the generated code would reject the value.",
        example: "topics: { clicks: { value: string, partitions: 0 } }\n",
        fix: "topics: { clicks: { value: string, partitions: 1 } }\n",
    },
    Rule {
        code: "manifest::unknown-word",
        severity: Severity::Error,
        summary: "A value that is not one of the choices for its key.",
        why: "The value cannot be used, and the intended value cannot be guessed.",
        example: "topics: { clicks: { value: string, cleanup: compacted } }\n",
        fix: "topics: { clicks: { value: string, cleanup: compact } }\n",
    },
    Rule {
        code: "manifest::unit",
        severity: Severity::Error,
        summary: "A duration or size with a missing or unknown unit.",
        why: "`7` could mean milliseconds or days, so the unit is required.",
        example: "topics: { clicks: { value: string, retention: 7 } }\n",
        fix: "topics: { clicks: { value: string, retention: 7d } }\n",
    },
    Rule {
        code: "manifest::empty-range",
        severity: Severity::Error,
        summary: "A range that ends before it starts.",
        why: "The range contains no value.",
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
        why: "An incomplete variable reference would be used as the literal password.",
        example: "environments: { prod: { cluster: { provider: external, bootstrap_servers: [\"b1:9092\"], security: { protocol: sasl_ssl, mechanism: plain, username: shop, password: \"${SECRET\" } } } }\n",
        fix: "environments: { prod: { cluster: { provider: external, bootstrap_servers: [\"b1:9092\"], security: { protocol: sasl_ssl, mechanism: plain, username: shop, password: \"${SECRET}\" } } } }\n",
    },
    Rule {
        code: "manifest::misplaced-variable",
        severity: Severity::Error,
        summary: "A `${VARIABLE}` in a value that does not support variable substitution.",
        why: "Variables are substituted in the addresses, credentials and `settings` of an environment, and in the \
              `password` of a user. Any other value would be used literally; an environment can override it instead.",
        example: "topics: { clicks: { value: string, partitions: \"${PARTITIONS}\" } }\n",
        fix: "\
environments: { prod: { cluster: { provider: embedded }, topics: { clicks: { partitions: 24 } } } }
topics: { clicks: { value: string } }
",
    },
    Rule {
        code: "manifest::misplaced-secret",
        severity: Severity::Error,
        summary: "A secret setting with a default.",
        why: "Anyone who can read the manifest would know the secret. A service reads a secret from a variable or a \
              file at startup.",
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
        why: "Only the first findings are shown; later findings are often caused by them.",
        example: "",
        fix: "",
    },
    Rule {
        code: "name::rule",
        severity: Severity::Error,
        summary: "A name that violates its naming rule.",
        why: "Names are used for topics, consumer groups, crates, processes and files, each of which restricts them.",
        example: "topics: { \"my topic\": { value: string } }\n",
        fix: "topics: { my-topic: { value: string } }\n",
    },
    Rule {
        code: "name::reserved",
        severity: Severity::Error,
        summary: "A reserved name.",
        why: "Every project already uses this name for a crate, a process or a built-in type.",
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
        summary: "Two services, or two other declarations, whose names collide.",
        why: "The name of a service is also the name of its crate and its process, so it must be unique.",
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
        summary: "A reference to a name that is not declared.",
        why: "The declaration that has the reference cannot work without its target.",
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
