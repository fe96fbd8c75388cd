//! Derives a fix from a "did you mean" hint, so that an editor offers every correction that a finding suggests.

use std::ops::Range;

use schema::Span;
use schema::suggest::nearest;

use crate::diagnostic::{Diagnostic, Fix};
use crate::source::{Location, Sources};

/// Returns the fix for a finding with a "did you mean" hint. The misspelt word is either the text at the primary label,
/// or the key before that text.
pub(super) fn fix(finding: &Diagnostic, sources: &Sources) -> Option<Fix> {
    let (replacement, _) = finding.help.as_deref()?.strip_prefix("did you mean `")?.split_once("`?")?;
    let Location { file, span } = finding.labels.first()?.location;
    let text = &sources.get(file).text;
    let is_misspelt = |range: &Range<usize>| {
        let word = &text[range.clone()];
        !word.is_empty()
            && word != replacement
            && (finding.message.contains(&format!("`{word}`")) || nearest(word, [replacement]).is_some())
    };
    let candidates = [unquoted(text, span.range()), key_before(text, span.start as usize)];
    let range = candidates.into_iter().flatten().find(is_misspelt)?;
    Some(Fix { location: Location { file, span: Span::from(range) }, replacement: replacement.to_owned() })
}

/// The content of the first quoted string in a range, or else the whole range.
fn unquoted(text: &str, range: Range<usize>) -> Option<Range<usize>> {
    let labelled = text.get(range.clone())?;
    let Some(quote) = labelled.find(['"', '\'']) else { return Some(range) };
    let start = range.start + quote + 1;
    Some(start..start + labelled[quote + 1..].find(['"', '\''])?)
}

/// The key of the mapping entry whose value starts at an offset.
fn key_before(text: &str, value: usize) -> Option<Range<usize>> {
    let before = text.get(..value)?.trim_end().strip_suffix(':')?.trim_end_matches(['"', '\'']);
    let rest = before.trim_end_matches(|letter: char| letter.is_ascii_alphanumeric() || "._-".contains(letter));
    Some(rest.len()..before.len())
}

#[cfg(test)]
mod tests {
    use crate::testing::load_section;

    const MANIFEST: &str = "\
schemas: { order: schemas/order.avsc }
topics:
  orders: { key: string, value: order, config: { segment.ms: 1h, compression.type: \"gzip\" } }
  counts: { key: string, value: long }
processors:
  count:
    flow:
      input: { source: orders }
      daily: { from: input, aggregate: count(), into: long, window: { tumbling: 1d, time_zone: Europe/Berlin } }
      output: { from: daily, sink: 'counts' }
";

    #[test]
    fn the_fix_of_a_misspelt_name_restores_the_manifest() {
        for (right, wrong) in [
            ("source: orders", "source: odrers"),
            ("value: order", "value: oredr"),
            ("from: input", "from: inptu"),
            ("'counts'", "'cuonts'"),
            ("Berlin", "Berlni"),
            ("segment.ms", "segmnet.ms"),
            ("segment.ms", "log.segment.ms"),
            ("gzip", "gzpi"),
        ] {
            let loaded = load_section(&MANIFEST.replace(right, wrong));
            let fix = crate::check::check(&loaded).into_iter().find_map(|finding| finding.fix).expect(wrong);
            let mut text = loaded.sources.get(fix.location.file).text.clone();
            text.replace_range(fix.location.span.range(), &fix.replacement);
            assert!(text.ends_with(MANIFEST), "{wrong}: {text}");
        }
    }
}
