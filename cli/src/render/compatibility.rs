//! Renders the explanation of a schema compatibility rule, for `explain` and `schema explain`.

use schema::compatibility::{Effect, Rule};

pub(crate) fn word(effect: Effect) -> &'static str {
    match effect {
        Effect::Safe => "safe",
        Effect::Risky => "risky",
        Effect::Breaking => "breaking",
    }
}

pub(crate) fn page(rule: &Rule) -> String {
    let mut page = format!("{} ({}, {})\n\n", rule.name, rule.format, word(rule.effect));
    let mut sections = vec![("What it finds", rule.what), ("Why it matters", rule.why), ("What to do", rule.fix)];
    sections.extend(rule.forward_fix.map(|fix| ("What to do at FORWARD, where the old schema reads new data", fix)));
    for (title, text) in sections {
        page += &format!("{title}\n    {text}\n\n");
    }
    page.truncate(page.trim_end().len());
    page + "\n"
}
