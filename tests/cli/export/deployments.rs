//! Properties that an export needs in order to run, beyond being valid.

use std::fs;
use std::process::Command;

use serde_json::Value;
use topology_tests::binary::{repository, run};
use topology_tests::project::manifest;

use super::{SECURED, exported, kubernetes, output_of};

fn resources(text: &str, args: &[&str]) -> Vec<Value> {
    kubernetes(manifest(text).path(), args)
}

#[track_caller]
pub(super) fn find<'a>(resources: &'a [Value], kind: &str, name: &str) -> &'a Value {
    resources.iter().find(|item| item["kind"] == kind && item["metadata"]["name"] == name).expect("exported")
}

#[test]
fn services_are_autoscaled_only_if_keda_can_resolve_the_brokers() {
    let namespaced = resources(SECURED, &["--namespace", "sales"]);
    assert!(namespaced.iter().all(|resource| resource["metadata"]["namespace"] == "sales"));
    let trigger = &find(&namespaced, "ScaledObject", "shop-billing")["spec"]["triggers"][0];
    assert_eq!(trigger["metadata"]["bootstrapServers"], "shop-kafka-bootstrap.sales.svc:9093");

    assert_eq!(find(&resources(SECURED, &[]), "Deployment", "shop-billing")["spec"]["replicas"], 1);
    let plain = run(manifest(SECURED).path(), &["export", "kubernetes"]).expect_code(0);
    assert!(!plain.stdout.contains("ScaledObject") && plain.stderr.contains("pass `--namespace`"));
}

#[test]
fn each_principal_has_a_login_and_state_queries_need_a_token() {
    let folder = manifest(SECURED);
    for (format, own, shared) in [
        ("kubernetes", "name: shop-billing-kafka-login", "name: shop-kafka-login"),
        ("compose", "${BILLING_KAFKA_PASSWORD:", "${KAFKA_PASSWORD:"),
    ] {
        let has = |flags: &[&str]| {
            let text = exported(folder.path(), &[&[format, "--env", "elsewhere"], flags].concat());
            let has_token = text.lines().any(|line| line.contains("TOPOLOGY_HTTP_TOKEN") && !line.contains('#'));
            [text.contains(own), text.contains(shared), has_token]
        };
        assert_eq!(has(&[]), [true, false, true], "{format}");
        assert_eq!(has(&["--shared-login", "--no-http-token"]), [false, true, false], "{format}");
    }
}

#[test]
fn an_sqlite_outbox_has_a_volume_that_is_retained() {
    let all = resources(&SECURED.replace("instances: 2", "outbox: sqlite"), &[]);
    let spec = &find(&all, "StatefulSet", "shop-checkout")["spec"];
    assert!(spec["volumeClaimTemplates"].is_array() && spec["persistentVolumeClaimRetentionPolicy"].is_null());
    let container = &spec["template"]["spec"]["containers"][0];
    assert_eq!([&container["workingDir"], &container["volumeMounts"][1]["mountPath"]], ["/var/lib/topology"; 2]);
    let replicated = manifest(&SECURED.replace("instances: 2", "instances: 2, outbox: sqlite"));
    assert!(run(replicated.path(), &["export", "kubernetes"]).expect_code(1).stderr.contains("its own database"));
    assert!(exported(replicated.path(), &["compose"]).contains("checkout:/var/lib/topology"));
}

#[test]
fn names_and_numbers_stay_within_the_limits_of_strimzi() {
    let cluster = "customer-loyalty-platform";
    let all = resources(&SECURED.replace("shop", cluster), &[]);
    let pools =
        all.iter().filter(|pool| pool["kind"] == "KafkaNodePool").filter_map(|pool| pool["metadata"]["name"].as_str());
    assert_eq!(pools.filter(|pool| format!("{cluster}-{pool}-10").len() <= 63).count(), 2);
    let large = manifest(&format!("{SECURED}  quotas: [{{ user: analytics, consumer_byte_rate: 4GiB }}]\n"));
    assert!(run(large.path(), &["export", "kubernetes"]).expect_code(1).stderr.contains("Strimzi's maximum"));
}

#[test]
fn the_domain_of_an_ingress_is_not_a_namespace() {
    let text =
        SECURED.replace("b1.example.com", "main-kafka-bootstrap.example.com").replace("plain,", "scram-sha-512,");
    let all = resources(&text, &["--env", "elsewhere"]);
    assert!(find(&all, "KafkaTopic", "invoices")["metadata"]["namespace"].is_null());
    let volume = &find(&all, "Deployment", "shop-billing")["spec"]["template"]["spec"]["volumes"][0];
    assert_eq!(volume["configMap"]["name"], "shop-kafka-ca");
}

#[test]
fn every_alert_links_to_a_section_of_the_manual() {
    let folder = manifest(SECURED);
    exported(folder.path(), &["grafana", ".", "--manual-url", "https://example.com/manual/"]);
    let rules = fs::read_to_string(folder.path().join("alerts.yaml")).expect("the export has written it");
    for rule in rules.split("- alert: ").skip(1) {
        let link = rule.split_once("runbook_url: \"https://example.com/manual/").and_then(|(_, it)| it.split_once('"'));
        let (page, anchor) = link.and_then(|(link, _)| link.split_once('#')).expect(rule);
        let text = fs::read_to_string(repository().join("docs").join(page)).expect(page);
        let mut headings = text.lines().filter_map(|line| line.strip_prefix('#')?.split_once(' '));
        assert!(headings.any(|(_, title)| title.to_lowercase().replace(' ', "-") == anchor), "{rule}");
    }
}

#[test]
fn colliding_names_are_rejected() {
    let folder = manifest(
        "topology: shop\nversion: 1\ntopics: { a: { value: string, partitions: 2 } }\nconsumers:\n  \
         w: { topics: [a], instances: 2, settings: { api_key: { type: secret } } }\n  \
         w-api: { topics: [a], settings: { key: { type: secret } } }\n  w-1: { topics: [a] }\n",
    );
    for (format, name) in [("compose", "`W_API_KEY`"), ("systemd", "`shop-w-1.service`")] {
        assert!(run(folder.path(), &["export", format]).expect_code(1).stderr.contains(name));
    }
}

#[test]
fn a_required_setting_without_a_value_is_reported() {
    let folder = manifest(&SECURED.replace(
        "greeting: hello",
        "greeting: { type: string }, limit: { type: int }, pause: 5s, salt: { type: secret }",
    ));
    for format in ["kubernetes", "compose", "systemd"] {
        let report = run(folder.path(), &["export", format]).expect_code(0).stderr;
        assert!(report.contains("setting `limit` of `billing` is required"), "{format}: {report}");
        assert_eq!(report.matches("has no value").count(), 1, "{format}: {report}");
    }
    let text = run(folder.path(), &["env", "billing", "--format", "dotenv"]).expect_code(0).stdout;
    assert!(text.contains("TOPOLOGY_SETTING_LIMIT yourself: it is required"), "{text}");
}

#[test]
fn a_file_of_an_earlier_export_is_reported() {
    let folder = manifest(SECURED);
    exported(folder.path(), &["kubernetes", "--namespace", "shop", "-o", "deploy"]);
    let again = run(folder.path(), &["export", "kubernetes", "-o", "deploy"]).expect_code(0);
    assert!(again.stderr.contains("scaling.yaml is not part of this export"));
}

#[test]
fn client_settings_allow_the_largest_record_of_a_topic() {
    let folder = manifest(&SECURED.replace("retention: 7d", "config: { max.message.bytes: 5000000 }"));
    for (format, property) in [("librdkafka", "message.max.bytes=5000000"), ("java", "max.request.size=5000000")] {
        assert!(run(folder.path(), &["env", "checkout", "--format", format]).expect_code(0).stdout.contains(property));
    }
}

#[cfg(test)]
mod promtool {
    use super::*;

    #[test]
    fn alerts_fire_for_a_dead_service_in_promtool() {
        let folder = manifest(SECURED);
        exported(folder.path(), &["grafana", "."]);
        fs::copy(repository().join("tests/fixtures/alerts.test.yaml"), folder.path().join("test.yaml"))
            .expect("the file exists");
        output_of(Command::new("promtool").args(["test", "rules", "test.yaml"]).current_dir(folder.path()));
    }
}
