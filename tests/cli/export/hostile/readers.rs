//! Parses an export as the deployment tools do.
//!
//! libyaml, or kubectl and Compose, read the YAML; systemd reads the units; and a shell reads scripts and the commands
//! in comments. This module models the variable expansion that these tools perform only when a process starts.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use serde_json::{Value, json};
use topology_tests::deployed::text;

use super::super::output_of;

/// Shell functions that print their arguments instead of running the programs.
const STUBS: &str = r#"show() { printf '%s\0' "$@"; }
kubectl() { show "$@"; }; cp() { show "$@"; }; openssl() { :; }
kafka() { [ "$3" = --list ] || show "$@"; }"#;

pub(super) struct Readers {
    /// The directory with kubectl and Compose, or `None` to parse with libyaml.
    pub(super) tools: Option<PathBuf>,
}

impl Readers {
    /// The content of an export that was printed, or written below `folder`.
    pub(super) fn read(&self, format: &str, stdout: &str, folder: &Path) -> Value {
        match format {
            "kubernetes" => self.kubernetes(stdout, folder),
            "compose" => self.compose(stdout, folder),
            "systemd" => systemd(&folder.join("units")),
            "dockerfile" => dockerfile(folder),
            _ => {
                let mut document: Value = serde_yaml::from_str(stdout).expect("valid YAML");
                // OAuth scopes are separated by whitespace.
                let scheme = &mut document["components"]["securitySchemes"]["oidc-oauth2"];
                (scheme["scopes"], scheme["flows"]["clientCredentials"]["availableScopes"]) =
                    (Value::Null, Value::Null);
                document
            }
        }
    }

    /// Runs kubectl or Compose, without a cluster or a daemon, and returns the JSON documents that it prints.
    fn tool(&self, args: &[&str], file: &str, folder: &Path) -> Option<Vec<Value>> {
        let mut command = Command::new(self.tools.as_ref()?.join("bin").join(args[0]));
        fs::write(folder.join("input.yaml"), file).expect("the file is writable");
        let required = file.split("${").filter_map(|rest| rest.split_once(":?")).map(|(name, _)| (name, "/value"));
        command.args(&args[1..]).current_dir(folder).env_clear().env("HOME", folder).envs(required);
        let (json, _) = output_of(command.env("DOCKER_HOST", format!("unix://{}/none", folder.display())));
        Some(
            serde_json::Deserializer::from_str(&json)
                .into_iter()
                .map(|document| document.expect("valid JSON"))
                .collect(),
        )
    }

    fn kubernetes(&self, export: &str, folder: &Path) -> Value {
        let hash = export.split_once("-schemas-").map(|(_, rest)| &rest[..8]);
        let export = hash.map_or(export.to_owned(), |hash| export.replace(hash, "hash"));
        let args = ["kubectl", "patch", "--local", "-f", "input.yaml", "--type", "merge", "-p", "{}", "-o", "json"];
        let mut documents = self.tool(&args, &export, folder).unwrap_or_else(|| {
            export.split("\n---\n").map(|document| serde_yaml::from_str(document).expect("valid YAML")).collect()
        });
        for pointer in ["/spec/template/spec/containers/0/env", "/spec/template/connectContainer/env"] {
            for variables in documents.iter_mut().filter_map(|object| object.pointer_mut(pointer)) {
                expand(variables, &|next| next == '(');
            }
        }
        let commands =
            export.lines().filter_map(|line| line.strip_prefix("#   ")).filter(|line| line.contains(" create "));
        json!({ "documents": documents, "setup": shell(&commands.collect::<Vec<_>>().join("\n"), folder) })
    }

    fn compose(&self, export: &str, folder: &Path) -> Value {
        let export: String =
            export.split_inclusive('\n').filter(|line| !line.contains("topology.content-hash")).collect();
        let export = export.replace("    labels:\n", "").replace("source: \"./~", "source: \"~");
        let args = ["docker-compose", "-f", "input.yaml", "config", "--no-path-resolution", "--format", "json"];
        let loaded = self.tool(&args, &export, folder).map(|mut documents| documents.remove(0));
        let mut document = loaded.unwrap_or_else(|| serde_yaml::from_str(&export).expect("valid YAML"));
        expand(&mut document, &|_| true);
        if let Some(script) = document.pointer_mut("/configs/topics/content") {
            *script = shell(&text(script).replace("/opt/kafka/bin/kafka-topics.sh", "kafka"), folder);
        }
        document
    }
}

/// Replaces `$$` with `$` in all strings, and marks each other `$` that precedes a character for which `is_reference` holds.
fn expand(value: &mut Value, is_reference: &dyn Fn(char) -> bool) {
    match value {
        Value::String(text) => {
            let mark = |(index, piece): (usize, &str)| match index {
                0 => piece.to_owned(),
                _ if piece.starts_with(is_reference) => format!("<expanded>{piece}"),
                _ => format!("${piece}"),
            };
            let marked = text.split("$$").map(|part| part.split('$').enumerate().map(mark).collect::<String>());
            *text = marked.collect::<Vec<_>>().join("$");
        }
        Value::Array(items) => items.iter_mut().for_each(|item| expand(item, is_reference)),
        Value::Object(entries) => entries.values_mut().for_each(|item| expand(item, is_reference)),
        _ => {}
    }
}

/// The set of all arguments that the commands of a script receive.
fn shell(script: &str, folder: &Path) -> Value {
    let (output, errors) =
        output_of(Command::new("sh").args(["-ec", &format!("{STUBS}\n{script}")]).current_dir(folder));
    assert_eq!(errors, "", "{script}");
    output.split('\0').map(|word| (word, true)).collect()
}

/// The settings of each unit, from the dump that systemd prints at its debug level.
fn systemd(directory: &Path) -> Value {
    let units =
        ["web", "feed", "ledger", "counts", "account"].map(|name| directory.join(format!("shop-{name}.service")));
    let mut command = Command::new("systemd-analyze");
    let output = command.args(["verify", "--man=no"]).args(units).env("SYSTEMD_LOG_LEVEL", "debug").output();
    let dump = String::from_utf8(output.expect("systemd-analyze is installed").stdout).expect("valid UTF-8");
    let setting = |line: &str| {
        let (key, value) = line.trim_start_matches('\t').split_once(':')?;
        let value = value.strip_prefix(' ').unwrap_or(value);
        Some(match key {
            "Command Line" => json!({ key: arguments(value) }),
            "Environment" => value.split_once('=').into_iter().collect(),
            "Description" | "EnvironmentFile" | "WorkingDirectory" | "Wants" if !value.contains("origin-") => {
                json!({ key: value })
            }
            _ if key.starts_with("-> Exec") => json!(key),
            _ => return None,
        })
    };
    let settings: Vec<Value> = dump.split("\n\t").filter_map(setting).collect();
    assert_eq!(settings.iter().filter(|setting| setting.get("Command Line").is_some()).count(), 5, "{dump}");
    settings.into()
}

/// The words of a command line in a dump, which has C escapes within double quotes.
fn arguments(line: &str) -> Value {
    let (mut args, mut bytes, mut is_quoted) = (vec![Vec::new()], line.bytes(), false);
    while let Some(byte) = bytes.next() {
        let byte = match byte {
            b'"' => {
                is_quoted = !is_quoted;
                continue;
            }
            b' ' if !is_quoted => {
                args.push(Vec::new());
                continue;
            }
            b'\\' => match bytes.next().expect("an escape is complete") {
                b'n' => b'\n',
                b'r' => b'\r',
                b't' => b'\t',
                first @ b'0'..=b'3' => {
                    bytes.by_ref().take(2).fold(first - b'0', |code, digit| code * 8 + (digit - b'0'))
                }
                other => other,
            },
            other => other,
        };
        args.last_mut().expect("the list is never empty").push(byte);
    }
    let mut args: Vec<Value> =
        args.into_iter().map(|word| String::from_utf8(word).expect("valid UTF-8").into()).collect();
    // systemd does not expand variables in the path of the program.
    args.iter_mut().skip(1).for_each(|word| expand(word, &|_| true));
    args.into()
}

/// The instructions of the console's Dockerfile, the files that it copies, and the length of its ignore file.
fn dockerfile(folder: &Path) -> Value {
    let read = |name: &str| fs::read_to_string(folder.join(name)).expect("part of the export");
    let file = read("console.Dockerfile").replace("\\\n", "");
    let instructions: Vec<&str> = file.lines().filter_map(|line| line.split(' ').next()).collect();
    let copy =
        file.lines().find_map(|line| line.split_once("cd /context && ")).expect("the Dockerfile copies the project").1;
    json!([instructions, shell(copy, folder), read("console.Dockerfile.dockerignore").split(['\n', '\r']).count()])
}
