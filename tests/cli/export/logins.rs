//! Certificates and tokens in exports and client settings.

use std::fs;
use std::path::Path;
use std::process::Command;

use broker::Tls;
use serde_json::json;
use topology_tests::binary::{repository, run, run_with};
use topology_tests::deployed::{Process, Specification};
use topology_tests::{poll, ports};

use super::deployments::find;
use super::{LOGINS, exported, fixture, kubernetes, output_of};

#[test]
fn exports_have_no_secret_and_report_what_they_cannot_express() {
    let mut reports = Vec::new();
    for environment in LOGINS {
        for format in [&["kubernetes", "--namespace", "shop"][..], &["compose"], &["systemd"]] {
            let outcome = run(&fixture(), &[&["export"], format, &["--console", "--env", environment]].concat());
            let outcome = outcome.expect_code(0);
            assert!(!outcome.transcript().contains("hunter2") && !outcome.stdout.contains("subPath"));
            let lines = outcome.stderr.lines().filter(|line| !line.starts_with(' '));
            reports.extend(lines.map(|line| format!("{environment}, {}: {line}", format[0])));
        }
    }
    insta::assert_snapshot!(reports.join("\n"));
}

#[test]
fn compose_systemd_and_asyncapi_have_certificates_and_tokens() {
    insta::assert_snapshot!("compose", exported(&fixture(), &["compose", "--env", "oidc"]));
    let units = exported(&fixture(), &["systemd", "--env", "oidc"]);
    insta::assert_snapshot!("systemd", units.split("# /etc/systemd/system/").nth(2).expect("the export has units"));
    let api = exported(&fixture(), &["asyncapi"]);
    insta::assert_snapshot!("asyncapi", api.split_once("securitySchemes:").expect("security schemes").1);
}

#[test]
fn keda_logs_in_like_the_service() {
    let login = |environment| {
        let all = kubernetes(&fixture(), &["--namespace", "shop", "--env", environment]);
        let pod = &find(&all, "Deployment", "shop-billing")["spec"]["template"]["spec"];
        json!({ environment: {
            "trigger": find(&all, "ScaledObject", "shop-billing")["spec"]["triggers"][0],
            "authentication": find(&all, "TriggerAuthentication", "shop-billing")["spec"],
            "account": pod["serviceAccountName"],
            "volumes": pod["volumes"],
        } })
    };
    let logins = ["strimzi-tls", "oidc", "msk"].map(login);
    insta::assert_snapshot!(topology::yaml::Document::new(json!({ "logins": logins })).to_string());
}

#[test]
fn client_settings_have_every_login_or_a_note() {
    let mut texts = Vec::new();
    for environment in LOGINS {
        for format in ["librdkafka", "java", "dotenv", "json"] {
            let args = ["env", "checkout", "--env", environment, "--format", format];
            let text = run_with(&fixture(), &args, &[("CLUSTER", "lkc-1")]).expect_code(0).stdout;
            assert!(!text.contains("hunter2"), "{text}");
            if environment == "oidc" || ["librdkafka", "java"].contains(&format) {
                texts.push(text.replace(&*fixture().to_string_lossy(), "[PROJECT]"));
            }
        }
    }
    insta::assert_snapshot!(texts.join("\n"));
    assert!(run(&fixture(), &["env", "checkout", "--env", "oidc"]).expect_code(2).stderr.contains("`CLUSTER`"));
}

#[cfg(test)]
mod curl {
    use super::*;

    #[test]
    fn the_exported_job_presents_a_certificate_and_an_oidc_token() {
        const SECRET: &str = r#"a "b" \ $c+%:&"#;
        let directory = tempfile::tempdir().expect("a temporary directory");
        let write =
            |name: &str, text: &str| fs::write(directory.path().join(name), text).expect("the file is writable");
        let server = rcgen::generate_simple_self_signed(["127.0.0.1".to_owned()]).expect("a certificate is generated");
        let clients = Tls::development().expect("a certificate is generated");
        let (certificate, key) = clients.client_certificate("schemas").expect("a certificate is generated");
        write("server.pem", &(server.cert.pem() + &server.signing_key.serialize_pem()));
        write("clients.pem", &clients.authority().expect("a generated CA"));
        write("client.key", &key);
        let encrypt = ["pkey", "-in", "client.key", "-aes256", "-passout", "env:SECRET"];
        let (key, _) =
            output_of(Command::new("openssl").args(encrypt).env("SECRET", SECRET).current_dir(directory.path()));
        let [port] = ports::free();
        let mut python = Command::new("python3");
        python.arg(repository().join("tests/peers/python/secured_registry.py")).arg(port.to_string());
        let mock = Process::spawn(python.env("SECRET", SECRET).current_dir(directory.path()), port);
        poll::until("the mock listens", 60, || {
            mock.log().contains("listening").then_some(()).ok_or_else(|| mock.log())
        });

        let all = kubernetes(&fixture(), &[]);
        let job = all.iter().find(|resource| resource["kind"] == "Job").expect("part of the export");
        let start = |client: &str| {
            let stored = |_: &str, name: &str| match name {
                "ca.crt" => server.cert.pem(),
                "tls.crt" => certificate.clone(),
                "tls.key" => key.clone(),
                "client-id" => client.to_owned(),
                _ => SECRET.to_owned(),
            };
            let hosts = [("registry.example.com", &*mock.address()), ("id.example.com", &*mock.address())];
            Specification::of_workload(job, &all, &stored).start(Path::new("sh"), directory.path(), &hosts)
        };
        let (mut refused, mut accepted) = (start("unknown"), start("schemas"));
        assert!(!refused.succeeds() && refused.log().contains("returned no access token"), "{}", refused.log());
        assert!(accepted.succeeds(), "{}{}", accepted.log(), mock.log());
        assert!(mock.log().contains("POST /subjects/orders-value/versions HTTP/1.1\" 200"), "{}", mock.log());
    }
}
