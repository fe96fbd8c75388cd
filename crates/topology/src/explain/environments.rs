//! The rules for resolving clusters, registries and the `access` section.

use super::Rule;
use crate::diagnostic::Severity;

pub(super) const RULES: &[Rule] = &[
    Rule {
        code: "cluster::version",
        severity: Severity::Error,
        summary: "A value that is not a Kafka version.",
        why: "The version determines which Kafka release is downloaded and how it is started.",
        example: "environments: { local: { cluster: { provider: kafka, version: \"4\" } } }\n",
        fix: "environments: { local: { cluster: { provider: kafka, version: \"4.3.1\" } } }\n",
    },
    Rule {
        code: "cluster::no-zookeeper",
        severity: Severity::Error,
        summary: "ZooKeeper with Kafka 4 or later.",
        why: "Kafka 4.0 removed ZooKeeper; 3.9 is the last release series that supports it.",
        example: "environments: { local: { cluster: { provider: kafka, version: \"4.3.1\", coordination: zookeeper } } }\n",
        fix: "environments: { local: { cluster: { provider: kafka, version: \"3.9.1\", coordination: zookeeper } } }\n",
    },
    Rule {
        code: "cluster::bootstrap-server",
        severity: Severity::Error,
        summary: "An address that is not `host:port`.",
        why: "Clients need the address of at least one broker to connect to a cluster.",
        example: "environments: { prod: { cluster: { provider: external, bootstrap_servers: [b1.example.com] } } }\n",
        fix: "environments: { prod: { cluster: { provider: external, bootstrap_servers: [\"b1.example.com:9092\"] } } }\n",
    },
    Rule {
        code: "cluster::unused-credentials",
        severity: Severity::Error,
        summary: "Credentials that the security protocol, the SASL mechanism or the token source does not use.",
        why: "The credentials are never sent, so clients do not authenticate with them.",
        example: "environments: { prod: { cluster: { provider: external, bootstrap_servers: [\"b1:9092\"], security: { protocol: ssl, username: \"${USER}\" } } } }\n",
        fix: "environments: { prod: { cluster: { provider: external, bootstrap_servers: [\"b1:9092\"], security: { protocol: ssl } } } }\n",
    },
    Rule {
        code: "cluster::token",
        severity: Severity::Error,
        summary: "A `token` without exactly one source, or a SASL extension or HTTP header that cannot be sent.",
        why: "Clients could not authenticate, or would have to guess which identity is meant.",
        example: "environments: { prod: { cluster: { provider: external, bootstrap_servers: [\"b1:9092\"], security: { protocol: sasl_ssl, mechanism: oauthbearer, token: { file: token.jwt, command: [print-token] } } } } }\n",
        fix: "environments: { prod: { cluster: { provider: external, bootstrap_servers: [\"b1:9092\"], security: { protocol: sasl_ssl, mechanism: oauthbearer, token: { file: token.jwt } } } } }\n",
    },
    Rule {
        code: "access::written-password",
        severity: Severity::Error,
        summary: "A user's password in plain text in the manifest.",
        why: "Anyone who can read the manifest or its version history can authenticate as that user.",
        example: "access: { users: { billing: { password: secret } } }\n",
        fix: "access: { users: { billing: { password: \"${BILLING_PASSWORD}\" } } }\n",
    },
    Rule {
        code: "access::two-passwords",
        severity: Severity::Error,
        summary: "A user with both `password` and `password_file`.",
        why: "A user has one password, so the two sources conflict.",
        example: "access: { users: { billing: { password: \"${BILLING_PASSWORD}\", password_file: billing.txt } } }\n",
        fix: "access: { users: { billing: { password_file: billing.txt } } }\n",
    },
    Rule {
        code: "access::ambiguous-acl",
        severity: Severity::Error,
        summary: "An entry of `acls` with both `allow` and `deny`, or with several resource types.",
        why: "Operations differ between resource types, so an entry has one permission and one resource type.",
        example: "access: { acls: [{ principal: \"User:bi\", allow: read, topic: orders, group: bi }] }\n",
        fix: "access: { acls: [{ principal: \"User:bi\", allow: read, topic: orders }, { principal: \"User:bi\", allow: read, group: bi }] }\n",
    },
    Rule {
        code: "access::quota-twice",
        severity: Severity::Error,
        summary: "Two quotas for the same clients.",
        why: "Brokers store one quota per entity, so one of the two would have no effect.",
        example: "access: { quotas: [{ user: a, consumer_byte_rate: 1MiB }, { user: a, producer_byte_rate: 1MiB }] }\n",
        fix: "access: { quotas: [{ user: a, consumer_byte_rate: 1MiB, producer_byte_rate: 1MiB }] }\n",
    },
    Rule {
        code: "access::pattern",
        severity: Severity::Error,
        summary: "A grant with a pattern that Kafka does not support.",
        why: "Kafka ACLs match a literal name or a prefix. Any other pattern would be treated as a literal name and \
              match nothing.",
        example: "\
topics: { eu-clicks: { value: string } }
access: { grants: [{ principal: \"User:analytics\", read: [\"*-clicks\"] }] }
",
        fix: "\
topics: { eu-clicks: { value: string } }
access: { grants: [{ principal: \"User:analytics\", read: [\"eu-*\"] }] }
",
    },
    Rule {
        code: "registry::url",
        severity: Severity::Error,
        summary: "A registry URL that is not an HTTP or HTTPS URL.",
        why: "Clients access a schema registry over HTTP.",
        example: "environments: { prod: { cluster: { provider: external, bootstrap_servers: [\"b1:9092\"] }, registry: { url: \"registry:8081\" } } }\n",
        fix: "environments: { prod: { cluster: { provider: external, bootstrap_servers: [\"b1:9092\"] }, registry: { url: \"http://registry:8081\" } } }\n",
    },
    Rule {
        code: "registry::secured-cluster",
        severity: Severity::Error,
        summary: "A local registry on a secured cluster.",
        why: "The registry that `up` starts stores its schemas in the cluster, and this version cannot connect it \
              with TLS or SASL.",
        example: "environments: { prod: { cluster: { provider: external, bootstrap_servers: [\"b1:9092\"], security: { protocol: ssl } }, registry: local } }\n",
        fix: "environments: { prod: { cluster: { provider: external, bootstrap_servers: [\"b1:9092\"], security: { protocol: ssl } }, registry: { url: \"https://registry.example.com\" } } }\n",
    },
];
