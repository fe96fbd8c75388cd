//! Warns before a service with state in memory reaches the memory limit of its container or systemd unit.
//!
//! The limit is read from the Linux control group (cgroup). Without a cgroup limit, as on macOS, nothing is reported.

use std::convert::Infallible;
use std::fs;
use std::path::{Path, PathBuf};
use std::time::Duration;

use super::Service;

const INTERVAL: Duration = Duration::from_secs(1);
/// A warning is logged at `HIGH` percent of the limit, and again only after the usage has fallen below `LOW`.
const HIGH: u64 = 80;
const LOW: u64 = 70;

/// The file names in one version of cgroups.
struct Layout {
    /// The controller's name in `/proc/self/cgroup`, which is also its directory. Empty for version 2.
    controller: &'static str,
    limit: &'static str,
    /// The line of `memory.stat` with the memory that the kernel cannot reclaim. The page cache does not count.
    usage: &'static str,
}

const LAYOUTS: [Layout; 2] = [
    Layout { controller: "", limit: "memory.max", usage: "anon " },
    Layout { controller: "memory", limit: "memory.limit_in_bytes", usage: "total_rss " },
];

struct Group {
    directory: PathBuf,
    layout: &'static Layout,
}

/// Checks the memory usage periodically. Never returns.
pub(crate) async fn watch(service: &Service) -> Infallible {
    let groups = own_groups();
    let mut has_warned = false;
    while !groups.is_empty() {
        service.sleep(INTERVAL).await;
        let Some((percent, limit)) = groups.iter().filter_map(Group::usage).max() else { continue };
        if percent >= HIGH && !has_warned {
            tracing::warn!(
                "{percent} % of the memory limit of {} MiB is in use; at the limit the service is killed, and again whenever it \
                 restores its state: raise the limit, add instances, or set `store: disk` and TOPOLOGY_STATE_DIR",
                limit >> 20
            );
        }
        has_warned = percent >= if has_warned { LOW } else { HIGH };
    }
    std::future::pending().await
}

/// The memory limit of the process, if it has one.
pub(crate) fn bytes() -> Option<usize> {
    own_groups().iter().filter_map(|group| usize::try_from(group.usage()?.1).ok()).min()
}

fn own_groups() -> Vec<Group> {
    groups(Path::new("/sys/fs/cgroup"), &fs::read_to_string("/proc/self/cgroup").unwrap_or_default())
}

/// The process's cgroups and their ancestors that have a memory limit. A container sees its own cgroup at the root.
fn groups(root: &Path, memberships: &str) -> Vec<Group> {
    let own = memberships.lines().filter_map(|line| {
        let (controllers, path) = line.split_once(':')?.1.split_once(':')?;
        let layout = LAYOUTS.iter().find(|layout| controllers.split(',').any(|name| name == layout.controller))?;
        Some((layout, Path::new(path.trim_start_matches('/'))))
    });
    let all = own.flat_map(|(layout, path)| {
        path.ancestors().map(move |path| Group { directory: root.join(layout.controller).join(path), layout })
    });
    all.filter(|group| group.usage().is_some()).collect()
}

impl Group {
    /// The memory usage in percent of the limit, and the limit in bytes.
    fn usage(&self) -> Option<(u64, u64)> {
        let read = |file: &str| fs::read_to_string(self.directory.join(file)).ok();
        // Without a limit, the file contains `max` in version 2, and a huge number in version 1.
        let limit = read(self.layout.limit)?.trim().parse::<u64>().ok().filter(|limit| *limit < 1 << 60)?;
        let used: u64 =
            read("memory.stat")?.lines().find_map(|line| line.strip_prefix(self.layout.usage))?.parse().ok()?;
        Some((used.saturating_mul(100).checked_div(limit)?, limit))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn finds_the_limits_of_a_group_and_its_ancestors_in_both_versions() {
        let root = std::env::temp_dir().join(format!("topology-cgroups-{}", std::process::id()));
        for (directory, file, limit, stat) in [
            ("pod/app", "memory.max", "max\n", "anon 700\nfile 90\n"),
            ("pod", "memory.max", "1000\n", "anon_thp 1\nanon 850\nfile 150\n"),
            ("memory", "memory.limit_in_bytes", "2000\n", "rss 1\ntotal_rss_huge 0\ntotal_rss 500\n"),
            ("memory/free", "memory.limit_in_bytes", "9223372036854771712\n", "total_rss 1\n"),
        ] {
            fs::create_dir_all(root.join(directory)).unwrap();
            fs::write(root.join(directory).join(file), limit).unwrap();
            fs::write(root.join(directory).join("memory.stat"), stat).unwrap();
        }
        let usages = |memberships| groups(&root, memberships).iter().filter_map(Group::usage).collect::<Vec<_>>();
        let found = [
            usages("0::/pod/app\n"),
            usages("5:cpu:/pod\n4:memory:/docker/a1\n"),
            usages("4:memory:/free\n"),
            usages(""),
        ];
        fs::remove_dir_all(&root).unwrap();
        assert_eq!(found, [vec![(85, 1000)], vec![(25, 2000)], vec![(25, 2000)], vec![]]);
    }
}
