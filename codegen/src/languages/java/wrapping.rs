//! Breaks the long lines of a source file, once the spellings and the indentation are known.

const LINE_LENGTH: usize = 120;
/// The extra indentation of a continued line.
pub(super) const CONTINUATION: &str = "        ";
const TEXT_BLOCK: &str = "\"\"\"";

/// Gives each item of the longest list in a long line a line of its own. Comments and text blocks do not change.
pub(super) fn wrap(code: &str) -> String {
    let mut wrapped = String::new();
    let mut is_text = false;
    for line in code.lines() {
        if !is_text && is_comment(line) {
            wrapped.extend([line, "\n"]);
        } else if is_text || line.contains(TEXT_BLOCK) {
            is_text ^= line.matches(TEXT_BLOCK).count() % 2 == 1;
            wrapped.extend([line, "\n"]);
        } else {
            wrapped += &wrap_line(line);
        }
    }
    wrapped
}

pub(super) fn is_comment(line: &str) -> bool {
    line.trim_start().starts_with(['/', '*'])
}

fn wrap_line(line: &str) -> String {
    let starts = if line.len() > LINE_LENGTH { longest_list(line) } else { Vec::new() };
    let Some(first) = starts.first() else { return format!("{line}\n") };
    let margin = &line[..line.len() - line.trim_start().len()];
    let ends = starts.iter().copied().skip(1).chain([line.len()]);
    let items = starts.iter().zip(ends).map(|(start, end)| line[*start..end].trim());
    let items: String = items.map(|item| wrap_line(&format!("{margin}{CONTINUATION}{item}"))).collect();
    format!("{}\n{items}", &line[..*first])
}

/// The offsets of the items in the longest pair of parentheses. Generated code has `<` only before type arguments.
fn longest_list(line: &str) -> Vec<usize> {
    let mut open: Vec<Vec<usize>> = Vec::new();
    let mut longest = Vec::new();
    let mut longest_length = 0;
    let mut is_string = false;
    let mut characters = line.char_indices();
    while let Some((at, c)) = characters.next() {
        match c {
            '\\' => drop(characters.next()),
            '"' => is_string = !is_string,
            _ if is_string => {}
            '(' | '<' => open.push(vec![at + 1]),
            '>' if !line[..at].ends_with('-') => drop(open.pop()),
            ',' => {
                if let Some(starts) = open.last_mut() {
                    starts.push(at + 1);
                }
            }
            ')' => {
                if let Some(starts) = open.pop().filter(|starts| at - starts[0] > longest_length) {
                    longest_length = at - starts[0];
                    longest = starts;
                }
            }
            _ => {}
        }
    }
    longest
}

#[cfg(test)]
mod tests {
    use super::wrap;

    #[test]
    fn breaks_only_between_the_items_of_a_list() {
        let text = format!("\"{}\"", "(a, \\\"b), ".repeat(9));
        assert_eq!(
            wrap(&format!("f().g({text}, new Map<K, V>(), (a, b) -> c, d);")),
            format!("f().g(\n\t{text},\n\tnew Map<K, V>(),\n\t(a, b) -> c,\n\td);\n").replace('\t', "        ")
        );
        let block = format!("f(\"\"\"\n{}\n\"\"\");\n", "g(a, b) ".repeat(20));
        assert_eq!(wrap(&block), block);
    }
}
