//! Generates queries from templates, in which `{int}` stands for any integer expression and `{int:c}` for one over `c`.
//!
//! The reference query differs only as the manual says: a record of a stream sees the row of its own time, and a session
//! ends 1 ms after its last record. PostgreSQL also lacks the syntax of windows.

use fastrand::Rng;
use serde_json::{Value, json};

/// The aliases that expressions can use, and a query that selects `k`, `a` and `b`. If `k` is not `0`, it identifies a row.
pub(super) const TEMPLATES: [(&str, &str); 46] = [
    ("o", "SELECT o.id AS k, {any} AS a, {any} AS b FROM orders o WHERE {bool}"),
    ("o", "SELECT o.id AS k, {text} AS a, {time} AS b FROM orders o"),
    ("o", "SELECT o.id AS k, round({dec}, 3) AS a, {bool} AS b FROM orders o"),
    ("p", "SELECT 0 AS k, {any} AS a, {any} AS b FROM payments p WHERE {bool}"),
    ("c", "SELECT c.key AS k, {any} AS a, {any} AS b FROM customers c WHERE {bool}"),
    ("p", "SELECT p.key AS k, variance(p.cents) IS NULL AS a, max(md5(p.note)) AS b FROM payments p GROUP BY p.key"),
    ("r", "SELECT r.key AS k, {any} AS a, {any} AS b FROM regions r"),
    ("o", "SELECT {group} AS k, {agg} AS a, {agg} AS b FROM orders o WHERE {bool} GROUP BY 1"),
    ("o", "SELECT o.key AS k, {agg} AS a, {agg} AS b FROM orders o GROUP BY o.key HAVING count(*) % 3 <> 1"),
    ("o", "SELECT 0 AS k, {agg} AS a, {group} AS b FROM orders o GROUP BY o.customer, 3"),
    ("o", "SELECT 1 AS k, {agg} AS a, {agg} AS b FROM orders o"),
    ("p", "SELECT p.method AS k, {agg} AS a, {agg} AS b FROM payments p GROUP BY p.method"),
    ("c", "SELECT {group} AS k, {agg} AS a, {agg} AS b FROM customers c GROUP BY 1"),
    (
        "c",
        "SELECT c.region AS k, {agg} AS a, {agg} AS b FROM customers c WHERE {bool} GROUP BY c.region HAVING sum(c.level) > 0",
    ),
    (
        "o",
        "SELECT n % 3 AS k, count(*) AS a, max(m) AS b FROM (SELECT count(*) AS n, min({int}) AS m FROM orders o GROUP BY {group}) g GROUP BY n % 3",
    ),
    ("o", "SELECT DISTINCT 0 AS k, {group} AS a, {group} AS b FROM orders o"),
    ("c", "SELECT DISTINCT 0 AS k, {group} AS a, c.level / 2 AS b FROM customers c"),
    (
        "o",
        "SELECT o.id * 10 + t.n AS k, upper(t.tag) AS a, {any} AS b FROM orders o CROSS JOIN UNNEST(o.tags) WITH ORDINALITY AS t(tag, n)",
    ),
    (
        "o",
        "SELECT t.tag AS k, {agg} AS a, count(t.tag) AS b FROM orders o LEFT JOIN UNNEST(o.tags) AS t(tag) ON TRUE GROUP BY t.tag",
    ),
    (
        "o",
        "SELECT 0 AS k, {int:o} AS a, {text:o} AS b FROM orders o UNION ALL SELECT 0, {int:p}, {text:p} FROM payments p WHERE {bool:p}",
    ),
    (
        "o",
        "WITH u AS (SELECT o.key AS who, {int:o} AS n FROM orders o UNION ALL SELECT p.key, p.cents FROM payments p) SELECT who AS k, sum(n) AS a, count(n) AS b FROM u GROUP BY who",
    ),
    (
        "c",
        "SELECT 0 AS k, c.region AS a, c.level % 2 AS b FROM customers c UNION SELECT 0, r.key, r.rate % 2 FROM regions r",
    ),
    (
        "oc",
        "SELECT o.id AS k, {any} AS a, {any:c} AS b FROM orders o JOIN customers c ON /* at */ o.customer = c.key WHERE {bool}",
    ),
    (
        "oc",
        "SELECT o.id AS k, {any} AS a, c.key AS b FROM orders o LEFT JOIN customers c ON /* at */ o.customer = c.key AND {bool}",
    ),
    (
        "oc",
        "SELECT c.region AS k, {agg} AS a, {agg} AS b FROM orders o LEFT JOIN customers c ON /* at */ o.key = c.key GROUP BY c.region",
    ),
    (
        "ocr",
        "SELECT o.id AS k, {any:r} AS a, {any} AS b FROM orders o JOIN customers c ON /* at */ c.key = o.key LEFT JOIN regions r ON /* at */ r.key = c.region",
    ),
    (
        "cr",
        "SELECT c.key AS k, {any} AS a, r.key AS b FROM customers c JOIN regions r ON c.region = r.key WHERE {bool}",
    ),
    (
        "cr",
        "SELECT c.key AS k, {any:r} AS a, {any} AS b FROM customers c LEFT JOIN regions r ON c.region = r.key AND {bool}",
    ),
    (
        "cr",
        "SELECT r.name AS k, {agg} AS a, {agg} AS b FROM regions r RIGHT JOIN customers c ON r.key = c.region GROUP BY r.name",
    ),
    (
        "c",
        "SELECT coalesce(c.key, g.who) AS k, {any} AS a, g.n AS b FROM customers c FULL JOIN (SELECT o.key AS who, {agg:o} AS n FROM orders o GROUP BY o.key) g ON c.key = g.who",
    ),
    (
        "c",
        "SELECT c.key AS k, {any} AS a, g.n AS b FROM customers c JOIN (SELECT o.product, {agg:o} AS n FROM orders o GROUP BY o.product) g ON g.product = c.level",
    ),
    (
        "c",
        "SELECT g.customer AS k, {any} AS a, g.n AS b FROM (SELECT o.customer, {agg:o} AS n FROM orders o GROUP BY o.customer) g LEFT JOIN customers c ON c.key = g.customer",
    ),
    (
        "c",
        "SELECT c.key AS k, g.region || c.key AS a, g.n AS b FROM customers c JOIN (SELECT c.region, {agg} AS n FROM customers c WHERE c.region IS NOT NULL GROUP BY c.region) g ON g.region = c.region",
    ),
    (
        "op",
        "SELECT 0 AS k, {any} AS a, {any:p} AS b FROM orders o JOIN payments p ON p.order_id = o.id AND p.event_time BETWEEN o.event_time AND o.event_time + INTERVAL '6' SECOND",
    ),
    (
        "op",
        "SELECT 0 AS k, {any} AS a, p.event_time AS b FROM orders o LEFT JOIN payments p ON p.key = o.customer AND p.event_time BETWEEN o.event_time - INTERVAL '9' SECOND AND o.event_time + INTERVAL '4' SECOND",
    ),
    (
        "op",
        "SELECT 0 AS k, {any:o} AS a, {any:p} AS b FROM orders o FULL JOIN payments p ON p.key = o.key AND p.cents = o.product AND p.event_time BETWEEN o.event_time - INTERVAL '20' SECOND AND o.event_time + INTERVAL '20' SECOND",
    ),
    (
        "o",
        "SELECT 0 AS k, {any} AS a, n.id AS b FROM orders o, orders n WHERE n.product = o.product AND n.event_time > o.event_time AND n.event_time < o.event_time + INTERVAL '10' SECOND",
    ),
    (
        "o",
        "SELECT 0 AS k, window_end AS a, {agg} AS b FROM TUMBLING o WHERE {bool} GROUP BY window_start, window_end, {group}",
    ),
    ("o", "SELECT window_start AS k, {agg} AS a, {agg} AS b FROM HOPPING o GROUP BY window_start, window_end"),
    (
        "o",
        "SELECT 0 AS k, EXTRACT(EPOCH FROM window_end - window_start) * 1000 > 5000 AS a, {agg} AS b FROM SESSIONS o GROUP BY o.key, window_start, window_end",
    ),
    (
        "o",
        "SELECT k, a, b FROM (SELECT {group} AS k, o.id AS a, {any} AS b, row_number() OVER (PARTITION BY {last} ORDER BY o.event_time) AS n FROM orders o) t WHERE n = 1",
    ),
    (
        "o",
        "SELECT k, a, b FROM (SELECT {group} AS k, o.id AS a, {any} AS b, row_number() OVER (PARTITION BY {last} ORDER BY o.event_time DESC) AS n FROM orders o WHERE {bool}) t WHERE n = 1",
    ),
    (
        "o",
        "SELECT product * 10 + n AS k, a, b FROM (SELECT o.product, o.id AS a, {any} AS b, row_number() OVER (PARTITION BY o.product ORDER BY {rank}, o.id) AS n FROM orders o) t WHERE n <= 3",
    ),
    (
        "c",
        "SELECT n AS k, a, b FROM (SELECT c.key AS a, {any} AS b, row_number() OVER (ORDER BY {rank}, c.key DESC) AS n FROM customers c) t WHERE n < 3",
    ),
    (
        "c",
        "SELECT DISTINCT ON (c.region) c.region AS k, c.key AS a, {any} AS b FROM customers c ORDER BY c.region, {rank}, c.key",
    ),
    (
        "o",
        "SELECT 0 AS k, window_start AS a, product * 100 + sold AS b FROM (SELECT *, row_number() OVER (PARTITION BY window_start, window_end ORDER BY sold DESC, product) AS n FROM (SELECT window_start, window_end, product, count(*) AS sold FROM TUMBLING o GROUP BY window_start, window_end, product) w) t WHERE n <= 2",
    ),
];

/// The windows of `orders`, as a query and as PostgreSQL write them.
const WINDOWS: [(&str, &str, &str); 3] = [
    (
        "TUMBLING",
        "TABLE(TUMBLE(TABLE orders, DESCRIPTOR(event_time), INTERVAL '30' SECOND))",
        "(SELECT *, window_start + '30s' AS window_end FROM orders, date_bin('30s', event_time, '2026-01-01Z') window_start)",
    ),
    (
        "HOPPING",
        "TABLE(HOP(TABLE orders, DESCRIPTOR(event_time), INTERVAL '20' SECOND, INTERVAL '1' MINUTE))",
        "(SELECT *, window_start + '1m' AS window_end FROM orders, date_bin('20s', event_time, '2026-01-01Z') latest, \
         generate_series(latest - interval '40s', latest, '20s') window_start)",
    ),
    (
        "SESSIONS",
        "TABLE(SESSION(TABLE orders PARTITION BY key, DESCRIPTOR(event_time), INTERVAL '15' SECOND))",
        "(SELECT *, min(event_time) OVER w AS window_start, max(event_time) OVER w + '1ms' AS window_end FROM \
         (SELECT *, count(*) FILTER (WHERE gap > '15s') OVER (PARTITION BY key ORDER BY event_time) AS session FROM \
         (SELECT *, event_time - lag(event_time) OVER (PARTITION BY key ORDER BY event_time) AS gap FROM orders) g) s \
         WINDOW w AS (PARTITION BY key, session))",
    ),
];

/// The columns of each type, whose first letter that is followed by `.` is their alias, and its literals.
const LEAVES: [(&str, &[&str]); 6] = [
    (
        "int",
        &[
            "o.id",
            "o.product",
            "o.quantity",
            "(o.address).zip",
            "cardinality(o.tags)",
            "p.cents",
            "p.order_id",
            "c.level",
            "r.rate",
            "2",
            "-7",
        ],
    ),
    ("dec", &["o.price", "c.credit", "1.5", "0.075"]),
    ("float", &["o.weight", "CAST(c.level AS double precision)", "CAST(0.5 AS double precision)"]),
    (
        "text",
        &[
            "o.key",
            "o.customer",
            "o.status",
            "(o.address).town",
            "o.tags[2]",
            "p.method",
            "p.note",
            "c.key",
            "c.region",
            "r.name",
            "lower('It''s {}')",
        ],
    ),
    (
        "bool",
        &["o.gift", "o.status = 'PAID'", "'red' = ANY(o.tags)", "p.method <> 'CASH'", "c.level > 0", "r.rate < 10"],
    ),
    ("time", &["o.due", "o.event_time", "p.event_time", "TIMESTAMP WITH TIME ZONE '2026-03-31 12:00:00+02'"]),
];

const RULES: [(&str, &[&str]); 10] = [
    ("any", &["{int}", "round({dec}, 3)", "{text}", "{bool}", "{time}", "{float}", "CAST({time} AS date)"]),
    (
        "group",
        &[
            "{int} % 3",
            "{text}",
            "{bool}",
            "round({dec}, 0)",
            "date_trunc('quarter', {time})",
            "floor({float} / 4) + 0",
        ],
    ),
    (
        "rank",
        &[
            "{int} + 0 DESC",
            "{dec} + 0",
            "{text} || '' COLLATE_C DESC NULLS LAST",
            "{float} NULLS FIRST",
            "{time} DESC",
        ],
    ),
    (
        "int",
        &[
            "({int} + {int})",
            "({int} - {int})",
            "({int} * {int})",
            "({int} / nullif({int}, 0))",
            "({int} % 3)",
            "abs({int})",
            "coalesce({int}, {int})",
            "CASE WHEN {bool} THEN {int} END",
            "greatest({int}, {int})",
            "length({text})",
            "CAST({dec} AS integer)",
            "CAST(EXTRACT(DOW FROM {time}) AS integer)",
            "position('e' IN {text})",
            "CASE {int} WHEN 0 THEN 5 WHEN 1 THEN {int} ELSE {int} END",
            "CAST({float} AS bigint)",
        ],
    ),
    (
        "dec",
        &[
            "({dec} + {int})",
            "({dec} * {dec})",
            "({dec} - {dec})",
            "round({dec} / nullif({int}, 0), 4)",
            "coalesce({dec}, {int})",
            "CAST({dec} AS numeric(20, 1))",
            "least({dec}, {dec})",
            "floor({dec})",
            "(-({dec}))",
            "trunc({dec}, 1)",
        ],
    ),
    ("float", &["({float} + {int})", "({float} * 2 + 0)", "coalesce({float}, 1)", "abs({float})"]),
    (
        "text",
        &[
            "({text} || {text})",
            "concat({text}, '-', {int})",
            "replace({text}, 'e', {text})",
            "trim({text})",
            "md5({text})",
            "coalesce({text}, {text})",
            "substring({text} FROM 2 FOR 2)",
            "CASE WHEN {bool} THEN {text} ELSE {text} END",
            "CAST({int} AS text)",
            "left({text}, -1)",
            "nullif({text}, {text})",
            "lpad({text}, 4, '*')",
            "to_char({time}, 'YYYY-MM-DD HH24')",
            "split_part({text}, ' ', 2)",
            "regexp_replace({text}, '[aeiou]', '_', 'g')",
        ],
    ),
    (
        "bool",
        &[
            "({int} < {int})",
            "({dec} >= {int})",
            "({text} = {text})",
            "({text} COLLATE_C > {text})",
            "({bool} AND {bool})",
            "({bool} OR {bool})",
            "(NOT {bool})",
            "({any} IS NULL)",
            "({int} IS DISTINCT FROM {int})",
            "({int} IN (1, 2, 5))",
            "({int} NOT IN (0, {int}))",
            "({text} LIKE '%e_')",
            "({time} <= {time})",
            "({float} BETWEEN 1 AND {int})",
            "(({bool}) IS NOT FALSE)",
        ],
    ),
    (
        "time",
        &[
            "({time} + INTERVAL '1' MONTH)",
            "({time} - INTERVAL '90 minutes')",
            "date_trunc('week', {time})",
            "coalesce({time}, {time})",
        ],
    ),
    (
        "agg",
        &[
            "count(*)",
            "count({any})",
            "count(DISTINCT {any})",
            "sum({int})",
            "round(sum({dec}), 3)",
            "round(avg({int}), 6)",
            "round(avg({dec}), 6)",
            "min({int})",
            "max({text} COLLATE_C)",
            "round(max({dec}), 3)",
            "min({time})",
            "bool_or({bool})",
            "round(var_pop({int}), 3)",
            "round(CAST(stddev({dec}) AS numeric), 3)",
            "sum({float})",
            "max({float})",
            "count(*) FILTER (WHERE {bool})",
            "sum({int}) FILTER (WHERE {bool})",
            "sum(DISTINCT {int})",
            "max({int}) - min({int})",
            "string_agg(DISTINCT {text} COLLATE_C, ',')",
            "cardinality(array_agg({int}))",
        ],
    ),
];

pub(super) struct Query {
    text: String,
}

impl Query {
    pub(super) fn new((aliases, template): &(&str, &str), rng: &mut Rng) -> Self {
        Self { text: expand(template, aliases, 3, rng) }
    }

    pub(super) fn stage(&self) -> Value {
        let text =
            WINDOWS.iter().fold(self.text.replace(" COLLATE_C", ""), |text, (name, own, _)| text.replace(name, own));
        if text.contains("DESCRIPTOR") { json!({ "sql": text, "emit": "final" }) } else { json!({ "sql": text }) }
    }

    pub(super) fn reference(&self) -> String {
        let text = self.text.replace("COLLATE_C", r#"COLLATE "C""#);
        let text = WINDOWS.iter().fold(text, |text, (name, _, reference)| text.replace(name, reference));
        [("customer", 'c'), ("region", 'r')].iter().fold(text, |text, (table, it)| {
            let versions =
                format!("{table}_versions {it} ON {it}.since <= o.event_time AND o.event_time < {it}.until AND");
            text.replace(&format!("{table}s {it} ON /* at */"), &versions)
        })
    }

    /// The queries that read the result, each with a suffix for its name. Their values are the column `text`.
    pub(super) fn readers(&self, stage: &str) -> Vec<(&'static str, String)> {
        let collation = if stage == "q" { r#" COLLATE "C""# } else { "" };
        let [k, a, b] = ["k", "a", "b"].map(|column| format!("coalesce(CAST({column} AS text), 'null')"));
        let row = format!("({k} || '|' || {a} || '|' || {b}){collation}");
        let all = format!("SELECT string_agg({row}, ';' ORDER BY {row}) AS text FROM {stage}");
        let keyed = format!("SELECT {k} AS key, {a} || '|' || {b} AS text FROM {stage}");
        let has_key = !self.text.contains(" 0 AS k,");
        [("all", all)].into_iter().chain(has_key.then_some(("rows", keyed))).collect()
    }
}

/// Replaces the placeholders of a template. `{last}` repeats the latest `{group}`.
fn expand(template: &str, aliases: &str, depth: u32, rng: &mut Rng) -> String {
    let (mut pieces, mut last) = (template.split(['{', '}']), String::new());
    let mut text = pieces.next().unwrap_or_default().to_owned();
    while let (Some(slot), Some(after)) = (pieces.next(), pieces.next()) {
        let (name, aliases) = slot.split_once(':').unwrap_or((slot, aliases));
        let value = if name == "last" { last.clone() } else { expression(name, aliases, depth, rng) };
        if name == "group" {
            last.clone_from(&value);
        }
        text += &(value + after);
    }
    text
}

fn expression(name: &str, aliases: &str, depth: u32, rng: &mut Rng) -> String {
    let find = |table: &[(&str, &'static [&'static str])]| {
        table.iter().find(|(own, _)| *own == name).map(|(_, options)| *options)
    };
    let Some(leaves) = find(&LEAVES).filter(|_| depth == 0 || rng.u8(0..3) == 0) else {
        let rule = rng.choice(find(&RULES).expect("a placeholder has rules")).expect("there are rules");
        return expand(rule, aliases, depth.saturating_sub(1), rng);
    };
    let alias = |leaf: &str| {
        leaf.split_once('.').and_then(|(before, _)| before.chars().last()).filter(char::is_ascii_alphabetic)
    };
    let usable: Vec<&str> =
        leaves.iter().copied().filter(|leaf| alias(leaf).is_none_or(|it| aliases.contains(it))).collect();
    let leaf = rng.choice(usable).expect("each type has a leaf");
    if name == "bool" { format!("({leaf})") } else { leaf.to_owned() }
}
