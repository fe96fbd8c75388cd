//! The declared values of `runtime`, `package` and `lints`, which are the same in all environments.

use super::{Builder, Setting};
use crate::grammar::word::text_of;
use crate::internal::ir::{ApplicationTypes, CrateDependency, JavaDependency, JavaPackage, Layer, Lint};
use crate::source::Location;

impl Builder<'_> {
    pub(super) fn runtime(&self) -> Vec<Setting> {
        let Some(runtime) = self.topology.runtime_dependency() else { return Vec::new() };
        let values = [
            ("version", runtime.version.as_deref()),
            ("registry", runtime.registry.as_deref()),
            ("git", runtime.git.as_ref().map(|git| git.url.as_str())),
            ("rev", runtime.git.as_ref().map(|git| git.rev.as_str())),
        ];
        self.present(&values, runtime.declared)
    }

    pub(super) fn package(&self) -> Vec<Setting> {
        let package = self.topology.package();
        let shared = [("version", package.version()), ("license", package.license.as_deref())];
        let mut settings = self.present(&shared, package.declared);
        if let Some(rust) = &package.rust {
            let values = [("rust.name", rust.name.as_deref()), ("rust.registry", rust.registry.as_deref())];
            settings.extend(self.present(&values, Some(rust.declared)));
            settings.extend(self.application_types("rust.types", &rust.types));
            for CrateDependency { name, origin, .. } in &rust.dependencies {
                for (key, value) in origin {
                    let key = format!("rust.dependencies.{name}.{key}");
                    settings.extend(self.present(&[(&key, Some(value))], Some(rust.declared)));
                }
            }
        }
        if let Some(python) = &package.python {
            let values = [("python.name", python.name.as_deref()), ("python.module", python.module.as_deref())];
            settings.extend(self.present(&values, Some(python.declared)));
            settings.extend(self.application_types("python.classes", &python.classes));
        }
        settings.extend(package.java.iter().flat_map(|java| self.java(java)));
        settings
    }

    pub(super) fn lints(&self) -> Vec<Setting> {
        let setting = |(code, Lint { level, layer }): (&&str, &Lint)| {
            self.setting(code, text_of(&level.value), Some((*layer, level.location)))
        };
        self.topology.lints.iter().map(setting).collect()
    }

    fn java(&self, java: &JavaPackage) -> Vec<Setting> {
        let values = [
            ("java.group", java.group.as_deref()),
            ("java.name", java.name.as_deref()),
            ("java.package", java.package.as_deref()),
        ];
        let mut settings = self.present(&values, Some(java.declared));
        settings.extend(self.application_types("java.classes", &java.classes));
        if java.spring_boot {
            settings.push(self.setting("java.spring_boot", true, Some((Layer::Declaration, java.declared))));
        }
        if !java.dependencies.is_empty() {
            let text =
                |JavaDependency { group, artifact, version }: &JavaDependency| format!("{group}:{artifact}:{version}");
            let list: Vec<String> = java.dependencies.iter().map(text).collect();
            settings.push(self.setting("java.dependencies", list, Some((Layer::Declaration, java.declared))));
        }
        settings
    }

    fn application_types(&self, parent: &str, types: &ApplicationTypes) -> Vec<Setting> {
        let settings = types.iter().map(|(id, name)| {
            let key = format!("{parent}.{}", self.topology[*id].name);
            self.setting(&key, name.value.as_str(), Some((Layer::Declaration, name.location)))
        });
        settings.collect()
    }

    /// A setting for each value that the mapping at `declared` has.
    fn present(&self, values: &[(&str, Option<&str>)], declared: Option<Location>) -> Vec<Setting> {
        let origin = declared.map(|location| (Layer::Declaration, location));
        values.iter().filter_map(|&(key, value)| Some(self.setting(key, value?, origin))).collect()
    }
}
