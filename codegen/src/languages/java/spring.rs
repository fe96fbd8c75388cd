//! Generates the package `spring` of a library with `package.java.spring_boot`.
//!
//! The package uses only the public API of the runtime, and lies below the library's own package. So the runtime
//! needs no Spring, and the libraries of several projects share none of these classes.

use topology::internal::ir::Topology;

use super::SOURCES;
use super::source::with_header;
use super::syntax::{lines, literal};
use super::wrapping::wrap;
use crate::file::File;
use crate::internal::languages::description::{Description, Service};
use crate::internal::languages::template::fill;

pub(super) fn is_enabled(topology: &Topology) -> bool {
    topology.package().java.as_ref().is_some_and(|java| java.spring_boot)
}

/// The elements for the library's POM. Their scope is `provided`, so no application inherits them.
/// An element that `is_declared` in the manifest is left out, because Maven refuses duplicates.
pub(super) fn dependencies(is_declared: impl Fn(&str) -> bool) -> String {
    let [(_, pom)] = runtime_sources!("java/spring", ["pom.xml"]);
    let all = lines(pom.lines().filter_map(|line| line.strip_prefix("    ")).map(str::to_owned));
    all.split_inclusive("</dependency>").filter(|element| !is_declared(element)).collect::<String>().trim().to_owned()
}

/// `classes` has the class of each service, in the package `root`.
pub(super) fn files(description: &Description<'_>, root: &str, classes: &[String]) -> Vec<File> {
    let package = format!("{root}.spring");
    let mut imports: Vec<String> = classes.iter().map(|class| format!("import {root}.{class};")).collect();
    imports.sort();
    let imports = lines(imports);
    let services = description.services.iter().zip(classes);
    let declarations = lines(services.map(|(service, class)| declaration(service, class)));
    let templates = runtime_sources!(
        "java/spring",
        [
            "ActuatorHealth.java",
            "BeanDefinitions.java",
            "ConsumerLifecycle.java",
            "Declarations.java",
            "EnableTopology.java",
            "PropertyVariables.java",
            "ServiceMeters.java",
            "ServiceMonitor.java",
            "package-info.java"
        ]
    );
    let files = templates.into_iter().map(|(name, template)| {
        let text = fill!(template, package, topology = description.name, imports, declarations);
        File::generated(format!("{SOURCES}/{}/{name}", package.replace('.', "/")), with_header(&wrap(&text)))
    });
    files.collect()
}

fn declaration(service: &Service<'_>, class: &str) -> String {
    let name = literal(service.name);
    let mut calls = vec![if service.consumer.is_some() {
        format!("beans.consumer({name}, {class}.Handler.class, {class}::start);")
    } else {
        format!("beans.producer({name}, {class}.Connected.class, {class}::start, it -> it.service());")
    }];
    if !service.settings.is_empty() {
        calls.push(format!("beans.settings({name}, {class}.Settings.class, {class}.Settings::from);"));
    }
    lines(calls)
}
