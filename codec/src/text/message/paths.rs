//! The JSON mapping of `google.protobuf.FieldMask`: its paths as one string.

/// Joins paths: `user.display_name` and `photo` become `user.displayName,photo`.
pub fn paths_to_text(paths: &[String]) -> String {
    let mut text = String::new();
    for path in paths {
        if !text.is_empty() {
            text.push(',');
        }
        let mut is_capital = false;
        for letter in path.chars() {
            if letter == '_' {
                is_capital = true;
            } else {
                text.push(if is_capital { letter.to_ascii_uppercase() } else { letter });
                is_capital = false;
            }
        }
    }
    text
}

/// The inverse of [`paths_to_text`].
pub fn paths_of_text(text: &str) -> Vec<String> {
    let path = |path: &str| {
        path.chars().fold(String::new(), |mut path, letter| {
            if letter.is_ascii_uppercase() {
                path.push('_');
            }
            path.push(letter.to_ascii_lowercase());
            path
        })
    };
    if text.is_empty() { Vec::new() } else { text.split(',').map(path).collect() }
}
