//! Identifies where a manifest comes from, to distinguish two manifests with the same name.

use std::path::Path;

use provision::plan::Origin;

use crate::git::ancestry::output as git;

/// Identifies a manifest by its Git remote and path, which all checkouts share, or else by host and directory.
pub(super) fn of(root: &Path) -> Origin {
    let local = format!("{}:{}", rustix::system::uname().nodename().to_string_lossy(), root.display());
    let checkout = || {
        let remote = git(root, &["config", "--get", "remote.origin.url"])?;
        Some(format!("{}//{}", repository(&remote), git(root, &["rev-parse", "--show-prefix"])?))
    };
    checkout().map_or_else(|| Origin::at(&local), |checkout| Origin::at(&checkout).also_at(&local))
}

/// The host and the path of a remote, without its protocol and credentials.
fn repository(url: &str) -> String {
    let address = url.split_once("://").map_or(url, |(_, address)| address);
    let address = address.rsplit_once('@').map_or(address, |(_, address)| address);
    address.trim_end_matches('/').trim_end_matches(".git").replace(':', "/").to_lowercase()
}

#[cfg(test)]
mod tests {
    use super::repository;

    #[test]
    fn a_repository_is_the_same_over_ssh_and_https() {
        for url in ["git@example.com:Acme/shop.git", "https://ci:token@example.com/acme/shop/"] {
            assert_eq!(repository(url), "example.com/acme/shop");
        }
    }
}
