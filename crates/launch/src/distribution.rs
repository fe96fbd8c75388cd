//! Finds the jars of Apache Kafka in `KAFKA_HOME` or the user's cache, or downloads them with Maven.
//!
//! Downloads go to the cache. The marker file is written last, so an interrupted download is never mistaken for a
//! complete one. Kafka's shell scripts are not used: a node needs only the jars and a Java runtime.

mod maven;
pub(crate) mod plugin;

use std::path::{Path, PathBuf};

use worktree::Files;

use crate::java::{Java, Places};
use crate::proc::identity::RunId;
pub use crate::version::KafkaVersion;
use crate::{Error, Progress};

/// An installation of Apache Kafka, with a Java runtime for it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Distribution {
    /// The Kafka version.
    pub version: KafkaVersion,
    /// The jars, in class path order.
    pub jars: Vec<PathBuf>,
    /// Where the jars were found.
    pub source: Source,
    /// A Java runtime that this version supports.
    pub java: Java,
}

/// Where a distribution comes from.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Source {
    /// The directory that `KAFKA_HOME` names.
    KafkaHome,
    /// The cache, filled by an earlier run.
    Cache,
    /// A Maven download during this run.
    Maven,
}

/// Where to look for a distribution.
#[derive(Clone, Debug, Default)]
pub struct Lookup {
    /// The value of `KAFKA_HOME`.
    pub kafka_home: Option<PathBuf>,
    /// The cache directory, with one subdirectory per version.
    pub cache: PathBuf,
    /// Where to look for Java and Maven.
    pub places: Places,
}

const MARKER: &str = "complete";

impl Lookup {
    /// Reads the variables `KAFKA_HOME`, `XDG_CACHE_HOME` (default: `~/.cache`), `JAVA_HOME` and `PATH`.
    pub fn from_environment() -> Self {
        let variable = |name| std::env::var_os(name).filter(|value| !value.is_empty()).map(PathBuf::from);
        let cache = host::internal::user_cache().unwrap_or_else(std::env::temp_dir);
        Self {
            kafka_home: variable("KAFKA_HOME"),
            cache: cache.join("topology/kafka"),
            places: Places::from_environment(),
        }
    }
}

impl Distribution {
    /// Finds or downloads a version, using [`Lookup::from_environment`].
    pub async fn find(version: &KafkaVersion, run: &RunId, progress: Progress<'_>) -> Result<Self, Error> {
        Self::find_in(&Lookup::from_environment(), version, run, progress).await
    }

    /// Finds or downloads a version.
    ///
    /// # Errors
    ///
    /// If Java or Maven is missing, the error lists every location that was searched.
    pub async fn find_in(
        lookup: &Lookup,
        version: &KafkaVersion,
        run: &RunId,
        progress: Progress<'_>,
    ) -> Result<Self, Error> {
        let java = Java::find(version, &lookup.places, run).await?;
        let found = |jars, source| Self { version: version.clone(), jars, source, java: java.clone() };
        if let Some(home) = &lookup.kafka_home {
            return Ok(found(jars_of_home(home, version)?, Source::KafkaHome));
        }
        let folder = lookup.cache.join(version.as_str());
        if folder.join(MARKER).is_file() {
            let jars = jars_in(&folder.join("lib"))?;
            if version.missing_jar(&jars).is_none() {
                return Ok(found(jars, Source::Cache));
            }
            progress(&format!("the cached Apache Kafka in `{}` is damaged; fetching it again", folder.display()));
        }
        maven::fetch(lookup, version, &folder, run, progress).await?;
        Ok(found(jars_in(&folder.join("lib"))?, Source::Maven))
    }

    /// The class path, in Java's notation.
    pub fn class_path(&self) -> String {
        self.jars.iter().map(|jar| jar.to_string_lossy()).collect::<Vec<_>>().join(":")
    }
}

fn jars_of_home(home: &Path, version: &KafkaVersion) -> Result<Vec<PathBuf>, Error> {
    let wrong = |found: String| Error::KafkaHome { home: home.to_owned(), wanted: version.to_string(), found };
    let Ok(jars) = jars_in(&home.join("libs")) else { return Err(wrong("no `libs` directory".to_owned())) };
    let present = jars.iter().find_map(|jar| core_jar_version(jar));
    match present {
        Some(present) if present == version.as_str() => Ok(jars),
        Some(present) => Err(wrong(format!("Apache Kafka {present}"))),
        None => Err(wrong(format!("no `libs/kafka_2.13-{version}.jar`"))),
    }
}

fn core_jar_version(jar: &Path) -> Option<String> {
    let version = jar.file_name()?.to_str()?.strip_prefix("kafka_2.13-")?.strip_suffix(".jar")?;
    // The same directory has jars such as `kafka_2.13-4.3.1-javadoc.jar`.
    version.parse::<KafkaVersion>().is_ok().then(|| version.to_owned())
}

fn jars_in(folder: &Path) -> Result<Vec<PathBuf>, Error> {
    let entries = Files::TRUSTED.list(folder).map_err(Error::file("read the directory", folder))?;
    let mut jars: Vec<PathBuf> = entries
        .iter()
        .map(|entry| folder.join(&entry.name))
        .filter(|path| path.extension().is_some_and(|extension| extension == "jar"))
        .collect();
    // The class path must not depend on the order in which the file system lists entries.
    jars.sort();
    Ok(jars)
}
