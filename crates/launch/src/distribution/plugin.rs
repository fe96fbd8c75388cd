//! Installs the plugins of a Kafka Connect worker, from Maven or from the project.
//!
//! A worker treats each child of a directory in `plugin.path` as one plugin, with its own class loader. Every plugin is
//! therefore installed as the only child of a directory of its own. A local plugin is copied, because a JVM fails when a
//! JAR changes under it.

use std::fs::File;
use std::io::{self, Read, Seek, SeekFrom};
use std::path::{Path, PathBuf};
use std::time::UNIX_EPOCH;

use sha2::{Digest, Sha256};
use worktree::Files;

use super::maven::{self, PartialDownload};
use super::{Lookup, MARKER};
use crate::command::Helper;
use crate::proc::identity::{RunId, hexadecimal};
use crate::{Error, Progress};

/// The artifacts that the worker provides to its plugins.
const PROVIDED: [&str; 5] = ["kafka-clients", "connect-api", "connect-json", "connect-runtime", "connect-transforms"];

/// How deep the directories of a plugin may be nested. The limit ends a cycle of symbolic links.
const MAX_DEPTH: usize = 32;

/// How much of the end of a JAR is searched for a file name. A ZIP file lists its names there.
const TAIL_BYTES: u64 = 1 << 20;

/// A plugin of a Connect worker.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Plugin {
    /// An artifact of a Maven repository. A JAR comes with its runtime dependencies, and an archive is unpacked.
    Maven(Artifact),
    /// A JAR, an archive or a directory with the JARs of one plugin. A relative path starts at the project.
    Path(PathBuf),
}

/// The coordinates of a Maven artifact. No part may need escaping in XML or in a file name.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Artifact {
    /// The group id.
    pub group: String,
    /// The artifact id.
    pub artifact: String,
    /// The version of a release.
    pub version: String,
    /// The file extension: `jar`, `zip`, `tar.gz` or `tgz`.
    pub extension: String,
    /// The classifier.
    pub classifier: Option<String>,
}

/// Where plugins are installed.
#[derive(Clone, Copy)]
pub(crate) struct Installer<'a> {
    pub(crate) lookup: &'a Lookup,
    /// The project's directory.
    pub(crate) project: &'a Path,
    /// The directory for the copies of local plugins.
    pub(crate) copies: &'a Path,
    pub(crate) run: &'a RunId,
    pub(crate) progress: Progress<'a>,
}

/// An installed plugin.
#[derive(Debug)]
pub(crate) struct Installed {
    /// Its entry for `plugin.path`. The name changes with the content.
    pub(crate) directory: PathBuf,
    /// Whether it lists its classes in service manifests, so that the worker need not scan for them.
    pub(crate) has_manifests: bool,
}

impl Installer<'_> {
    /// Installs a plugin, unless it is installed already.
    pub(crate) async fn install(self, plugin: &Plugin) -> Result<Installed, Error> {
        let directory = match plugin {
            Plugin::Maven(artifact) => self.fetch(artifact).await?,
            Plugin::Path(path) => self.copy(path).await?,
        };
        let files = files_in(Files::TRUSTED, &directory, MAX_DEPTH).map_err(Error::file("read", &directory))?;
        if !files.iter().any(|file| has_suffix(file, ".jar") || has_suffix(file, ".class")) {
            return Err(plugin.error("it contains no JAR file", "name a JAR, or an archive or a directory with JARs"));
        }
        Ok(Installed { directory, has_manifests: files.iter().any(|file| has_manifests(file)) })
    }

    async fn fetch(self, artifact: &Artifact) -> Result<PathBuf, Error> {
        let (plugin, version) = (Plugin::Maven(artifact.clone()), artifact.version.as_str());
        if version.ends_with("-SNAPSHOT") || ["LATEST", "RELEASE"].contains(&version) {
            let help = "name a release, or give the path of the build";
            return Err(plugin.error("its content can change, but it would be fetched only once", help));
        }
        // A colon separates the entries of a class path, and no part contains `~`.
        let folder = self.lookup.cache.with_file_name("connect-plugins").join(plugin.to_string().replace(':', "~"));
        if folder.join(MARKER).is_file() {
            return Ok(folder);
        }
        let Some(program) = self.lookup.places.program("mvn") else {
            let help = "install Maven (Debian: `apt install maven`), or give the path of the plugin";
            return Err(plugin.error("PATH has no program `mvn`", help));
        };
        (self.progress)(&format!("fetching {plugin} with Maven (once)"));
        let (temporary, content) = self.begin(&folder)?;
        let _guard = PartialDownload(&temporary);
        let pom = temporary.join("pom.xml");
        Files::TRUSTED.replace(&pom, artifact.project()).map_err(Error::file("write", &pom))?;
        let outcome = maven::copy_dependencies(program, &temporary, &content, self.run).run(|_, _| {}).await?;
        if !outcome.status.success() {
            let reason = format!("Maven {}: {}", outcome.in_words(), maven::error_lines(&outcome.lines).join(" "));
            return Err(plugin.error(&reason, "check the coordinates, the network and Maven's settings"));
        }
        let files = files_in(Files::TRUSTED, &content, 1).map_err(Error::file("read", &content))?;
        self.unpack(&plugin, &files, &content).await?;
        finish(&temporary, folder)
    }

    async fn copy(self, path: &Path) -> Result<PathBuf, Error> {
        let (plugin, source) = (Plugin::Path(path.to_owned()), self.project.join(path));
        let access = if path.is_absolute() { Files::TRUSTED } else { Files::of(self.project) };
        let unreadable =
            |error: io::Error| plugin.error(&error.to_string(), "check the path, or build the plugin first");
        let is_directory = source.is_dir();
        let files = if is_directory { files_in(access, &source, MAX_DEPTH) } else { Ok(vec![source.clone()]) };
        let files = files.map_err(unreadable)?;
        let folder = self.copies.join(digest(&files).map_err(unreadable)?);
        if folder.join(MARKER).is_file() {
            return Ok(folder);
        }
        let (temporary, content) = self.begin(&folder)?;
        let _guard = PartialDownload(&temporary);
        let base = if is_directory { &source } else { source.parent().unwrap_or(&source) };
        let mut copies = Vec::new();
        for file in &files {
            let copy = content.join(file.strip_prefix(base).unwrap_or(file));
            let mut reader = access.open_regular(file).map_err(unreadable)?;
            write_copy(&mut reader, &copy).map_err(Error::file("write", &copy))?;
            copies.push(copy);
        }
        if !is_directory {
            self.unpack(&plugin, &copies, &content).await?;
        }
        finish(&temporary, folder)
    }

    /// Creates a temporary directory beside `folder`, and the directory for the plugin's files in it.
    fn begin(self, folder: &Path) -> Result<(PathBuf, PathBuf), Error> {
        let temporary = folder.with_file_name(format!(".{}", self.run.as_str()));
        let content = temporary.join("plugin");
        Files::TRUSTED.create_directory(&content).map_err(Error::file("create the directory", &content))?;
        Ok((temporary, content))
    }

    /// Replaces each archive among `files` by its content.
    async fn unpack(self, plugin: &Plugin, files: &[PathBuf], directory: &Path) -> Result<(), Error> {
        for file in files {
            let (program, options) = if has_suffix(file, ".zip") {
                ("unzip", "-qo")
            } else if has_suffix(file, ".tar.gz") || has_suffix(file, ".tgz") {
                ("tar", "-xzf")
            } else {
                continue;
            };
            let helper = Helper::new(program, self.run).current_dir(directory).args([options]).args([file]);
            let outcome = helper.run(|_, _| {}).await?;
            if !outcome.status.success() {
                let reason = format!("`{program}` {}: {}", outcome.in_words(), outcome.lines.join(" "));
                return Err(plugin.error(&reason, "check that the file is a complete archive"));
            }
            Files::TRUSTED.remove_file(file).map_err(Error::file("delete", file))?;
        }
        Ok(())
    }
}

impl Plugin {
    pub(crate) fn error(&self, reason: &str, help: &'static str) -> Error {
        Error::Plugin { plugin: self.to_string(), reason: reason.to_owned(), help }
    }
}

impl std::fmt::Display for Plugin {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            Self::Path(path) => path.display().fmt(f),
            Self::Maven(Artifact { group, artifact, version, extension, classifier }) => {
                write!(f, "{group}:{artifact}:{version}:{extension}")?;
                classifier.iter().try_for_each(|classifier| write!(f, ":{classifier}"))
            }
        }
    }
}

impl Artifact {
    /// A Maven project that depends on the artifact. An archive contains its own dependencies.
    fn project(&self) -> String {
        let Self { group, artifact, version, extension, classifier } = self;
        let provided = PROVIDED.map(|name| ("org.apache.kafka", name));
        let exclusions = maven::exclusions(if extension == "jar" { &provided[..] } else { &[("*", "*")] });
        let classifier = classifier.as_ref().map_or_default(|name| format!("<classifier>{name}</classifier>"));
        maven::pom(&format!(
            "    <dependency><groupId>{group}</groupId><artifactId>{artifact}</artifactId><version>{version}</version>\
             <type>{extension}</type>{classifier}<exclusions>{exclusions}</exclusions></dependency>\n"
        ))
    }
}

/// Moves a complete plugin into place, unless another process has done so, whose worker may be using it.
fn finish(temporary: &Path, folder: PathBuf) -> Result<PathBuf, Error> {
    if !folder.join(MARKER).is_file() {
        maven::install(temporary, &folder)?;
    }
    Ok(folder)
}

/// The files below a directory, in a fixed order.
fn files_in(access: Files<'_>, directory: &Path, depth: usize) -> io::Result<Vec<PathBuf>> {
    let depth = depth.checked_sub(1).ok_or_else(|| io::Error::other("its directories are nested too deeply"))?;
    let mut files = Vec::new();
    for entry in access.list(directory)? {
        let path = directory.join(&entry.name);
        if path.is_dir() {
            files.extend(files_in(access, &path, depth)?);
        } else {
            files.push(path);
        }
    }
    Ok(files)
}

/// A hash of the names, sizes and modification times of files.
fn digest(files: &[PathBuf]) -> io::Result<String> {
    let mut hash = Sha256::new();
    for file in files {
        let metadata = file.metadata()?;
        let modified = metadata.modified()?.duration_since(UNIX_EPOCH).unwrap_or_default();
        hash.update(format!("{}\0{}\0{}\0", file.display(), metadata.len(), modified.as_nanos()));
    }
    Ok(hexadecimal(&hash.finalize()[..8]))
}

fn write_copy(reader: &mut File, copy: &Path) -> io::Result<()> {
    copy.parent().map_or(Ok(()), |parent| Files::TRUSTED.create_directory(parent))?;
    io::copy(reader, &mut Files::TRUSTED.open_with(copy, File::options().write(true).create_new(true))?).map(drop)
}

/// Whether a JAR of the plugin itself has a service manifest for Connect. A manifest that is missed costs only a scan.
fn has_manifests(file: &Path) -> bool {
    let name = file.file_name().unwrap_or_default().to_string_lossy();
    let search = || -> io::Result<bool> {
        let (mut jar, mut tail) = (Files::TRUSTED.open(file)?, Vec::new());
        let start = jar.metadata()?.len().saturating_sub(TAIL_BYTES);
        jar.seek(SeekFrom::Start(start))?;
        jar.read_to_end(&mut tail)?;
        Ok(String::from_utf8_lossy(&tail).contains("META-INF/services/org.apache.kafka.connect."))
    };
    has_suffix(file, ".jar") && !PROVIDED.iter().any(|provided| name.starts_with(provided)) && search().unwrap_or(false)
}

fn has_suffix(file: &Path, suffix: &str) -> bool {
    file.as_os_str().as_encoded_bytes().ends_with(suffix.as_bytes())
}
