//! Compares two sets of units, and lists the steps from one to the other.
//!
//! Installing the new units does not stop removed ones, and a rename changes the environment file and state directory.

use std::collections::{BTreeMap, BTreeSet};

use schema::internal::CollectMap as _;
use topology::internal::ir::{Namespace, Service};

use super::{BROKERS, REGISTRY, System, UNITS, suffix};
use crate::resources::Resources;
use crate::shell::quoted;
use crate::upgrade::{Inventory, Steps, TopicChanges, outboxes, rename_warning, unrecognised};
use crate::{File, Upgrade, service};

/// Where systemd keeps the state directory of a dynamic user.
const PRIVATE_STATE: &str = "/var/lib/private";

/// The service units of a topology, by name.
type Units<'a> = BTreeMap<&'a str, &'a str>;

impl System<'_> {
    /// The warnings about replacing the previous export, or an unknown one, with `files`.
    pub(super) fn upgrade_warnings(&self, files: &[File], resources: &Resources, upgrade: Upgrade<'_>) -> Vec<String> {
        let (old, new) = (self.units(upgrade.previous), self.units(files));
        let previous = Some(self.inventory(upgrade.previous)).filter(|found| !old.is_empty() || found.digest.is_some());
        let topics = TopicChanges::new(self.topology, self.environment, (BROKERS, REGISTRY), previous.as_ref());
        let running = if previous.is_some() { &old } else { &new };
        let stop =
            |services: &[&Service]| Vec::from_iter(systemctl("stop", remaining(running, &new, services).into_iter()));
        let mut warnings = topics.warnings(resources, &stop);
        let mut steps = outboxes::drain(self.topology, upgrade.previous);
        if previous.is_none() {
            warnings.extend(unrecognised(upgrade));
            warnings.extend(self.topology.deployed_services().filter_map(|service| {
                rename_warning(self.topology, service, |old| {
                    let unit =
                        |number| format!(" {}-{old}{}.service", self.topology.name.value, suffix(service, number));
                    format!(
                        "sudo systemctl disable --now{}",
                        (1..=service.instances.get()).map(unit).collect::<String>()
                    )
                })
            }));
        } else if old != new || topics.differ_from(&self.inventory(files)) || !steps.is_empty() {
            provide(&old, &new, &mut steps);
            steps.change_prefix(prefix(&old), prefix(&new));
            if topics.differ_from(&self.inventory(files)) || old.keys().ne(new.keys()) || !steps.is_empty() {
                topics.apply(&mut steps);
            }
            self.remove(&old, &new, upgrade, &mut steps);
            steps.append(topics.steps(&stop));
            self.install((&old, &new), &remaining(&old, &new, topics.edited()), upgrade, &mut steps);
            let stopped = remaining(&old, &new, &topics.stopped());
            steps.run("Start the units that were stopped.", systemctl("start", stopped.into_iter()));
            warnings.push(steps.upgrade_warning());
        }
        warnings
    }

    /// Reads the inventory from this topology's target unit.
    fn inventory(&self, files: &[File]) -> Inventory {
        let header = format!("# {UNITS}/{}.target", self.topology.name.value);
        Inventory::read(files.iter().filter(|file| file.text.lines().any(|line| line == header)))
    }

    /// Extracts this topology's units. A file may contain several units, each starting with its path in a comment.
    fn units<'a>(&self, files: &'a [File]) -> Units<'a> {
        let (header, part_of) = (format!("# {UNITS}/"), format!("PartOf={}.target", self.topology.name.value));
        let mut units = Units::new();
        for File { text, .. } in files {
            let is_line_start = |index: &usize| *index == 0 || text[..*index].ends_with('\n');
            let mut starts: Vec<usize> =
                text.match_indices(&header).map(|(index, _)| index).filter(is_line_start).collect();
            starts.push(text.len());
            for range in starts.windows(2) {
                let Some((name, unit)) = text[range[0] + header.len()..range[1]].split_once('\n') else { continue };
                let name = name.trim_end();
                if is_plain(name) && unit.lines().any(|line| line == part_of) {
                    units.insert(name, unit.trim_end());
                }
            }
        }
        units
    }

    /// Adds the steps for removed units, and for databases that no unit uses any more.
    fn remove(&self, old: &Units<'_>, new: &Units<'_>, upgrade: Upgrade<'_>, steps: &mut Steps) {
        let removed: Units<'_> =
            old.iter().filter(|(name, _)| !new.contains_key(*name)).map(|(name, text)| (*name, *text)).collect_map();
        let system = &self.topology.name.value;
        let is_used = |name: &str| new.values().any(|text| database_of(text) == Some(name));
        let databases = old.values().filter_map(|text| database_of(text));
        let mut moves = Vec::new();
        for name in databases.filter(|name| !is_used(name)).collect::<BTreeSet<_>>() {
            let mut services = self.topology.deployed_services().filter(|service| service::has_sqlite(service));
            match services.find(|service| names(service).any(|own| own == name)) {
                Some(service) => moves.push(format!("sudo mv -T {PRIVATE_STATE}/{system}/{name} {PRIVATE_STATE}/{system}/{}", service.name)),
                None => steps.manual(format!(
                    "Stop the writes to the SQLite outbox of `{name}`, and wait until the metric topology_outbox_seconds is 0. Its \
                     state directory will remain."
                )),
            }
        }
        let caches = removed
            .iter()
            .filter(|(_, text)| database_of(text).is_none() && values(text, "StateDirectory=").next().is_some());
        let paths = removed.keys().flat_map(|name| [Some(format!("{UNITS}/{name}")), upgrade.path(name)]).flatten();
        let commands = [
            systemctl("disable --now", removed.keys().copied()),
            systemctl("clean --what=state", caches.map(|(name, _)| *name)),
            (!removed.is_empty()).then(|| format!("sudo rm -f {}", paths.collect::<Vec<_>>().join(" "))),
        ];
        steps.run(
            "Remove the units that are no longer exported. They would keep running beside the new ones.",
            commands.into_iter().flatten(),
        );
        steps.run("Move the SQLite databases to the state directories of the new names.", moves);
    }

    /// `edited` are the units of edited flows, which have a new program.
    fn install(&self, (old, new): (&Units<'_>, &Units<'_>), edited: &[&str], upgrade: Upgrade<'_>, steps: &mut Steps) {
        let differing: Vec<&str> =
            new.iter().filter(|(name, text)| old.get(*name) != Some(*text)).map(|(name, _)| *name).collect();
        let mut paths: Vec<String> = differing.iter().filter_map(|name| upgrade.path(name)).collect();
        // Always install the target: it has the inventory, and `--previous` may later name the installed units.
        paths.extend(upgrade.path(&format!("{}.target", self.topology.name.value)));
        let (changed, added): (BTreeSet<&str>, BTreeSet<&str>) =
            differing.iter().chain(edited).partition(|name| old.contains_key(*name));
        let commands = [
            (!paths.is_empty()).then(|| format!("sudo install --mode 644 {} {UNITS}", paths.join(" "))),
            Some("sudo systemctl daemon-reload".to_owned()),
            // Restart first, because a changed unit may release a port that a new unit needs.
            systemctl("restart", changed.into_iter()),
            systemctl("enable --now", added.into_iter()),
        ];
        let units = if upgrade.output.is_some() { "" } else { " and these units" };
        steps.run(
            format!("Install the new programs in {}{units}, and then start the units.\nAlso restart any other unit whose program has changed.", self.programs),
            commands.into_iter().flatten(),
        );
    }
}

/// The steps for the groups, files and variables that only the new units need.
fn provide(old: &Units<'_>, new: &Units<'_>, steps: &mut Steps) {
    let groups =
        |units: &Units<'_>| all(units, |text| values(text, "SupplementaryGroups=").map(str::to_owned).collect());
    let added = &groups(new) - &groups(old);
    steps.run("Create the new groups.", added.iter().map(|group| format!("sudo groupadd --system --force {group}")));
    let needs = |units: &Units<'_>| all(units, requirements);
    for requirement in &needs(new) - &needs(old) {
        steps.manual(requirement);
    }
}

/// The prefix of the services; empty if they have none.
fn prefix<'a>(units: &Units<'a>) -> &'a str {
    let mut variables = units.values().copied().flat_map(|text| values(text, "Environment="));
    variables.find_map(|line| line.strip_prefix(Namespace::PREFIX_VARIABLE)?.strip_prefix('=')).unwrap_or_default()
}

/// The current and the previous name of a service.
fn names(service: &Service) -> impl Iterator<Item = &str> {
    [service.name.as_str()].into_iter().chain(service.was.as_ref().map(|was| was.value.as_str()))
}

fn systemctl<'a>(verb: &str, units: impl Iterator<Item = &'a str>) -> Option<String> {
    let units: Vec<&str> = units.collect();
    (!units.is_empty()).then(|| format!("sudo systemctl {verb} {}", units.join(" ")))
}

fn is_plain(name: &str) -> bool {
    name.starts_with(|first: char| first.is_ascii_lowercase()) && !name.contains('/') && quoted(name) == name
}

fn values<'a>(unit: &'a str, prefix: &'a str) -> impl Iterator<Item = &'a str> {
    unit.lines().filter_map(move |line| line.strip_prefix(prefix))
}

fn all(units: &Units<'_>, of_unit: impl Fn(&str) -> Vec<String>) -> BTreeSet<String> {
    units.values().flat_map(|text| of_unit(text)).collect()
}

/// The service whose `SQLite` database a unit uses.
fn database_of(unit: &str) -> Option<&str> {
    Some(values(unit, "WorkingDirectory=%S/").next()?.split_once('/')?.1).filter(|name| is_plain(name))
}

/// The units of a service, found by the second word of `Description=`: the name, or `NAME-N` for several instances.
fn instances<'a>(units: &Units<'a>, service: &str) -> Vec<&'a str> {
    let named = |title: String| {
        let has_title = |text: &str| values(text, "Description=").any(|line| line.split(' ').nth(1) == Some(&title));
        units.iter().find(|(_, text)| has_title(text)).map(|(name, _)| *name)
    };
    let numbered = (1..=units.len()).map_while(|number| named(format!("{service}-{number}")));
    named(service.to_owned()).map_or_else(|| numbered.collect(), |only| vec![only])
}

/// The old units of `services` that the new export still has. Another step removes the rest.
fn remaining<'a>(old: &Units<'a>, new: &Units<'_>, services: &[&Service]) -> Vec<&'a str> {
    let units = services.iter().flat_map(|service| instances(old, service.name.as_str()));
    units.filter(|unit| new.contains_key(*unit)).collect()
}

/// What the comments of a unit ask the operator to provide.
fn requirements(unit: &str) -> Vec<String> {
    let variables = values(unit, "# This file must define ").zip(values(unit, "EnvironmentFile="));
    let variables = variables.map(|(names, file)| format!("{file} must define {names}"));
    let files = unit.lines().zip(unit.lines().skip(1)).filter_map(|(comment, line)| {
        let (readers, path) = (comment.strip_prefix("# Provide this file, ")?, line.strip_prefix("Environment=")?);
        Some(format!("Provide the file of {path}, {readers}"))
    });
    variables.chain(files).collect()
}
