//! Tests the makefile that builds and caches librdkafka for a profile. A source tree with the same layout and a single
//! function stands in for librdkafka.
#![cfg(test)]

use std::fs;
use std::os::unix::fs::PermissionsExt as _;
use std::path::{Path, PathBuf};
use std::process::Command;

use topology_tests::binary;

const MAKEFILE: &str = "LIBNAME=librdkafka\nCPPFLAGS+=-g -O2 -I.\nSRCS=version.c\n\
                        %.o: %.c\n\t$(CC) $(CPPFLAGS) $(CFLAGS) -c $< -o $@\n\
                        $(LIBNAME).a: version.o\n\t$(AR) rcs $@ version.o\n";

const SOURCE: &str = "#include \"rdkafka_int.h\"\n\
                      #ifdef __OPTIMIZE__\n#define LEVEL \"optimised\"\n#else\n#define LEVEL \"unoptimised\"\n#endif\n\
                      const char *version(void) { return \"<\" VERSION \" \" FEATURES \" \" LEVEL \">\"; }\n";

#[derive(Clone, Copy)]
struct Build {
    package: &'static str,
    version: &'static str,
    features: &'static str,
    level: &'static str,
    compiler: &'static str,
}

const PLAIN: Build = Build { package: "rdkafka-sys", version: "2.16", features: "plain", level: "0", compiler: "cc" };

impl Build {
    /// Runs `make` as the build script does, in a new directory. Returns the description that is compiled into the
    /// library, and whether the library was compiled rather than cached.
    fn run(self, cache: &Path) -> (String, bool) {
        self.run_in(tempfile::tempdir().unwrap().path(), cache)
    }

    fn run_in(self, out: &Path, cache: &Path) -> (String, bool) {
        let source = out.join("src");
        fs::create_dir_all(&source).unwrap();
        fs::write(out.join("config.h"), format!("#define FEATURES \"{}\"\n", self.features)).unwrap();
        fs::write(source.join("rdkafka_int.h"), "#include \"../config.h\"\n").unwrap();
        if !source.join("version.c").exists() {
            fs::write(source.join("version.c"), SOURCE.replace("VERSION", &format!("\"{}\"", self.version))).unwrap();
        }
        fs::write(source.join("Makefile"), MAKEFILE).unwrap();
        let mut make = Command::new("make");
        make.args(["-C", "src", "librdkafka.a"]).current_dir(out);
        // The makefile is named as in this repository, in a checkout whose path has a space.
        let makefile = out.join("src copy.mk");
        fs::copy(binary::repository().join("cli/src/cargo/librdkafka.mk"), &makefile).unwrap();
        let value = include_str!("../../.cargo/config.toml").lines().find_map(|line| line.strip_prefix("MAKEFILES = "));
        make.env("MAKEFILES", value.unwrap().trim_matches('\'')).env("LIBRDKAFKA_MAKEFILE", makefile);
        make.env("XDG_CACHE_HOME", cache).env("CFLAGS", format!("-I{}", out.display()));
        // A test can replace a program by a file in `out`.
        make.env("PATH", format!("{}:{}", out.display(), std::env::var("PATH").unwrap()));
        make.envs([
            ("CARGO_PKG_NAME", self.package),
            ("OPT_LEVEL", self.level),
            ("DEBUG", "false"),
            ("CC", self.compiler),
        ]);
        let output = make.output().unwrap();
        assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
        let library = String::from_utf8_lossy(&fs::read(source.join("librdkafka.a")).unwrap()).into_owned();
        let description = library.split_once("optimised>").and_then(|(before, _)| before.rsplit_once('<')).unwrap().1;
        (format!("{description}optimised"), source.join("version.o").exists())
    }
}

fn compiled(description: &str) -> (String, bool) {
    (description.to_owned(), true)
}

fn cached(description: &str) -> (String, bool) {
    (description.to_owned(), false)
}

fn entries(cache: &Path) -> Vec<PathBuf> {
    let keys = fs::read_dir(cache.join("topology/librdkafka")).unwrap();
    keys.flat_map(|key| fs::read_dir(key.unwrap().path()).unwrap()).map(|entry| entry.unwrap().path()).collect()
}

#[test]
fn each_version_feature_set_and_profile_is_compiled_once() {
    let cache = tempfile::Builder::new().prefix("a cache").tempdir().unwrap();
    let builds = [
        (PLAIN, "2.16 plain unoptimised"),
        (Build { version: "2.17", ..PLAIN }, "2.17 plain unoptimised"),
        (Build { features: "ssl", ..PLAIN }, "2.16 ssl unoptimised"),
        (Build { compiler: "cc -fno-builtin", ..PLAIN }, "2.16 plain unoptimised"),
        (Build { level: "3", ..PLAIN }, "2.16 plain optimised"),
    ];
    for expected in [compiled, cached] {
        for (build, description) in builds {
            assert_eq!(build.run(cache.path()), expected(description));
        }
    }
}

#[test]
fn a_damaged_or_misplaced_library_is_compiled_again() {
    let [cache, other] = [(); 2].map(|()| tempfile::tempdir().unwrap());
    Build { features: "ssl", ..PLAIN }.run(other.path());
    let foreign = entries(other.path()).remove(0);
    let damages: [&dyn Fn(&Path); 3] = [
        &|entry| fs::write(entry, &fs::read(entry).unwrap()[..100]).unwrap(),
        &|entry| fs::write(entry, fs::read(&foreign).unwrap()).unwrap(),
        &|entry| {
            fs::remove_file(entry).unwrap();
            fs::copy(&foreign, entry.with_file_name(foreign.file_name().unwrap())).unwrap();
        },
    ];
    PLAIN.run(cache.path());
    for damage in damages {
        damage(&entries(cache.path())[0]);
        assert_eq!(PLAIN.run(cache.path()), compiled("2.16 plain unoptimised"));
        assert_eq!(PLAIN.run(cache.path()), cached("2.16 plain unoptimised"));
        assert_eq!(entries(cache.path()).len(), 1);
    }
}

#[test]
fn objects_of_an_earlier_build_in_the_same_directory_are_not_cached() {
    let [cache, out] = [(); 2].map(|()| tempfile::tempdir().unwrap());
    Build { level: "3", ..PLAIN }.run_in(out.path(), cache.path());
    PLAIN.run_in(out.path(), cache.path());
    assert_eq!(PLAIN.run(cache.path()), cached("2.16 plain unoptimised"));
}

#[test]
fn a_cache_that_cannot_be_written_does_not_fail_the_build() {
    let file = tempfile::NamedTempFile::new().unwrap();
    assert_eq!(PLAIN.run(file.path()), compiled("2.16 plain unoptimised"));
}

#[test]
fn a_full_disk_leaves_no_partial_library_in_the_cache() {
    let [cache, out] = [(); 2].map(|()| tempfile::tempdir().unwrap());
    let copy = out.path().join("cp");
    let script = "#!/bin/sh\ncase $2 in */partial.*) head -c 100 \"$1\" >\"$2\"; exit 1 ;; esac\nexec /bin/cp \"$@\"\n";
    fs::write(&copy, script).unwrap();
    fs::set_permissions(&copy, fs::Permissions::from_mode(0o755)).unwrap();
    assert_eq!(PLAIN.run_in(out.path(), cache.path()), compiled("2.16 plain unoptimised"));
    assert_eq!(entries(cache.path()), Vec::<PathBuf>::new());
}

#[test]
fn other_packages_are_not_affected() {
    let cache = tempfile::tempdir().unwrap();
    assert_eq!(Build { package: "other-sys", ..PLAIN }.run(cache.path()), compiled("2.16 plain optimised"));
    assert_eq!(fs::read_dir(cache.path()).unwrap().count(), 0);
}
