//! Tests that wide schemas scale linearly: four times the input may take four times as long, but not sixteen times.

use std::fmt::Write as _;
use std::time::Duration;

use schema::Strictness;
use schema::compatibility::{Policy, compare};

use super::{Syntax, cpu_time};

/// The CPU time that one step may take for the larger input, however long it takes for the smaller one.
const MAX_CPU_TIME: Duration = Duration::from_secs(20);

/// A test case: its name, its syntax, the number of elements in the smaller input, and a function that builds an input
/// of a given size. The function's flag changes some of the elements.
type Case = (&'static str, Syntax, usize, fn(usize, bool) -> String);

fn list(count: usize, separator: &str, part: impl Fn(usize) -> String) -> String {
    (0..count).map(part).collect::<Vec<_>>().join(separator)
}

const CASES: &[Case] = &[
    ("fields of a record", Syntax::Avro, 1_500, |count, is_changed| {
        let field =
            |at| format!(r#"{{"name":"f{at}","type":"{}"}}"#, if is_changed && at % 2 == 0 { "string" } else { "int" });
        format!(r#"{{"type":"record","name":"R","fields":[{}]}}"#, list(count, ",", field))
    }),
    ("symbols of an enum", Syntax::Avro, 3_000, |count, is_changed| {
        let symbol = |at| format!(r#""{}{at}""#, if is_changed { "T" } else { "S" });
        format!(r#"{{"type":"enum","name":"E","symbols":[{}]}}"#, list(count, ",", symbol))
    }),
    ("records of a union", Syntax::Avro, 300, |count, is_changed| {
        let kind = if is_changed { "long" } else { "int" };
        let branch = |at| format!(r#"{{"type":"record","name":"R{at}","fields":[{{"name":"a","type":"{kind}"}}]}}"#);
        format!("[{}]", list(count, ",", branch))
    }),
    ("aliases", Syntax::Avro, 2_000, |count, is_changed| {
        let alias = |at| format!(r#""a{at}{}""#, if is_changed { "x" } else { "" });
        let aliases = list(count, ",", alias);
        format!(
            r#"{{"type":"record","name":"R","aliases":[{aliases}],"fields":[{{"name":"f","type":"int","aliases":[{aliases}]}}]}}"#
        )
    }),
    ("fields of a record in IDL", Syntax::Idl, 1_500, |count, is_changed| {
        let kind = if is_changed { "string" } else { "int" };
        format!("record R {{ {} }}", list(count, " ", |at| format!("/** {at} */ @a({at}) {kind} f{at};")))
    }),
    ("types in IDL", Syntax::Idl, 500, |count, is_changed| {
        let kind = if is_changed { "string" } else { "int" };
        list(count, "\n", |at| {
            format!("record R{at} {{ {kind} a; {} }}", if at > 0 { format!("R{} b;", at - 1) } else { String::new() })
        })
    }),
    ("fields of a message", Syntax::Protobuf, 800, |count, is_changed| {
        let kind = if is_changed { "string" } else { "int32" };
        format!("syntax = \"proto3\"; message M {{ {} }}", list(count, " ", |at| format!("{kind} f{at} = {};", at + 1)))
    }),
    ("messages and their fields", Syntax::Protobuf, 300, |count, is_changed| {
        let kind = if is_changed { "string" } else { "int32" };
        let message =
            |at| format!("message M{at} {{ {kind} a = 1; M{} b = 2; map<string, M0> c = 3; }}", (at + 1) % count);
        format!("syntax = \"proto3\"; {}", list(count, "\n", message))
    }),
    ("values of an enum", Syntax::Protobuf, 1_500, |count, is_changed| {
        let name = if is_changed { "B" } else { "A" };
        format!("syntax = \"proto3\"; enum E {{ {} }}", list(count, " ", |at| format!("{name}{at} = {at};")))
    }),
    ("reserved numbers", Syntax::Protobuf, 1_000, |count, is_changed| {
        let first = if is_changed { 10 } else { 11 };
        format!(
            "syntax = \"proto3\"; message M {{ reserved {}; }}",
            list(count, ", ", |at| format!("{}", first + 2 * at))
        )
    }),
    ("properties", Syntax::Json, 1_500, |count, is_changed| {
        let kind = if is_changed { "string" } else { "integer" };
        format!(r#"{{"properties":{{{}}}}}"#, list(count, ",", |at| format!(r#""p{at}":{{"type":"{kind}"}}"#)))
    }),
    ("definitions and references", Syntax::Json, 800, |count, is_changed| {
        let kind = if is_changed { "string" } else { "integer" };
        let definition =
            |at| format!(r##""d{at}":{{"type":"{kind}","allOf":[{{"$ref":"#/definitions/d{}"}}]}}"##, (at + 1) % count);
        format!(r##"{{"definitions":{{{}}},"$ref":"#/definitions/d0"}}"##, list(count, ",", definition))
    }),
    ("a chain of definitions", Syntax::Json, 300, |count, is_changed| {
        let kind = if is_changed { "string" } else { "integer" };
        let definition = |at| {
            let next = if at + 1 < count {
                format!(r##","b":{{"$ref":"#/definitions/d{}"}}"##, at + 1)
            } else {
                String::new()
            };
            format!(r#""d{at}":{{"properties":{{"a":{{"type":"{kind}"}}{next}}}}}"#)
        };
        format!(r##"{{"definitions":{{{}}},"$ref":"#/definitions/d0"}}"##, list(count, ",", definition))
    }),
    ("values of `enum`", Syntax::Json, 1_500, |count, is_changed| {
        format!(r#"{{"enum":[{}]}}"#, list(count, ",", |at| format!(r#""{at}{}""#, if is_changed { "x" } else { "" })))
    }),
    ("names of `required`", Syntax::Json, 1_500, |count, is_changed| {
        format!(
            r#"{{"required":[{}]}}"#,
            list(count, ",", |at| format!(r#""{at}{}""#, if is_changed { "x" } else { "" }))
        )
    }),
    ("patterns", Syntax::Json, 200, |count, is_changed| {
        let kind = if is_changed { "string" } else { "integer" };
        format!(r#"{{"patternProperties":{{{}}}}}"#, list(count, ",", |at| format!(r#""^p{at}$":{{"type":"{kind}"}}"#)))
    }),
];

/// The CPU time of each step: parsing both schemas, printing one in each form, and comparing them.
fn times(syntax: Syntax, writer: &str, reader: &str) -> [(&'static str, Duration); 4] {
    let read = |text: &str| {
        let (document, findings) = syntax.read(text, Strictness::Strict);
        document.unwrap_or_else(|| panic!("{text:.200}: {:?}", findings.first()))
    };
    let mut marks = vec![cpu_time()];
    let (writer, reader) = (read(writer), read(reader));
    marks.push(cpu_time());
    let _ = writer.canonical();
    marks.push(cpu_time());
    let _ = writer.normalized();
    marks.push(cpu_time());
    let _ = compare(&reader, &writer, Policy::Strict);
    marks.push(cpu_time());
    let step = |position: usize| marks[position + 1].saturating_sub(marks[position]);
    [("parsing", step(0)), ("canonical", step(1)), ("normalized", step(2)), ("comparing", step(3))]
}

#[test]
fn wide_schemas_take_roughly_linear_time() {
    let mut slow = String::new();
    for &(name, syntax, count, text) in CASES {
        let measure = |count| times(syntax, &text(count, false), &text(count, true));
        // The first run warms the caches.
        let _ = measure(count);
        let too_long = || {
            let steps = measure(count).into_iter().zip(measure(4 * count));
            let mut report = String::new();
            for ((step, small), (_, large)) in steps {
                if large > MAX_CPU_TIME || large > 9 * small + Duration::from_millis(30) {
                    let _ = writeln!(report, "{name}, {step}: {count} in {small:?}, {} in {large:?}", 4 * count);
                }
            }
            report
        };
        // Fail only after three slow runs in a row, because other load on the machine is intermittent.
        let report: Vec<String> = (0..3).map(|_| too_long()).take_while(|report| !report.is_empty()).collect();
        slow += report.get(2).map_or("", String::as_str);
    }
    assert!(slow.is_empty(), "these take too long:\n{slow}");
}
