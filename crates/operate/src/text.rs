//! Makes text from records and other processes safe to print.

/// Replaces control characters, except line feeds, so that the text cannot send commands to a terminal.
pub fn harmless(text: &str) -> String {
    text.replace(|character: char| character.is_control() && character != '\n', "\u{FFFD}")
}
