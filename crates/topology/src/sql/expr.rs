//! A typed expression over the variables of a stage.
//!
//! Expressions are compared by their structure, which is how a query is found to select what it groups by.

use std::ops::Deref;
use std::rc::Rc;

use codec::AnyDecimal;

use super::kind::{Field, Kind, Storage};
use crate::internal::typing::Type;

#[derive(Clone, Debug)]
pub(super) struct Expr(Rc<Node>);

#[derive(Clone, Debug, PartialEq)]
pub(super) struct Node {
    pub(super) op: Op,
    pub(super) args: Vec<Expr>,
    pub(super) kind: Kind,
    pub(super) is_nullable: bool,
    /// The number of nodes, in which a shared one counts each time.
    pub(super) size: usize,
    pub(super) depth: usize,
}

/// The position of a step in its plan.
pub(super) type StepId = usize;

#[derive(Clone, Debug, PartialEq)]
pub(super) enum Op {
    Literal(Literal),
    Variable(Variable, Storage),
    /// The field of a record, by its Rust name.
    Member(String, Storage),
    /// The item of an array or a map at a subscript.
    Element(Storage),
    /// The item of an array that has exactly one.
    OnlyItem(Storage),
    /// A value that a step has computed, by its position among the step's exports.
    Output(StepId, usize),
    /// An expression over another record than the stage's input.
    Within(Root),
    /// Rust code with `{}` for each argument. It is null if an argument is.
    Call(String, Call),
    /// A copy of a field, in the type of that field.
    Copy,
    /// The argument as an `Option`, which is never null.
    Optional,
    /// An iterator over an array. The second argument computes each value from [`Variable::Item`].
    Each,
    /// The argument, which is known not to be null.
    Required,
    Compare(Comparison),
    And,
    Or,
    Not,
    IsNull,
    /// Pairs of a condition and a result, and then the result if none holds.
    Case,
    Coalesce,
    /// A division of decimals whose scale the query has not chosen. It is rounded to that of its type.
    Quotient,
    /// A function of the `aggregate` stage.
    Aggregate(Aggregate),
    /// `ROW_NUMBER`. Its arguments are the partition keys, and then one value for each order.
    RowNumber(Vec<Order>),
    /// A bound of the window of a time.
    Window(Bound, Window),
    /// The fields of a key, with their names.
    Row(Vec<String>),
}

#[derive(Clone, Debug, PartialEq)]
pub(super) enum Literal {
    Null,
    Boolean(bool),
    /// An integer, or the microseconds of a time.
    Integer(i64),
    Decimal(AnyDecimal),
    /// The bits of an `f64`.
    Float(u64),
    Text(String),
    Interval {
        months: i32,
        micros: i64,
    },
    EmptyArray,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Variable {
    Key,
    Event,
    Time,
    Window,
    Settings,
    /// The current item of an [`Op::Each`].
    Item,
}

/// The record of an [`Op::Within`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Root {
    /// An input of a join.
    Side(Side),
    /// An input of an outer join. It counts as absent unless the second argument, if there is one, is true.
    OptionalSide(Side),
    /// The second argument.
    Record,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Side {
    Left,
    Right,
}

/// What is known about the result of an [`Op::Call`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Call {
    /// It is no `Option`.
    Total,
    /// It is an `Option`.
    Partial,
    /// It is the sum of two numbers, or of a time and an interval.
    Sum,
    Difference,
    /// It is the argument in a type that holds all its values.
    Widening,
    /// It is the argument as a `String`.
    Owned,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Comparison {
    Equal,
    NotEqual,
    Less,
    AtMost,
    Greater,
    AtLeast,
}

/// A call of an aggregate function. The arguments are its value, its rank and its filter, as far as it has them.
#[derive(Clone, Debug, PartialEq)]
pub(super) struct Aggregate {
    pub(super) function: crate::internal::ir::Function,
    pub(super) limit: Option<u32>,
    pub(super) has_filter: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Order {
    pub(super) is_descending: bool,
    pub(super) has_nulls_first: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Bound {
    Start,
    End,
    /// The last millisecond.
    Time,
}

/// Windows of event time. Lengths are microseconds.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Window {
    Regular { size: i64, every: i64, offset: i64 },
    Session { gap: i64 },
}

impl Deref for Expr {
    type Target = Node;

    fn deref(&self) -> &Node {
        &self.0
    }
}

impl PartialEq for Expr {
    fn eq(&self, other: &Self) -> bool {
        Rc::ptr_eq(&self.0, &other.0) || (self.size == other.size && self.0 == other.0)
    }
}

impl Expr {
    pub(super) fn new(op: Op, args: Vec<Self>, kind: Kind, is_nullable: bool) -> Self {
        let size = args.iter().fold(1, |size: usize, argument| size.saturating_add(argument.size));
        let depth = 1 + args.iter().map(|argument| argument.depth).max().unwrap_or(0);
        Self(Rc::new(Node { op, args, kind, is_nullable, size, depth }))
    }

    /// An operation that is null exactly if an argument is.
    pub(super) fn strict(op: Op, args: Vec<Self>, kind: Kind) -> Self {
        let is_nullable = args.iter().any(|argument| argument.is_nullable);
        Self::new(op, args, kind, is_nullable)
    }

    pub(super) fn call(template: impl Into<String>, args: impl Into<Vec<Self>>, kind: Kind) -> Self {
        Self::strict(Op::Call(template.into(), Call::Total), args.into(), kind)
    }

    /// A call that returns an `Option`.
    pub(super) fn partial(template: impl Into<String>, args: impl Into<Vec<Self>>, kind: Kind) -> Self {
        Self::new(Op::Call(template.into(), Call::Partial), args.into(), kind, true)
    }

    /// This text as a `String`, for a place that cannot borrow it.
    pub(super) fn owned(&self, kind: Kind) -> Self {
        Self::strict(Op::Call(String::new(), Call::Owned), vec![self.clone()], kind)
    }

    pub(super) fn literal(literal: Literal, kind: Kind) -> Self {
        let is_null = literal == Literal::Null;
        Self::new(Op::Literal(literal), Vec::new(), kind, is_null)
    }

    pub(super) fn null(kind: Kind) -> Self {
        Self::literal(Literal::Null, kind)
    }

    pub(super) fn boolean(value: bool) -> Self {
        Self::literal(Literal::Boolean(value), Kind::Boolean)
    }

    pub(super) fn long(value: i64) -> Self {
        Self::literal(Literal::Integer(value), Kind::BigInt)
    }

    pub(super) fn text(value: impl Into<String>) -> Self {
        Self::literal(Literal::Text(value.into()), Kind::Text)
    }

    pub(super) fn interval(months: i32, micros: i64) -> Self {
        Self::literal(Literal::Interval { months, micros }, Kind::Interval)
    }

    pub(super) fn variable(variable: Variable, storage: Storage) -> Self {
        let (kind, is_nullable) = (storage.kind(), storage.is_nullable());
        Self::new(Op::Variable(variable, storage), Vec::new(), kind, is_nullable)
    }

    /// A variable of which only fields are read.
    pub(super) fn record(variable: Variable) -> Self {
        Self::variable(variable, Storage::plain(Type::Unknown))
    }

    /// A field of this record.
    pub(super) fn member(&self, field: &Field) -> Self {
        let (op, kind) = (Op::Member(field.ident.clone(), field.storage.clone()), field.storage.kind());
        Self::new(op, vec![self.clone()], kind, self.is_nullable || field.storage.is_nullable())
    }

    /// This expression over another record. `more` is the second argument of that root.
    pub(super) fn within(&self, root: Root, more: Option<Self>) -> Self {
        if matches!(self.op, Op::Row(_)) {
            return self.map_args(|part| part.within(root, more.clone()));
        }
        let is_nullable = self.is_nullable || matches!(root, Root::OptionalSide(_));
        Self::new(Op::Within(root), [self.clone()].into_iter().chain(more).collect(), self.kind.clone(), is_nullable)
    }

    pub(super) fn optional(&self) -> Self {
        Self::new(Op::Optional, vec![self.clone()], Kind::Composite(Type::Unknown), false)
    }

    pub(super) fn required(&self) -> Self {
        if self.is_nullable {
            Self::new(Op::Required, vec![self.clone()], self.kind.clone(), false)
        } else {
            self.clone()
        }
    }

    pub(super) fn as_literal(&self) -> Option<&Literal> {
        if let Op::Literal(literal) = &self.op { Some(literal) } else { None }
    }

    pub(super) fn as_text(&self) -> Option<&str> {
        if let Op::Literal(Literal::Text(text)) = &self.op { Some(text) } else { None }
    }

    pub(super) fn as_integer(&self) -> Option<i64> {
        if let (Op::Literal(Literal::Integer(value)), true) = (&self.op, self.kind.is_integer()) {
            Some(*value)
        } else {
            None
        }
    }

    /// The type of the variable or field that it reads, if it does nothing else.
    pub(super) fn storage(&self) -> Option<&Storage> {
        match &self.op {
            Op::Variable(_, storage) | Op::Member(_, storage) | Op::Element(storage) | Op::OnlyItem(storage) => {
                Some(storage)
            }
            Op::Within(_) => self.args[0].storage(),
            _ => None,
        }
    }

    /// Whether it only reads a part of a record.
    pub(super) fn is_read(&self) -> bool {
        match &self.op {
            Op::Variable(variable, _) => matches!(variable, Variable::Key | Variable::Event | Variable::Time),
            Op::Member(..) | Op::OnlyItem(_) => self.args[0].is_read(),
            op => matches!(op, Op::Output(..) | Op::Within(_)),
        }
    }

    /// The value before any casts that lose nothing.
    pub(super) fn unwidened(&self) -> &Self {
        if let Op::Call(_, Call::Widening) = self.op { self.args[0].unwidened() } else { self }
    }

    /// The first part, from the root down, that passes a test.
    pub(super) fn find(&self, test: &impl Fn(&Self) -> bool) -> Option<&Self> {
        if test(self) { Some(self) } else { self.args.iter().find_map(|argument| argument.find(test)) }
    }

    /// The same operation on other arguments of the same types.
    pub(super) fn map_args(&self, map: impl FnMut(&Self) -> Self) -> Self {
        if self.args.is_empty() {
            return self.clone();
        }
        Self::new(self.op.clone(), self.args.iter().map(map).collect(), self.kind.clone(), self.is_nullable)
    }

    /// Replaces the outermost parts for which `replace` returns an expression.
    pub(super) fn replaced(&self, replace: &mut impl FnMut(&Self) -> Option<Self>) -> Self {
        replace(self).unwrap_or_else(|| self.map_args(|argument| argument.replaced(replace)))
    }

    /// The conditions that must all hold.
    pub(super) fn conjuncts(&self) -> Vec<Self> {
        match self.op {
            Op::And => self.args.clone(),
            Op::Literal(Literal::Boolean(true)) => Vec::new(),
            _ => vec![self.clone()],
        }
    }
}

impl Comparison {
    /// The comparison with its operands exchanged.
    pub(super) fn mirrored(self) -> Self {
        match self {
            Self::Less => Self::Greater,
            Self::AtMost => Self::AtLeast,
            Self::Greater => Self::Less,
            Self::AtLeast => Self::AtMost,
            Self::Equal | Self::NotEqual => self,
        }
    }

    pub(super) fn in_rust(self) -> &'static str {
        match self {
            Self::Equal => "==",
            Self::NotEqual => "!=",
            Self::Less => "<",
            Self::AtMost => "<=",
            Self::Greater => ">",
            Self::AtLeast => ">=",
        }
    }
}

impl Window {
    /// The size, if the windows are tumbling.
    pub(super) fn tumbling(self) -> Option<i64> {
        if let Self::Regular { size, every, .. } = self { (size == every).then_some(size) } else { None }
    }

    /// Whether each of these windows lies within the same windows of `outer`.
    pub(super) fn fits_into(self, outer: Self) -> bool {
        let (Some(own), Self::Regular { offset: start, .. }, Self::Regular { size, every, offset }) =
            (self.tumbling(), self, outer)
        else {
            return false;
        };
        [size, every, offset - start].iter().all(|length| length % own == 0)
    }
}
