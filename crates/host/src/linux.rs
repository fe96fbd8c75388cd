//! Implements [`Host`] with `/proc` and Linux's own system calls.

use std::fs::{self, File};
use std::io;
use std::os::fd::AsRawFd as _;
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};
use std::time::Duration;

use rustix::param::{clock_ticks_per_second, page_size};
use rustix::rand::{GetRandomFlags, getrandom};

use crate::{Alias, Host, Process, find_variable};

pub(crate) struct Linux;

impl Host for Linux {
    fn boot_id(&self) -> io::Result<String> {
        Ok(fs::read_to_string("/proc/sys/kernel/random/boot_id")?.trim().to_owned())
    }

    fn pid_namespace(&self) -> Option<String> {
        Some(fs::read_link("/proc/self/ns/pid").ok()?.display().to_string())
    }

    fn pids(&self) -> io::Result<Vec<u32>> {
        Ok(fs::read_dir("/proc")?.flatten().filter_map(|entry| entry.file_name().to_str()?.parse().ok()).collect())
    }

    fn process(&self, pid: u32) -> Option<Process> {
        parse_stat(&fs::read_to_string(format!("/proc/{pid}/stat")).ok()?)
    }

    fn user(&self, pid: u32) -> Option<u32> {
        Some(fs::metadata(format!("/proc/{pid}")).ok()?.uid())
    }

    fn command_line(&self, pid: u32) -> Option<String> {
        let raw = fs::read(format!("/proc/{pid}/cmdline")).ok()?;
        let words: Vec<_> =
            raw.split(|byte| *byte == 0).filter(|word| !word.is_empty()).map(String::from_utf8_lossy).collect();
        if words.is_empty() {
            return Some(fs::read_to_string(format!("/proc/{pid}/comm")).ok()?.trim().to_owned());
        }
        Some(words.join(" "))
    }

    fn environment_variable(&self, pid: u32, name: &str) -> Option<String> {
        find_variable(fs::read(format!("/proc/{pid}/environ")).ok()?.split(|byte| *byte == 0), name)
    }

    fn working_directory(&self, pid: u32) -> Option<PathBuf> {
        fs::read_link(format!("/proc/{pid}/cwd")).ok()
    }

    fn running_executable(&self, pid: u32) -> Option<PathBuf> {
        Some(PathBuf::from(format!("/proc/{pid}/exe"))).filter(|path| path.exists())
    }

    fn listener(&self, port: u16) -> Option<u32> {
        let tables = ["/proc/net/tcp", "/proc/net/tcp6"].map(|table| fs::read_to_string(table).unwrap_or_default());
        let rows = tables.iter().flat_map(|table| table.lines().skip(1));
        let sockets: Vec<PathBuf> = rows.filter_map(|row| listening_socket(row, port)).collect();
        if sockets.is_empty() {
            return None;
        }
        self.pids().ok()?.into_iter().find(|pid| open_files(*pid).any(|file| sockets.contains(&file)))
    }

    fn holders_of_deleted(&self, file: &Path) -> Vec<u32> {
        let mut target = file.as_os_str().to_owned();
        target.push(" (deleted)");
        let pids = self.pids().unwrap_or_default().into_iter();
        pids.filter(|pid| open_files(*pid).any(|file| file.as_os_str() == target)).collect()
    }

    fn fill_random(&self, bytes: &mut [u8]) -> io::Result<()> {
        let mut filled = 0;
        while filled < bytes.len() {
            filled += rustix::io::retry_on_intr(|| getrandom(&mut bytes[filled..], GetRandomFlags::empty()))?;
        }
        Ok(())
    }

    fn sync_directory(&self, directory: &Path) -> io::Result<()> {
        Ok(rustix::fs::syncfs(File::open(directory)?)?)
    }

    fn alias(&self, directory: &Path) -> io::Result<Alias> {
        let directory = File::open(directory)?;
        Ok(Alias { path: format!("/proc/self/fd/{}", directory.as_raw_fd()).into(), _resource: Box::new(directory) })
    }
}

/// Parses `/proc/<pid>/stat`. Field 2, the command in parentheses, may itself contain spaces and parentheses.
fn parse_stat(line: &str) -> Option<Process> {
    let (_, rest) = line.rsplit_once(')')?;
    let fields: Vec<&str> = rest.split_ascii_whitespace().collect();
    let number = |field: usize| fields.get(field - 3)?.parse::<u64>().ok();
    Some(Process {
        is_zombie: matches!(fields.first(), Some(&("Z" | "X"))),
        group: number(5)?.try_into().ok()?,
        start: number(22)?,
        cpu_time: Duration::from_millis((number(14)? + number(15)?) * 1000 / clock_ticks_per_second().max(1)),
        resident_bytes: number(24)? * page_size() as u64,
    })
}

/// If a row of `/proc/net/tcp` describes a listener on `port`, returns the socket's name in the format of
/// [`open_files`]. The column at index 3 is the TCP state, where `0A` means `LISTEN`.
fn listening_socket(row: &str, port: u16) -> Option<PathBuf> {
    let columns: Vec<&str> = row.split_ascii_whitespace().collect();
    let ((_, local_port), inode) = (columns.get(1)?.rsplit_once(':')?, columns.get(9)?);
    let listens = *columns.get(3)? == "0A" && u16::from_str_radix(local_port, 16).ok()? == port;
    listens.then(|| format!("socket:[{inode}]").into())
}

fn open_files(pid: u32) -> impl Iterator<Item = PathBuf> {
    let descriptors = fs::read_dir(format!("/proc/{pid}/fd")).into_iter().flatten().flatten();
    descriptors.filter_map(|descriptor| fs::read_link(descriptor.path()).ok())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_command_with_parentheses_does_not_shift_the_fields() {
        let line = "42 (a ) b (c) S 1 7 7 0 -1 4194560 1 2 3 4 10 5 0 0 20 0 1 0 9999 4096 33 0";
        let (cpu_time, resident_bytes) = (Duration::from_millis(150), 33 * page_size() as u64);
        assert_eq!(
            parse_stat(line),
            Some(Process { is_zombie: false, group: 7, start: 9999, cpu_time, resident_bytes })
        );
    }
}
