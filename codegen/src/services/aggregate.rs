//! The accumulators of an aggregation, and the results computed from them.

mod fingerprint;

use proc_macro2::{Ident, Literal, TokenStream};
use quote::quote;
use schema::avro::{NamedKind, Type};
use topology::internal::ir::{
    Aggregate, ChangelogMode, Function, Gives, Outcome, Payload, Processor, Results, SchemaId, Stage, StageId,
};
use topology::internal::rust::{RustType, record};

use super::constructor::Value;
use super::fields::{self, Field};
use super::names::{Names, StageNames, ident};
use super::syntax::{bare_name, is_field_path};

/// One output value of an aggregation.
pub(crate) struct AggregateResult<'a> {
    /// The functions of its expressions.
    pub(crate) functions: Functions,
    /// The aggregate function or the expression that computes the value.
    pub(crate) outcome: &'a Outcome,
    /// Its destination in the output.
    pub(crate) target: Target,
    /// The target's Rust type, if it is a field.
    rust_type: Option<RustType>,
    /// Its schema, if it is an Avro field.
    avro: Option<Type>,
    /// The accumulated type: the target's type without its `Option`.
    pub(crate) accumulated: TokenStream,
    /// The same type, qualified with `events::`.
    stored: TokenStream,
    /// The item type of a list target: as expressions name it, and qualified with `events::`.
    item: Option<[TokenStream; 2]>,
    /// Whether its accumulator stores all values, in order to retract them.
    stores_all: bool,
    /// Whether it must also read the state of earlier releases, in which it did not store all values.
    is_upgraded: bool,
}

/// The functions generated for the expressions of one result.
pub(crate) struct Functions {
    /// The function for the per-record argument, or for the result itself.
    pub(crate) own: Ident,
    /// The functions with which a fold merges two results and retracts a record.
    pub(crate) merge: Ident,
    pub(crate) remove: Ident,
    /// The functions for the `filter` argument, and for the value that `max_by` or `min_by` compares.
    pub(crate) filter: Ident,
    pub(crate) rank: Ident,
}

/// The destination of a result in the output.
pub(crate) enum Target {
    /// A field of the record.
    Field(Field),
    /// The whole output value.
    Whole(Payload),
}

impl<'a> AggregateResult<'a> {
    /// All output values of an aggregation.
    pub(crate) fn all(
        (names, stages): (&Names<'_>, &StageNames),
        (processor, modes): (&Processor, &[ChangelogMode]),
        aggregate: &'a Aggregate,
        stage: usize,
    ) -> Vec<Self> {
        let functions = |function, position| {
            let [merge, remove, filter, rank] =
                ["merge", "remove", "filter", "rank"].map(|what| stages.argument_function(what, stage, position));
            Functions { own: function, merge, remove, filter, rank }
        };
        let all = match &aggregate.results {
            Results::Value(outcome) => {
                vec![Self::whole(names, aggregate.into.value, outcome, functions(stages.stage(stage), 0))]
            }
            Results::Fields(fields) => {
                let Payload::Schema(schema) = aggregate.into.value else { return Vec::new() };
                let fields = fields.iter().enumerate().filter_map(|(position, (field, outcome))| {
                    let target = fields::target(names, schema, &field.value)?;
                    let functions = functions(stages.field(stage, position), position);
                    Some(Self::field(names, schema, target, outcome, functions))
                });
                fields.collect()
            }
        };
        let inputs = &processor.flow[stage].inputs;
        let is_table = inputs.iter().any(|input| Gives::from(modes[input.value.0]) != Gives::Records);
        let all = all.into_iter().map(|one| {
            let stores_all = processor.stores_all(StageId(stage), one.outcome, modes);
            Self { stores_all, is_upgraded: stores_all && !is_table && !one.is_ranked(), ..one }
        });
        all.collect()
    }

    fn whole(names: &Names<'_>, into: Payload, outcome: &'a Outcome, functions: Functions) -> Self {
        let accumulated = names.in_glob(into).unwrap_or_else(|| names.owned(into));
        Self {
            functions,
            outcome,
            target: Target::Whole(into),
            rust_type: None,
            avro: None,
            accumulated,
            stored: names.owned(into),
            item: None,
            stores_all: false,
            is_upgraded: false,
        }
    }

    fn field(names: &Names<'_>, schema: SchemaId, field: Field, outcome: &'a Outcome, functions: Functions) -> Self {
        let (rust_type, avro) = avro_type(names, schema, &field.name).unzip();
        let rust_type =
            rust_type.or_else(|| record::aggregated_type(&names.topology[schema], &names.topology.avro, &field.name));
        let accumulated = rust_type.as_ref().map(not_null);
        let written = |rust_type| [names.rust_type(rust_type), names.qualified(rust_type)];
        let item = accumulated.and_then(item).map(written);
        let [accumulated, stored] =
            accumulated.map_or_else(|| [field.rust_type.clone(), field.rust_type.clone()], written);
        Self {
            functions,
            outcome,
            target: Target::Field(field),
            rust_type,
            avro,
            accumulated,
            stored,
            item,
            stores_all: false,
            is_upgraded: false,
        }
    }

    fn is_nullable(&self) -> bool {
        matches!(self.rust_type, Some(RustType::Option(..)))
    }

    /// Whether its argument may be null, in which case the function ignores the record.
    pub(crate) fn skips_nulls(&self) -> bool {
        let Some(function) = self.outcome.typed_as() else { return false };
        match function {
            Function::Count | Function::CountDistinct | Function::Sum => true,
            // These have no result while all values are null.
            Function::Average
            | Function::Min
            | Function::Max
            | Function::First
            | Function::Last
            | Function::MinBy
            | Function::MaxBy => self.is_nullable(),
            Function::Collect | Function::CollectSet => {
                let item = self.rust_type.as_ref().and_then(|rust_type| item(not_null(rust_type)));
                !matches!(item, Some(RustType::Option(..)))
            }
            Function::Fold => false,
        }
    }

    /// Whether the value that `max_by` or `min_by` compares may be null, in which case the function ignores the record.
    pub(crate) fn skips_null_ranks(&self) -> bool {
        self.is_nullable() || self.outcome.limit().is_some()
    }

    /// The type of an aggregate function's argument.
    pub(crate) fn argument(&self, function: Function) -> TokenStream {
        let accumulated = &self.accumulated;
        match self.outcome.typed_as().unwrap_or(function) {
            Function::Count => quote!(impl ::core::marker::Sized),
            Function::Average => quote!(impl ::topology_runtime::stream::aggregate::Number),
            Function::CountDistinct => quote!(impl ::core::hash::Hash),
            Function::Collect | Function::CollectSet => {
                let item = self.item.as_ref().map_or(accumulated, |[item, _]| item);
                quote!(impl Into<#item>)
            }
            Function::Sum
            | Function::Min
            | Function::Max
            | Function::First
            | Function::Last
            | Function::Fold
            | Function::MinBy
            | Function::MaxBy => {
                quote!(impl Into<#accumulated>)
            }
        }
    }

    /// The type to which its argument converts; `None` if it takes any, or if that type is a whole record.
    pub(crate) fn value_type(&self) -> Option<RustType> {
        let own = match self.target {
            Target::Whole(Payload::Long) => &RustType::I64,
            _ => not_null(self.rust_type.as_ref()?),
        };
        match self.outcome.typed_as()? {
            Function::Count | Function::CountDistinct | Function::Average => None,
            Function::Collect => item(own).cloned(),
            _ => Some(own.clone()),
        }
    }

    /// The name of its accumulator field.
    pub(crate) fn name(&self) -> Ident {
        match &self.target {
            Target::Field(field) => ident(&field.ident),
            Target::Whole(_) => ident("value"),
        }
    }

    /// The runtime's accumulator type; `None` for a value shared by all records of the group.
    pub(crate) fn accumulator_type(&self) -> Option<TokenStream> {
        let Outcome::Function { function, .. } = self.outcome else { return None };
        let accumulated = &self.stored;
        let of = |name: &str| {
            let name = ident(name);
            quote!(aggregate::#name<#accumulated>)
        };
        let item = self.item.as_ref().map_or(accumulated, |[_, item]| item);
        let accumulator_type = match function {
            Function::CountDistinct if self.stores_all => quote!(aggregate::DistinctRows),
            Function::Min if self.stores_all => of("MinOfRows"),
            Function::Max if self.stores_all => of("MaxOfRows"),
            Function::MinBy | Function::MaxBy => {
                let value = if self.outcome.limit().is_some() { item } else { accumulated };
                let limit = Literal::u32_unsuffixed(self.outcome.limit().map_or(1, Into::into));
                let is_retractable = self.stores_all;
                quote!(aggregate::Top<#value, #limit, #is_retractable>)
            }
            Function::Count => quote!(aggregate::Count),
            Function::Average => quote!(aggregate::Average),
            Function::CountDistinct => quote!(aggregate::CountDistinct),
            Function::Sum => of("Sum"),
            Function::Min => of("Min"),
            Function::Max => of("Max"),
            Function::First => of("First"),
            Function::Last => of("Last"),
            Function::Fold => of("Fold"),
            Function::Collect => quote!(aggregate::Collect<#item>),
            Function::CollectSet => quote!(aggregate::CollectSet<#item>),
        };
        Some(if self.is_upgraded { quote!(aggregate::Upgraded<#accumulator_type>) } else { accumulator_type })
    }

    /// Whether its accumulator stores any number of values, and can spill them.
    pub(crate) fn is_collection(&self) -> bool {
        let Outcome::Function { function, .. } = self.outcome else { return false };
        match function {
            Function::Collect | Function::CountDistinct => true,
            Function::MinBy | Function::MaxBy => self.stores_all,
            // Spilled values are sorted by their `Rank`, which only scalar types have.
            Function::Min | Function::Max => self.stores_all && self.stores_scalars(),
            _ => false,
        }
    }

    /// Whether its result, or each item of a result with a `limit`, has a type without a schema of its own.
    pub(crate) fn stores_scalars(&self) -> bool {
        let value = self.rust_type.as_ref().map(not_null);
        let value = if self.outcome.limit().is_some() { value.and_then(item) } else { value };
        value.is_some_and(is_scalar)
            || matches!(self.target, Target::Whole(payload) if payload.primitive_name().is_some())
    }

    /// The function by which `collect_set` sorts its values; `None` for other functions.
    fn set_order(&self) -> Option<TokenStream> {
        let Outcome::Function { function: Function::CollectSet, .. } = self.outcome else { return None };
        let rank = quote!(stream::aggregate::Rank::write_rank);
        Some(match self.rust_type.as_ref().map(not_null).and_then(item) {
            Some(item) if is_scalar(item) => rank,
            Some(item) if is_scalar(not_null(item)) => {
                quote!(|item, out| item.iter().for_each(|item| #rank(item, out)))
            }
            _ => quote!(topology_runtime::codec::Encode::encode),
        })
    }

    pub(crate) fn is_floating_point(&self) -> bool {
        matches!(self.accumulated.to_string().as_str(), "f32" | "f64")
    }

    /// Whether it is a `count_distinct` without retractions.
    pub(crate) fn counts_distinct_records(&self) -> bool {
        matches!(self.outcome, Outcome::Function { function: Function::CountDistinct, .. }) && !self.stores_all
    }

    fn is_ranked(&self) -> bool {
        matches!(self.outcome, Outcome::Function { ranking: Some(_), .. })
    }

    /// The statement that adds a record to the variable `kept`.
    pub(crate) fn add(&self, arguments: &TokenStream) -> Option<TokenStream> {
        let (name, own) = (self.name(), &self.functions.own);
        if self.is_fold() {
            return Some(
                self.filtered(quote!(kept.#name.add(|before| expressions::#own(#arguments, before));), arguments),
            );
        }
        Some(self.filtered(self.update("add", arguments)?, arguments))
    }

    /// Runs a statement only for the records that pass the function's `filter`.
    fn filtered(&self, statement: TokenStream, arguments: &TokenStream) -> TokenStream {
        let Outcome::Function { function, filter: Some(_), .. } = self.outcome else { return statement };
        let (name, filter) = (self.name(), &self.functions.filter);
        let prepare = (*function == Function::Sum && self.is_nullable()).then(|| quote!(kept.#name.make_nullable();));
        quote!(#prepare if expressions::#filter(#arguments) { #statement })
    }

    /// The statement that prepares the variable `kept` for retractions, if the function has rounding errors.
    pub(crate) fn make_retractable(&self) -> Option<TokenStream> {
        let name = self.name();
        matches!(self.outcome, Outcome::Function { function: Function::Sum | Function::Average, .. })
            .then(|| quote!(kept.#name.make_retractable();))
    }

    /// The statement that retracts a record from the variable `kept`.
    pub(crate) fn remove(&self, arguments: &TokenStream) -> Option<TokenStream> {
        let (name, remove) = (self.name(), &self.functions.remove);
        let statement = if self.is_fold() {
            Some(quote!(kept.#name.remove(|before| expressions::#remove(#arguments, before));))
        } else {
            self.update("remove", arguments)
        };
        statement
            .filter(|_| self.outcome.can_forget() || self.stores_all)
            .map(|statement| self.filtered(statement, arguments))
    }

    /// The statement that calls a method of the accumulator with the argument of a function other than `fold`.
    fn update(&self, method: &str, arguments: &TokenStream) -> Option<TokenStream> {
        let Outcome::Function { function, argument, .. } = self.outcome else { return None };
        let (name, own) = (self.name(), &self.functions.own);
        let (method, nullable) = (ident(method), ident(&format!("{method}_nullable")));
        let value = quote!(expressions::#own(#arguments));
        let time = matches!(function, Function::First | Function::Last).then(|| quote!(time,));
        Some(match function {
            Function::MinBy | Function::MaxBy => {
                let rank = &self.functions.rank;
                let order =
                    if *function == Function::MinBy { quote!(::core::cmp::Reverse(rank)) } else { quote!(rank) };
                let optional = |value: TokenStream, is_nullable: bool| {
                    if is_nullable { quote!(#value.into_option()) } else { quote!(Some(#value)) }
                };
                let rank = optional(quote!(expressions::#rank(#arguments)), self.skips_null_ranks());
                let value = optional(value, self.skips_nulls());
                // A variable or a field cannot fail, so it need not be copied for a record whose rank is too low.
                let argument = argument.as_ref().and_then(|argument| argument.parse().ok());
                if method == "add" && argument.is_some_and(|it| bare_name(&it).is_some() || is_field_path(&it)) {
                    return Some(quote!(if let Some(rank) = #rank { kept.#name.add_with(&#order, || #value); }));
                }
                quote!(if let Some((rank, value)) = Option::zip(#rank, #value) { kept.#name.#method(&#order, value); })
            }
            Function::CollectSet => {
                let order = self.set_order();
                if self.skips_nulls() {
                    quote!(#value.unless_null(|value| kept.#name.#method(value, #order));)
                } else {
                    quote!(kept.#name.#method(#value, #order);)
                }
            }
            Function::Count if argument.is_none() => quote!(kept.#name.#method();),
            Function::Count => quote!(#value.unless_null(|_| kept.#name.#method());),
            Function::CountDistinct => quote!(kept.#name.#nullable(#value);),
            Function::Sum if self.is_nullable() => quote!(kept.#name.#nullable(#value);),
            _ if self.skips_nulls() => {
                quote!(#value.unless_null(|value| kept.#name.#method(#time value));)
            }
            _ => quote!(kept.#name.#method(#time #value);),
        })
    }

    /// The aggregate function, if it has no `filter` and can detect that it holds no values. It then sees every row
    /// whose arguments are not null.
    fn unfiltered(&self) -> Option<Function> {
        let Outcome::Function { function, filter: None, .. } = self.outcome else { return None };
        let retracts = matches!(function, Function::Count | Function::Average | Function::Collect) || self.stores_all;
        (retracts && !self.is_upgraded).then_some(*function)
    }

    /// The argument functions that may return null, in which case the row is ignored.
    fn nullable_arguments(&self) -> impl Iterator<Item = &Ident> {
        let has_argument = matches!(self.outcome, Outcome::Function { argument: Some(_), .. });
        let value = (has_argument && self.skips_nulls()).then_some(&self.functions.own);
        value.into_iter().chain((self.is_ranked() && self.skips_null_ranks()).then_some(&self.functions.rank))
    }

    /// Whether its accumulator is empty exactly when its group has no rows.
    pub(crate) fn counts_every_row(&self) -> bool {
        self.unfiltered().is_some_and(|function| function != Function::Collect)
            && self.nullable_arguments().count() == 0
    }

    /// An `Option<bool>` expression: whether the row just retracted from the variable `kept` was the last of its group.
    /// It is `Some` if the compiler finds that the arguments cannot be null.
    pub(crate) fn has_lost_last_row(&self, arguments: &TokenStream) -> Option<TokenStream> {
        let (name, nullable) = (self.name(), self.nullable_arguments());
        let is_list = self.unfiltered()? == Function::Collect;
        let is_empty = if is_list { quote!(kept.#name.try_is_empty()) } else { quote!(Some(kept.#name.is_empty())) };
        Some(quote!(#is_empty #(.filter(|_| expressions::#nullable(#arguments).is_required()))*))
    }

    /// A `Result` expression that checks that the variable `kept` fits its type; `None` if it always fits.
    pub(crate) fn range_check(&self, stage: &Stage) -> Option<TokenStream> {
        let Outcome::Function { function, .. } = self.outcome else { return None };
        let (name, stored) = (self.name(), &self.stored);
        let what = match &self.target {
            Target::Field(field) => {
                format!("the {} in field `{}` of stage `{}`", function.name(), field.name, stage.name)
            }
            Target::Whole(_) => format!("the {} of stage `{}`", function.name(), stage.name),
        };
        match function {
            Function::Sum => Some(quote!(kept.#name.check(#what))),
            Function::Count if stored.to_string() != "i64" => Some(quote!(kept.#name.check::<#stored>(#what))),
            _ => None,
        }
    }

    /// The call that merges the accumulator `other` into `self`.
    pub(crate) fn merge(&self, key: &TokenStream) -> Option<TokenStream> {
        let Outcome::Function { .. } = self.outcome else { return None };
        let (name, merge) = (self.name(), &self.functions.merge);
        let both = self.is_fold().then(|| quote!(, |before, other| crate::expressions::#merge(#key, before, other)));
        let order = self.set_order().into_iter();
        Some(quote!(self.#name.merge(other.#name #both #(, #order)*);))
    }

    pub(crate) fn is_fold(&self) -> bool {
        matches!(self.outcome, Outcome::Function { function: Function::Fold, .. })
    }

    /// The value of its field; `None` if the target is the whole value.
    pub(crate) fn field_value(&self, shared: &TokenStream) -> Option<Value<'_>> {
        let Target::Field(field) = &self.target else { return None };
        let (name, expression) = (self.name(), &self.functions.own);
        let is_optional = self.is_nullable();
        Some(match self.outcome {
            Outcome::Function { .. } if self.outcome.limit().is_some() => {
                let code = if is_optional { quote!(Some(kept.#name.values())) } else { quote!(kept.#name.values()) };
                Value { field, code, is_converted: false }
            }
            // The accumulator can be empty: all values may be null or retracted, or a cogroup input may have had no
            // record for the key.
            Outcome::Function { function, .. }
                if is_optional && (function.needs_a_record() || *function == Function::Sum) =>
            {
                Value { field, code: quote!((!kept.#name.is_empty()).then(|| kept.#name.value())), is_converted: false }
            }
            Outcome::Function { .. } if is_optional => {
                Value { field, code: quote!(Some(kept.#name.value())), is_converted: false }
            }
            Outcome::Function { .. } => Value { field, code: quote!(kept.#name.value()), is_converted: false },
            Outcome::Shared(_) => {
                Value { field, code: quote!(expressions::#expression(#shared)), is_converted: field.is_converted }
            }
        })
    }

    /// The expression for the result, if the target is the whole value.
    pub(crate) fn value(&self, shared: &TokenStream) -> TokenStream {
        let (name, expression) = (self.name(), &self.functions.own);
        match self.outcome {
            Outcome::Function { .. } => quote!(kept.#name.value()),
            Outcome::Shared(_) if matches!(self.target, Target::Whole(Payload::String | Payload::Bytes)) => {
                quote!(expressions::#expression(#shared).into())
            }
            Outcome::Shared(_) => quote!(expressions::#expression(#shared)),
        }
    }
}

fn is_scalar(rust_type: &RustType) -> bool {
    use RustType::{Bool, Bytes, F32, F64, I32, I64, Logical, String};
    matches!(rust_type, Bool | Bytes | F32 | F64 | I32 | I64 | Logical(_) | String)
}

fn not_null(rust_type: &RustType) -> &RustType {
    if let RustType::Option(inner, _) = rust_type { inner } else { rust_type }
}

fn item(rust_type: &RustType) -> Option<&RustType> {
    if let RustType::Vec(item) = rust_type { Some(item) } else { None }
}

/// The type of a field of an Avro record, in Rust and in its schema.
fn avro_type(names: &Names<'_>, schema: SchemaId, field: &str) -> Option<(RustType, Type)> {
    let root = names.topology[schema].avro_root()?;
    let NamedKind::Record(declared) = &names.topology.avro.get(root).kind else { return None };
    let position = declared.iter().position(|declared| *declared.name == *field)?;
    Some((names.types.fields(root)[position].rust_type.clone(), declared[position].schema.clone()))
}
