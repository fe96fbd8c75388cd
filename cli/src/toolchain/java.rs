//! Builds the Java services with the user's Maven, so that its mirrors and proxies apply.
//!
//! Maven overwrites JARs in place, and a JVM loads classes from them at any time. So a service runs from a copy whose
//! directory is named after its content. Equal JARs are stored once.

use std::fmt;
use std::io::{self, Read as _};
use std::path::{Path, PathBuf};

use codegen::internal::languages::layout;
use launch::command::Helper;
use launch::java::{Java, Places};
use launch::proc::identity::RunId;
use operate::internal::local::running;
use operate::internal::local::services::PackageProgram;
use sha2::{Digest as _, Sha256};
use topology::name::ServiceName;
use worktree::Files;

use super::{Build, numbers};
use crate::failure::Failure;
use crate::project::Project;
use crate::terminal::Terminal;

const MINIMUM_JAVA: u32 = 17;
const MINIMUM_MAVEN: &str = "3.8";
const JAR: &str = "service.jar";
const SERVICES: &str = "the Java services";

/// A JDK and Maven.
pub(super) struct Tools {
    java: Java,
    maven: PathBuf,
    maven_version: String,
}

impl fmt::Display for Tools {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Java {}, Maven {}", self.java.full_version, self.maven_version)
    }
}

impl Tools {
    pub(super) async fn find(run: &RunId) -> Result<Self, Failure> {
        Self::find_for(SERVICES, run).await
    }

    async fn find_for(subject: &str, run: &RunId) -> Result<Self, Failure> {
        let places = Places::from_environment();
        let java = jdk(subject, &places, run).await?;
        let unusable = |problem: &str| {
            Failure::environment(format!("{subject} need Maven {MINIMUM_MAVEN} or later, but {problem}"))
                .help("install it (Debian: maven), and put `mvn` on the PATH")
        };
        let maven = absolute(places.program("mvn")).ok_or_else(|| unusable("`mvn` is not on the PATH"))?;
        let outcome = Helper::new(&maven, run).args(["--batch-mode", "--version"]).run(|_, _| {}).await;
        let lines = outcome.map_or_default(|outcome| outcome.lines);
        let version = lines.iter().find_map(|line| line.split_once("Apache Maven ")?.1.split([' ', '\x1b']).next());
        match version {
            None => Err(unusable(&format!("`{}` does not report its version", maven.display()))),
            Some(version) if numbers(version) < numbers(MINIMUM_MAVEN) => {
                Err(unusable(&format!("Maven {version} at `{}` is too old", maven.display())))
            }
            Some(version) => Ok(Self { java, maven, maven_version: version.to_owned() }),
        }
    }
}

/// The JDK that Maven uses: that of `JAVA_HOME` if it is set, and otherwise that of the `PATH`.
async fn jdk(subject: &str, places: &Places, run: &RunId) -> Result<Java, Failure> {
    let unusable = |problem: &str| {
        Failure::environment(format!("{subject} need a JDK {MINIMUM_JAVA} or later, but {problem}"))
            .help("install one (Debian: default-jdk-headless), and set JAVA_HOME to its directory")
    };
    let program = places.java_home.as_ref().map(|home| home.join("bin/java")).or_else(|| places.program("java"));
    let program = absolute(program).ok_or_else(|| unusable("JAVA_HOME is not set, and `java` is not on the PATH"))?;
    let shown = program.display().to_string();
    let java = Java::at(program, run).await.ok_or_else(|| unusable(&format!("`{shown}` does not run")))?;
    if java.version < MINIMUM_JAVA {
        return Err(unusable(&format!("Java {} at `{shown}` is too old", java.full_version)));
    }
    let has_compiler = |java: &Path| java.with_file_name("javac").is_file();
    if !has_compiler(&java.program) && !java.program.canonicalize().is_ok_and(|java| has_compiler(&java)) {
        return Err(unusable(&format!("`{shown}` is a runtime without `javac`")));
    }
    Ok(java)
}

/// Programs run in the project directory, where a relative path would mean another file.
fn absolute(program: Option<PathBuf>) -> Option<PathBuf> {
    std::path::absolute(program?).ok()
}

/// Packages all services, and returns the `java` that runs them.
pub(super) async fn build(build: Build<'_>) -> Result<PathBuf, Failure> {
    let java = package(build, layout::JAVA_REACTOR, SERVICES).await?;
    build
        .require(layout::JAVA_JAR, "make its pom.xml build an executable JAR with `<finalName>service</finalName>`")?;
    Ok(java)
}

/// Packages the Maven project in `root`, which has libraries and no services.
pub(crate) async fn build_libraries(root: &Path, run: &RunId, terminal: Terminal) -> Result<(), Failure> {
    let build = Build { root, services: &[], run, terminal };
    package(build, "pom.xml", "the Java packages").await.map(drop)
}

/// Runs `mvn package`, and returns the `java` of the JDK. `subject` names the modules in errors.
async fn package(build: Build<'_>, pom: &str, subject: &str) -> Result<PathBuf, Failure> {
    let Tools { java, maven, .. } = Tools::find_for(subject, build.run).await?;
    let arguments = ["--batch-mode", "--quiet", "--file", pom, "-Dmaven.test.skip=true", "package"];
    let failure = |lines: &[String]| {
        if lines.iter().any(|line| line.contains("Could not transfer")) {
            Failure::environment(format!("Maven could not download the dependencies of {subject}"))
                .help("check the connection to Maven Central, or configure a mirror in ~/.m2/settings.xml")
        } else {
            Failure::findings(format!("{subject} could not be built"))
                .help("fix the errors above, then run the same command again")
        }
    };
    build.execute(Helper::new(maven, build.run).args(arguments), failure).await?;
    Ok(java.program)
}

/// How to start a service from a copy of its JARs.
pub(super) fn program(java: &Path, project: &Project, service: &ServiceName) -> Result<PackageProgram, Failure> {
    let (folder, digest) = copy(project, service).map_err(|error| {
        Failure::environment(format!("the JARs of `{service}` could not be copied to .topology")).because(&error)
    })?;
    let args = vec!["-jar".to_owned(), folder.join(JAR).display().to_string()];
    Ok(PackageProgram { program: java.to_owned(), args, env: Vec::new(), digest })
}

/// Copies the JARs of a service, and returns their directory and its digest.
fn copy(project: &Project, service: &ServiceName) -> io::Result<(PathBuf, String)> {
    let (files, store) = (Files::of(&project.root), running::folder(project).jars());
    let source = PathBuf::from(layout::service_folder(service));
    let libraries = source.join(layout::JAVA_LIBRARIES);
    let mut jars = vec![(source.join(layout::JAVA_JAR), PathBuf::from(JAR))];
    for entry in files.list(&libraries).unwrap_or_default().into_iter().filter(|entry| !entry.kind.is_dir()) {
        jars.push((libraries.join(&entry.name), Path::new("lib").join(&entry.name)));
    }
    files.create_directory(&store)?;
    let (mut all, mut stored) = (Sha256::new(), Vec::new());
    for (path, name) in jars {
        let mut bytes = Vec::new();
        files.open_regular(path)?.read_to_end(&mut bytes)?;
        let digest = hex::encode(Sha256::digest(&bytes));
        all.update(format!("{} {digest}\n", name.display()));
        let content = store.join(digest);
        if !content.exists() {
            files.replace(&content, bytes)?;
        }
        stored.push((content, name));
    }
    let digest = hex::encode(&all.finalize()[..8]);
    let folder = store.join(format!("{service}-{digest}"));
    files.create_directory(folder.join("lib"))?;
    for (content, name) in stored.into_iter().filter(|(_, name)| !folder.join(name).exists()) {
        let (content, link) = (files.resolve(content)?, files.resolve(folder.join(name))?);
        // Not every file system has hard links. A symbolic link would not do, because the JVM resolves it.
        if std::fs::hard_link(&content, &link).is_err() {
            let mut bytes = Vec::new();
            files.open_regular(content)?.read_to_end(&mut bytes)?;
            files.replace(link, bytes)?;
        }
    }
    Ok((folder, digest))
}

/// Removes the copies of earlier runs. No service of the project may be running.
pub(crate) fn remove_copies(project: &Project) {
    // A copy that remains only takes space.
    drop(Files::of(&project.root).remove_tree(running::folder(project).jars()));
}
