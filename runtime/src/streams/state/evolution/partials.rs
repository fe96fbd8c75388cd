//! Reads the partial aggregates that an earlier flow has left in flight, and takes the fields that a migration has kept.
//!
//! A partial aggregate has no lengths. The migration therefore takes the types of the other fields from the recorded
//! schema, tries them on every record in flight, and records this [`PartialLayout`] in the identity of the store. Without
//! that record a task converts nothing, because it could not tell a dropped field from one that it fails to recognise.

use topology_codec::Cursor;
use topology_codec::internal::migration::EARLIER_PARTIALS;
use topology_codec::internal::reported::{DECLARED_ORDER, steps};
use topology_codec::state_identity::StateIdentity;
use topology_codec::state_schema::{Function, RowType, StateSchema};

use super::shape::Shape;
use crate::engine::output::Combinable as _;
use crate::streams::operator::partial_aggregate::{Envelope, PartialFunctions, positions};

/// The partial aggregates of a store in this build, without their type.
#[derive(Clone, Copy, Debug)]
pub(crate) struct PartialType {
    pub(crate) stage: u32,
    /// The ids of each field of the store.
    functions: &'static [&'static [u32]],
    convert: fn(&[Step], &Envelope<'_>) -> Option<Vec<u8>>,
}

/// The functions in the partial aggregates of an earlier flow.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct PartialLayout {
    stage: u32,
    functions: Vec<EarlierFunction>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
struct EarlierFunction {
    id: u32,
    /// The field of the identity that continues it; `None` if it is dropped.
    field: Option<String>,
    /// `None` for a store without a recorded schema.
    accumulator: Option<(Function, RowType)>,
}

/// A layout as an identity stores it, in JSON.
type StoredLayout = (u32, Vec<(u32, Option<String>, Option<(Function, RowType)>)>);

/// Converts the partial aggregates with one layout.
#[derive(Debug)]
pub(crate) struct PartialConversion {
    layout: PartialLayout,
    own: PartialType,
    steps: Vec<Step>,
}

/// What happens to one accumulator.
#[derive(Debug)]
enum Step {
    /// It becomes that of the function at this position.
    Take(usize),
    Skip(Shape),
}

pub(crate) enum Converted {
    Value(Vec<u8>),
    /// No field is kept, so the records must not even create a row.
    Nothing,
}

impl PartialType {
    pub(crate) fn of<P: PartialFunctions>() -> Self {
        Self { stage: P::STAGE, functions: P::FUNCTIONS, convert: convert::<P> }
    }

    /// Whether a partial aggregate needs no conversion.
    pub(crate) fn reads(&self, envelope: &Envelope<'_>) -> bool {
        self.has_layout(envelope.stage, envelope.ids())
    }

    fn has_layout(&self, stage: u32, ids: impl Iterator<Item = u32>) -> bool {
        stage == self.stage && positions(ids, self.functions).is_some_and(|all| all.len() == self.functions.len())
    }
}

impl PartialLayout {
    /// The layout of a partial aggregate, if the flow with this identity and schema has written it.
    pub(crate) fn of(envelope: &Envelope<'_>, identity: &StateIdentity, schema: Option<&StateSchema>) -> Option<Self> {
        let stored: Vec<&String> = identity.fields.iter().map(|field| &field.name).collect();
        let declared = steps(identity, DECLARED_ORDER).map(|steps| steps.iter().map(|(name, _)| name).collect());
        let names: Vec<&String> = declared.unwrap_or_else(|| stored.clone());
        let accumulator = |name: &String| {
            let position = stored.iter().position(|other| *other == name)?;
            let functions = Some(&schema?.accumulator.as_ref()?.functions).filter(|all| all.len() == stored.len())?;
            Some((functions[position].clone(), schema?.rows.get(position)?.clone()))
        };
        let function = |(id, name): (u32, &&String)| EarlierFunction {
            id,
            field: Some((*name).clone()),
            accumulator: accumulator(name),
        };
        let functions = envelope.ids().zip(&names).map(function).collect();
        (envelope.ids().count() == names.len()).then_some(Self { stage: envelope.stage, functions })
    }

    /// The layouts that the last migration of a store has recorded.
    pub(crate) fn recorded(identity: &StateIdentity) -> Vec<Self> {
        let stored = identity.properties.get(EARLIER_PARTIALS).and_then(|json| serde_json::from_str(json).ok());
        let stored: Vec<StoredLayout> = stored.unwrap_or_default();
        let function = |(id, field, accumulator)| EarlierFunction { id, field, accumulator };
        stored
            .into_iter()
            .map(|(stage, all)| Self { stage, functions: all.into_iter().map(function).collect() })
            .collect()
    }

    /// Replaces the layouts of an identity.
    pub(crate) fn record(all: &[Self], identity: &mut StateIdentity) {
        let function = |one: &EarlierFunction| (one.id, one.field.clone(), one.accumulator.clone());
        let all: Vec<StoredLayout> =
            all.iter().map(|it| (it.stage, it.functions.iter().map(function).collect())).collect();
        identity.properties.remove(EARLIER_PARTIALS);
        if !all.is_empty() {
            identity.properties.insert(EARLIER_PARTIALS.to_owned(), serde_json::json!(all).to_string());
        }
    }

    #[inline]
    pub(crate) fn describes(&self, envelope: &Envelope<'_>) -> bool {
        self.stage == envelope.stage && envelope.ids().eq(self.functions.iter().map(|function| function.id))
    }

    /// The layout after a migration. `successor` gives the new name of each field that is kept. `None` unless each of
    /// those has the same accumulator in `own`, whose fields are those of `identity`.
    pub(crate) fn migrated(
        mut self,
        successor: impl Fn(&str) -> Option<String>,
        (own, identity): (PartialType, &StateIdentity),
    ) -> Option<Self> {
        for function in &mut self.functions {
            function.field = function.field.as_deref().and_then(&successor);
            if let Some(name) = &function.field {
                let position = identity.fields.iter().position(|field| field.name == *name)?;
                own.functions.get(position).filter(|ids| ids.contains(&function.id))?;
            }
        }
        Some(self)
    }

    pub(crate) fn keeps_nothing(&self) -> bool {
        self.functions.iter().all(|function| function.field.is_none())
    }
}

impl PartialConversion {
    /// `None` if a field cannot be read, or if `own` has this layout, as it can after an edit of an empty store.
    pub(crate) fn new(layout: PartialLayout, own: PartialType) -> Option<Self> {
        if own.has_layout(layout.stage, layout.functions.iter().map(|function| function.id)) {
            return None;
        }
        let step = |function: &EarlierFunction| match (&function.field, &function.accumulator) {
            (Some(_), _) => Some(Step::Take(*positions([function.id].into_iter(), own.functions)?.first()?)),
            (None, Some((function, values))) => Shape::of_partial(function, values).map(Step::Skip),
            (None, None) => None,
        };
        let functions = layout.functions.iter().filter(|_| !layout.keeps_nothing());
        let steps = functions.map(step).collect::<Option<_>>()?;
        Some(Self { layout, own, steps })
    }

    pub(crate) fn layout(&self) -> &PartialLayout {
        &self.layout
    }

    /// `None` if the bytes do not have this layout.
    #[inline]
    pub(crate) fn apply(&self, envelope: &Envelope<'_>) -> Option<Converted> {
        match &self.steps[..] {
            _ if !self.layout.describes(envelope) => None,
            [] => Some(Converted::Nothing),
            steps => (self.own.convert)(steps, envelope).map(Converted::Value),
        }
    }
}

fn convert<P: PartialFunctions>(steps: &[Step], envelope: &Envelope<'_>) -> Option<Vec<u8>> {
    let mut partial = envelope.empty::<P>();
    let mut rest = envelope.functions;
    for step in steps {
        match step {
            Step::Take(position) => {
                let mut cursor = Cursor::new(rest);
                partial.functions.decode_function(*position, &mut cursor).ok()?;
                rest = cursor.rest();
            }
            Step::Skip(shape) => _ = shape.take(&mut rest)?,
        }
    }
    let mut bytes = Vec::new();
    partial.write(&mut bytes);
    rest.is_empty().then_some(bytes)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn format_1_stays_readable() {
        let json = r#"[[7,[[1,"cents",null],
            [2,null,[{"name":"count","fixed_type":null,"inputs":{}},{"is_wrapped":false,"schemas":[]}]]]]]"#;
        let properties = [("earlier partial aggregates 1".to_owned(), json.to_owned())].into();
        let [layout] = &PartialLayout::recorded(&StateIdentity { properties, ..StateIdentity::default() })[..] else {
            panic!("the identity has one layout");
        };
        let envelope = Envelope::read(b"\xffsum\x02\0\0\0\x07\x04\0\0\0\x01\0\0\0\x02\x02\x0a\x02").unwrap();
        assert!(layout.describes(&envelope) && !layout.keeps_nothing());
    }
}
