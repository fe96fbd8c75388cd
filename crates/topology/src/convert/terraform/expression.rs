//! Evaluates Terraform expressions. Any result that might differ from Terraform's is treated as unknown.

use hcl_edit::expr::{
    BinaryOp, BinaryOperator, Expression, ForExpr, FuncCall, Object, ObjectKey, Traversal, TraversalOperator,
    UnaryOperator,
};
use hcl_edit::template::{Element, Strip, Template};

use super::functions;
use super::instance::Instance;
use super::value::{Fault, Members, Outcome, Value};

/// The context of an expression: its module instance, `each`, `count` and the variables of enclosing `for` expressions.
#[derive(Clone)]
pub(super) struct Scope<'s> {
    pub(super) instance: &'s Instance<'s>,
    names: Vec<(String, Value)>,
}

impl<'s> Scope<'s> {
    pub(super) fn new(instance: &'s Instance<'s>) -> Self {
        Self { instance, names: Vec::new() }
    }

    pub(super) fn with(&self, name: &str, value: Value) -> Self {
        let mut scope = self.clone();
        scope.names.push((name.to_owned(), value));
        scope
    }

    pub(super) fn evaluate(&self, expression: &Expression) -> Outcome {
        let configuration = self.instance.configuration;
        let value = configuration.nested(|| self.evaluate_unmetered(expression))?;
        // A reference shares its value, so it is charged one unit. Any other value is charged by size, because values
        // that are built from references can grow exponentially.
        let is_shared = matches!(expression, Expression::Traversal(_) | Expression::Variable(_));
        configuration.charge(if is_shared { &Value::Null } else { &value })?;
        Ok(value)
    }

    fn evaluate_unmetered(&self, expression: &Expression) -> Outcome {
        match expression {
            Expression::Null(_) => Ok(Value::Null),
            Expression::Bool(value) => Ok(Value::Bool(*value.value())),
            Expression::Number(number) => number_of(&number.value().to_string()),
            Expression::String(text) => Ok(Value::text(text.as_str())),
            Expression::Array(items) => {
                items.iter().map(|item| self.element(item)).collect::<Result<_, _>>().map(Value::List)
            }
            Expression::Object(object) => self.object(object),
            Expression::StringTemplate(template) => match template.as_single_element() {
                Some(Element::Interpolation(only)) => self.evaluate(&only.expr),
                _ => self.template(template),
            },
            Expression::HeredocTemplate(heredoc) => self.template(&heredoc.template),
            Expression::Parenthesis(inner) => self.evaluate(inner.inner()),
            Expression::Variable(name) => self
                .name(name.as_str())
                .unwrap_or_else(|| Err(Fault::unknown(format!("`{}` is not defined", name.as_str())))),
            Expression::Conditional(choice) => {
                let holds = self.evaluate(&choice.cond_expr)?.as_bool()?;
                self.evaluate(if holds { &choice.true_expr } else { &choice.false_expr })
            }
            Expression::FuncCall(call) => self.call(call),
            Expression::Traversal(traversal) => self.traversal(traversal),
            Expression::UnaryOp(operation) => {
                let operand = self.evaluate(&operation.expr)?;
                match operation.operator.value() {
                    UnaryOperator::Not => Ok(Value::Bool(!operand.as_bool()?)),
                    UnaryOperator::Neg => arithmetic(BinaryOperator::Minus, &Value::Integer(0), &operand),
                }
            }
            Expression::BinaryOp(operation) => self.binary(operation),
            Expression::ForExpr(comprehension) => self.comprehension(comprehension),
        }
    }

    /// Evaluates an element of a collection. An unknown element does not make the collection unknown.
    fn element(&self, expression: &Expression) -> Outcome {
        match self.evaluate(expression) {
            Err(Fault::Unknown(why)) => Ok(Value::Unknown(why)),
            outcome => outcome,
        }
    }

    fn name(&self, name: &str) -> Option<Outcome> {
        self.names.iter().rev().find(|(known, _)| known == name).map(|(_, value)| value.known())
    }

    fn object(&self, object: &Object) -> Outcome {
        let mut members = Members::new();
        for (key, value) in object {
            let key = match key {
                ObjectKey::Ident(key) => key.as_str().to_owned(),
                ObjectKey::Expression(key) => self.evaluate(key)?.as_text()?,
            };
            members.insert(key, self.element(value.expr())?);
        }
        Ok(Value::map(members))
    }

    fn template(&self, template: &Template) -> Outcome {
        let piece = |element: &Element| match element {
            Element::Literal(text) => Ok(text.as_str().to_owned()),
            Element::Interpolation(inner) if inner.strip == Strip::None => self.evaluate(&inner.expr)?.as_text(),
            _ => Err(Fault::unknown("the import does not evaluate template directives")),
        };
        template.iter().map(piece).collect::<Result<String, _>>().map(Value::text)
    }

    fn traversal(&self, traversal: &Traversal) -> Outcome {
        let operators: Vec<&TraversalOperator> = traversal.operators.iter().map(hcl_edit::Decorated::value).collect();
        match (&traversal.expr, &operators[..]) {
            (Expression::Variable(root), [TraversalOperator::GetAttr(name), rest @ ..])
                if self.name(root.as_str()).is_none() =>
            {
                self.follow(self.instance.reference(root.as_str(), name.as_str())?, rest)
            }
            (root, _) => self.follow(self.evaluate(root)?, &operators),
        }
    }

    fn follow(&self, value: Value, operators: &[&TraversalOperator]) -> Outcome {
        let Some((first, rest)) = operators.split_first() else { return Ok(value) };
        let key = match first {
            TraversalOperator::GetAttr(name) => Value::text(name.as_str()),
            TraversalOperator::Index(key) => self.evaluate(key)?,
            TraversalOperator::LegacyIndex(index) => Value::text(index.value().to_string()),
            TraversalOperator::FullSplat(_) | TraversalOperator::AttrSplat(_) => {
                // `[*]` applies all further operators to each element, and `.*` only those up to the next `[`.
                let is_full = matches!(first, TraversalOperator::FullSplat(_));
                let end = rest.iter().position(|operator| !is_full && matches!(operator, TraversalOperator::Index(_)));
                let (inner, outer) = rest.split_at(end.unwrap_or(rest.len()));
                let items = match &value {
                    Value::Null => &[],
                    Value::List(items) | Value::Set(items) => &**items,
                    single => std::slice::from_ref(single),
                };
                let items = items.iter().map(|item| self.follow(item.known()?, inner));
                return self.follow(Value::List(items.collect::<Result<_, _>>()?), outer);
            }
        };
        self.follow(value.index(&key)?, rest)
    }

    fn binary(&self, operation: &BinaryOp) -> Outcome {
        let (left, right) = (self.evaluate(&operation.lhs_expr)?, || self.evaluate(&operation.rhs_expr));
        Ok(Value::Bool(match *operation.operator.value() {
            BinaryOperator::And => left.as_bool()? && right()?.as_bool()?,
            BinaryOperator::Or => left.as_bool()? || right()?.as_bool()?,
            BinaryOperator::Eq => equals(&left, &right()?)?,
            BinaryOperator::NotEq => !equals(&left, &right()?)?,
            BinaryOperator::Less => left.as_float()? < right()?.as_float()?,
            BinaryOperator::LessEq => left.as_float()? <= right()?.as_float()?,
            BinaryOperator::Greater => left.as_float()? > right()?.as_float()?,
            BinaryOperator::GreaterEq => left.as_float()? >= right()?.as_float()?,
            operator => return arithmetic(operator, &left, &right()?),
        }))
    }

    fn comprehension(&self, written: &ForExpr) -> Outcome {
        let (mut items, mut groups) = (Vec::new(), std::collections::BTreeMap::<String, Vec<Value>>::new());
        for (key, value) in self.evaluate(&written.intro.collection_expr)?.pairs()? {
            let mut scope = self.with(written.intro.value_var.as_str(), value);
            scope.names.extend(written.intro.key_var.as_ref().map(|name| (name.as_str().to_owned(), key)));
            if let Some(condition) = &written.cond
                && !scope.evaluate(&condition.expr)?.as_bool()?
            {
                continue;
            }
            let value = scope.element(&written.value_expr)?;
            match &written.key_expr {
                Some(key) => groups.entry(scope.evaluate(key)?.as_text()?).or_default().push(value),
                None => items.push(value),
            }
        }
        if written.key_expr.is_none() {
            return Ok(Value::List(items.into()));
        }
        let member = |(key, values): (String, Vec<Value>)| match &values[..] {
            _ if written.grouping => Ok((key, Value::List(values.into()))),
            [one] => Ok((key, one.clone())),
            _ => Err(Fault::unknown(format!("a `for` expression produces the key `{key}` twice"))),
        };
        groups.into_iter().map(member).collect::<Result<Members, _>>().map(Value::map)
    }

    fn call(&self, call: &FuncCall) -> Outcome {
        let name = call.name.name.as_str();
        let mut outcomes = call.args.iter().map(|argument| self.evaluate(argument));
        match name {
            _ if call.name.is_namespaced() => Err(Fault::unknown(format!("`{name}` is a provider function"))),
            "try" | "can" => {
                let first = outcomes.find(|outcome| !matches!(outcome, Err(Fault::Error(_))));
                // The selected argument must be fully known: an unknown part may be an error in Terraform, which would
                // then select another argument.
                let first = first.map(|outcome| outcome.and_then(|value| value.json().map(|_| value))).transpose()?;
                match first {
                    _ if name == "can" => Ok(Value::Bool(first.is_some())),
                    Some(value) => Ok(value),
                    None => Err(Fault::Error("no argument of `try` has a value".into())),
                }
            }
            _ => {
                let mut arguments = outcomes.collect::<Result<Vec<_>, _>>()?;
                if let Some(last) = arguments.pop_if(|_| call.args.expand_final()) {
                    arguments.extend_from_slice(last.as_items()?);
                }
                functions::call(name, &arguments, self.instance)
            }
        }
    }
}

/// Whether two values are equal. Collections with equal elements give an unknown result, because Terraform also
/// compares their types, which are not tracked here.
pub(super) fn equals(left: &Value, right: &Value) -> Result<bool, Fault> {
    let is_collection = |value: &Value| matches!(value, Value::List(_) | Value::Set(_) | Value::Map(_));
    if *left == Value::Null || *right == Value::Null {
        return Ok(left.known()? == right.known()?);
    }
    let is_equal = left.json()? == right.json()?;
    if is_equal && is_collection(left) {
        return Err(Fault::unknown("whether two collections are equal depends on their types"));
    }
    Ok(is_equal)
}

fn arithmetic(operator: BinaryOperator, left: &Value, right: &Value) -> Outcome {
    if let (Ok(left), Ok(right)) = (left.as_integer(), right.as_integer()) {
        let exact = match operator {
            BinaryOperator::Plus => left.checked_add(right),
            BinaryOperator::Minus => left.checked_sub(right),
            BinaryOperator::Mul => left.checked_mul(right),
            BinaryOperator::Mod => left.checked_rem(right),
            _ => left.checked_div(right).filter(|quotient| quotient * right == left),
        };
        if let Some(exact) = exact {
            return Ok(Value::Integer(exact));
        }
    }
    let (left, right) = (left.as_float()?, right.as_float()?);
    let result = match operator {
        BinaryOperator::Plus => left + right,
        BinaryOperator::Minus => left - right,
        BinaryOperator::Mul => left * right,
        BinaryOperator::Mod => left % right,
        _ => left / right,
    };
    number_of(&result.to_string())
}

pub(super) fn number_of(text: &str) -> Outcome {
    Value::number(text).ok_or_else(|| Fault::unknown(format!("`{text}` is not a finite number")))
}
