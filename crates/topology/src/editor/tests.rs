//! Tests of the editor queries. `‸` marks the cursor.

use std::collections::BTreeMap;
use std::io;

use super::Project;
use crate::internal::load::{DirectoryEntry, ProjectFiles};
use crate::source::FileId;

pub(crate) struct Files(pub(crate) BTreeMap<&'static str, String>);

impl ProjectFiles for Files {
    fn read(&self, path: &str) -> io::Result<Vec<u8>> {
        self.0.get(path).map(|text| text.clone().into_bytes()).ok_or_else(|| io::ErrorKind::NotFound.into())
    }

    fn list(&self, _: &str) -> io::Result<Vec<DirectoryEntry>> {
        Ok(Vec::new())
    }
}

const ORDER: &str = r#"{"type": "record", "name": "Order", "fields": [{"name": "totalCents", "type": "long"},
  {"name": "buyer", "type": {"type": "record", "name": "Buyer", "fields": [{"name": "city", "type": "string"}]}}]}"#;
const ROOT: &str = "topology: shop\nversion: 1\ninclude: team.yaml\nschemas: { order: order.avsc }
topics:
  orders: { key: string, value: order, partitions: 2 }
  large: # big ones
    key: string
    value: order
  theirs: { external: true, value: string }
";
const QUERY: &str = "SELECT buyer.city, count(*) AS orders FROM orders GROUP BY 1";
const FLOW: &str = "processors:\n  sorter:\n    flow:\n      all: { source: orders }\n";

struct Fixture {
    files: Files,
    project: Project,
    at: (FileId, usize),
}

fn fixture(root: &str, team: &str) -> Fixture {
    let texts = [("topology.yaml", root), ("team.yaml", team), ("order.avsc", ORDER), ("q.sql", QUERY)];
    let files = Files(texts.iter().map(|(path, text)| (*path, text.replace('‸', ""))).collect());
    let project = Project::load("topology.yaml", &files).unwrap();
    let at = texts.iter().find_map(|(path, text)| Some((project.file(path)?, text.find('‸')?))).unwrap();
    Fixture { files, project, at }
}

fn completions(root: &str, team: &str) -> Vec<String> {
    let Fixture { files, project, at } = fixture(root, team);
    project.complete(at.0, at.1, &files).into_iter().flat_map(|found| found.items).map(|item| item.text).collect()
}

/// The root manifest and the included file after a rename.
fn renamed(root: &str, team: &str, new: &str) -> Result<[String; 2], String> {
    let Fixture { files, project, at } = fixture(root, team);
    let edits = project.rename(at, new, &files).map_err(|error| error.to_string())?;
    Ok(["topology.yaml", "team.yaml"].map(|path| project.applied(project.file(path).unwrap(), &edits)))
}

#[test]
fn completes_keys_values_and_names_in_yaml_that_does_not_parse() {
    for (team, offered, withheld) in [
        ("‸", "topics: ", "version: "),
        ("topics:\n  a:\n    value: string\n    par‸\n  b: {}", "partitions: ", "value: "),
        ("\u{feff}topics:\r\n  a:\r\n    ‸\r\n", "partitions: ", "topics: "),
        ("topics:\n  a: { doc: \"é, }\", par‸: 1 }", "partitions", "doc"),
        ("topics:\n  a: { value: ‸\n  b: {}", "order", "orders"),
        ("topics:\n  a: { cleanup: [delete, ‸", "compact", "order"),
        ("topics:\n  a: { config: { ‸", "segment.ms: ", "value: "),
        ("allow:\n  flow::‸", "flow::standby-without-state: ", "manifest::unknown-key: "),
        ("consumers:\n  c:\n    topics:\n    - ‸\ntopics: { later: {} }", "later", "order"),
        ("environments:\n  e:\n    services: { ‸\nproducers: { web: {} }", "web: ", "orders: "),
        ("environments: { e: { cluster: { ‸, provider: kafka } } }", "coordination: ", "ephemeral: "),
        ("connectors:\n  c: { class: C, reads: [‸", "orders", "order"),
        ("environments:\n  e:\n    connectors: { ‸\nconnectors: { cdc: {} }", "cdc: ", "orders: "),
        ("access:\n  grants:\n    - principal: User:a\n      ‸", "read: ", "principal: "),
        ("environments:\n  e:\n    schemas: { ‸", "order: ", "orders: "),
        ("environments:\n  e:\n    access:\n      grants:\n        - read: [‸", "orders", "order"),
    ] {
        let items = completions(ROOT, team);
        assert!(items.contains(&offered.into()) && !items.contains(&withheld.into()), "{team}: {items:?}");
    }
    assert_eq!(completions(ROOT, "topics: # ‸"), [""; 0]);
}

#[test]
fn completes_stages_fields_and_variables() {
    for (stage, expected) in [
        ("{ from: ‸\n      z: { from: all }", "all z"),
        ("{ from: all, filter: 1 < ‸", "total_cents buyer event key"),
        ("{ filter: \"event.buyer.c‸\", from: all }", "city"),
        ("\n        from: all\n        filter: |\n          true &&\n          buyer.‸", "city"),
        ("{ from: all, map: { ‸ }, into: order }", "totalCents:  buyer: "),
        ("\n        from: all\n        map:\n          buyer: event.‸\n        into: order", "total_cents buyer"),
        ("{ from: all, join: all, into: order, map: other.buyer.‸ }", "city"),
        ("{ from: all, process: ‸ }", "event key state stage"),
        ("{ from: b, filter: event.‸ }", ""),
    ] {
        assert_eq!(completions(ROOT, &format!("{FLOW}      b: {stage}")).join(" "), expected, "{stage}");
    }
    let before_its_schemas = format!("{FLOW}      b: {{ from: all, filter: buyer.‸\n{ROOT}");
    assert_eq!(completions(&before_its_schemas, ""), ["city"]);
}

#[test]
fn no_truncation_or_position_panics() {
    let team =
        format!("{FLOW}      'é': {{ from: &a all, map: {{ x: \"\\é\" }} }} # 𝄞\r\n    tests:\n     - - [{{}}]: |\n");
    for (end, _) in team.char_indices() {
        let Fixture { files, project, at: (file, _) } = fixture(ROOT, &format!("{}‸", &team[..end]));
        for offset in [end.saturating_sub(1), end] {
            let range = project.complete(file, offset, &files).map_or(0..0, |found| found.range);
            assert!(team[..end].get(range).is_some(), "{}", &team[..end]);
            project.hover(file, offset);
        }
        assert!(project.complete(file, end + 1, &files).is_none());
    }
}

#[test]
fn hover_describes_keys_topics_and_stages() {
    let hover = |team: &str| {
        let Fixture { project, at, .. } = fixture(ROOT, team);
        project.hover(at.0, at.1).unwrap()
    };
    assert!(hover("topics: { a: { parti‸tions: [").contains("The number of partitions"));
    let environments =
        "environments: { dev: { cluster: {} }, prod: { cluster: {}, topics: { ord‸ers: { partitions: 48 } } } }";
    let topic = hover(&format!("{FLOW}      out: {{ from: all, sink: large }}\n{environments}"));
    for part in ["read by: `sorter`", "`dev`:\n\n- `partitions: 2`", "`partitions: 48` (environment, team.yaml:6)"] {
        assert!(topic.contains(part), "{topic}");
    }
    let stage = hover(&format!("{FLOW}      out: {{ from: a‸ll, sink: large }}"));
    assert_eq!(stage, "stage `all`\n\n- key: `string`\n- value: `order`");
}

#[test]
fn definitions_lead_to_other_files() {
    for (root, team, expected) in [
        (ROOT.to_owned(), "consumers: { c: { topics: [or‸ders] } }", ("topology.yaml", "orders")),
        (ROOT.replace("order.avsc", "ord‸er.avsc"), "", ("order.avsc", "")),
        (ROOT.replace("team.yaml", "te‸am.yaml"), "topics:", ("team.yaml", "")),
        (
            ROOT.to_owned(),
            "processors: { p: { flow: { orders: { source: orders }, q: { sql: q.‸sql } } } }",
            ("q.sql", ""),
        ),
    ] {
        let Fixture { project, at, .. } = fixture(&root, team);
        let [found] = project.definitions(at.0, at.1)[..] else { panic!("{expected:?}") };
        assert_eq!((project.path(found.file), project.loaded.sources.slice(found)), expected);
    }
}

#[test]
fn renaming_a_topic_edits_every_reference_and_can_be_undone() {
    let team = format!(
        "{FLOW}      out:\n        from: all\n        sink: [‸NAME, theirs2]
        choose: if key == \"large\" {{ \"NAME\" }} else {{ \"theirs2\" }}
    tests: {{ t: {{ given: [crash], expect: {{ NAME: [] }} }} }}
topics: {{ theirs2: {{ key: string, value: order }} }}
environments: {{ e: {{ cluster: {{}}, topics: {{ 'NAME': {{ partitions: 3 }} }} }} }}
policies: {{ p: {{ reason: r, topics: {{ require: [doc] }}, exemptions: [{{ topic: NAME, reason: r }}] }} }}
access: {{ grants: [{{ principal: 'User:a', read: [NAME] }}], acls: [{{ principal: 'User:b', deny: read, topic: NAME }}] }}\n"
    );
    let named = |name| team.replace("NAME", name);
    for newline in ["\n", "\r\n"] {
        let original = ROOT.replace('\n', newline);
        let [root, edited] = renamed(&original, &named("large"), "big").unwrap();
        assert_eq!(edited, named("big").replace('‸', ""));
        assert!(root.contains(&"  big: # big ones\n    was: large\n    key:".replace('\n', newline)), "{root}");
        let [root, _] = renamed(&root, &named("big"), "huge").unwrap();
        assert_eq!((root.matches("was:").count(), root.contains("was: large")), (1, true));
        assert_eq!(renamed(&root, &named("huge"), "large").unwrap()[0], original);
    }
}

#[test]
fn was_follows_the_style_and_the_kind_of_the_declaration() {
    for (team, new, expected) in [
        ("producers: { ‸a: { topics: [orders] } }", "b", "producers: { b: { was: a, topics: [orders] } }"),
        ("producers: {‸a: {topics: [orders]}}", "b", "producers: {b: {was: a, topics: [orders]}}"),
        ("producers: { ‸a: { was: b, topics: [orders] } }", "b", "producers: { b: { topics: [orders] } }"),
        ("producers: { ‸a: { topics: [orders], was: b } }", "b", "producers: { b: { topics: [orders] } }"),
        ("topics: { ‸a: { external: true, value: int } }", "b", "topics: { b: { external: true, value: int } }"),
        ("schemas: { ‸a: order.avsc }", "b", "schemas: { b: order.avsc }"),
    ] {
        assert_eq!(renamed(ROOT, team, new).unwrap()[1], expected);
    }
}

#[test]
fn renaming_a_stage_covers_cogroup_expressions_in_its_processor_only() {
    let team = "processors:
  one:
    flow:
      ‸a-b: { source: orders }
      c: { source: large }
      n: { cogroup: [a-b, c], aggregate: a_b.count(), into: long }
  two: { flow: { a-b: { source: orders }, out: { from: a-b, sink: large } } }
";
    let expected = team.replace("‸a-b: {", "x-y: { was: a-b,").replace("[a-b", "[x-y").replace("a_b.", "x_y.");
    assert_eq!(renamed(ROOT, team, "x-y").unwrap()[1], expected);
}

#[test]
fn a_rename_that_would_be_wrong_or_partial_is_refused() {
    let reader = "consumers: { c: { topics: [‸orders] } }\n";
    let computed = format!("{FLOW}      out: {{ from: all, sink: [‸large, orders], choose: key.clone() }}");
    for (team, new, reason) in [
        (reader, "a b", "has the character"),
        (reader, "large", "topology.yaml:7: topic `large` is already declared"),
        (reader, "null", "would cause an error"),
        (&format!("{reader}topics: {{"), "x", "fix this error first"),
        (&format!("{reader}access: {{ grants: [{{ principal: 'User:a', read: ['ord*'] }}] }}"), "x", "prefix `ord`"),
        (
            "consumers: { ‸c: { topics: [orders] } }
environments: { e: { cluster: {}, access: { quotas: [{ user: shop-c, request_percentage: 1 }] } } }",
            "x",
            "first add `principal: User:shop-c`",
        ),
        (&computed, "x", "`choose` computes"),
        ("consumers: { c: { topics: [&n ‸orders], group: *n } }", "x", "an alias"),
        ("topics: { ‸a: &t { value: int }, b: *t }", "x", "anchor"),
        (
            "producers: { ‸a: { topics: [orders] } }\naccess: { quotas: [{ user: shop-a, producer_byte_rate: 1MiB }] }",
            "x",
            "principal",
        ),
        ("environments: { ‸e: { cluster: {} } }", "x", "only topics"),
    ] {
        let refusal = renamed(ROOT, team, new).unwrap_err();
        assert!(refusal.contains(reason), "{team}: {refusal}");
    }
}

#[test]
fn the_topic_of_a_table_is_completed_and_found_but_not_renamed() {
    let team = "connectors: { db: { database: mysql, tables: [a.b] } }\nconsumers: { log: { topics: [db.a‸.b] } }\n";
    assert!(completions(ROOT, team).contains(&"db.a.b".to_owned()));
    let Fixture { project, at, .. } = fixture(ROOT, team);
    assert_eq!(project.loaded.sources.slice(project.definitions(at.0, at.1)[0]), "a.b");
    assert!(renamed(ROOT, team, "other").unwrap_err().contains("follows from this table"));
}
