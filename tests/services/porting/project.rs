//! Imports the pipeline, and adds the generated service with only the keys that `import` cannot observe.

use std::fs;
use std::path::PathBuf;
use std::process::Command;

use serde_yaml::Value;
use topology_tests::binary::{self, assert_contains, repository};
use topology_tests::project::{self, RuntimeFeatures};

use super::clients::{self, Client};
use crate::executables;

const JSON_SCHEMA: &str = r#"{"title": "Order", "type": "object", "required": ["id", "note"],
  "properties": {"id": {"type": "integer"}, "note": {"type": "string"}}}"#;

#[derive(Clone, Copy, Debug)]
pub(super) enum Language {
    Python,
    Java,
    Rust,
}

impl Language {
    pub(super) fn usual_client(self) -> Client {
        match self {
            Self::Python => Client::ConfluentJson,
            Self::Java => Client::Spring,
            Self::Rust => Client::Rdkafka,
        }
    }
}

pub(super) struct Project {
    folder: PathBuf,
}

impl Project {
    /// Imports the cluster, and describes its values as their team would: by their source, or by a JSON Schema.
    pub(super) fn import(name: &str, servers: &str, registry: Option<&str>) -> Self {
        let parent = repository().join("target/porting").join(name);
        fs::remove_dir_all(&parent).ok();
        fs::create_dir_all(&parent).expect("the target directory is writable");
        let mut import = vec!["import", "port", "--bootstrap-servers", servers];
        // The shared cluster also has the topics of other tests.
        import.extend(["--include", "orders", "--include", "invoices"]);
        import.extend(registry.into_iter().flat_map(|url| ["--registry-url", url]));
        binary::run(&parent, &import).expect_code(0);
        let project = Self { folder: parent.join("port") };
        if registry.is_some() {
            project.write_sources(clients::ORDER);
        } else {
            fs::write(project.folder.join("order.json"), JSON_SCHEMA).expect("the project is writable");
        }
        project.edit_manifest(|manifest| {
            for topic in ["orders", "invoices"] {
                manifest["topics"][topic]["key"] = "string".into();
                if registry.is_none() {
                    manifest["schemas"]["order"] = "order.json".into();
                    manifest["topics"][topic]["value"] = "order".into();
                    manifest["topics"][topic]["framing"] = "none".into();
                }
            }
        });
        assert_contains(&project.run(&["plan"]), &["No changes"]);
        project
    }

    /// Declares and builds the service, and returns the command that starts it.
    pub(super) fn build(&self, language: Language) -> Command {
        let name = format!("{language:?}").to_lowercase();
        let consumer =
            format!("{{ language: {name}, topics: [orders], produces: [invoices], group: billing, assignor: range }}");
        self.edit_manifest(|manifest| {
            manifest["runtime"]["path"] = "../../../..".into();
            manifest["consumers"]["relay"] = serde_yaml::from_str(&consumer).expect("it is YAML");
        });
        let mut command = match language {
            Language::Python => self.python(),
            Language::Java => self.java(),
            Language::Rust => self.rust(),
        };
        self.run(&["apply", "--yes", "--strict"]);
        command.current_dir(&self.folder);
        command
    }

    fn python(&self) -> Command {
        self.run(&["generate"]);
        let stub = self.folder.join("services/relay/relay_service.py");
        let body = "output.send_invoices(message.key, message.value); print('relayed', flush=True)";
        project::edit(&stub, "print(message.key, message.value)", body);
        let mut command = clients::python();
        command.arg(stub.with_file_name("main.py")).env("PYTHONPATH", "generated/python/src");
        command
    }

    fn java(&self) -> Command {
        self.run(&["generate"]);
        let stub = self.folder.join("services/relay/src/main/java/port/relay/Main.java");
        let body = r#"output.sendInvoices(message.key(), message.value()); System.out.println("relayed");"#;
        project::edit(&stub, "System.out.println(message);", body);
        executables::run(&self.folder, &["build"]).expect_code(0);
        let mut command = Command::new("java");
        command.args(project::JVM_OPTIONS.split(' ')).args(["-jar", "services/relay/target/service.jar"]);
        command
    }

    fn rust(&self) -> Command {
        project::share_dependencies(&self.folder, RuntimeFeatures::Shared);
        self.run(&["generate"]);
        let stub = self.folder.join("services/relay/src/main.rs");
        project::edit(&stub, "_: RelayOutput", "mut output: RelayOutput");
        let body = r#"output.send_invoices(&message.key, &message.value)?; println!("relayed");"#;
        project::edit(&stub, r#"tracing::info!(offset = message.offset, "{:?}", message.value);"#, body);
        Command::new(executables::build(self.folder.clone(), &["relay"]).join("relay"))
    }

    /// Adds a field to the Protobuf schema, applies it, and returns the new source.
    pub(super) fn edit_schema(&self) -> String {
        let source = clients::ORDER.replace("  message Line", "  repeated Line returns = 6;\n  message Line");
        self.write_sources(&source);
        assert_contains(&self.run(&["apply", "--yes"]), &["orders-value"]);
        assert_contains(&self.run(&["plan"]), &["No changes"]);
        source
    }

    fn write_sources(&self, source: &str) {
        for schema in self.manifest()["schemas"].as_mapping().expect("`import` has found schemas").values() {
            let file = schema.as_str().or(schema["file"].as_str()).expect("a schema has a file");
            fs::write(self.folder.join(file), source).expect("the project is writable");
        }
    }

    fn manifest(&self) -> Value {
        let text = fs::read_to_string(self.folder.join("topology.yaml")).expect("`import` writes a manifest");
        serde_yaml::from_str(&text).expect("the manifest is YAML")
    }

    fn edit_manifest(&self, edit: impl FnOnce(&mut Value)) {
        let mut manifest = self.manifest();
        edit(&mut manifest);
        let text = serde_yaml::to_string(&manifest).expect("the manifest is YAML");
        fs::write(self.folder.join("topology.yaml"), text).expect("the project is writable");
    }

    #[track_caller]
    fn run(&self, arguments: &[&str]) -> String {
        binary::run(&self.folder, arguments).expect_code(0).transcript()
    }
}
