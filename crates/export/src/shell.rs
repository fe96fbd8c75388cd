//! Quotes arguments for a POSIX shell.

/// Quotes an argument unless it contains only characters that the shell does not interpret.
pub fn quoted(word: &str) -> String {
    let is_plain = |character: char| character.is_ascii_alphanumeric() || "-_.:=/,+".contains(character);
    if !word.is_empty() && word.chars().all(is_plain) {
        word.to_owned()
    } else {
        format!("'{}'", word.replace('\'', r"'\''"))
    }
}

#[cfg(test)]
mod tests {
    use super::quoted;

    #[test]
    fn arguments_are_neither_split_nor_expanded() {
        let quoted = ["orders:3:12", "", "a b", "it's", "$HOME"].map(quoted);
        assert_eq!(quoted, ["orders:3:12", "''", "'a b'", r"'it'\''s'", "'$HOME'"]);
    }
}
