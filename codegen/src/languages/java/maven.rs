//! Writes the POMs, with the versions that the run-time library is tested with.

use sha2::{Digest, Sha256};
use topology::internal::ir::{SchemaKind, Topology};

use super::names::{default_package, stub_package};
use super::syntax::lines;
use super::{runtime, spring};
use crate::file::File;
use crate::internal::languages::description::Service;
use crate::internal::languages::layout::JAVA_REACTOR;
use crate::internal::languages::template::fill;
use crate::render::HEADER;

const RUNTIME: Artifact<'static> = Artifact::new("topology", "topology-runtime", runtime::VERSION);
/// The dependencies of the run-time library. Without `jackson-core`, an application's Avro would select its version.
const LIBRARIES: [Artifact<'static>; 6] = [
    Artifact::new("org.apache.kafka", "kafka-clients", "${kafka.version}"),
    Artifact::new("org.apache.avro", "avro", "${avro.version}"),
    Artifact::new("com.fasterxml.jackson.core", "jackson-core", "${jackson.version}"),
    Artifact::new("com.fasterxml.jackson.core", "jackson-databind", "${jackson.version}"),
    Artifact::new("org.jspecify", "jspecify", "${jspecify.version}"),
    Artifact::new("org.slf4j", "slf4j-api", "${slf4j.version}"),
];
const PROTOBUF: Artifact<'static> = Artifact::new("com.google.protobuf", "protobuf-java", "${protobuf.version}");
/// The plugins of Maven's life cycle, whose default versions depend on Maven's own.
const PLUGINS: &str = template!("plugins.xml");
const OLDEST_PROTOBUF: &str = "
    <configuration>
      <!-- The protobuf-java on the module path hides the one on the class path. -->
      <compilerArgs>
        <arg>--module-path=${project.build.directory}/protobuf/${protoc.version}</arg>
        <arg>--add-modules=ALL-MODULE-PATH</arg>
      </compilerArgs>
    </configuration>";
const DEPENDENCY: &str = "
    <dependency>
      {{coordinates}}
      {{optional}}
    </dependency>";
const LICENSE: &str = "
    <licenses>
      <license>
        <name>{{name}}</name>
      </license>
    </licenses>";
const IGNORED: &str = "/target/\n";

#[derive(Clone, Copy)]
struct Artifact<'a> {
    group: &'a str,
    name: &'a str,
    version: &'a str,
}

/// A POM without a parent, which can be published as it is.
struct Library<'a> {
    artifact: Artifact<'a>,
    description: &'a str,
    license: Option<&'a str>,
    dependencies: String,
    proto_files: &'a [File],
}

/// The POMs of the library, of the reactor and of the services with a stub.
pub(super) fn files(topology: &Topology, stubs: &[&Service<'_>], proto_files: &[File]) -> Vec<File> {
    let name = topology.name.value.as_str();
    let package = topology.package();
    let group = package.java.as_ref().and_then(|it| it.group.clone()).unwrap_or_else(|| default_package(name));
    let artifact = package.java.as_ref().and_then(|it| it.name.clone()).unwrap_or_else(|| format!("{name}-topology"));
    let is_declared = |element: &str| declared(topology).any(|artifact| artifact.is_named_in(element));
    let provided = spring::is_enabled(topology).then(|| spring::dependencies(is_declared));
    let library = Library {
        artifact: Artifact::new(&group, &artifact, package.version().unwrap_or("0.1.0-SNAPSHOT")),
        description: &format!("The types, topics and services of the topology {name}."),
        license: package.license.as_deref(),
        dependencies: lines(dependencies(topology).iter().map(Artifact::dependency).chain(provided)),
        proto_files,
    };
    let reactor = fill!(
        template!("reactor.xml"),
        header = HEADER,
        modules = lines(stubs.iter().map(|service| format!("<module>../../../{}</module>", service.folder))),
        properties = properties(),
        library = library.artifact.dependency(),
        plugins = fill!(PLUGINS, compiler = ""),
    );
    let mut files = vec![
        File::generated("generated/java/pom.xml", library.pom()),
        File::generated(JAVA_REACTOR, reactor),
        File::generated("generated/java/.gitignore", format!("# {HEADER}\n{IGNORED}")),
    ];
    for service in stubs {
        files.push(File::scaffold(format!("{}/pom.xml", service.folder), service_pom(name, service.name, None)));
        files.push(File::scaffold(format!("{}/.gitignore", service.folder), IGNORED));
    }
    files
}

/// The POM of a service. Without a `release` of Java, it has the oldest that is supported, as the libraries do.
pub(crate) fn service_pom(topology: &str, service: &str, release: Option<u32>) -> String {
    let release = lines(release.map(|release| format!("<maven.compiler.release>{release}</maven.compiler.release>")));
    fill!(template!("service.xml"), service, package = stub_package(topology, service), release)
}

/// The POM of the run-time library as an artifact of its own.
pub(super) fn runtime_pom() -> String {
    let oldest = Artifact { version: "${protoc.version}", ..PROTOBUF };
    let protobuf = fill!(DEPENDENCY, coordinates = oldest.coordinates(), optional = "<optional>true</optional>");
    let library = Library {
        artifact: RUNTIME,
        description: "The run-time code of the Java libraries that topology generates.",
        license: Some(env!("CARGO_PKG_LICENSE")),
        dependencies: lines(LIBRARIES.iter().map(Artifact::dependency).chain([protobuf])),
        proto_files: &[],
    };
    library.pom()
}

/// The dependencies of the generated library. Those of the manifest replace ours.
fn dependencies(topology: &Topology) -> Vec<Artifact<'_>> {
    let mut all: Vec<Artifact<'_>> = Vec::new();
    all.extend(runtime::required_version(topology).map(|version| Artifact { version, ..RUNTIME }));
    all.extend(LIBRARIES);
    if topology.schemas.iter().any(|schema| matches!(schema.kind, SchemaKind::Protobuf { .. })) {
        all.push(PROTOBUF);
    }
    all.retain(|ours| !declared(topology).any(|it| it.is_version_of(ours)));
    all.extend(declared(topology));
    all
}

fn declared(topology: &Topology) -> impl Iterator<Item = Artifact<'_>> {
    let dependencies = topology.package().java.iter().flat_map(|java| &java.dependencies);
    dependencies.map(|it| Artifact::new(&it.group, &it.artifact, &it.version))
}

/// The properties of the POM that tests the run-time library.
fn properties() -> String {
    let [(_, pom)] = runtime_sources!("java", ["pom.xml"]);
    let inside = pom.lines().map(str::trim).skip_while(|line| *line != "<properties>").skip(1);
    lines(inside.take_while(|line| *line != "</properties>").map(str::to_owned))
}

impl<'a> Artifact<'a> {
    const fn new(group: &'a str, name: &'a str, version: &'a str) -> Self {
        Self { group, name, version }
    }

    fn is_version_of(&self, other: &Artifact<'_>) -> bool {
        self.group == other.group && self.name == other.name
    }

    fn is_named_in(&self, element: &str) -> bool {
        element.contains(&format!("<groupId>{}<", self.group))
            && element.contains(&format!("<artifactId>{}<", self.name))
    }

    fn coordinates(&self) -> String {
        let Self { group, name, version } = self;
        let template = "
            <groupId>{{group}}</groupId>
            <artifactId>{{name}}</artifactId>
            <version>{{version}}</version>";
        fill!(template, group, name, version)
    }

    fn dependency(&self) -> String {
        fill!(DEPENDENCY, coordinates = self.coordinates(), optional = "")
    }
}

impl Library<'_> {
    fn pom(&self) -> String {
        let digest = Sha256::digest(self.proto_files.iter().map(|file| file.text.as_str()).collect::<String>());
        let digest: String = digest.iter().take(6).map(|byte| format!("{byte:02x}")).collect();
        let (protoc, compiler) =
            if self.proto_files.is_empty() { ("", "") } else { (template!("protoc.xml"), OLDEST_PROTOBUF) };
        fill!(
            template!("library.xml"),
            header = HEADER,
            coordinates = self.artifact.coordinates(),
            description = self.description,
            license = self.license.map_or_default(|name| fill!(LICENSE, name)),
            properties = properties(),
            dependencies = self.dependencies,
            plugins = fill!(PLUGINS, compiler = fill!(compiler)),
            protoc = fill!(protoc, digest),
        )
    }
}
