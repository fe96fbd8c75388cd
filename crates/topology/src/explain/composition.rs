//! Rules of included files, overrides, external topics, services in other languages and policies.

use super::Rule;
use crate::diagnostic::Severity;

pub(super) const RULES: &[Rule] = &[
    Rule {
        code: "include::no-match",
        severity: Severity::Error,
        summary: "An entry of `include` that names no existing file, or a delegation that names no included file.",
        why: "Everything that the missing files declare would look as if it had been removed from the manifest.",
        example: "include: [teams/missing.yaml]\n",
        fix: "include: [teams/payments.yaml]\n",
    },
    Rule {
        code: "include::outside-project",
        severity: Severity::Error,
        summary: "An entry of `include` that is absolute, or leaves the directory of the manifest.",
        why: "A manifest must describe the same system on every machine and at every git revision.",
        example: "include: [../platform/policies.yaml]\n",
        fix: "include: [platform/policies.yaml]\n",
    },
    Rule {
        code: "include::cycle",
        severity: Severity::Error,
        summary: "A file that includes itself, directly or through other files.",
        why: "All files share one namespace, so a file never needs to include the one that includes it.",
        example: "include: [topology.yaml]\n",
        fix: "include: [teams/payments.yaml]\n",
    },
    Rule {
        code: "include::unreadable",
        severity: Severity::Error,
        summary: "An included file that cannot be read, or a pattern that cannot be expanded.",
        why: "The manifest would be incomplete.",
        example: "include: [\"teams/[a.yaml\"]\n",
        fix: "include: [teams/payments.yaml]\n",
    },
    Rule {
        code: "include::boundary",
        severity: Severity::Warning,
        summary: "An included file that overrides, writes to or grants access to something that it does not declare.",
        why: "Each team reviews only its own files, so it would not see the change. Move the entry to the file that \
              declares the topic or service, or permit it in the root manifest with `delegations: [{ to: PATH, may: \
              [override], topics: [NAME] }]`. A policy with `boundaries: true` makes this finding an error. `allow` in \
              an included file does not suppress it.",
        example: "",
        fix: "",
    },
    Rule {
        code: "name::declared-twice",
        severity: Severity::Error,
        summary: "A name or an override that is declared in two places.",
        why: "All files of a manifest share one namespace, and no file takes precedence over another.",
        example: "",
        fix: "",
    },
    Rule {
        code: "environment::misplaced-key",
        severity: Severity::Error,
        summary: "`profile`, `registry`, `defaults` or `kubernetes` of an environment outside the file that has its \
                  `cluster`, or `environments` on an entry of an environment's `access`.",
        why: "The former affect the declarations of every file. Other files can add only overrides and settings.",
        example: "",
        fix: "",
    },
    Rule {
        code: "topic::key-version",
        severity: Severity::Error,
        summary: "`key_version` on a topic that does not have exactly one key schema.",
        why: "It names a version of one subject. A primitive format has no subject, and a list of schemas has several.",
        example: "topics: { guests: { key: string, key_version: 1, value: string } }\n",
        fix: "topics: { guests: { key: string, value: string } }\n",
    },
    Rule {
        code: "topic::external-setting",
        severity: Severity::Error,
        summary: "A setting on an external topic that only its owner can choose.",
        why: "An external topic is never changed, so the setting would have no effect.",
        example: "topics: { customers: { external: true, value: string, retention: 7d } }\n",
        fix: "topics: { customers: { external: true, value: string } }\n",
    },
    Rule {
        code: "topic::reserved-name",
        severity: Severity::Warning,
        summary: "A declaration of the topic that holds the ownership records.",
        why: "All manifests on a cluster depend on that topic, so none of them creates, changes, adopts, exports or deletes it.",
        example: "topics: { __topology_claims: { key: string, value: string, retention: 1h } }\n",
        fix: "topics: { __topology_claims: { key: string, value: string, cleanup: compact, external: true } }\n",
    },
    Rule {
        code: "environment::unused-override",
        severity: Severity::Warning,
        summary: "An override of a topic or a service that its environment does not have.",
        why: "The `environments` of the declaration exclude this environment, so the override has no effect.",
        example: "\
environments: { dev: { cluster: {} }, prod: { cluster: {}, topics: { traces: { partitions: 6 } } } }
topics: { traces: { value: string, environments: [dev] } }
",
        fix: "\
environments: { dev: { cluster: {} }, prod: { cluster: {} } }
topics: { traces: { value: string, environments: [dev] } }
",
    },
    Rule {
        code: "service::misplaced-key",
        severity: Severity::Error,
        summary: "A key that does not apply to the way in which a service is implemented.",
        why: "Retries, batches and outboxes are features of generated code, which a service with `command` or \
              `external` has only with `language`. `image` and `ready` describe a service with `command`. \
              Anywhere else they would have no effect. A service with `runs_in` has no keys that describe a process, \
              and a consumer with `broadcast` has none for a group, offsets or output.",
        example: "\
topics: { clicks: { value: string } }
consumers: { log: { topics: [clicks], command: [python3, log.py], batch: 100 } }
",
        fix: "\
topics: { clicks: { value: string } }
consumers: { log: { topics: [clicks], command: [python3, log.py] } }
",
    },
    Rule {
        code: "service::unsuitable-host",
        severity: Severity::Error,
        summary: "A `runs_in` that names a service whose process cannot run this one.",
        why: "The host starts the generated code of the service. So it must be a producer or consumer in the same \
              language, have a process of its own, and exist in every environment that has the service.",
        example: "\
topics: { clicks: { value: string } }
producers: { web: { topics: [clicks], language: python } }
consumers: { log: { topics: [clicks], runs_in: web, language: java } }
",
        fix: "\
topics: { clicks: { value: string } }
producers: { web: { topics: [clicks], language: python } }
consumers: { log: { topics: [clicks], runs_in: web } }
",
    },
    Rule {
        code: "service::conflicting-setting",
        severity: Severity::Error,
        summary: "Services of one process that need different values in one environment variable.",
        why: "Every service reads its setting `rate` from `TOPOLOGY_SETTING_RATE`, so one would get the other's value.",
        example: "\
topics: { clicks: { value: string } }
producers: { web: { topics: [clicks], settings: { rate: 5 } } }
consumers: { log: { topics: [clicks], runs_in: web, settings: { rate: 9 } } }
",
        fix: "\
topics: { clicks: { value: string } }
producers: { web: { topics: [clicks], settings: { rate: 5 } } }
consumers: { log: { topics: [clicks], runs_in: web, settings: { log_rate: 9 } } }
",
    },
    Rule {
        code: "service::unsupported-in-language",
        severity: Severity::Error,
        summary: "A feature that only Rust services have, on a service in another language.",
        why: "Stream processors, aggregates, outboxes and transactions are part of the Rust runtime. The \
              service would run without the guarantee that the manifest declares.",
        example: "\
topics: { clicks: { value: string } }
consumers: { log: { topics: [clicks], language: python, guarantee: exactly_once } }
",
        fix: "\
topics: { clicks: { value: string } }
consumers: { log: { topics: [clicks], language: python } }
",
    },
    Rule {
        code: "policy::pattern",
        severity: Severity::Error,
        summary: "A `name` or `matching` of a policy that is not a regular expression.",
        why: "The policy could not be checked. These keys take a regular expression for the whole name, not a glob pattern.",
        example: "policies: { names: { reason: ACLs use prefixes., topics: { name: \"*.events\" } } }\n",
        fix: "policies: { names: { reason: ACLs use prefixes., topics: { name: '.+\\.events' } } }\n",
    },
];
