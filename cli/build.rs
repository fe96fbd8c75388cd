//! Rebuilds the binary when the sources that it carries change: the macro that embeds them cannot say so itself.

fn main() {
    for folder in ["../runtime", "../runtime/auth", "../codec"] {
        println!("cargo::rerun-if-changed={folder}/src");
        println!("cargo::rerun-if-changed={folder}/Cargo.toml");
    }
}
