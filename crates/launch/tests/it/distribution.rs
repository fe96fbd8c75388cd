//! Tests of finding Kafka, Java and the plugins of a worker, with scripts that stand in for `java` and `mvn`.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::Mutex;

use tempfile::TempDir;
use topology_launch::Error;
use topology_launch::distribution::{Distribution, Lookup, Source};
use topology_launch::folder::Project;
use topology_launch::java::Places;
use topology_launch::kafka::connect::{self, Artifact, Plugin, WorkerSpec};
use topology_launch::proc::identity::RunId;

/// A fake machine with a `bin` directory, a cache and an optional `KAFKA_HOME`.
struct FakeHost {
    folder: TempDir,
    kafka_home: Option<PathBuf>,
}

impl FakeHost {
    fn new() -> Self {
        let folder = TempDir::new().unwrap();
        fs::create_dir(folder.path().join("bin")).unwrap();
        Self { folder, kafka_home: None }
    }

    fn program(&self, name: &str, script: &str) -> &Self {
        let path = self.folder.path().join("bin").join(name);
        // Write from a child process. A fork in a concurrent test could inherit a file that this process has open for
        // writing, and executing the script would then fail with `ETXTBSY`.
        let write = "printf '#!/bin/sh\n%s\n' \"$1\" > \"$0\" && chmod 755 \"$0\"";
        assert!(Command::new("sh").args(["-c", write]).arg(&path).arg(script).status().unwrap().success());
        self
    }

    fn java(&self, version: &str) -> &Self {
        self.program("java", &format!("echo 'openjdk version \"{version}\" 2025-04-15' >&2"))
    }

    fn cache(&self) -> PathBuf {
        self.folder.path().join("cache")
    }

    async fn find(&self, version: &str) -> Result<(Distribution, Vec<String>), Error> {
        let places = Places { java_home: None, path: self.folder.path().join("bin").into() };
        let lookup = Lookup { kafka_home: self.kafka_home.clone(), cache: self.cache(), places };
        let lines = Mutex::new(Vec::new());
        let progress = |line: &str| lines.lock().unwrap().push(line.to_owned());
        let run = RunId::new().unwrap();
        let found = Distribution::find_in(&lookup, &version.parse()?, &run, &progress).await?;
        Ok((found, lines.into_inner().unwrap()))
    }
}

fn touch_jars(folder: &Path, jars: &[&str]) {
    fs::create_dir_all(folder).unwrap();
    for jar in jars {
        fs::write(folder.join(jar), "").unwrap();
    }
}

const REQUIRED_JARS: [&str; 3] = ["kafka_2.13-4.3.1.jar", "kafka-clients-4.3.1.jar", "log4j-slf4j-impl-2.24.3.jar"];

/// A fake `mvn` that creates empty jars in the output directory.
const MAVEN: &str = r#"
for argument; do case "$argument" in -DoutputDirectory=*) out="${argument#*=}";; esac; done
[ -f pom.xml ] || exit 9
for jar in kafka_2.13-4.3.1.jar kafka-clients-4.3.1.jar log4j-slf4j-impl-2.24.3.jar; do
    : > "$out/$jar"; echo "[INFO] Copying $jar to $out/$jar"
done"#;

#[tokio::test]
async fn missing_java_is_reported_with_every_searched_location() {
    let host = FakeHost::new();
    let error = host.find("4.3.1").await.unwrap_err();
    assert_eq!(
        error.to_string(),
        "no Java was found for Apache Kafka 4.3.1; searched JAVA_HOME (not set) (no program `java`), \
         PATH (no program `java`)"
    );
    assert!(error.help().unwrap().starts_with("install Java 17 or newer"));
}

#[tokio::test]
async fn an_unsupported_java_version_is_reported() {
    let host = FakeHost::new();
    host.java("11.0.22");
    let error = host.find("4.3.1").await.unwrap_err().to_string();
    assert!(error.starts_with("Apache Kafka 4.3.1 needs Java 17 or newer, but found only Java 11 at `"), "{error}");
}

#[tokio::test]
async fn missing_maven_is_reported_with_every_searched_location() {
    let host = FakeHost::new();
    host.java("17.0.15");
    let error = host.find("4.3.1").await.unwrap_err();
    let text = error.to_string();
    assert!(text.contains("KAFKA_HOME (not set), the cache `") && text.contains("no program `mvn` in `"), "{text}");
    assert!(error.help().unwrap().contains("install Maven"));
}

#[tokio::test]
async fn maven_fills_the_cache_once() {
    let host = FakeHost::new();
    host.java("17.0.15").program("mvn", MAVEN);
    let (found, lines) = host.find("4.3.1").await.unwrap();
    assert_eq!((found.source, found.jars.len(), found.java.version), (Source::Maven, 3, 17));
    assert!(lines.iter().any(|line| line.contains("3 jars (log4j-slf4j-impl-2.24.3.jar)")), "{lines:?}");
    host.program("mvn", "exit 1");
    let (found, _) = host.find("4.3.1").await.unwrap();
    assert_eq!(found.source, Source::Cache);
    let left: Vec<_> = fs::read_dir(host.cache()).unwrap().flatten().map(|entry| entry.file_name()).collect();
    assert_eq!(left, ["4.3.1"]);
}

#[tokio::test]
async fn an_interrupted_download_is_not_used() {
    let host = FakeHost::new();
    host.java("17.0.15").program("mvn", "echo '[ERROR] Could not resolve dependencies: offline -> [Help 1]'; echo '[ERROR] '; echo '[ERROR] To see the full stack trace'; exit 1");
    touch_jars(&host.cache().join("4.3.1/lib"), &REQUIRED_JARS);
    let error = host.find("4.3.1").await.unwrap_err();
    assert_eq!(
        error.to_string(),
        "Maven could not fetch Apache Kafka 4.3.1 (exited with status 1):\n    \
         Could not resolve dependencies: offline"
    );
}

#[tokio::test]
async fn a_damaged_cache_is_fetched_again() {
    let host = FakeHost::new();
    host.java("17.0.15").program("mvn", MAVEN);
    touch_jars(&host.cache().join("4.3.1/lib"), &REQUIRED_JARS[..1]);
    fs::write(host.cache().join("4.3.1/complete"), "").unwrap();
    let (found, lines) = host.find("4.3.1").await.unwrap();
    assert_eq!(found.source, Source::Maven);
    assert!(lines[0].contains("is damaged"), "{lines:?}");
}

#[tokio::test]
async fn kafka_home_must_contain_the_requested_version() {
    let mut host = FakeHost::new();
    host.java("17.0.15");
    let home = host.folder.path().join("kafka");
    host.kafka_home = Some(home.clone());
    let text = |error: Error| error.to_string();
    assert!(
        text(host.find("4.3.1").await.unwrap_err())
            .ends_with("which contains no `libs` directory instead of Apache Kafka 4.3.1")
    );
    touch_jars(&home.join("libs"), &["kafka_2.13-4.2.0-javadoc.jar", "kafka_2.13-4.2.0.jar"]);
    assert!(text(host.find("4.3.1").await.unwrap_err()).contains("which contains Apache Kafka 4.2.0 instead of"));
    touch_jars(&home.join("libs"), &REQUIRED_JARS);
    fs::remove_file(home.join("libs/kafka_2.13-4.2.0.jar")).unwrap();
    assert_eq!(host.find("4.3.1").await.unwrap().0.source, Source::KafkaHome);
}

impl FakeHost {
    /// A host with Java and a cached Kafka, whose directory is also the project.
    fn with_kafka() -> Self {
        let host = Self::new();
        let library = host.java("17.0.15").cache().join("4.3.1/lib");
        touch_jars(&library, &REQUIRED_JARS);
        touch_jars(&library, &["connect-runtime-4.3.1.jar"]);
        fs::write(host.cache().join("4.3.1/complete"), "").unwrap();
        host
    }

    /// The fingerprint and the properties of a worker with one plugin and this `config`.
    async fn worker(&self, plugin: Plugin, config: &[(&str, &str)]) -> Result<(String, String), Error> {
        let spec = WorkerSpec {
            name: "connect".to_owned(),
            version: "4.3.1".parse()?,
            bootstrap_servers: "127.0.0.1:1".to_owned(),
            port: 2,
            group: "g".to_owned(),
            topics: ["c", "o", "s"].map(str::to_owned),
            plugins: vec![plugin],
            config: config.iter().map(|(key, value)| ((*key).to_owned(), (*value).to_owned())).collect(),
            variables: [("PASSWORD".to_owned(), "hunter2".to_owned())].into(),
        };
        let places = Places { java_home: None, path: self.folder.path().join("bin").into() };
        let lookup = Lookup { kafka_home: None, cache: self.cache(), places };
        let folder = Project::new(self.folder.path()).environment("local");
        let process = connect::prepare(&spec, (&folder, &lookup), &RunId::new()?, &|_| {}).await?;
        Ok((process.fingerprint, fs::read_to_string(folder.connect().join("worker.properties")).unwrap()))
    }
}

fn artifact(version: &str) -> Plugin {
    let [group, artifact, version, extension] = ["org.example", "sink", version, "jar"].map(str::to_owned);
    Plugin::Maven(Artifact { group, artifact, version, extension, classifier: None })
}

#[tokio::test]
async fn a_plugin_is_fetched_once_and_a_failure_names_it() {
    let host = FakeHost::with_kafka();
    let error = async |version| host.worker(artifact(version), &[]).await.unwrap_err().to_string();
    assert_eq!(error("1").await, "cannot install plugin `org.example:sink:1:jar`: PATH has no program `mvn`");
    host.program("mvn", MAVEN);
    let first = host.worker(artifact("1"), &[]).await.unwrap();
    host.program("mvn", "echo '[ERROR] Could not find artifact'; exit 1");
    assert_eq!(host.worker(artifact("1"), &[]).await.unwrap(), first);
    assert!(error("2").await.ends_with("Maven exited with status 1: Could not find artifact"));
    assert!(error("2-SNAPSHOT").await.contains("its content can change"));
    assert_eq!(fs::read_dir(host.folder.path().join("connect-plugins")).unwrap().count(), 1);
}

#[tokio::test]
async fn a_rebuilt_plugin_changes_the_worker_and_replaces_its_copy() {
    let host = FakeHost::with_kafka();
    let (build, plugin) = (host.folder.path().join("build"), || Plugin::Path("build".into()));
    assert!(host.worker(plugin(), &[]).await.unwrap_err().to_string().starts_with("cannot install plugin `build`"));
    touch_jars(&build, &["notes.txt"]);
    assert!(host.worker(plugin(), &[]).await.unwrap_err().to_string().ends_with("it contains no JAR file"));

    touch_jars(&build.join("lib"), &["sink.jar"]);
    let (before, properties) = host.worker(plugin(), &[]).await.unwrap();
    assert!(properties.contains("plugin.discovery=hybrid_warn\n"), "{properties}");
    assert_eq!(host.worker(plugin(), &[]).await.unwrap().0, before);

    fs::write(build.join("lib/sink.jar"), "META-INF/services/org.apache.kafka.connect.sink.SinkConnector").unwrap();
    let (after, properties) = host.worker(plugin(), &[]).await.unwrap();
    assert!(after != before && properties.contains("plugin.discovery=service_load\n"), "{properties}");
    assert_eq!(fs::read_dir(host.folder.path().join(".topology/local/connect/plugins")).unwrap().count(), 1);
}

#[tokio::test]
async fn the_properties_of_a_worker_have_no_secret_and_cannot_redirect_it() {
    let host = FakeHost::with_kafka();
    touch_jars(host.folder.path(), &["sink.jar"]);
    let plugin = || Plugin::Path("sink.jar".into());
    let (_, properties) = host.worker(plugin(), &[("config.providers", "vault, env")]).await.unwrap();
    assert!(properties.contains("config.providers=env,file,directory,vault\n"), "{properties}");
    assert!(properties.contains(r"allowlist.pattern=(\\QPASSWORD\\E)") && !properties.contains("hunter2"));
    let error = host.worker(plugin(), &[("bootstrap.servers", "127.0.0.1:3")]).await.unwrap_err();
    assert_eq!(error.to_string(), "`bootstrap.servers` of a local worker is derived; remove it from `config`");
}
