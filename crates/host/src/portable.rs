//! Implements [`Host`] with POSIX calls, the `sysinfo` crate, and two programs that are part of macOS: `lsof` and `sysctl`.

use std::ffi::OsStr;
use std::fs::{self, File};
use std::io::{self, Read as _};
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};
use std::os::unix::ffi::OsStrExt as _;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::time::Duration;

use socket2::{Domain, Socket, Type};
use sysinfo::UpdateKind::Always;
use sysinfo::{Pid, ProcessRefreshKind, ProcessStatus, ProcessesToUpdate, System};

use crate::{Alias, Host, Process, find_variable};

/// The kernel parameter with the boot id. The boot time is no substitute, because it changes when the clock is set.
const BOOT_ID: &str = if cfg!(target_os = "linux") { "kernel.random.boot_id" } else { "kern.bootsessionuuid" };

pub(crate) struct Portable;

impl Host for Portable {
    fn boot_id(&self) -> io::Result<String> {
        // Cached, because `up --detach` needs the boot id each time it polls its supervisor.
        static KNOWN: std::sync::OnceLock<String> = std::sync::OnceLock::new();
        if let Some(id) = KNOWN.get() {
            return Ok(id.clone());
        }
        let id = output("sysctl", &["-n", BOOT_ID])?.trim().to_owned();
        if id.is_empty() {
            return Err(io::Error::other(format!("`sysctl -n {BOOT_ID}` printed nothing")));
        }
        Ok(KNOWN.get_or_init(|| id).clone())
    }

    fn pid_namespace(&self) -> Option<String> {
        Some("global".to_owned())
    }

    fn pids(&self) -> io::Result<Vec<u32>> {
        let system = snapshot(ProcessesToUpdate::All, ProcessRefreshKind::nothing())?;
        let mut pids: Vec<u32> = system.processes().keys().map(|pid| pid.as_u32()).collect();
        pids.sort_unstable();
        Ok(pids)
    }

    fn process(&self, pid: u32) -> Option<Process> {
        inspect(pid, ProcessRefreshKind::nothing().with_cpu().with_memory(), |process| {
            let group = nix::unistd::getpgid(Some(nix::unistd::Pid::from_raw(pid.try_into().ok()?))).ok()?;
            Some(Process {
                // On macOS, `ProcessStatus::Dead` is a live process in an uninterruptible wait.
                is_zombie: process.status() == ProcessStatus::Zombie,
                group: group.as_raw().try_into().ok()?,
                start: process.start_time(),
                cpu_time: Duration::from_millis(process.accumulated_cpu_time()),
                resident_bytes: process.memory(),
            })
        })
    }

    fn user(&self, pid: u32) -> Option<u32> {
        inspect(pid, ProcessRefreshKind::nothing().with_user(Always), |process| Some(**process.effective_user_id()?))
    }

    fn command_line(&self, pid: u32) -> Option<String> {
        inspect(pid, ProcessRefreshKind::nothing().with_cmd(Always), |process| {
            let line = process.cmd().join(OsStr::new(" "));
            Some(if line.is_empty() { process.name() } else { &line }.to_string_lossy().into_owned())
        })
    }

    fn environment_variable(&self, pid: u32, name: &str) -> Option<String> {
        inspect(pid, ProcessRefreshKind::nothing().with_environ(Always), |process| {
            find_variable(process.environ().iter().map(|entry| entry.as_bytes()), name)
        })
    }

    fn working_directory(&self, pid: u32) -> Option<PathBuf> {
        inspect(pid, ProcessRefreshKind::nothing().with_cwd(Always), |process| process.cwd().map(Path::to_owned))
    }

    fn listener(&self, port: u16) -> Option<u32> {
        output("lsof", &["-nP", "-t", &format!("-iTCP:{port}"), "-sTCP:LISTEN"]).ok()?.lines().next()?.parse().ok()
    }

    fn check_wildcard_listener(&self, port: u16) -> io::Result<()> {
        // The socket never listens, so the firewall does not prompt.
        let bind = |ip: IpAddr| -> io::Result<()> {
            let address = SocketAddr::new(ip, port);
            let socket = Socket::new(Domain::for_address(address), Type::STREAM, None)?;
            socket.set_reuse_address(true)?;
            socket.bind(&address.into())
        };
        let wildcards = [IpAddr::V4(Ipv4Addr::UNSPECIFIED), IpAddr::V6(Ipv6Addr::UNSPECIFIED)];
        let mut errors = wildcards.into_iter().filter_map(|ip| bind(ip).err());
        errors.find(|error| error.kind() == io::ErrorKind::AddrInUse).map_or(Ok(()), Err)
    }

    fn holders_of_deleted(&self, file: &Path) -> Vec<u32> {
        // `+L1` selects files without links. A line `p<pid>` precedes the lines `n<path>` of that process.
        let listing = output("lsof", &["-nP", "+L1", "-Fpn"]).unwrap_or_default();
        let wanted = format!("n{}", lsof_name(file));
        let (mut holders, mut pid) = (Vec::new(), None::<u32>);
        for line in listing.lines() {
            if let Some(number) = line.strip_prefix('p') {
                pid = number.parse().ok();
            } else if matches!(line.strip_prefix(&wanted), Some("" | " (deleted)")) {
                holders.extend(pid.take());
            }
        }
        holders
    }

    fn fill_random(&self, bytes: &mut [u8]) -> io::Result<()> {
        File::open("/dev/urandom")?.read_exact(bytes)
    }

    fn sync_directory(&self, directory: &Path) -> io::Result<()> {
        fsync_tree(directory)?;
        // On macOS, only `sync_all` flushes the drive's cache. That is too slow to do for each file, so it is done
        // once.
        File::open(directory)?.sync_all()
    }

    fn alias(&self, directory: &Path) -> io::Result<Alias> {
        // Not in `TMPDIR`, whose path may be too long as well.
        let parent = tempfile::tempdir_in("/tmp")?;
        let path = parent.path().join("link");
        std::os::unix::fs::symlink(directory.canonicalize()?, &path)?;
        Ok(Alias { path, _resource: Box::new(parent) })
    }
}

/// Reads processes into a new `System`, so that nothing is cached from an earlier process with the same id.
fn snapshot(processes: ProcessesToUpdate<'_>, details: ProcessRefreshKind) -> io::Result<System> {
    let mut system = System::new().map_err(|error| io::Error::other(error.to_string()))?;
    system.refresh_processes_specifics(processes, true, details.without_tasks());
    Ok(system)
}

fn inspect<T>(pid: u32, details: ProcessRefreshKind, read: impl FnOnce(&sysinfo::Process) -> Option<T>) -> Option<T> {
    let pid = Pid::from_u32(pid);
    read(snapshot(ProcessesToUpdate::Some(&[pid]), details).ok()?.process(pid)?)
}

/// The output of a system program. Its exit status is ignored, because `lsof` also fails when it finds nothing.
fn output(program: &str, arguments: &[&str]) -> io::Result<String> {
    let mut command = Command::new(program);
    command.args(arguments).env("PATH", "/usr/sbin:/usr/bin:/sbin:/bin").env("LC_ALL", "C").stdin(Stdio::null());
    let output = command.output().map_err(|error| io::Error::other(format!("cannot run `{program}`: {error}")))?;
    Ok(String::from_utf8_lossy(&output.stdout).into_owned())
}

/// A path as `lsof` prints it in the C locale.
fn lsof_name(path: &Path) -> String {
    let escape = |byte: &u8| if byte.is_ascii() { char::from(*byte).to_string() } else { format!("\\x{byte:02x}") };
    path.as_os_str().as_bytes().iter().map(escape).collect()
}

fn fsync_tree(directory: &Path) -> io::Result<()> {
    for entry in fs::read_dir(directory)? {
        let entry = entry?;
        let kind = entry.file_type()?;
        if kind.is_dir() {
            fsync_tree(&entry.path())?;
        } else if kind.is_file() {
            rustix::fs::fsync(File::open(entry.path())?)?;
        }
    }
    Ok(rustix::fs::fsync(File::open(directory)?)?)
}
