//! Fills in the POMs of `languages/java/templates`, with the versions that the run-time library is tested with.

use sha2::{Digest, Sha256};

use super::names::Packages;
use super::services::stub_package;
use crate::file::File;
use crate::languages::description::Description;
use crate::languages::layout::JAVA_REACTOR;
use crate::render::HEADER;

/// The line before and after each part of the library's POM that only Protobuf needs.
const PROTOBUF: &str = "    <!-- protobuf -->\n";
/// The plugins of Maven's life cycle, whose default versions depend on Maven's own.
const PLUGINS: [&str; 4] = ["resources", "compiler", "surefire", "jar"];
const IGNORED: &str = "/target/\n";

pub(super) fn files(description: &Description<'_>, packages: &Packages, proto_files: &[File]) -> Vec<File> {
    let [(_, runtime), (_, library), (_, reactor), (_, stub)] = runtime_sources!(
        "java",
        ["pom.xml", "templates/library.xml", "templates/reactor.xml", "templates/service.xml"]
    );
    let properties = runtime.split("  <properties>\n").flat_map(|part| part.split("\n  </properties>")).nth(1);
    let plugins = PLUGINS.map(|name| {
        format!(
            "      <plugin>\n        <artifactId>maven-{name}-plugin</artifactId>\n        \
             <version>${{{name}-plugin.version}}</version>\n      </plugin>"
        )
    });
    let fill = |template: &str| {
        let text = template.replace("@ROOT@", &packages.root).replace("@TOPOLOGY@", description.name);
        let text = text.replace("@PROPERTIES@", properties.unwrap_or_default());
        text.replace("@PLUGINS@", &plugins.join("\n")).replace("@HEADER@", HEADER)
    };
    let library: String = library.split(PROTOBUF).step_by(if proto_files.is_empty() { 2 } else { 1 }).collect();
    let digest = Sha256::digest(proto_files.iter().map(|file| file.text.as_str()).collect::<String>());
    let digest: String = digest.iter().take(6).map(|byte| format!("{byte:02x}")).collect();
    let modules =
        description.services.iter().map(|service| format!("    <module>../../../{}</module>", service.folder));
    let mut files = vec![
        File::generated("generated/java/pom.xml", fill(&library).replace("@DIGEST@", &digest)),
        File::generated(JAVA_REACTOR, fill(reactor).replace("@MODULES@", &modules.collect::<Vec<_>>().join("\n"))),
        File::generated("generated/java/.gitignore", format!("# {HEADER}\n{IGNORED}")),
    ];
    for service in &description.services {
        let pom = stub.replace("@SERVICE@", service.name).replace("@PACKAGE@", &stub_package(service, packages));
        files.push(File::scaffold(format!("{}/pom.xml", service.folder), pom));
        files.push(File::scaffold(format!("{}/.gitignore", service.folder), IGNORED));
    }
    files
}
