//! `package`: builds the generated code as versioned packages, and prints the commands that publish them.

use clap::ValueEnum as _;
use serde_json::{Value, json};
use topology::internal::ir::{Language, Topology};

use crate::args::{Format, PackageArgs, PackageLanguage};
use crate::command::Scope;
use crate::exit::ExitStatus;
use crate::failure::Failure;
use crate::interrupt;
use crate::packaging::{self, Bundle, OutputDirectory, Role};

pub(crate) fn run(args: &PackageArgs, scope: &Scope) -> Result<ExitStatus, Failure> {
    let terminal = scope.terminal;
    let project = scope.global.project()?;
    let topology = project.checked(terminal)?.as_declared();
    let languages = languages(topology, &args.language)?;
    if topology.package().version().is_none() {
        return Err(Failure::findings(format!("`{}` cannot be packaged: it has no version", topology.name.value))
            .help("set it in the manifest: `package: { version: 1.0.0 }`"));
    }
    let output = OutputDirectory::new(&project.root, args.output.as_deref(), topology)?;
    let has_code = languages != [PackageLanguage::Schemas];
    let generated = if has_code { packaging::generate(topology)? } else { Vec::new() };
    if has_code && !packaging::are_names_locked(&project.root, &generated)? {
        terminal.report(
            "warning: generated/topology.lock does not have the current names of the types, so the next version may \
             rename them\n    help: run `topology generate`, and commit the lock file",
        );
    }
    let bundles = interrupt::block_on(packaging::build(topology, &generated, &languages, &output, terminal))?;
    let packages = bundles.iter().flat_map(|bundle| &bundle.packages);
    for package in packages.clone() {
        terminal.step("Packaged", &package.paths[0]);
    }
    match args.format {
        Format::Human => {
            terminal.info("\nPublish them with these commands, in this order:");
            terminal.result(&packages.map(|package| format!("{}\n", package.publish)).collect::<String>());
        }
        Format::Json => terminal.result(&format!("{:#}\n", document(&bundles))),
    }
    Ok(ExitStatus::Clean)
}

/// The languages that are `selected`, or else all that have generated code.
fn languages(topology: &Topology, selected: &[PackageLanguage]) -> Result<Vec<PackageLanguage>, Failure> {
    let name = &topology.name.value;
    let mut languages = PackageLanguage::value_variants().to_vec();
    languages.retain(|language| match language {
        PackageLanguage::Rust => topology.has_rust_package(),
        PackageLanguage::Python => topology.package_languages().contains(&Language::Python),
        PackageLanguage::Java => topology.package_languages().contains(&Language::Java),
        PackageLanguage::Schemas => selected.contains(language),
    });
    if let Some(missing) = selected.iter().find(|language| !languages.contains(language)) {
        let key = missing.as_str();
        return Err(Failure::usage(format!("`{name}` has no generated code for `--language {key}`"))
            .help(format!("add `{key}: {{}}` under `package` in the manifest")));
    }
    if languages.is_empty() {
        return Err(Failure::findings(format!("`{name}` has no generated code to package")).help(
            "add a language under `package` in the manifest, such as `python: {}`, or pass `--language schemas`",
        ));
    }
    languages.retain(|language| selected.is_empty() || selected.contains(language));
    Ok(languages)
}

fn document(bundles: &[Bundle]) -> Value {
    let packages = bundles.iter().flat_map(|bundle| {
        bundle.packages.iter().map(move |package| {
            json!({
                "language": bundle.language.as_str(),
                "name": package.name,
                "version": package.version,
                "runtime": package.role == Role::Runtime,
                "paths": package.paths,
                "publish": package.publish,
            })
        })
    });
    json!({ "packages": packages.collect::<Vec<_>>() })
}
