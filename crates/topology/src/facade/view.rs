//! Converts between the released types and the IR.

use std::collections::BTreeMap;
use std::sync::Arc;

use schema::internal::CollectMap as _;

use crate::internal::ir;
use crate::source::Spanned;

/// A released type that shows a type of the IR.
pub trait View: Sized {
    /// The type that it shows.
    type Model;

    /// The view of a value.
    fn of(model: &Self::Model) -> Self;

    /// The value that it shows now. What it cannot express is taken from `original`, or else has its default.
    fn to_model(&self, original: Option<&Self::Model>) -> Self::Model;
}

/// A view whose original can be found in a topology.
pub trait Node: View {
    /// Its original, unless a program has added it.
    fn original<'t>(&self, topology: &'t ir::Topology) -> Option<&'t Self::Model>;

    /// The value that it shows, as a part of a topology.
    fn within(&self, topology: &ir::Topology) -> Self::Model {
        self.to_model(self.original(topology))
    }
}

/// A view of a declaration. Its original has the same name or, if a program has renamed it, the same location.
pub trait Named: View {
    fn has_name_of(&self, model: &Self::Model) -> bool;

    fn has_location_of(&self, model: &Self::Model) -> bool;

    fn among<'m>(&self, models: &'m [Self::Model]) -> Option<&'m Self::Model> {
        let named = models.iter().find(|model| self.has_name_of(model));
        named.or_else(|| models.iter().find(|model| self.has_location_of(model)))
    }
}

/// Defines a released struct as the [`View`] of the IR's struct with the same name.
///
/// The first fields have the same type in both, and the `converted` fields are views themselves. Only the IR has the
/// `retained` fields.
macro_rules! view {
    (
        $(#[$attribute:meta])*
        pub struct $name:ident { $($(#[$shared_doc:meta])* pub $shared:ident: $shared_type:ty,)* }
        converted { $($(#[$converted_doc:meta])* pub $converted:ident: $converted_type:ty,)* }
        retained { $($retained:ident),* }
    ) => {
        $(#[$attribute])*
        pub struct $name {
            $($(#[$shared_doc])* pub $shared: $shared_type,)*
            $($(#[$converted_doc])* pub $converted: $converted_type,)*
        }

        impl View for $name {
            type Model = ir::$name;

            fn of(model: &ir::$name) -> Self {
                Self { $($shared: Clone::clone(&model.$shared),)* $($converted: View::of(&model.$converted),)* }
            }

            fn to_model(&self, _original: Option<&ir::$name>) -> ir::$name {
                ir::$name {
                    $($shared: Clone::clone(&self.$shared),)*
                    $($converted: self.$converted.to_model(_original.map(|it| &it.$converted)),)*
                    $($retained: _original.map(|it| Clone::clone(&it.$retained)).unwrap_or_default(),)*
                }
            }
        }
    };
}

/// Implements [`Named`] for a view with the fields `name` and `declared`, and [`Node`] if a list of the topology is given.
macro_rules! named {
    ($name:ident $(in $list:ident)?) => {
        impl Named for $name {
            fn has_name_of(&self, model: &ir::$name) -> bool {
                self.name == model.name
            }

            fn has_location_of(&self, model: &ir::$name) -> bool {
                self.declared == model.declared
            }
        }

        $(impl Node for $name {
            fn original<'t>(&self, topology: &'t ir::Topology) -> Option<&'t ir::$name> {
                self.among(&topology.$list).or_else(|| self.among(&topology.as_declared().$list))
            }
        })?
    };
}

/// Defines methods that call the IR's methods with the same names, on the value that `$model` makes of `self`.
///
/// An argument with `as node` is a [`Node`] of the topology, and one with `as view` is converted without an original.
macro_rules! forward {
    (
        |$this:ident| $model:expr;
        $($(#[$doc:meta])* fn $name:ident($($argument:ident: $type:ty $(as $kind:ident)?),*) -> $result:ty;)*
    ) => {
        $(
            $(#[$doc])*
            pub fn $name(&self, $($argument: $type),*) -> $result {
                let $this = self;
                let model = $model;
                $($(let $argument = &forward!(@$kind $argument, model);)?)*
                model.$name($($argument),*)
            }
        )*
    };
    (@node $argument:ident, $model:ident) => {
        $argument.within(&$model)
    };
    (@view $argument:ident, $model:ident) => {
        $argument.to_model(None)
    };
}

impl<V: Named> View for Vec<V> {
    type Model = Vec<V::Model>;

    fn of(models: &Self::Model) -> Self {
        models.iter().map(V::of).collect()
    }

    fn to_model(&self, originals: Option<&Self::Model>) -> Self::Model {
        let originals = originals.map_or(&[][..], Vec::as_slice);
        let convert = |(index, view): (usize, &V)| {
            let in_place = originals.get(index).filter(|model| view.has_name_of(model));
            view.to_model(in_place.or_else(|| view.among(originals)))
        };
        self.iter().enumerate().map(convert).collect()
    }
}

impl<K: Clone + Ord, V: View> View for BTreeMap<K, V> {
    type Model = BTreeMap<K, V::Model>;

    fn of(models: &Self::Model) -> Self {
        models.iter().map(|(key, model)| (key.clone(), V::of(model))).collect_map()
    }

    fn to_model(&self, originals: Option<&Self::Model>) -> Self::Model {
        self.iter().map(|(key, view)| (key.clone(), view.to_model(originals.and_then(|it| it.get(key))))).collect_map()
    }
}

/// A value at another location is a new value, and has no original.
impl<V: View> View for Spanned<V> {
    type Model = Spanned<V::Model>;

    fn of(model: &Self::Model) -> Self {
        Self::new(V::of(&model.value), model.location)
    }

    fn to_model(&self, original: Option<&Self::Model>) -> Self::Model {
        let original = original.filter(|it| it.location == self.location).map(|it| &it.value);
        Spanned::new(self.value.to_model(original), self.location)
    }
}

impl<V: View> View for Arc<V> {
    type Model = Arc<V::Model>;

    fn of(model: &Self::Model) -> Self {
        Self::new(V::of(model))
    }

    fn to_model(&self, original: Option<&Self::Model>) -> Self::Model {
        Arc::new(V::to_model(self, original.map(Arc::as_ref)))
    }
}

/// The views of some elements of `models`, which are the elements of `views` at the same positions.
pub(super) fn views_of<'v, 'm, V, M: 'm>(
    views: &'v [V],
    models: &'m [M],
    found: impl IntoIterator<Item = &'m M>,
) -> Vec<&'v V> {
    let position = |one: &M| models.iter().position(|model| std::ptr::eq(model, one));
    found.into_iter().filter_map(|one| views.get(position(one)?)).collect()
}
