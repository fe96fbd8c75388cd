//! Finds the manifest of a project that has moved since a git revision.
//!
//! The candidates are the YAML files that have been deleted since then, so a copy of a project that still exists counts as new.

use std::collections::BTreeSet;
use std::path::Path;

use operate::internal::git::{self, Revision};
use topology::internal::ir::Topology;
use topology::internal::load::{Loaded, ProjectFiles as _};

use crate::failure::Failure;
use crate::project::Project;

/// Finds the deleted manifest that is most similar to the project: by name, then by topics, then by path suffix. Makes
/// the paths of `files` relative to that manifest.
pub(super) fn find(project: &Project, revision: &str, files: &mut Revision) -> Result<Option<Loaded>, Failure> {
    let Some(now) = &project.topology else { return Ok(None) };
    // The revision has no environment selected, so its topics have no prefix.
    let now = &*now.with_environment(None);
    let own = format!("{}{}", files.base, project.manifest.display());
    let mut best: Option<(_, String, Loaded)> = None;
    for path in git::deleted_files(&project.root, revision)? {
        let name = path.rsplit('/').next().unwrap_or_default();
        let is_yaml = Path::new(name).extension().is_some_and(|extension| extension == "yaml" || extension == "yml");
        if !is_yaml && project.manifest != Path::new(name) {
            continue;
        }
        path[..path.len() - name.len()].clone_into(&mut files.base);
        let Ok(text) = files.read(name) else { continue };
        let old = topology::internal::load::load_project(&path, text, &*files);
        let Some(resemblance) = resemblance(now, &old) else { continue };
        let score = (resemblance, path.rsplit('/').zip(own.rsplit('/')).take_while(|(old, new)| old == new).count());
        if best.as_ref().is_none_or(|(highest, ..)| score.cmp(highest).is_gt()) {
            best = Some((score, files.base.clone(), old));
        }
    }
    let Some((_, base, old)) = best else { return Ok(None) };
    files.base = base;
    Ok(Some(old))
}

/// Whether a manifest has the same name, and how many managed topics it shares; `None` if it has nothing in common.
fn resemblance(now: &Topology, old: &Loaded) -> Option<(bool, usize)> {
    // An included file declares no name.
    let is_root = |it: &&Topology| old.sources.slice(it.name.location).contains(it.name.value.as_str());
    let before = old.topology.as_ref().filter(is_root)?;
    let topics: BTreeSet<_> = before.managed_topics().map(|topic| &topic.name).collect();
    let common = now.managed_topics().filter(|topic| topics.contains(&topic.name)).count();
    Some((now.name.value == before.name.value, common)).filter(|score| *score != (false, 0))
}
