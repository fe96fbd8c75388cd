//! Reads the Python version that a project declares for its build, its workflow and its images.

/// The file that declares the version, as it does for pyenv and uv.
pub const FILE: &str = ".python-version";
/// The oldest supported version, which is also that of a project that declares none.
pub const OLDEST: &str = "3.11";

/// The minor version that the content of [`FILE`] or a full version names, such as `3.13`. `None` if that is no supported
/// version: pyenv also accepts `system` and the names of environments.
pub fn minor(text: &str) -> Option<String> {
    let line = text.lines().map(str::trim).find(|line| !line.is_empty() && !line.starts_with('#'))?;
    let version = line.trim_start_matches("cpython").trim_start_matches("python").trim_start_matches(['-', '@']);
    let found = minor_number(version)?;
    (Some(found) >= minor_number(OLDEST)).then(|| format!("3.{found}"))
}

fn minor_number(version: &str) -> Option<u32> {
    version.strip_prefix("3.")?.split(|character: char| !character.is_ascii_digit()).next()?.parse().ok()
}
