//! Adds the consumer `echo` to an imported project. It writes each record back to its topic, with the header `echo`.
//!
//! `import` chooses the names of the types, so the code is the generated stub with other bodies.

use std::fs;
use std::process::Command;

use topology::rust::ident::{snake_case, upper_camel_case};
use topology_tests::project::{self, RuntimeFeatures};

use super::Imported;
use crate::executables;

pub(super) fn python(imported: &Imported) -> Command {
    generate(imported, "python");
    let stub = imported.folder.join("services/echo/echo_service.py");
    for topic in &imported.topics {
        let send = format!("output.send_{}(message.key, message.value, headers={{'echo': '1'}})", snake_case(topic));
        project::edit(&stub, "print(message.key, message.value)", &format!("if not message.header('echo'): {send}"));
    }
    let mut command = super::python();
    command.arg(stub.with_file_name("main.py")).env("PYTHONPATH", "generated/python/src");
    command
}

pub(super) fn java(imported: &Imported) -> Command {
    generate(imported, "java");
    let stub = imported.folder.join("services/echo/src/main/java/hotel/echo/Main.java");
    for topic in &imported.topics {
        let send =
            format!(r#"output.send{}(message.key(), message.value()).header("echo", "1");"#, upper_camel_case(topic));
        project::edit(
            &stub,
            "System.out.println(message);",
            &format!(r#"if (message.header("echo").isEmpty()) {send}"#),
        );
    }
    executables::run(&imported.folder, &["build"]).expect_code(0);
    let mut command = Command::new("java");
    command.args(project::JVM_OPTIONS.split(' ')).args(["-jar", "services/echo/target/service.jar"]);
    command
}

pub(super) fn rust(imported: &Imported) -> Command {
    project::share_dependencies(&imported.folder, RuntimeFeatures::Shared);
    generate(imported, "rust");
    let stub = imported.folder.join("services/echo/src/main.rs");
    for topic in &imported.topics {
        // The enum of several schemas is passed by value.
        let borrow = if imported.manifest["topics"][topic]["value"].is_sequence() { "" } else { "&" };
        let send = format!("output.send_{}(&message.key, {borrow}message.value)?", snake_case(topic));
        let body = format!(r#"if message.headers.get("echo").is_none() {{ {send}.header("echo", "1"); }}"#);
        project::edit(&stub, "_: EchoOutput", "mut output: EchoOutput");
        project::edit(&stub, r#"tracing::info!(offset = message.offset, "{:?}", message.value);"#, &body);
    }
    Command::new(executables::build(imported.folder.clone(), &["echo"]).join("echo"))
}

/// Declares the consumer, and generates its stub, which has a method for each topic in their order.
fn generate(imported: &Imported, language: &str) {
    let path = imported.folder.join("topology.yaml");
    let manifest = fs::read_to_string(&path).expect("the manifest can be read");
    let topics = imported.topics.join(", ");
    let consumer = format!(
        "language: {language}, topics: [{topics}], produces: [{topics}], inherit_headers: [number], \
         on_error: {{ then: stop }}"
    );
    let manifest = format!("{manifest}\nruntime: {{ path: ../../.. }}\nconsumers: {{ echo: {{ {consumer} }} }}\n");
    fs::write(path, manifest).expect("the project is writable");
    imported.run(&["generate"]);
}
