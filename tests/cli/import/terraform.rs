//! Checks that `import` evaluates Terraform configurations, and reads Terraform plans and states.

use serde_json::json;

use super::exact::{import, import_some};

fn topic(arguments: &str) -> String {
    format!(
        "resource \"kafka_topic\" \"t\" {{\n  name = \"ledger\"\n  partitions = 1\n  replication_factor = 3\n  {arguments}\n}}\n"
    )
}

const READER: &str = r#"
variable "user" {}
variable "topics" { type = map(object({ name = string, host = optional(string, "10.0.0.7") })) }
resource "kafka_acl" "read" {
  for_each            = { for key, topic in var.topics : topic.name => topic if key != "skipped" }
  acl_principal       = "User:${var.user}"
  acl_host            = each.value.host
  acl_operation       = "Read"
  acl_permission_type = try(each.value.permission, "Allow")
  resource_type       = "Topic"
  resource_name       = each.key
}
"#;

#[test]
fn modules_are_expanded_with_their_arguments() {
    let main = topic("")
        + "module \"m\" {\n  source = \"./reader\"\n  count = 2\n  user = format(\"app-%d\", count.index)\n  \
           topics = { a = { name = kafka_topic.t.name }, skipped = { name = \"other\" } }\n}\n";
    let files = [("main.tf", &*main), ("empty.tf", ""), ("reader/MAIN.TF", READER)];
    let expected = [0, 1].map(|index| format!(r#""User:app-{index}", allow: read, topic: ledger, host: 10.0.0.7"#));
    import("terraform", &files, 0).has(&[&expected[0], &expected[1]]).lacks(&["other"]);
    import_some("terraform", &files, 2, 1).has(&["!unresolved \"main.tf:7: `module.m`"]);
}

#[test]
fn expressions_have_the_values_that_terraform_gives_them() {
    let cases = [
        ("365 * local.day", "365d"),
        ("local.day + 2 * local.day - local.day - local.day / 2", "1d12h"),
        ("var.days * local.day", "2d"),
        ("var.days > 1 && !false ? -1 : 0", "forever"),
        ("lookup(merge({ a = 1 }, { a = 2000 }), \"a\", 3)", "2s"),
        ("yamldecode(file(\"${path.module}/values.yaml\")).topics[*].ms[0]", "!unresolved"),
        ("(yamldecode(file(\"${path.module}/values.yaml\")).topics[*].ms)[0]", "30d"),
        ("try(data.remote.it.value, 1000)", "!unresolved"),
        ("try(kafka_topic.t.id, 1000)", "!unresolved"),
        ("parseint(\"ff\", 16)", "!unresolved"),
    ];
    for (expression, expected) in cases {
        let main = topic(&format!("config = {{ \"retention.ms\" = {expression} }}"))
            + "locals {\n  day = 86400000\n}\nvariable \"days\" {\n  default = 1\n}\n";
        let files =
            [("main.tf", &*main), ("a.auto.tfvars", "days = 2"), ("values.yaml", "topics: [{ ms: 2.592e+09 }]")];
        import_some("terraform", &files, 1, (expected == "!unresolved").into()).has(&[&format!(": {expected}")]);
    }
}

#[test]
fn an_override_file_replaces_arguments_whatever_its_position() {
    let overriding = "resource \"kafka_topic\" \"t\" {\n  config = { \"retention.ms\" = \"-1\" }\n}\n";
    let main = topic("config = { \"retention.ms\" = \"60000\", \"segment.ms\" = 1 }");
    import("terraform", &[("a_override.tf", overriding), ("main.tf", &main)], 0)
        .has(&["retention: forever"])
        .lacks(&["segment"]);
}

#[test]
fn the_json_of_a_state_is_read_without_its_passwords() {
    let resource = |kind: &str, values| json!({ "address": format!("{kind}.x"), "mode": "managed", "type": kind, "values": values });
    let acl = json!({
        "principal": "User:sa-1", "host": "*", "operation": "DESCRIBE_CONFIGS", "permission": "DENY",
        "resource_type": "CLUSTER", "resource_name": "kafka-cluster", "pattern_type": "LITERAL",
    });
    let resources = [
        resource("kafka_topic", json!({ "name": "ledger", "partitions": 2, "replication_factor": 3, "config": null })),
        resource(
            "kafka_quota",
            json!({ "entity_type": "user", "entity_name": "bi", "config": { "consumer_byte_rate": 1024 } }),
        ),
        resource(
            "kafka_user_scram_credential",
            json!({ "username": "bi", "scram_mechanism": "SCRAM-SHA-256", "password": "hunter2" }),
        ),
    ];
    let root =
        json!({ "resources": resources, "child_modules": [{ "resources": [resource("confluent_kafka_acl", acl)] }] });
    let state = json!({ "format_version": "1.0", "values": { "root_module": root } });
    import("terraform", &[("STATE.JSON", &format!("\u{feff}{state}"))], 0)
        .has(&["ledger:", "deny: describe_configs, cluster: true", "consumer_byte_rate: 1KiB", "scram-sha-256"])
        .lacks(&["hunter2"]);
}

#[test]
fn values_known_only_after_apply_are_unresolved() {
    let address = "module.m[\"a\"].confluent_kafka_topic.t";
    let plan = |expressions| {
        let topic =
            json!({ "address": address, "type": "confluent_kafka_topic", "values": { "topic_name": "ledger" } });
        let module = json!({ "resources": [{ "address": "confluent_kafka_topic.t", "expressions": expressions }] });
        let plan = json!({
            "format_version": "1.2",
            "planned_values": { "root_module": { "child_modules": [{ "resources": [topic] }] } },
            "resource_changes": [{ "address": address, "change": { "after_unknown": { "id": true, "config": true } } }],
            "configuration": { "root_module": { "module_calls": { "m": { "module": module } } } },
        });
        plan.to_string()
    };
    import("terraform", &[("plan.json", &plan(json!({ "config": {} })))], 1).has(&["other-settings: !unresolved"]);
    import("terraform", &[("plan.json", &plan(json!({})))], 0).has(&["ledger:"]);
}

#[test]
fn cyclic_or_exponential_references_are_unresolved() {
    let cycle = format!("locals {{\n  l9 = [{}]\n}}\n", ["local.l9"; 100].join(", "));
    let level = |level: u32| format!("  l{level} = [{}]\n", vec![format!("local.l{}", level - 1); 100].join(", "));
    let growth = format!("locals {{\n  l0 = 1\n{}}}\n", (1..=9).map(level).collect::<String>());
    for locals in [cycle, growth] {
        import("terraform", &[("main.tf", &(topic("config = local.l9") + &locals))], 1).reports("import::unresolved");
    }
}

#[test]
fn overrides_and_denials_in_unlisted_files_of_the_module_are_read_too() {
    let main = topic("config = { \"retention.ms\" = \"60000\" }");
    let overriding = "resource \"kafka_topic\" \"t\" {\n  config = { \"retention.ms\" = \"-1\" }\n}\n";
    let denial = "resource \"kafka_acl\" \"d\" {\n  acl_principal = \"User:bi\"\n  acl_host = \"*\"\n  acl_operation = \"Read\"\n  \
                  acl_permission_type = \"Deny\"\n  resource_type = \"Topic\"\n  resource_name = \"ledger\"\n}\n";
    let files = [("main.tf", &*main), ("prod_override.tf", overriding), ("acls.tf", denial), ("other.tf", "")];
    import_some("terraform", &files, 1, 0).has(&["retention: forever", "deny: read"]).reports("other.tf: not read");
}

#[test]
fn values_that_terraform_does_not_enforce_are_unresolved() {
    import("terraform", &[("main.tf", &topic("lifecycle {\n ignore_changes = [config]\n}"))], 1)
        .reports("`ignore_changes`");
}
