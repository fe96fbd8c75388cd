//! A Terraform module with its inputs: the values of its references, and the resources and modules that it expands to.

use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::rc::Rc;

use schema::internal::CollectMap as _;

use super::expression::Scope;
use super::module::{Block, Module};
use super::value::{Fault, Members, Outcome, Value};
use super::{resources, types};
use crate::convert::draft::Draft;
use crate::convert::node::{Key, Kind, Node};
use crate::convert::{ReadFile, paths, subjects, yaml};
use crate::source::{Location, Sources};

/// The limit on the total number of values that an evaluation builds.
const BUDGET: usize = 20_000_000;
/// The nesting limit for expressions, references and values.
const MAX_DEPTH: usize = 100;
/// The nesting limit for module calls.
const MAX_MODULE_DEPTH: usize = 16;
/// The most instances that `count` may produce.
const MAX_COUNT: i64 = 100_000;
/// The arguments that Terraform itself interprets.
const META_ARGUMENTS: [&str; 5] = ["count", "for_each", "depends_on", "provider", "providers"];
const USE_SHOW: &str = "import the output of `terraform show -json` instead";

/// All modules by directory, and the limits of their evaluation.
pub(super) struct Configuration<'r> {
    pub(super) modules: BTreeMap<String, Module>,
    /// The variables of root modules whose defaults were used.
    pub(super) defaults_used: RefCell<BTreeMap<String, Location>>,
    read: ReadFile<'r>,
    budget: Cell<usize>,
    depth: Cell<usize>,
}

impl<'r> Configuration<'r> {
    pub(super) fn new(read: ReadFile<'r>) -> Self {
        let (modules, defaults_used) = (BTreeMap::new(), RefCell::default());
        Self { modules, defaults_used, read, budget: Cell::new(BUDGET), depth: Cell::new(0) }
    }

    pub(super) fn nested(&self, evaluate: impl FnOnce() -> Outcome) -> Outcome {
        let depth = self.depth.get();
        if depth == MAX_DEPTH || self.budget.get() == 0 {
            return Err(too_large());
        }
        self.depth.set(depth + 1);
        let outcome = evaluate();
        self.depth.set(depth);
        outcome
    }

    pub(super) fn charge(&self, value: &Value) -> Result<(), Fault> {
        let left = value.charge(self.budget.get(), MAX_DEPTH);
        self.budget.set(left.unwrap_or(0));
        left.map(drop).ok_or_else(too_large)
    }
}

fn too_large() -> Fault {
    Fault::unknown(format!("the configuration is too large to evaluate; {USE_SHOW}"))
}

/// A module with its input variables: a root module, or one instance of a module call.
pub(super) struct Instance<'c> {
    pub(super) configuration: &'c Configuration<'c>,
    module: &'c Module,
    /// The directory of the root module, and the path of this module relative to it.
    root: &'c str,
    path: String,
    /// The chain of module calls that leads to this instance, such as `module.billing`; empty for a root module.
    calls: Vec<String>,
    /// The `kafka` provider from the `providers` argument of the nearest enclosing call that passes it.
    providers: Option<String>,
    inputs: Members,
    /// The cached value of each address. During evaluation the entry holds a "depends on itself" error, which a cyclic
    /// reference then returns.
    values: RefCell<BTreeMap<String, Outcome>>,
}

/// One instance of a block. A block without `count` or `for_each` has a single instance, without a key.
struct Repetition<'s> {
    key: Option<Value>,
    scope: Scope<'s>,
}

impl Repetition<'_> {
    fn address(&self, block: &str) -> String {
        match self.key.as_ref().and_then(|key| key.json().ok()) {
            Some(key) => format!("{block}[{key}]"),
            None => block.to_owned(),
        }
    }
}

impl<'c> Instance<'c> {
    pub(super) fn root(
        configuration: &'c Configuration<'c>,
        root: &'c str,
        module: &'c Module,
        inputs: Members,
    ) -> Self {
        let (path, calls, values) = (String::new(), Vec::new(), RefCell::default());
        Self { configuration, module, root, path, calls, providers: None, inputs, values }
    }

    pub(super) fn constants(configuration: &Configuration<'_>, file: &Block) -> Members {
        let module = Module::default();
        arguments(file, &Scope::new(&Instance::root(configuration, "", &module, Members::new())))
    }

    /// Reads every resource of this module and of the modules that it calls.
    pub(super) fn expand(&self, draft: &mut Draft) {
        for (address, block) in &self.module.blocks {
            let (kind, of) = (address.split('.').next().unwrap_or_default(), format!("`{}`", self.qualified(address)));
            if matches!(kind, "var" | "local" | "output") {
                continue;
            }
            if kind != "module" && !resources::is_read(kind) {
                draft.skip(block.place, &format!("`{address}`"), "", resources::NOT_READ);
                continue;
            }
            let expanded = self.repetitions(block).and_then(|repetitions| {
                repetitions.iter().try_for_each(|one| {
                    if kind == "module" {
                        return self.callee(address, block, one).map(|callee| callee.expand(draft));
                    }
                    self.resource(kind, &one.address(address), (block, &one.scope), draft);
                    Ok(())
                })
            });
            if let Err(fault) = expanded {
                draft.unresolved(block.place, &of, "", &fault.why());
            }
        }
    }

    fn resource(&self, kind: &str, address: &str, (block, scope): (&Block, &Scope<'_>), draft: &mut Draft) {
        if kind.starts_with("kafka_") {
            let own = block.get("provider").map(ToString::to_string);
            let provider = own.as_deref().or(self.providers.as_deref()).unwrap_or("kafka");
            draft.cluster(block.place, "provider", provider.trim());
        }
        let place = |name: &str| block.arguments.get(name).map_or(block.place, |(place, _)| *place);
        let entry = |(name, value): (String, Value)| {
            (Key { place: place(&name), text: name.clone() }, value.node(place(&name)))
        };
        let node =
            Node { place: block.place, kind: Kind::Map(arguments(block, scope).into_iter().map(entry).collect()) };
        resources::read(kind, &self.qualified(address), node, draft);
    }

    fn qualified(&self, address: &str) -> String {
        self.calls.iter().flat_map(|call| [call, "."]).chain([address]).collect()
    }

    fn repetitions<'s>(&'s self, block: &Block) -> Result<Vec<Repetition<'s>>, Fault> {
        let scope = Scope::new(self);
        let with = |name: &str, key: Value, members: Vec<(&str, Value)>| {
            let members = Value::map(members.into_iter().map(|(name, value)| (name.to_owned(), value)));
            self.configuration.charge(&key)?;
            Ok(Repetition { key: Some(key), scope: scope.with(name, members) })
        };
        if let Some(count) = block.get("count") {
            let count = scope.evaluate(count)?.as_integer()?;
            if count > MAX_COUNT {
                return Err(too_large());
            }
            return (0..count)
                .map(Value::Integer)
                .map(|index| with("count", index.clone(), vec![("index", index)]))
                .collect();
        }
        let Some(each) = block.get("for_each") else { return Ok(vec![Repetition { key: None, scope }]) };
        let each = match scope.evaluate(each)? {
            Value::List(items) => Value::set(&items)?,
            other => other,
        };
        let repetition = |(key, value): (Value, Value)| {
            let key = Value::text(key.as_text()?);
            with("each", key.clone(), vec![("key", key), ("value", value)])
        };
        each.pairs()?.into_iter().map(repetition).collect()
    }

    fn callee(&self, address: &str, call: &Block, one: &Repetition<'_>) -> Result<Instance<'c>, Fault> {
        let source =
            call.local_source().ok_or_else(|| Fault::unknown(format!("its source is not a local path; {USE_SHOW}")))?;
        let path = paths::join(&self.path, source);
        let directory = paths::join(self.root, &path);
        let missing = || Fault::unknown(format!("also pass the `.tf` files of `{directory}`, or {USE_SHOW}"));
        let module = self.configuration.modules.get(&directory).ok_or_else(missing)?;
        if self.calls.len() == MAX_MODULE_DEPTH {
            return Err(too_large());
        }
        self.configuration.charge(&Value::Null)?;
        let passed = call.get("providers").and_then(|providers| providers.as_object()).and_then(|providers| {
            let kafka = providers.iter().find(|(key, _)| key.as_ident().is_some_and(|key| key.as_str() == "kafka"));
            kafka.map(|(_, provider)| provider.expr().to_string())
        });
        Ok(Instance {
            path,
            calls: self.calls.iter().cloned().chain([one.address(address)]).collect(),
            providers: passed.or_else(|| self.providers.clone()),
            ..Instance::root(self.configuration, self.root, module, arguments(call, &one.scope))
        })
    }

    /// The value of a reference such as `var.NAME` or `kafka_topic.NAME`.
    pub(super) fn reference(&self, root: &str, name: &str) -> Outcome {
        let address = format!("{root}.{name}");
        if let Some(known) = self.values.borrow().get(&address) {
            return known.clone();
        }
        let cycle = Fault::unknown(format!("`{address}` depends on itself"));
        self.values.borrow_mut().insert(address.clone(), Err(cycle));
        let outcome = match (root, self.module.blocks.get(&address)) {
            ("path", _) if name == "root" || name == "module" => {
                Ok(Value::text(if name == "root" || self.path.is_empty() { "." } else { &self.path }))
            }
            ("var", block) => self.variable(name, block),
            ("local" | "output", Some(block)) => {
                block.get("value").map_or(Ok(Value::Null), |value| Scope::new(self).evaluate(value))
            }
            (_, Some(block)) => self.instances(&address, block),
            ("data" | "terraform" | "path", None) => {
                Err(Fault::unknown(format!("only Terraform knows `{address}`; {USE_SHOW}")))
            }
            (_, None) => Err(Fault::unknown(format!("`{address}` is not declared in these files"))),
        };
        // Terraform's `try` does not catch errors in other blocks, so turn an error into an unknown value.
        let outcome = outcome.map_err(|fault| Fault::Unknown(fault.why()));
        self.values.borrow_mut().insert(address, outcome.clone());
        outcome
    }

    fn variable(&self, name: &str, block: Option<&Block>) -> Outcome {
        let (scope, argument) = (Scope::new(self), |key| block.and_then(|block| block.get(key)));
        let is_nullable = argument("nullable").and_then(hcl_edit::expr::Expression::as_bool) != Some(false);
        let value =
            match (self.inputs.get(name).filter(|value| is_nullable || **value != Value::Null), argument("default")) {
                (Some(value), _) => value.known()?,
                (None, Some(default)) => {
                    let place = block.filter(|_| self.calls.is_empty()).map(|block| block.place);
                    self.configuration.defaults_used.borrow_mut().extend(place.map(|place| (name.to_owned(), place)));
                    scope.evaluate(default)?
                }
                (None, None) => {
                    return Err(Fault::unknown(format!(
                        "`var.{name}` has no value; pass a `.tfvars` file, or {USE_SHOW}"
                    )));
                }
            };
        argument("type").map_or_else(|| Ok(value.clone()), |constraint| types::convert(&value, constraint, &scope))
    }

    /// The value of a resource or of a module call: one instance, a list by `count`, or a map by `for_each`.
    fn instances(&self, address: &str, block: &Block) -> Outcome {
        let value = |one: &Repetition<'_>| {
            if !address.starts_with("module.") {
                let address = self.qualified(&one.address(address));
                return Ok(Value::Resource(address.into(), Rc::new(arguments(block, &one.scope))));
            }
            let callee = self.callee(address, block, one)?;
            let outputs = callee.module.blocks.keys().filter_map(|address| address.strip_prefix("output."));
            Ok(Value::map(outputs.map(|name| (name.to_owned(), Value::or_unknown(callee.reference("output", name))))))
        };
        let repetitions = self.repetitions(block)?;
        match &repetitions[..] {
            [one @ Repetition { key: None, .. }] => value(one),
            _ if block.get("count").is_some() => {
                repetitions.iter().map(value).collect::<Result<_, _>>().map(Value::List)
            }
            _ => {
                let member =
                    |one: &Repetition<'_>| Ok((one.key.as_ref().unwrap_or(&Value::Null).as_text()?, value(one)?));
                repetitions.iter().map(member).collect::<Result<Members, Fault>>().map(Value::map)
            }
        }
    }

    /// Reads a file whose path is relative to the root module.
    pub(super) fn file(&self, path: &str) -> Result<String, Fault> {
        subjects::text(&paths::join(self.root, path), self.configuration.read).map_err(Fault::unknown)
    }
}

/// The value of a YAML document.
pub(super) fn decode_yaml(text: &str) -> Outcome {
    let file = Sources::default().add(String::new(), text.to_owned());
    match yaml(file, text).as_deref() {
        Ok([document]) => Ok(Value::from(&serde_json::Value::from(document))),
        _ => Err(Fault::unknown("the argument of `yamldecode` is not one YAML document")),
    }
}

/// Evaluates the arguments and nested blocks of a block. An unknown argument does not affect the others.
fn arguments(block: &Block, scope: &Scope<'_>) -> Members {
    let own = block.arguments.iter().filter(|(name, _)| !META_ARGUMENTS.contains(&name.as_str()));
    let own = own.map(|(name, (_, expression))| {
        let value = scope.evaluate(expression);
        (name.clone(), Value::or_unknown(value))
    });
    let nested = block.nested.iter().map(|(kind, blocks)| {
        (kind.clone(), Value::List(blocks.iter().map(|block| Value::map(arguments(block, scope))).collect()))
    });
    own.chain(nested).collect_map()
}
