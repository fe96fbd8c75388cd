//! Reruns the build when the embedded sources change, because `include_dir!` cannot tell Cargo to do so.

fn main() {
    for folder in ["../runtime", "../runtime/auth", "../codec"] {
        println!("cargo::rerun-if-changed={folder}/src");
        println!("cargo::rerun-if-changed={folder}/Cargo.toml");
    }
}
