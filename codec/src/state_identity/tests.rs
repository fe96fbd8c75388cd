//! Tests which differences between identities are rejected, and which edits of a `functions` file change an identity.

use super::*;

fn identity(fields: &[(&str, &str, &str)]) -> StateIdentity {
    let field = |&(name, format, arguments): &(&str, &str, &str)| AccumulatorField {
        name: name.to_owned(),
        aliases: Vec::new(),
        format: format.to_owned(),
        arguments: arguments.to_owned(),
    };
    StateIdentity { stage: "sums".to_owned(), fields: fields.iter().map(field).collect(), ..StateIdentity::default() }
}

/// A store that takes part in one computation, whose expressions have these names.
fn depending(kind: DependencyKind, names: &[&str]) -> StateIdentity {
    let names = Some(names.iter().map(ToString::to_string).collect());
    let (stage, digests) = ("totals".to_owned(), vec!["1".to_owned()]);
    let dependency = Dependency { kind, stage, digests, steps: Vec::new(), properties: Properties::new(), names };
    StateIdentity { dependencies: [("totals".to_owned(), dependency)].into(), ..identity(&[]) }
}

#[test]
fn format_1_stays_readable() {
    let record = concat!(
        "\x01",
        r#"{"stage":"sums","properties":{"its key type":"String"},"grace":5,"fields":[{"name":"a","format":"f","arguments":"x"}],"#,
        r#""dependencies":{"d":{"kind":"retractions","stage":"sums","digests":["1"],"steps":[["large","2"]]}},"is_empty":true}"#
    );
    let read = StateIdentity::read(record.as_bytes()).expect("it is format 1");
    assert_eq!((read.to_bytes(), read.grace), (record.as_bytes().to_vec(), 5));
    assert_eq!(digest(tokens("amount > 100")), "8411fbf5e51cedbe");
    for unknown in [&b"\x02{}"[..], b"\x01{", b""] {
        let refused = read.adopt_record(unknown, Some(true)).expect_err("it cannot be checked");
        assert!(refused.to_string().contains("cannot migrate stage `sums`: the identity of its state is damaged"));
    }
}

#[test]
fn fields_are_found_by_name_then_by_alias_then_by_arguments() {
    let recorded = identity(&[("paid", "sum", "a"), ("refunded", "sum", "b")]);
    let order = |fields| identity(fields).order_of(&recorded);
    assert_eq!(order(&[("refunded", "sum", "b"), ("paid", "sum", "a")]), Some(vec![1, 0]));
    assert_eq!(order(&[("paid", "sum", "b"), ("refunded", "sum", "a")]), Some(vec![0, 1]));
    assert_eq!(order(&[("returned", "sum", "b"), ("paid", "sum", "a")]), Some(vec![1, 0]));
    assert_eq!(order(&[("tips", "sum", "c"), ("paid", "sum", "a")]), None);
    assert_eq!(order(&[("paid", "max", "a"), ("refunded", "sum", "b")]), None);
    assert_eq!(order(&[("paid", "sum", "a")]), None);
    assert_eq!(order(&[("paid", "sum", "a"), ("refunded", "sum", "b"), ("tips", "sum", "b")]), None);

    let mut renamed = identity(&[("returned", "sum", "c"), ("paid", "sum", "a")]);
    renamed.fields[0].aliases.push("refunded".to_owned());
    let adopted = renamed.adopt(&recorded).expect("the alias identifies the field");
    assert_eq!(adopted.fields.iter().map(|field| &field.name).collect::<Vec<_>>(), ["paid", "returned"]);
    assert_eq!(recorded.order_of(&adopted), Some(vec![0, 1]), "the previous version can take over");
}

#[test]
fn a_property_is_remembered_after_it_was_removed() {
    let with = |value: &str| StateIdentity { properties: [("field 1".into(), value.into())].into(), ..identity(&[]) };
    let without = identity(&[]).adopt(&with("varint")).expect("only common properties are compared");
    assert!(with("varint").adopt(&without).is_ok() && with("zigzag").adopt(&without).is_err());
}

#[test]
fn only_retractions_need_a_recorded_counterpart() {
    let is_accepted = |kind| depending(kind, &[]).adopt(&identity(&[])).is_ok();
    assert!(!is_accepted(DependencyKind::Retractions) && is_accepted(DependencyKind::Deletions));
    let removed = identity(&[]).adopt(&depending(DependencyKind::Retractions, &[])).expect("a reader can be removed");
    assert!(depending(DependencyKind::Retractions, &[]).adopt(&removed).is_err(), "it has missed updates");
}

#[test]
fn an_empty_store_accepts_anything_but_a_longer_grace_period() {
    let empty = StateIdentity { is_empty: true, grace: 5, ..identity(&[("a", "sum", "a")]) };
    assert!(depending(DependencyKind::Retractions, &[]).adopt(&empty).is_ok());
    assert!(identity(&[]).adopt_record(&empty.to_bytes(), Some(false)).is_err());
    assert!(StateIdentity { grace: 6, ..empty.clone() }.adopt(&empty).is_err());
}

#[test]
fn a_default_is_compared_only_if_it_was_in_effect() {
    let with = |value: Option<&str>, default: &str| {
        let (value, default) = (value.map(str::to_owned), Some(default.to_owned()));
        let settings = vec![SettingValue { name: "limit".to_owned(), value, default, is_secret: false }];
        let declared = StateIdentity { settings, ..depending(DependencyKind::Retractions, &["settings", "limit"]) };
        declared.resolve(&FunctionIndex::default())
    };
    assert!(with(Some("2"), "1").adopt(&with(Some("1"), "1")).is_err());
    assert!(with(Some("1"), "2").adopt(&with(Some("1"), "1")).is_ok());
    assert!(with(None, "2").adopt(&with(Some("1"), "1")).is_err());
    assert!(with(None, "2").adopt(&with(Some("7"), "1")).is_ok());
}

const FUNCTIONS: &str = r##"
use std::{f64::consts::{PI, TAU}, fmt};
use std::i32::*;
const SIZE: Size = Size { width: 100 };
struct Size { width: i64 }
impl Size { fn get(&self) -> i64 { self.width } fn unused(&self) {} }
impl fmt::Display for Size { fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result { write!(f, "a b // c") } }
pub fn bucket(number: i64) -> i32 { match number { 0 => inner::zero('"'), _ => (number % SIZE.get()) as _ } }
mod inner { pub const fn zero(_: char) -> i32 { super::PI as i32 } }
pub fn width() -> impl Iterator<Item = u8> { r#"x"y"#.bytes().map(|one| one + 1) }
#[cfg(test)]
mod tests { fn zero() {} }
"##;

/// Why replacing `old` with `new` in `FUNCTIONS` is rejected, for an expression that calls `bucket`.
fn rejection(old: &str, new: &str) -> Option<String> {
    assert!(FUNCTIONS.contains(old), "{old}");
    let resolve = |text: &str| {
        depending(DependencyKind::Comparisons, &["bucket"]).resolve(&FunctionIndex::new([("rules.rs", text)]))
    };
    resolve(&FUNCTIONS.replace(old, new)).adopt(&resolve(FUNCTIONS)).err().map(|edit| edit.reason)
}

#[test]
fn editing_a_reachable_item_is_rejected_with_its_name() {
    for (old, new, name) in [
        ("i64) -> i32", "i64) -> i64", "`bucket`"),
        ("100", "50", "`SIZE`"),
        ("self.width }", "-self.width }", "`get`"),
        ("a b", "a  b", "`Size`"),
        ("// c", "// d", "`Size`"),
        ("PI as", "PI as u8 as", "`zero`"),
        ("f64::", "f32::", "`PI`"),
        ("i32::*", "i16::*", "a glob import"),
        ("mod inner", "impl Neg for Order {} mod inner", "the code"),
    ] {
        assert!(rejection(old, new).is_some_and(|reason| reason.starts_with(name)), "{new}: {:?}", rejection(old, new));
    }
}

#[test]
fn comments_formatting_and_other_items_make_no_difference() {
    for (old, new) in [
        ("pub fn bucket", "/// A bucket.\n#[inline]\n/* a /* nested */ note */ pub(crate) fn\r\nbucket"),
        ("(number: i64)", "(\n    number: i64,\n)"),
        ("_ => (number % SIZE.get()) as _ }", "_ => { (number % SIZE.get()) as _ } }"),
        ("inner::zero('\"'),", "{ inner::zero('\"') }"),
        ("{PI, TAU}, fmt};", "PI, fmt, str::FromStr};\nuse crate::events::Order;"),
        ("fn unused(&self) {}", "fn unused(&self) { panic!() }"),
        ("use std::i32::*;", "use crate::events::*;"),
        ("mod tests {", "mod tests { use super::*;"),
        ("one + 1", "one + 2"),
        ("fn zero() {}", "fn zero() { assert!(true) }"),
    ] {
        assert_eq!(rejection(old, new), None, "{new}");
    }
}

#[test]
fn any_text_can_be_indexed() {
    for (end, _) in FUNCTIONS.char_indices() {
        for text in [&FUNCTIONS[..end], &FUNCTIONS[end..], &format!("{}é", &FUNCTIONS[..end])] {
            let index = FunctionIndex::new([("rules.rs", text)]);
            assert!(!index.defines("bucket") || !index.reachable(["bucket"]).is_empty());
        }
    }
}

#[test]
fn modules_and_included_files_are_listed() {
    let paths = included_paths("mod rates; mod inline {} const A: &str = include_str!(\"a.csv\");", "rules");
    assert_eq!(paths, ["rules/rates.rs", "rules/rates/mod.rs", "rates.rs", "rates/mod.rs", "a.csv"]);
}
