//! Collects the licences of this project, and of the C and JavaScript libraries in the binary.

use std::path::Path;

use serde_json::Value;

use crate::shell;

/// Where the licences are installed, relative to `/usr`.
pub(super) const DIRECTORY: &str = "share/doc/topology/";

/// The name in the package, the crate that contains the library's source, and the licence's path in that crate.
const IN_CRATES: [(&str, &str, &str); 5] = [
    ("LICENSE-librdkafka", "rdkafka-sys", "librdkafka/LICENSES.txt"),
    ("LICENSE-mimalloc", "libmimalloc-sys", "mimalloc/LICENSE"),
    ("LICENSE-uPlot", "topology-console", "src/assets/uplot/LICENSE"),
    ("LICENSE-zlib", "libz-sys", "src/zlib/LICENSE"),
    ("LICENSE-zstd", "zstd-sys", "zstd/LICENSE"),
];

/// OpenSSL has the Apache License 2.0 since version 3.
const OPENSSL: &str = "\
This program contains OpenSSL.
Copyright (c) The OpenSSL Project Authors
Copyright (c) 1995-1998 Eric A. Young, Tim J. Hudson
";

/// The licences, in Debian's machine-readable copyright format.
const COPYRIGHT: &str = "\
Format: https://www.debian.org/doc/packaging-manuals/copyright-format/1.0/
Upstream-Name: topology
Comment: The binary contains OpenSSL, librdkafka, mimalloc, zlib and zstd.
 Their licences are in the LICENSE files beside this file.

Files: *
Copyright: 2026 The topology contributors
License: MIT or Apache-2.0
 The texts are in LICENSE-MIT and LICENSE-APACHE beside this file.

Files: crates/console/src/assets/uplot/*
Copyright: 2022 Leon Sorokin
License: MIT
 The text is in LICENSE-uPlot beside this file.
";

/// The name and the text of each file.
pub(super) fn all() -> Result<Vec<(&'static str, String)>, String> {
    let apache = shell::read(&shell::root().join("LICENSE-APACHE"))?;
    let mut files = vec![
        ("copyright", COPYRIGHT.to_owned()),
        ("LICENSE-OpenSSL", format!("{OPENSSL}\n{apache}")),
        ("LICENSE-APACHE", apache),
        ("LICENSE-MIT", shell::read(&shell::root().join("LICENSE-MIT"))?),
    ];
    let arguments = ["metadata", "--locked", "--format-version", "1", "--filter-platform", "host-tuple"];
    let metadata: Value = serde_json::from_str(&shell::output(shell::cargo().args(arguments))?)
        .map_err(|error| format!("the output of `cargo metadata` is not JSON: {error}"))?;
    for (name, package, path) in IN_CRATES {
        let found = metadata["packages"].as_array().into_iter().flatten().find(|found| found["name"] == package);
        let manifest = found.and_then(|found| found["manifest_path"].as_str());
        let manifest = manifest.ok_or_else(|| format!("`{name}` comes from `{package}`, which is not a dependency"))?;
        files.push((name, shell::read(&Path::new(manifest).with_file_name(path))?));
    }
    Ok(files)
}
