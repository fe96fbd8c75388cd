//! Generates random stages and their expressions.
//!
//! Field names and paths are chosen regardless of their types, because `lint` claims to check these. Only the compiler
//! checks other expressions and whole Protobuf or JSON Schema values, so they always get the right type.

use topology::ir::{Payload, Stage, Topology};
use topology::rust::ident::snake_case;
use topology::rust::record;

use super::manifest::Flow;

pub(super) const OPERATORS: [&str; 20] = [
    "source",
    "table",
    "global",
    "filter",
    "else",
    "map",
    "key_by",
    "flat_map",
    "peek",
    "to_table",
    "to_stream",
    "merge",
    "enrich",
    "dedupe",
    "aggregate",
    "suppress",
    "late",
    "join",
    "process",
    "sink",
];
const KEYS: [&str; 9] = ["string", "string", "int", "long", "bytes", "narrow", "narrow", "message", "none"];
const VALUES: [&str; 11] =
    ["wide", "wide", "wide", "narrow", "hiding", "message", "object", "string", "bytes", "int", "long"];
const FUNCTIONS: [&str; 11] =
    ["count", "sum", "avg", "min", "max", "first", "last", "collect", "collect_set", "count_distinct", "fold"];
const WINDOWS: [&str; 4] = ["tumbling: 1m", "hopping: 2m, every: 1m", "sliding: 1m", "session: 1m"];

/// A seeded generator of stages.
pub(super) struct StageGenerator<'n> {
    seed: u64,
    rng: fastrand::Rng,
    names: &'n [String],
}

/// An existing stage as the input of a new stage.
#[derive(Clone, Copy)]
struct Input<'t> {
    topology: &'t Topology,
    stage: &'t Stage,
}

impl<'n> StageGenerator<'n> {
    pub(super) fn new(seed: u64, names: &'n [String]) -> Self {
        Self { seed, rng: fastrand::Rng::with_seed(seed), names }
    }

    fn one_in(&mut self, count: usize) -> bool {
        self.rng.usize(..count) == 0
    }

    fn pick<T: Clone>(&mut self, items: &[T]) -> Option<T> {
        (!items.is_empty()).then(|| items[self.rng.usize(..items.len())].clone())
    }

    /// The operators of a flow, in the order in which they are added. About one flow in five is stateless.
    pub(super) fn operators(&mut self) -> Vec<&'static str> {
        if self.seed % 5 == 4 {
            let stateless =
                ["source", "global", "filter", "else", "map", "key_by", "flat_map", "merge", "enrich", "peek", "sink"];
            return stateless.repeat(3);
        }
        let frequent = ["key_by", "join", "aggregate", "join", "aggregate", "join", "map", "aggregate", "sink"];
        let mut operators = [&["source", "table", "table"][..], &OPERATORS].concat();
        let all = [&OPERATORS[..], &frequent, &frequent].concat();
        operators.extend((0..30).filter_map(|_| self.pick(&all)));
        operators.extend(["late", "peek", "sink", "peek", "sink", "sink"]);
        operators
    }

    /// The flow with one more stage; `None` if the random choice is obviously impossible.
    pub(super) fn stage(&mut self, operator: &str, flow: &Flow, topology: Option<&Topology>) -> Option<Flow> {
        let mut flow = flow.clone();
        let name = self.pick(self.names).filter(|name| !flow.has_stage(name))?;
        let body = if matches!(operator, "source" | "table" | "global") {
            self.source(operator, &mut flow)?
        } else {
            let topology = topology?;
            let stages = topology.processors().flat_map(|(_, processor)| &processor.flow);
            let inputs: Vec<Input<'_>> = stages
                .filter(|stage| !matches!(stage.operation.word(), "sink" | "grace" | "repartition"))
                .map(|stage| Input { topology, stage })
                .collect();
            self.operation(operator, &inputs, &mut flow)?
        };
        // `lint` decides whether the stage can have it.
        let ttl = matches!(operator, "table" | "to_table" | "aggregate") && self.one_in(3);
        flow.push(name, if ttl { format!("{body}, ttl: 1h") } else { body });
        Some(flow)
    }

    fn source(&mut self, operator: &str, flow: &mut Flow) -> Option<String> {
        let value = if self.one_in(12) { "[wide, narrow]" } else { self.pick(&VALUES)? };
        let (key, cleanup) = (self.pick(&KEYS)?, self.pick(&["compact", "delete"])?);
        let topic = flow.topic("self", [key, value], cleanup);
        let history = if operator == "table" && self.one_in(4) { ", history: 1h" } else { "" };
        let time =
            if value == "wide" && self.one_in(3) { self.pick(&["time", "window_or_null", "count"]) } else { None };
        Some(format!("{operator}: {topic}{history}{}", time.map_or_default(|time| format!(", time: {time}"))))
    }

    fn operation(&mut self, operator: &str, inputs: &[Input<'_>], flow: &mut Flow) -> Option<String> {
        let reads = |input: &&Input<'_>| match (operator, input.stage.operation.word()) {
            ("else", read) => read == "filter",
            ("late", read) => read == "aggregate",
            (_, read) => read != "global",
        };
        let candidates: Vec<Input<'_>> = inputs.iter().filter(reads).copied().collect();
        // Reading a recent stage makes long chains.
        let first = if self.one_in(2) { candidates.len().saturating_sub(4) } else { 0 };
        let from = self.pick(&candidates[first..])?;
        let (name, into) = (&from.stage.name, self.pick(&VALUES)?);
        let alike = |is_alike: &dyn Fn(&Stage) -> bool| -> Vec<Input<'_>> {
            inputs.iter().filter(|other| other.stage.key == from.stage.key && is_alike(other.stage)).copied().collect()
        };
        let operation = match operator {
            "else" | "late" | "to_stream" | "to_table" => return Some(format!("{operator}: \"{name}\"")),
            "merge" => {
                let other = self.pick(&alike(&|other| other.value == from.stage.value && other.name != *name))?;
                return Some(format!("merge: [\"{name}\", \"{}\"]", other.stage.name));
            }
            "aggregate" if self.one_in(4) => {
                let other = self.pick(&alike(&|other| other.name != *name))?;
                let aggregate = self.aggregate(&[from, other])?;
                return Some(format!("cogroup: [\"{name}\", \"{}\"], {aggregate}", other.stage.name));
            }
            "aggregate" => self.aggregate(&[from])?,
            "join" if self.one_in(2) => {
                let tables: Vec<_> = inputs
                    .iter()
                    .filter(|other| {
                        matches!(other.stage.operation.word(), "table" | "to_table" | "global" | "join" | "aggregate")
                    })
                    .copied()
                    .collect();
                let table = self.pick(&tables)?;
                format!("on: '{}', {}", self.value(from, table.key())?, self.join(from, table)?)
            }
            "join" => {
                let other = self.pick(&alike(&|_| true))?;
                format!("{}{}", self.join(from, other)?, self.pick(&["", ", within: 1m"])?)
            }
            "filter" => format!("filter: 'stage_state(&{})'", self.variable(from)?),
            "peek" => format!("peek: '{}'", self.variable(from)?),
            "dedupe" | "suppress" => format!("{operator}: 1m"),
            "enrich" => format!("enrich: {{}}, into: {into}"),
            "process" => {
                let (state, grace) = (self.pick(&VALUES)?, self.pick(&["", ", grace: 1m"])?);
                format!("process: 'stage.cancel_timer()', state: {state}, into: {into}{grace}")
            }
            "map" => format!("map: {}, into: {into}", self.mapping(from, into)?),
            "flat_map" if self.one_in(2) => format!("flat_map: '[{}]', into: {into}", constant(into)),
            "flat_map" => {
                format!("flat_map: '{}', into: {}", self.variable(from)?, self.pick(&["string", "long", "narrow"])?)
            }
            "key_by" if self.one_in(12) => "key_by: key".to_owned(),
            "key_by" if self.one_in(12) => format!("key_by: 'key(&{})'", self.variable(from)?),
            "key_by" => {
                let into = self.pick(&KEYS)?;
                format!("key_by: {}, into: {into}", self.mapping(from, into)?)
            }
            _ => self.sink(from, flow)?,
        };
        Some(format!("{operation}, from: \"{name}\""))
    }

    fn join(&mut self, from: Input<'_>, other: Input<'_>) -> Option<String> {
        let (kind, into) = (self.pick(&["inner", "inner", "left", "left", "outer"])?, self.pick(&VALUES)?);
        let map = match self.rng.usize(..3) {
            0 if !other.is_opaque() && !from.is_opaque() && other.value() == "narrow" && kind == "inner" => {
                "{ name: other.name, row: other }, into: wide".to_owned()
            }
            0 if kind == "inner" && !other.has_field("other") && !from.has_field("other") => {
                format!("other, into: {}", other.value())
            }
            1 if !other.is_opaque() && !from.is_opaque() => {
                format!(
                    "{{ {}: other }}, into: wide",
                    self.pick(&["name_or_null", "out_or_null", "row_or_null", "time_or_null"])?
                )
            }
            _ if kind == "outer" || self.one_in(2) => format!("'{}', into: {into}", constant(into)),
            _ => format!("{}, into: {into}", self.mapping(from, into)?),
        };
        Some(format!("join: \"{}\", kind: {kind}, map: {map}", other.stage.name))
    }

    fn aggregate(&mut self, inputs: &[Input<'_>]) -> Option<String> {
        let window = if self.one_in(2) {
            format!(", window: {{ {}, emit: {} }}", self.pick(&WINDOWS)?, self.pick(&["eager", "final"])?)
        } else {
            String::new()
        };
        if let ([from], true) = (inputs, self.one_in(3)) {
            let into = self.pick(&["long", "int", "string", "bytes", "narrow"])?;
            let function = if self.one_in(6) { self.variable(*from)? } else { self.function(*from, "")? };
            return Some(format!("aggregate: '{function}', into: {into}{window}"));
        }
        let mut fields = Vec::new();
        for from in inputs {
            let stage =
                if inputs.len() > 1 { format!("{}.", snake_case(from.stage.name.as_str())) } else { String::new() };
            let function = self.function(*from, &stage)?;
            let argument = function.split(['(', ')', ',']).nth(1)?.rsplit('.').next()?.trim_start_matches("r#");
            let field = match function.split('(').next()?.rsplit('.').next()? {
                "count" | "count_distinct" => self.pick(&["count", "time", "total", "time_or_null"])?.to_owned(),
                "avg" => self.pick(&["value", "value_or_null"])?.to_owned(),
                name if name.starts_with("collect") || function.contains("limit = ") => {
                    self.pick(&["header", "kept", "rows", "holes", "kept_or_null"])?.to_owned()
                }
                _ if !from.has_field(argument) => {
                    self.pick(&["name_or_null", "time_or_null", "out", "row_or_null", "next"])?.to_owned()
                }
                _ => format!("{}{}", argument.trim_end_matches("_or_null"), self.pick(&["", "_or_null", "_or_null"])?),
            };
            fields.push(format!("{field}: '{function}'"));
        }
        Some(format!("aggregate: {{ {} }}, into: wide{window}", fields.join(", ")))
    }

    fn function(&mut self, from: Input<'_>, stage: &str) -> Option<String> {
        let (function, argument) = (self.pick(&FUNCTIONS)?, self.variable(from)?);
        Some(match function {
            "count" if self.one_in(2) => format!("{stage}count()"),
            "fold" if !from.has_field("before") => format!("{stage}fold({argument}, merge = other, remove = before)"),
            "min" | "max" if self.one_in(2) => format!("{stage}{function}_by({argument}, {})", self.variable(from)?),
            "collect" if self.one_in(2) => format!("{stage}max_by({argument}, {}, limit = 2)", self.variable(from)?),
            _ if self.one_in(4) => format!("{stage}{function}({argument}, filter = true)"),
            _ => format!("{stage}{function}({argument})"),
        })
    }

    fn sink(&mut self, from: Input<'_>, flow: &mut Flow) -> Option<String> {
        let cleanup = self.pick(&["compact", "delete"])?;
        let topic = flow.topic("2-type", [from.key(), from.value()], cleanup);
        Some(match self.rng.usize(..6) {
            0 => format!("sink: {topic}, headers: {{ key: '{}' }}", self.variable(from)?),
            1 => format!("sink: {topic}, partition: '{}'", self.variable(from)?),
            2 => {
                let other = flow.topic("Values", [from.key(), from.value()], "delete");
                format!("sink: [{topic}, {other}], choose: '{}'", self.variable(from)?)
            }
            _ => format!("sink: {topic}"),
        })
    }

    /// The argument of a `map` or a `key_by`: an expression for the whole value, or for one field.
    fn mapping(&mut self, from: Input<'_>, into: &str) -> Option<String> {
        if !matches!(into, "wide" | "narrow" | "message") || self.one_in(3) {
            return Some(format!("'{}'", self.value(from, into)?));
        }
        let variable = self.variable(from)?;
        let field = variable.rsplit('.').next()?.trim_start_matches("r#");
        let field = if from.has_field(field) { field } else { self.pick(&["name", "time", "out", "row"])? };
        Some(format!("{{ {field}: '{variable}' }}"))
    }

    /// An expression that may have the type `into`.
    fn value(&mut self, from: Input<'_>, into: &str) -> Option<String> {
        Some(match into {
            _ if self.one_in(6) => constant(into).to_owned(),
            "string" if self.one_in(4) => format!("name(&{})", self.variable(from)?),
            "message" | "object" if from.value() == into => "event".to_owned(),
            "message" | "object" => constant(into).to_owned(),
            _ => self.variable(from)?,
        })
    }

    /// A name or the path of a field, whose type `lint` knows.
    fn variable(&mut self, from: Input<'_>) -> Option<String> {
        let (fields, mut variables) = (from.fields(from.stage.value), Vec::new());
        variables.extend(fields.iter().cloned());
        if fields.is_empty() || self.one_in(3) {
            variables.clear();
            if !is_opaque(from.topology, from.stage.key) {
                variables.push("key".to_owned());
                let fields = from.fields(from.stage.key).into_iter().filter(|_| !from.has_field("key"));
                variables.extend(fields.map(|field| format!("key.{field}")));
            }
            if !is_opaque(from.topology, from.stage.value) {
                variables.extend(["event".to_owned(), "event".to_owned()]);
                variables.extend(
                    self.pick(&fields).filter(|_| !from.has_field("event")).map(|field| format!("event.{field}")),
                );
            }
        }
        self.pick(&variables)
    }
}

impl<'t> Input<'t> {
    fn key(self) -> &'t str {
        self.word(self.stage.key)
    }

    fn value(self) -> &'t str {
        self.word(self.stage.value)
    }

    /// A payload as the manifest writes it.
    fn word(self, payload: Payload) -> &'t str {
        match payload {
            Payload::Nothing => "none",
            Payload::Bytes => "bytes",
            Payload::String => "string",
            Payload::Int => "int",
            Payload::Long => "long",
            Payload::Schema(schema) => self.topology[schema].name.as_str(),
            Payload::OneOf(_) => "[wide, narrow]",
        }
    }

    /// The Rust names of the fields of a payload.
    fn fields(self, payload: Payload) -> Vec<String> {
        let Payload::Schema(schema) = payload else { return Vec::new() };
        let fields = record::fields(&self.topology[schema], &self.topology.avro).unwrap_or_default();
        fields.iter().map(|field| snake_case(&field.name)).collect()
    }

    fn has_field(self, name: &str) -> bool {
        self.fields(self.stage.value).contains(&snake_case(name))
    }

    fn is_opaque(self) -> bool {
        is_opaque(self.topology, self.stage.value)
    }
}

/// Whether `lint` leaves the type of a payload to the compiler.
fn is_opaque(topology: &Topology, payload: Payload) -> bool {
    match payload {
        Payload::Schema(schema) => topology[schema].avro_root().is_none(),
        _ => matches!(payload, Payload::OneOf(_)),
    }
}

/// A constant expression of the given type.
fn constant(of: &str) -> &'static str {
    match of {
        "string" => "\"a\"",
        "bytes" => "vec![1_u8]",
        "int" => "1_i32",
        "long" => "1_i64",
        "wide" => "Cursor::default()",
        "narrow" => "Encode::default()",
        "hiding" => "TryInto::default()",
        "message" => "Output::default()",
        "object" => "Sized::default()",
        _ => "()",
    }
}
