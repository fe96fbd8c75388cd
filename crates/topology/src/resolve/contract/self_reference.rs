//! Handles a JSON Schema that refers to itself by a name other than its `$id`: its file name, or a name from the
//! manifest.
//!
//! A registry cannot store a schema that references itself, so such a reference is shortened to its fragment. The
//! removed part is replaced with spaces, which preserves all other positions in the file.

use schema::json::{self, Json, JsonKind};

/// Removes `name` from the references of a schema. A subschema with its own `$id` is left alone, because fragments in
/// it are relative to that subschema.
pub(super) fn without_name(text: &str, name: &str) -> String {
    let mut places = Vec::new();
    if let Ok(root) = json::read(text) {
        find(&root, name, &mut places);
    }
    let mut changed = text.to_owned();
    for place in places {
        let written = &text[place.clone()];
        let Some(fragment) = written.strip_prefix('"').and_then(|rest| rest.strip_prefix(name)) else { continue };
        let fragment = if fragment.starts_with('#') { fragment } else { "#\"" };
        changed.replace_range(place.clone(), &format!("{:width$}", format!("\"{fragment}"), width = written.len()));
    }
    changed
}

fn find(root: &Json, name: &str, places: &mut Vec<std::ops::Range<usize>>) {
    let mut work = vec![root];
    while let Some(json) = work.pop() {
        match &json.kind {
            JsonKind::Array(items) => work.extend(items),
            JsonKind::Object(members) => {
                let has_base = ["$id", "id"].iter().any(|key| json.get(key).and_then(Json::as_str).is_some());
                if has_base && !std::ptr::eq(json, root) {
                    continue;
                }
                for member in members {
                    match member.value.as_str() {
                        Some(reference) if &*member.key == "$ref" && reference.split('#').next() == Some(name) => {
                            places.push(member.value.span.range());
                        }
                        _ => work.push(&member.value),
                    }
                }
            }
            _ => {}
        }
    }
}

#[cfg(test)]
mod tests {
    use super::without_name;

    #[test]
    fn only_self_references_become_fragments_and_offsets_are_preserved() {
        let text = r#"{"a": {"$ref": "file://v.json#/d/R"}, "b": {"$ref":"file://v.json"}, "c": [{"$ref": "file://v.jsonx#/d"}],
            "d": {"$id": "x", "e": {"$ref": "file://v.json#/d"}}, "title": "file://v.json#/d"}"#;
        let expected = r##"{"a": {"$ref": "#/d/R"             }, "b": {"$ref":"#"            }, "c": [{"$ref": "file://v.jsonx#/d"}],
            "d": {"$id": "x", "e": {"$ref": "file://v.json#/d"}}, "title": "file://v.json#/d"}"##;
        assert_eq!(without_name(text, "file://v.json"), expected);
        assert_eq!(without_name("{", "v"), "{");
    }
}
