//! The steps of a query, each of which becomes a stage unless it turns out to change nothing.
//!
//! A step that builds a record *exports* every value that later steps might read. Only those that they do read become
//! fields.

use std::ops::{Index, IndexMut};
use std::time::Duration;

use super::boundary::KeyType;
use super::error::Span;
use super::expr::{Expr, Op, StepId, Variable, Window};
use super::kind::{Field, Storage};
use crate::case::snake_case;
use crate::internal::ir::JoinKind;
use crate::internal::typing::Type;

/// The names of variables, which a field must not hide, and of aggregate functions' arguments.
const VARIABLES: [&str; 8] = ["key", "event", "other", "window", "settings", "event_time", "before", "header"];

/// The steps, each after its inputs.
#[derive(Debug, Default)]
pub(super) struct Plan {
    pub(super) steps: Vec<Step>,
}

#[derive(Debug)]
pub(super) struct Step {
    /// What follows the name of the query's stage in its own name.
    pub(super) name: String,
    pub(super) at: Span,
    pub(super) inputs: Vec<StepId>,
    pub(super) action: Action,
    pub(super) exports: Vec<Export>,
    /// The type of the keys that it emits.
    pub(super) key: KeyType,
}

#[derive(Debug)]
pub(super) enum Action {
    /// A stage of the flow, with the type of its values.
    Input(Type),
    Filter(Expr),
    /// A `map` to the exports. It is omitted if they can still be read without it, and the next step accepts its input.
    Carry {
        /// The variables that change before the exports are read.
        lost: Vec<Variable>,
        needs: Needs,
    },
    KeyBy(Mapping),
    /// An aggregation to the exports, or else to the result of one function.
    Aggregate {
        whole: Option<Expr>,
        window: Option<Window>,
        grace: Option<Duration>,
        ttl: Option<Duration>,
    },
    Join(Join),
    /// Emits a copy of the record for each item of its field `items`.
    Unnest {
        items: Expr,
        position: Expr,
        keeps_empty: bool,
    },
    /// Merges the records that these steps have built. They have the same exports, and those of the first are read.
    Merge(Vec<StepId>),
    Dedupe {
        /// `None` for all time.
        within: Option<Duration>,
        grace: Option<Duration>,
    },
    /// The `map` to the result. It is omitted if it copies a record of the result's type.
    Result(Mapping),
}

/// What the step after a [`Action::Carry`] needs of its input.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Needs {
    Nothing,
    /// That no field hides the variable `other`.
    Other,
    /// An Avro record that an aggregate function can store as `event`.
    StoredRecord,
    /// The exports as fields.
    Fields,
}

#[derive(Debug)]
pub(super) struct Join {
    pub(super) kind: JoinKind,
    /// For a foreign key, each part of the right side's key with the value that it is looked up by.
    pub(super) on: Vec<(Expr, Expr)>,
    /// How much earlier and how much later the right record may be, in microseconds.
    pub(super) within: Option<(i64, i64)>,
    pub(super) grace: Option<Duration>,
}

/// A new key or value.
#[derive(Debug)]
pub(super) enum Mapping {
    Whole(Assignment),
    Fields(Vec<Assignment>),
}

/// The value of a field.
#[derive(Clone, Debug)]
pub(super) struct Assignment {
    pub(super) name: String,
    pub(super) value: Expr,
    pub(super) storage: Storage,
    pub(super) at: Span,
}

#[derive(Clone, Debug)]
pub(super) struct Export {
    /// Empty for an aggregate function whose name derives from its expression.
    pub(super) name: String,
    /// An expression over the input of the step.
    pub(super) value: Expr,
    pub(super) is_nullable: bool,
    /// The aggregate functions of the same result, whose state must start empty together with this one's.
    pub(super) siblings: Vec<Expr>,
    /// The name of the column that such a function computes.
    pub(super) column: Option<String>,
    /// Whether it is a field of its own even if nothing reads it.
    pub(super) is_pinned: bool,
}

impl Index<StepId> for Plan {
    type Output = Step;

    fn index(&self, id: StepId) -> &Step {
        &self.steps[id]
    }
}

impl IndexMut<StepId> for Plan {
    fn index_mut(&mut self, id: StepId) -> &mut Step {
        &mut self.steps[id]
    }
}

impl Mapping {
    pub(super) fn assignments(&self) -> &[Assignment] {
        match self {
            Self::Whole(whole) => std::slice::from_ref(whole),
            Self::Fields(fields) => fields,
        }
    }
}

impl Export {
    pub(super) fn new(name: &str, value: Expr) -> Self {
        let (name, is_nullable) = (name.to_owned(), value.is_nullable);
        Self { name, is_nullable, value, siblings: Vec::new(), column: None, is_pinned: false }
    }
}

impl Plan {
    /// Adds a step with the keys of its first input.
    pub(super) fn add(&mut self, (name, at): (&str, Span), inputs: Vec<StepId>, action: Action) -> StepId {
        let is_free = |name: &String| {
            self.steps
                .iter()
                .all(|step| step.inputs.is_empty() || step.name.replace('-', "_") != name.replace('-', "_"))
        };
        let name = [name.to_owned()]
            .into_iter()
            .chain((2..=self.steps.len() + 2).map(|it| format!("{name}-{it}")))
            .find(is_free);
        let key = self[inputs[0]].key.clone();
        self.steps.push(Step { name: name.unwrap_or_default(), at, inputs, action, exports: Vec::new(), key });
        self.steps.len() - 1
    }

    /// Adds an export, and returns the expression that reads it.
    pub(super) fn push(&mut self, step: StepId, mut export: Export) -> Expr {
        let exports = &mut self[step].exports;
        if !export.name.is_empty() {
            let name = snake_case(&export.name).trim_start_matches("r#").to_owned();
            let name = if VARIABLES.contains(&name.as_str()) { format!("{name}_column") } else { name };
            let mut names = [name.clone()].into_iter().chain((2..=exports.len() + 2).map(|it| format!("{name}_{it}")));
            export.name = names.find(|name| exports.iter().all(|known| known.name != *name)).unwrap_or(name);
        }
        exports.push(export);
        self.output(step, self[step].exports.len() - 1)
    }

    pub(super) fn output(&self, step: StepId, position: usize) -> Expr {
        let export = &self[step].exports[position];
        Expr::new(Op::Output(step, position), Vec::new(), export.value.kind.clone(), export.is_nullable)
    }

    /// The expression that reads a value of a step's input after that step.
    pub(super) fn export(&mut self, step: StepId, name: &str, value: &Expr) -> Expr {
        if let Op::Row(names) = &value.op {
            let mut names = names.iter();
            return value.map_args(|part| {
                self.export(step, &format!("{name}_{}", names.next().map_or("", String::as_str)), part)
            });
        }
        match self[step].exports.iter().position(|export| !export.is_pinned && export.value == *value) {
            Some(position) => self.output(step, position),
            None => self.push(step, Export::new(name, value.clone())),
        }
    }

    /// The same value after an [`Action::Carry`], which exports only what the expression reads.
    pub(super) fn carried(&mut self, step: StepId, value: &Expr) -> Expr {
        value.replaced(&mut |part| part.is_read().then(|| self.export(step, &self.name_of(part), part)))
    }

    /// A name for a value, from the fields that it reads.
    pub(super) fn name_of(&self, value: &Expr) -> String {
        match &value.op {
            Op::Variable(Variable::Key, _) => "record_key".to_owned(),
            Op::Variable(Variable::Time, _) => "record_time".to_owned(),
            Op::Member(ident, _) if matches!(value.args[0].op, Op::Variable(Variable::Event, _)) => {
                ident.replace("r#", "")
            }
            Op::Member(ident, _) => format!("{}_{}", self.name_of(&value.args[0]), ident.replace("r#", "")),
            Op::Output(step, position) if !self[*step].exports[*position].name.is_empty() => {
                self[*step].exports[*position].name.clone()
            }
            Op::Within(_) | Op::OnlyItem(_) => self.name_of(&value.args[0]),
            _ => "value".to_owned(),
        }
    }

    /// A field of a record. It is read as early as possible, so that no step has to store the whole record.
    pub(super) fn member(&mut self, record: &Expr, field: &Field) -> Expr {
        match record.op {
            Op::Within(root) => self.member(&record.args[0], field).within(root, record.args.get(1).cloned()),
            Op::Output(step, position)
                if matches!(self[step].action, Action::Carry { .. } | Action::Join(_)) && !self.is_merged(step) =>
            {
                let Export { name, value, .. } = self[step].exports[position].clone();
                let member = self.member(&value, field);
                self.export(step, &format!("{name}_{}", field.name), &member)
            }
            _ => record.member(field),
        }
    }

    fn is_merged(&self, step: StepId) -> bool {
        self.steps[step..].iter().any(|it| matches!(&it.action, Action::Merge(maps) if maps.contains(&step)))
    }

    /// The step that a step is, or that it follows through [`Action::Carry`] steps. A stage is one step however often it is read.
    pub(super) fn origin(&self, mut step: StepId) -> &str {
        while let Action::Carry { .. } = self[step].action {
            step = self[step].inputs[0];
        }
        &self[step].name
    }

    /// Notes in the nearest [`Action::Carry`] that a variable changes after this step.
    pub(super) fn lose(&mut self, mut step: StepId, variable: Variable) {
        loop {
            match &mut self[step].action {
                Action::Carry { lost, .. } => return lost.push(variable),
                _ => step = self[step].inputs[0],
            }
        }
    }
}
