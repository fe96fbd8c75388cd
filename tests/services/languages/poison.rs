//! Records that no language may pass to a handler, and valid records that some language cannot represent.

use super::versions::{bytes, long};
use super::{Raw, System, prefix};

/// Records that every language must dead-letter as poison.
pub(super) fn malformed(system: &System) -> Vec<Raw> {
    [avro(system), json(system), others(system)].concat()
}

/// Valid records at the limits of a language's types. Each must be copied exactly, or else dead-lettered as poison.
pub(super) fn extreme(system: &System) -> Vec<Raw> {
    let times = [i64::MIN, i64::MAX].map(|time| profile(system, 6, long(time)));
    let record = |value| Raw { topic: "profiles", key: Some("extreme".into()), value: Some(value) };
    times.map(record).into()
}

/// A profile in which the field with this index has these bytes.
fn profile(system: &System, field: usize, encoded: Vec<u8>) -> Vec<u8> {
    let mut fields = [bytes("Ada"), long(1), vec![0; 8], long(1), long(0), bytes([1]), long(1)];
    fields[field] = encoded;
    [system.prefix("profiles-value"), fields.concat()].concat()
}

fn avro(system: &System) -> Vec<Raw> {
    let valid = profile(system, 0, bytes("Ada"));
    let record = |key: Option<&[u8]>, value: Option<Vec<u8>>| Raw { topic: "profiles", key: key.map(Vec::from), value };
    let values = [
        ("empty", Vec::new()),
        ("no prefix", valid[5..].to_vec()),
        ("other magic byte", [&[9], &valid[1..]].concat()),
        ("unknown id", [&prefix(999_999), &valid[5..]].concat()),
        ("id of another format", [&system.prefix("clicks-value"), &valid[5..]].concat()),
        ("truncated", valid[..valid.len() - 1].to_vec()),
        ("trailing byte", [&valid[..], &[0]].concat()),
        ("string that is not UTF-8", profile(system, 0, bytes([0xc3, 0x28]))),
        ("string of 2 GB", profile(system, 0, long(2_000_000_000))),
        ("negative length", profile(system, 0, long(-1))),
        ("long of 11 bytes", profile(system, 1, [vec![0x80; 10], vec![1]].concat())),
        ("symbol 3", profile(system, 3, long(3))),
        ("symbol -1", profile(system, 3, long(-1))),
        ("branch 3", profile(system, 4, long(3))),
        ("branch -1", profile(system, 4, [long(-1), long(5)].concat())),
    ];
    let mut records = Vec::from(values.map(|(key, value)| record(Some(key.as_bytes()), Some(value))));
    records.push(record(Some(b"null value"), None));
    records.push(record(None, Some(valid.clone())));
    records.push(record(Some(&[0xff]), Some(valid)));

    let key = [system.prefix("rows-key"), bytes("eu"), long(1)].concat();
    let depth = 100_000;
    let trees = [[[0, 2].repeat(depth), vec![0; 3 + depth]].concat(), [vec![0, 0], long(2_000_000_000)].concat()];
    records.extend(trees.map(|tree| Raw {
        topic: "rows",
        key: Some(key.clone()),
        value: Some([system.prefix("rows-value"), tree].concat()),
    }));
    records
}

fn json(system: &System) -> Vec<Raw> {
    let click = |id: &str, rest: &str| format!(r#"{{"id":{id},"ratio":1,"class":"in","referrer":null{rest}}}"#);
    let texts = [
        "{".to_owned(),
        "null".to_owned(),
        r#"{"ratio":1,"class":"in","referrer":null}"#.to_owned(),
        click("1", "") + "{}",
        click("1", "").replace("\"in\"", "\"out\""),
        click("1", "").replace("\"ratio\":1", "\"ratio\":NaN"),
        click("1", "").replace("\"ratio\":1", "\"ratio\":1e999"),
        click("1.5", ""),
        click("true", ""),
        click("null", ""),
        click("\"1\"", ""),
        click("9223372036854775808", ""),
        click("1", r#","count":-1"#),
        click("1", r#","user-agent":5"#),
        click("1", r#","user-agent":"\ud800""#),
    ];
    let prefix = system.prefix("clicks-value");
    let record = |topic: &'static str, prefix: &[u8], text: &str| Raw {
        topic,
        value: Some([prefix, text.as_bytes()].concat()),
        key: Some(text.into()),
    };
    let mut records: Vec<Raw> =
        texts.iter().flat_map(|text| [record("clicks", &prefix, text), record("notes", &[], text)]).collect();
    // Plain JSON begins with neither a schema id nor a byte order mark.
    records.push(record("notes", &prefix, &click("2", "")));
    records.push(record("notes", "\u{feff}".as_bytes(), &click("3", "")));
    records.push(Raw { topic: "notes", key: Some("empty".into()), value: Some(Vec::new()) });
    records.push(Raw { topic: "notes", key: Some("null value".into()), value: None });
    records
}

fn others(system: &System) -> Vec<Raw> {
    let label = [system.prefix("parcels-key"), vec![0]].concat();
    // `[2, 2]` are the message indexes of `Parcel`, and `[0]` those of `Label`.
    let parcel = |payload: &[u8]| [&system.prefix("parcels-value"), payload].concat();
    let records = [
        ("longs", vec![0; 4], vec![0; 8]),
        ("longs", vec![0; 8], vec![0; 9]),
        ("ints", vec![0; 4], vec![0; 8]),
        ("parcels", label.clone(), parcel(&[0])),
        ("parcels", label.clone(), parcel(&[2, 18])),
        ("parcels", label.clone(), parcel(&[2, 2, 0x52, 5, b'a'])),
        ("parcels", label, parcel(&[2, 2, 0x52, 1, 0xff])),
        ("letters", "framed".into(), parcel(&[2, 2])),
        ("reactions", "no type header".into(), r#"{"id":1}"#.into()),
        ("changes", Vec::new(), profile(system, 0, bytes("Ada"))),
    ];
    records.map(|(topic, key, value)| Raw { topic, key: Some(key), value: Some(value) }).into()
}
