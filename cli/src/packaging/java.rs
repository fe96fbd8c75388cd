//! Builds the JARs with the user's Maven, and adds their POMs and sources.
//!
//! The runtime and the library are modules of one build, so neither is installed into the local repository.

use std::io::Read as _;
use std::path::Path;

use codegen::File;
use worktree::Files;

use super::output::write_tree;
use super::{Bundle, FileTree, OutputDirectory, Package, Role, archive, below};
use crate::args::PackageLanguage;
use crate::failure::Failure;
use crate::shell::quoted;
use crate::terminal::Terminal;
use crate::toolchain;

const POM: &str = "pom.xml";
const REACTOR: &[u8] = include_bytes!("reactor.xml");

/// Without `-N`, Maven would run a goal for each module of a POM in the working directory.
const MAVEN: &str = "mvn -B -q -N";
const DEPLOY: &str = "org.apache.maven.plugins:maven-deploy-plugin:3.1.4:deploy-file";
/// Unlike `dependency:get`, this goal asks neither the local repository nor Maven Central, and caches no failure.
const DOWNLOAD: &str = "org.codehaus.mojo:wagon-maven-plugin:2.0.2:download-single";
const URL: &str = r#""${MAVEN_REPOSITORY_URL:?}""#;
const SERVER: &str = r#""${MAVEN_REPOSITORY_ID:?}""#;

struct Module {
    /// Its directory in [`REACTOR`].
    folder: &'static str,
    role: Role,
    files: FileTree,
}

pub(super) async fn bundle(
    generated: &[File],
    output: &OutputDirectory,
    terminal: Terminal,
) -> Result<Bundle, Failure> {
    let modules = [
        Module {
            folder: "runtime",
            role: Role::Runtime,
            files: below(&codegen::internal::project::java_runtime_project(), ""),
        },
        Module { folder: "library", role: Role::Generated, files: below(generated, "generated/java/") },
    ];
    let mut bundle = Bundle::new(PackageLanguage::Java);
    let root = output.staging().join("maven");
    for module in &modules {
        bundle.packages.push(module.package(output));
        write_tree(&root.join(module.folder), &module.files)?;
    }
    write_tree(&root, &FileTree::from([(POM.to_owned(), REACTOR.to_vec())]))?;
    terminal.step("Building", "the Java packages");
    toolchain::java::build_libraries(&root, output.run(), terminal).await?;
    for module in &modules {
        let contents = [module.jar(&root)?, module.files[POM].clone(), module.sources()?];
        bundle.files.extend(module.paths().into_iter().zip(contents));
    }
    Ok(bundle)
}

impl Module {
    /// The group, the artifact and the version, which a generated POM has before any others.
    fn coordinates(&self) -> [String; 3] {
        let pom = String::from_utf8_lossy(&self.files[POM]);
        ["<groupId>", "<artifactId>", "<version>"].map(|tag| {
            let element = pom.split_once(tag).and_then(|(_, rest)| rest.split_once('<'));
            element.expect("a generated POM has coordinates").0.to_owned()
        })
    }

    /// The paths of the JAR, the POM and the sources in a Maven repository.
    fn paths(&self) -> [String; 3] {
        let [group, artifact, version] = self.coordinates();
        let stem = format!("{}/{artifact}/{version}/{artifact}-{version}", group.replace('.', "/"));
        [".jar", ".pom", "-sources.jar"].map(|suffix| format!("{stem}{suffix}"))
    }

    fn package(&self, output: &OutputDirectory) -> Package {
        let [group, artifact, version] = self.coordinates();
        let paths = self.paths().map(|path| output.shown(PackageLanguage::Java, &path));
        let [jar, pom, sources] = paths.each_ref().map(|path| quoted(path));
        let mut publish = format!(
            "{MAVEN} {DEPLOY} -Durl={URL} -DrepositoryId={SERVER} -Dfile={jar} -DpomFile={pom} -Dsources={sources}"
        );
        if self.role == Role::Runtime {
            let [remote, ..] = self.paths();
            let target = quoted(&output.shown(PackageLanguage::Java, "target"));
            publish = format!(
                "{MAVEN} {DOWNLOAD} -Dwagon.url={URL} -Dwagon.serverId={SERVER} -Dwagon.fromFile={remote} \
                 -Dwagon.toDir={target} >/dev/null || {publish}"
            );
        }
        Package { name: format!("{group}:{artifact}"), version, role: self.role, paths: paths.into(), publish }
    }

    fn jar(&self, root: &Path) -> Result<Vec<u8>, Failure> {
        let [_, artifact, version] = self.coordinates();
        let path = root.join(format!("{}/target/{artifact}-{version}.jar", self.folder));
        let mut bytes = Vec::new();
        let read = Files::NAMED.open_regular(&path).and_then(|mut file| file.read_to_end(&mut bytes));
        read.map_err(|error| {
            Failure::environment(format!("Maven did not build `{}`", path.display())).because(&error)
        })?;
        Ok(bytes)
    }

    /// A JAR with the contents of each directory in `src/main`.
    fn sources(&self) -> Result<Vec<u8>, Failure> {
        let sources = self.files.iter().filter_map(|(path, bytes)| {
            let (_, name) = path.strip_prefix("src/main/")?.split_once('/')?;
            Some((name.to_owned(), bytes.clone()))
        });
        archive(&sources.collect::<FileTree>())
    }
}
