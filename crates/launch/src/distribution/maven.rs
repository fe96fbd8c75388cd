//! Fetches a distribution with the user's own Maven, so that its mirrors and proxies apply.

use std::fmt::Write;
use std::path::{Path, PathBuf};

use worktree::Files;

use super::{KafkaVersion, Lookup, MARKER, jars_in};
use crate::command::Helper;
use crate::proc::identity::RunId;
use crate::version::ZOOKEEPER_VERSION;
use crate::{Error, Progress};

/// Downloads into a temporary directory, and then atomically renames it to `folder`.
pub(super) async fn fetch(
    lookup: &Lookup,
    version: &KafkaVersion,
    folder: &Path,
    run: &RunId,
    progress: Progress<'_>,
) -> Result<(), Error> {
    let Some(maven) = lookup.places.program("mvn") else { return Err(missing(lookup, version, folder)) };
    Files::TRUSTED.create_directory(&lookup.cache).map_err(Error::file("create the directory", &lookup.cache))?;
    // The name includes the run id, because two projects may download at the same time.
    let temporary = lookup.cache.join(format!(".{version}-{}", run.as_str()));
    let guard = PartialDownload(&temporary);
    let library = temporary.join("lib");
    Files::TRUSTED.create_directory(&library).map_err(Error::file("create the directory", &library))?;
    let pom = temporary.join("pom.xml");
    Files::TRUSTED.replace(&pom, project(version)).map_err(Error::file("write", &pom))?;
    progress(&format!("fetching Apache Kafka {version} with Maven (once, about 60 MB)"));

    let mut jars = 0u32;
    let outcome = copy_dependencies(maven, &temporary, &library, run).run(|_, line| {
        if let Some(file) = copied_file(line) {
            jars += 1;
            progress(&format!("fetching Apache Kafka {version}: {jars} jars ({file})"));
        }
    });
    let outcome = outcome.await?;
    if !outcome.status.success() {
        let lines = error_lines(&outcome.lines);
        return Err(Error::MavenFailed { version: version.to_string(), status: outcome.in_words(), lines });
    }
    if let Some(missing) = version.missing_jar(&jars_in(&library)?) {
        return Err(Error::Incomplete { version: version.to_string(), missing });
    }
    install(&temporary, folder)?;
    drop(guard);
    progress(&format!("Apache Kafka {version} is in `{}`", folder.display()));
    Ok(())
}

/// The command that copies the runtime dependencies of the Maven project in `project` into `output`.
pub(super) fn copy_dependencies(maven: PathBuf, project: &Path, output: &Path, run: &RunId) -> Helper {
    let helper = Helper::new(maven, run).current_dir(project).args(["-B", "-ntp", "dependency:copy-dependencies"]);
    helper.args(["-DincludeScope=runtime".to_owned(), format!("-DoutputDirectory={}", output.display())])
}

/// Marks a download as complete, and renames it to `folder`.
pub(super) fn install(temporary: &Path, folder: &Path) -> Result<(), Error> {
    let marker = temporary.join(MARKER);
    Files::TRUSTED.replace(&marker, "").map_err(Error::file("write", &marker))?;
    if folder.exists() {
        Files::TRUSTED.remove_tree(folder).map_err(Error::file("delete", folder))?;
    }
    match Files::TRUSTED.rename(temporary, folder) {
        // Another process installed the same version first.
        Err(_) if folder.join(MARKER).is_file() => Ok(()),
        renamed => renamed.map_err(Error::file("write", folder)),
    }
}

fn missing(lookup: &Lookup, version: &KafkaVersion, folder: &Path) -> Error {
    let looked = vec![
        "KAFKA_HOME (not set)".to_owned(),
        format!("the cache `{}`", folder.display()),
        format!("PATH (no program `mvn` in `{}`)", lookup.places.path.to_string_lossy()),
    ];
    Error::MavenMissing { version: version.to_string(), looked }
}

/// Extracts the cause from Maven's output: the first error lines, without the generic advice that follows them.
pub(super) fn error_lines(lines: &[String]) -> Vec<String> {
    let errors = lines.iter().filter_map(|line| line.strip_prefix("[ERROR] "));
    let cause: Vec<String> = errors
        .take_while(|line| !line.starts_with("To see the full stack trace"))
        .map(|line| line.trim_end_matches(" -> [Help 1]").to_owned())
        .filter(|line| !line.is_empty())
        .collect();
    if cause.is_empty() { lines[lines.len().saturating_sub(10)..].to_vec() } else { cause }
}

/// The file of a line such as `[INFO] Copying scala-library-2.13.18.jar to …`.
fn copied_file(line: &str) -> Option<&str> {
    line.strip_prefix("[INFO] Copying ")?.split_whitespace().next()
}

/// A Maven project whose dependencies are a Kafka broker with a logging backend.
fn project(version: &KafkaVersion) -> String {
    let mut dependencies = String::new();
    let mut add = |group: &str, artifact: &str, version: &str, excluded: &[(&str, &str)]| {
        let exclusions = exclusions(excluded);
        let line = format!(
            "    <dependency><groupId>{group}</groupId><artifactId>{artifact}</artifactId><version>{version}</version>\
             <exclusions>{exclusions}</exclusions></dependency>"
        );
        // Writing to a string cannot fail.
        let _ = writeln!(dependencies, "{line}");
    };
    if version.has_zookeeper() {
        let bindings =
            [("ch.qos.logback", "logback-classic"), ("ch.qos.logback", "logback-core"), ("org.slf4j", "slf4j-log4j12")];
        add("org.apache.kafka", "kafka_2.13", version.as_str(), &bindings);
        add("org.apache.zookeeper", "zookeeper", ZOOKEEPER_VERSION, &bindings);
        add("ch.qos.reload4j", "reload4j", "1.2.25", &[]);
        add("org.slf4j", "slf4j-reload4j", "1.7.36", &[]);
    } else {
        add("org.apache.kafka", "kafka_2.13", version.as_str(), &[]);
        add("org.apache.kafka", "kafka-tools", version.as_str(), &[]);
        add("org.apache.logging.log4j", "log4j-slf4j-impl", "2.24.3", &[]);
        add("org.apache.logging.log4j", "log4j-core", "2.24.3", &[]);
    }
    pom(&dependencies)
}

/// The elements that exclude artifacts, each given by its group and its id.
pub(super) fn exclusions(excluded: &[(&str, &str)]) -> String {
    let element = |(group, artifact): &(&str, &str)| {
        format!("<exclusion><groupId>{group}</groupId><artifactId>{artifact}</artifactId></exclusion>")
    };
    excluded.iter().map(element).collect()
}

/// A Maven project with these `dependency` elements.
pub(super) fn pom(dependencies: &str) -> String {
    format!(
        "<project xmlns=\"http://maven.apache.org/POM/4.0.0\">\n  <modelVersion>4.0.0</modelVersion>\n  \
         <groupId>topology</groupId><artifactId>kafka</artifactId><version>1</version><packaging>pom</packaging>\n  \
         <dependencies>\n{dependencies}  </dependencies>\n</project>\n"
    )
}

/// Deletes a partial download when dropped, so also when the download is cancelled.
pub(super) struct PartialDownload<'a>(pub(super) &'a Path);

impl Drop for PartialDownload<'_> {
    fn drop(&mut self) {
        drop(Files::TRUSTED.remove_tree(self.0));
    }
}
