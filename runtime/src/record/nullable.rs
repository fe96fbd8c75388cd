//! Treats the value of a manifest expression as nullable, whether or not its type is an `Option`.
//!
//! Keys and the arguments of aggregate functions may be null, as in SQL. The generator does not know the type of every
//! expression, so it lets method resolution decide: `Evaluated(value).nullable()` is an inherent method for an `Option`, and a
//! method of [`NotNull`] for every other type.
//!
//! ```
//! use topology_runtime::nullable::{Evaluated, NotNull as _};
//!
//! assert_eq!(Evaluated(7).nullable().into_option(), Some(7));
//! assert_eq!(Evaluated(&Some(7)).nullable().into_option(), Some(7));
//! assert_eq!(Evaluated(None::<i32>).nullable().into_option(), None);
//! ```

/// The value of an expression, of any type.
#[derive(Clone, Copy, Debug)]
pub struct Evaluated<T>(pub T);

/// A value that may be null.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Nullable<T> {
    /// The value of a type that cannot be null.
    Required(T),
    /// The value of an `Option`.
    Optional(Option<T>),
}

impl<T> Nullable<T> {
    /// The value, unless it is null.
    #[inline]
    pub fn into_option(self) -> Option<T> {
        match self {
            Self::Required(value) => Some(value),
            Self::Optional(value) => value,
        }
    }

    /// Whether the value's type cannot be null.
    #[inline]
    pub fn is_required(&self) -> bool {
        matches!(self, Self::Required(_))
    }

    /// Converts the value, unless it is null.
    #[inline]
    pub fn map<U>(self, convert: impl FnOnce(T) -> U) -> Nullable<U> {
        match self {
            Self::Required(value) => Nullable::Required(convert(value)),
            Self::Optional(value) => Nullable::Optional(value.map(convert)),
        }
    }

    /// Calls a function with the value, unless it is null.
    #[inline]
    pub fn unless_null(self, call: impl FnOnce(T)) {
        if let Some(value) = self.into_option() {
            call(value);
        }
    }
}

impl<T> super::expression::Exit<Nullable<T>> for super::expression::Null {
    #[inline]
    fn exit(self) -> Nullable<T> {
        Nullable::Optional(None)
    }
}

impl<T> Evaluated<Option<T>> {
    /// The value, where `None` is null.
    #[inline]
    pub fn nullable(self) -> Nullable<T> {
        Nullable::Optional(self.0)
    }
}

impl<T: Clone> Evaluated<&Option<T>> {
    /// A copy of the value, where `None` is null.
    #[inline]
    pub fn nullable(self) -> Nullable<T> {
        Nullable::Optional(self.0.clone())
    }
}

/// The fallback for values that are not an `Option`.
pub trait NotNull<T> {
    /// The value, which is never null.
    fn nullable(self) -> Nullable<T>;
}

impl<T> NotNull<T> for Evaluated<T> {
    #[inline]
    fn nullable(self) -> Nullable<T> {
        Nullable::Required(self.0)
    }
}
