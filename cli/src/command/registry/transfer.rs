//! `registry export` and `registry import`: back up a registry to files, and restore it with the same ids and versions.

use std::ops::ControlFlow;
use std::sync::atomic::Ordering;
use std::time::Duration;

use operate::internal::{connect, registry_export};
use provision::connection::Timeouts;
use provision::registry::{Archive, Client, ImportPlan, Imported, Refusal};
use serde_json::json;

use crate::args::{ExportArgs, Format, ImportArgs, RegistryAddress};
use crate::command::Scope;
use crate::exit::ExitStatus;
use crate::failure::Failure;
use crate::interrupt;
use crate::terminal::Terminal;

/// Listing many schemas takes longer than the requests of `plan`.
const CALL_TIMEOUT: Duration = Duration::from_mins(2);

pub(super) fn export(args: &ExportArgs, scope: &Scope) -> Result<ExitStatus, Failure> {
    let (client, terminal) = (client(&args.registry, scope)?, scope.terminal);
    let archive =
        client.archive(&args.subject_prefix).map_err(|refusal| refused(&client, "list its contents", refusal))?;
    // A signal must not leave a partial export.
    interrupt::orderly(&terminal, |_| registry_export::write(&args.folder, &archive))?.0?;
    terminal.step("Exported", &format!("{} to {}", counted(&archive), args.folder.display()));
    Ok(ExitStatus::Clean)
}

pub(super) fn import(args: &ImportArgs, scope: &Scope) -> Result<ExitStatus, Failure> {
    let archive = registry_export::read(&args.folder)?;
    let (client, terminal) = (client(&args.registry, scope)?, scope.terminal);
    let target = client.archive(":*:").map_err(|refusal| refused(&client, "list its contents", refusal))?;
    let mut plan = archive.missing_in(&target);
    if args.no_settings {
        plan = plan.without_settings();
    }
    show(&plan, &client, args, terminal);
    if !plan.conflicts.is_empty() {
        return Err(Failure::findings("the export conflicts with the registry; nothing was written").help(
            "import into an empty registry or context, delete the conflicting versions there, or export the \
             referenced subjects too",
        ));
    }
    let missing = plan.steps.iter().map(Vec::len).sum::<usize>();
    if args.dry_run || plan.is_empty() {
        return Ok(ExitStatus::Clean);
    }
    let question = format!("Write {missing} versions and {} settings to {}?", plan.settings.len(), client.url());
    if !args.yes && !terminal.confirm(&question, "review with `--dry-run`, then pass `--yes`")? {
        return Err(Failure::usage("nothing was written").help("answer `yes`, or pass `--yes`"));
    }
    write(&plan, missing, &client, terminal)?;
    terminal.step("Imported", &format!("{missing} versions, {} settings", plan.settings.len()));
    Ok(ExitStatus::Clean)
}

/// Applies the import plan. A signal stops it only between two versions, so that no subject stays in mode `IMPORT`.
fn write(plan: &ImportPlan, missing: usize, client: &Client, terminal: Terminal) -> Result<(), Failure> {
    const RESUME: &str = "the versions written so far remain; run the import again to resume";
    let bar = terminal.progress("{spinner} {msg}");
    let (imported, signal) = interrupt::orderly(&terminal, |stop| {
        client.import(plan, &|written| {
            bar.set_message(format!("{written} of {missing} versions"));
            if stop.load(Ordering::Relaxed) { ControlFlow::Break(()) } else { ControlFlow::Continue(()) }
        })
    })?;
    bar.finish_and_clear();
    match imported.map_err(|refusal| refused(client, "complete the import", refusal).help(RESUME))? {
        Imported::Whole => Ok(()),
        Imported::Stopped => Err(Failure::interrupt(signal.unwrap_or("a signal")).help(RESUME)),
    }
}

fn show(plan: &ImportPlan, client: &Client, args: &ImportArgs, terminal: Terminal) {
    let versions = || plan.steps.iter().flatten();
    match args.format {
        Format::Json => {
            let version = |version: &provision::registry::SchemaVersion| json!({ "subject": version.subject, "version": version.version, "id": version.id });
            let document = json!({
                "format_version": 1,
                "registry": client.url(),
                "missing": versions().map(version).collect::<Vec<_>>(),
                "present": plan.present,
                "settings": plan.settings,
                "deletions": plan.deletions.iter().map(|(subject, version)| json!({ "subject": subject, "version": version })).collect::<Vec<_>>(),
                "left_open": plan.left_open,
                "conflicts": plan.conflicts,
            });
            terminal.result(&format!("{document:#}\n"));
        }
        Format::Human => {
            let mut lines: String = versions()
                .map(|version| format!("+ {} version {} (id {})\n", version.subject, version.version, version.id))
                .collect();
            for (scope, settings) in &plan.settings {
                let scope = if scope.is_empty() { "the registry" } else { scope };
                lines += &format!("~ {scope}: {}\n", serde_json::to_string(settings).unwrap_or_default());
            }
            for (subject, version) in &plan.deletions {
                lines += &format!("- {subject} version {version} (soft-deleted in the export)\n");
            }
            for subject in &plan.left_open {
                lines += &format!("- {subject} mode IMPORT (left behind by an interrupted import)\n");
            }
            lines += &plan.conflicts.iter().map(|conflict| format!("! {conflict}\n")).collect::<String>();
            terminal.result(&lines);
            terminal.info(&format!("{} versions already exist", plan.present));
        }
    }
}

fn client(address: &RegistryAddress, scope: &Scope) -> Result<Client, Failure> {
    let timeouts = Timeouts { request: Duration::from_secs(10), call: CALL_TIMEOUT };
    // These commands need no manifest, but one may give the registry a profile.
    let topology = scope.global.project().ok().and_then(|project| project.topology);
    connect::registry_at(&address.registry_url, address.ca_file.as_deref(), timeouts, topology.as_ref())
}

fn refused(client: &Client, action: &str, refusal: Refusal) -> Failure {
    Failure::from(client.error(action, refusal))
}

fn counted(archive: &Archive) -> String {
    format!("{} versions of {} subjects", archive.version_count(), archive.subjects.len())
}
