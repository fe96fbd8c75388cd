//! The released API, which takes the released types of the crate `topology`, and converts them to its IR.

pub mod client;

use topology::Topology;
use topology::internal::bridge::{Node as _, model};
use topology::ir::Environment;

use crate::resources::Resources;
use crate::{Console, Credentials, ImagePattern, internal};

/// A topology as it is to be deployed in one environment.
#[derive(Clone, Copy, Debug)]
pub struct Deployment<'a> {
    /// The topology.
    pub topology: &'a Topology,
    /// The environment to deploy to.
    pub environment: &'a Environment,
    /// The topics and subjects that must exist there.
    pub resources: &'a Resources,
    /// How images are named. Default: `TOPOLOGY-SERVICE:latest`.
    pub image: Option<&'a ImagePattern>,
    /// Which secrets the services get.
    pub credentials: Credentials,
    /// The console, if it is deployed too.
    pub console: Option<Console<'a>>,
}

impl Deployment<'_> {
    fn with_model<T>(self, export: impl FnOnce(internal::Deployment<'_>) -> T) -> T {
        let Self { topology, environment, resources, image, credentials, console } = self;
        let topology = &*model(topology);
        let environment = &environment.within(topology);
        export(internal::Deployment { topology, environment, resources, image, credentials, console })
    }
}

/// Exports resources for Kubernetes, with Strimzi.
pub mod kubernetes {
    use crate::internal::kubernetes;
    pub use crate::internal::kubernetes::{
        KUSTOMIZATION, Namespace, Placement, file_names, is_generated, is_kustomization,
    };
    use crate::{Deployment, Error, Exported, Upgrade};

    /// Exports a deployment.
    pub fn export(deployment: Deployment<'_>, placement: Placement<'_>) -> Result<Exported, Error> {
        deployment.with_model(|deployment| kubernetes::export(deployment, placement))
    }

    /// Like [`export`], with the steps that replace an earlier export.
    pub fn export_over(
        deployment: Deployment<'_>,
        placement: Placement<'_>,
        upgrade: Upgrade<'_>,
    ) -> Result<Exported, Error> {
        deployment.with_model(|deployment| kubernetes::export_over(deployment, placement, upgrade))
    }
}

/// Exports files for Docker Compose.
pub mod compose {
    use crate::dockerfile::BuildContext;
    use crate::internal::compose;
    pub use crate::internal::compose::FILE;
    use crate::{Deployment, Error, Exported, Upgrade};

    /// Exports a deployment.
    pub fn export(deployment: Deployment<'_>, context: &BuildContext) -> Result<Exported, Error> {
        deployment.with_model(|deployment| compose::export(deployment, context))
    }

    /// Like [`export`], with the steps that replace an earlier export.
    pub fn export_over(
        deployment: Deployment<'_>,
        context: &BuildContext,
        upgrade: Upgrade<'_>,
    ) -> Result<Exported, Error> {
        deployment.with_model(|deployment| compose::export_over(deployment, context, upgrade))
    }
}

/// Exports units for systemd.
pub mod systemd {
    use crate::internal::systemd;
    use crate::{Deployment, Error, Exported, Upgrade};

    /// Exports a deployment.
    pub fn export(deployment: Deployment<'_>) -> Result<Exported, Error> {
        deployment.with_model(systemd::export)
    }

    /// Like [`export`], with the steps that replace an earlier export.
    pub fn export_over(deployment: Deployment<'_>, upgrade: Upgrade<'_>) -> Result<Exported, Error> {
        deployment.with_model(|deployment| systemd::export_over(deployment, upgrade))
    }
}

/// Exports the files that build container images.
pub mod dockerfile {
    use std::collections::BTreeSet;
    use std::path::Path;

    use topology::Topology;
    use topology::internal::bridge::model;
    use topology::ir::Language;

    use crate::internal::dockerfile;
    pub use crate::internal::dockerfile::{BuildContext, console_context};
    use crate::{Error, File, ImagePattern};

    /// Renders the Dockerfile of the Rust services of the project in `root`.
    pub fn file(topology: &Topology, root: &Path, pattern: Option<&ImagePattern>) -> File {
        dockerfile::file(&model(topology), root, pattern)
    }

    /// Renders the Dockerfile of the services in a language.
    pub fn of_language(
        topology: &Topology,
        language: Language,
        pattern: Option<&ImagePattern>,
    ) -> (File, BuildContext) {
        dockerfile::of_language(&model(topology), language, pattern)
    }

    /// Renders the Dockerfile of the workers of the project in `root`, and its ignore file, which admits only the
    /// plugins.
    pub fn connect(topology: &Topology, root: &Path, image: Option<&ImagePattern>) -> Result<[File; 2], Error> {
        dockerfile::connect(&model(topology), root, image)
    }

    /// Renders the Dockerfile of the console.
    pub fn console(topology: &Topology, root: &Path, sources: &[&str], pattern: Option<&ImagePattern>) -> File {
        dockerfile::console(&model(topology), root, sources, pattern)
    }

    /// The build context of the project in `root`.
    pub fn context(topology: &Topology, root: &Path) -> BuildContext {
        dockerfile::context(&model(topology), root)
    }

    /// Renders the ignore file that accompanies the Dockerfile of a project without a `.dockerignore`.
    pub fn ignore_file(topology: &Topology) -> File {
        dockerfile::ignore_file(&model(topology))
    }

    /// Renders the ignore file of a Dockerfile.
    pub fn ignore_file_for(dockerfile: &str, topology: &Topology, existing: Option<&str>) -> File {
        dockerfile::ignore_file_for(dockerfile, &model(topology), existing)
    }

    /// The relative paths of the keys, tokens and passwords that the manifest names.
    pub fn secret_files(topology: &Topology) -> BTreeSet<String> {
        dockerfile::secret_files(&model(topology))
    }
}

/// Exports an AsyncAPI document.
pub mod asyncapi {
    use topology::Topology;
    use topology::internal::bridge::model;

    use crate::File;
    use crate::internal::asyncapi;
    pub use crate::internal::asyncapi::Format;

    /// The document of a topology.
    pub fn file(topology: &Topology, version: &str, format: Format) -> File {
        asyncapi::file(&model(topology), version, format)
    }
}

/// Exports a Grafana dashboard and Prometheus alerts.
pub mod grafana {
    use topology::Topology;
    use topology::internal::bridge::model;

    use crate::File;
    use crate::internal::grafana;

    /// The dashboard and the alerts of a topology.
    pub fn files(topology: &Topology) -> [File; 2] {
        grafana::files(&model(topology))
    }
}
