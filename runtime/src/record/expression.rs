//! What the generated functions of manifest expressions call: `?`, and the conversion of a result to its field.
//!
//! Only generated code uses this module.

use std::borrow::Cow;
use std::cell::Cell;
use std::fmt::Display;
use std::marker::PhantomData;

use topology_codec::internal::failure::fail;
use topology_codec::{AnyDecimal, Decimal};

thread_local! {
    /// The expression through which this thread has last unwound.
    static FAILED: Cell<Option<&'static str>> = const { Cell::new(None) };
}

/// Names the expression in the error of its record, if it fails while this value exists.
#[derive(Debug)]
pub struct Evaluating(&'static str);

/// Begins the evaluation of the expression with this description.
#[inline]
pub fn evaluating(expression: &'static str) -> Evaluating {
    Evaluating(expression)
}

impl Drop for Evaluating {
    #[inline]
    fn drop(&mut self) {
        if std::thread::panicking() {
            FAILED.set(Some(self.0));
        }
    }
}

/// The expression that caused the unwinding that this thread has just caught, if any.
pub(crate) fn take_failed() -> Option<&'static str> {
    FAILED.take()
}

/// The operator `?` in an expression. An `Err` fails the record, and a `None` makes a nullable result null.
#[doc(hidden)]
#[macro_export]
macro_rules! attempt {
    ($operand:expr) => {
        match ::topology_runtime::expression::Attempt::branch($operand) {
            ::core::result::Result::Ok(value) => value,
            ::core::result::Result::Err(exit) => return ::topology_runtime::expression::Exit::exit(exit),
        }
    };
}

/// An operand of `?`.
#[diagnostic::on_unimplemented(message = "`?` needs a `Result` or an `Option`, not `{Self}`")]
pub trait Attempt {
    /// The value with which the expression continues.
    type Value;
    /// The reason why it ends.
    type Exit;

    /// Decides whether the expression continues.
    fn branch(self) -> Result<Self::Value, Self::Exit>;
}

/// A way to end an expression of type `R` early.
#[diagnostic::on_unimplemented(
    message = "`?` on an `Option` needs a result that can be null",
    note = "to fail the record instead, write `.ok_or(\"REASON\")?`"
)]
pub trait Exit<R> {
    /// The result of the expression.
    fn exit(self) -> R;
}

/// The exit for a `None`.
#[derive(Debug)]
#[non_exhaustive]
pub struct Null;

/// The exit for an `Err`.
#[derive(Debug)]
pub struct Failed<E>(E);

impl<T> Attempt for Option<T> {
    type Value = T;
    type Exit = Null;

    #[inline]
    fn branch(self) -> Result<T, Null> {
        self.ok_or(Null)
    }
}

impl<'a, T> Attempt for &'a Option<T> {
    type Value = &'a T;
    type Exit = Null;

    #[inline]
    fn branch(self) -> Result<&'a T, Null> {
        self.as_ref().ok_or(Null)
    }
}

impl<T, E> Attempt for Result<T, E> {
    type Value = T;
    type Exit = Failed<E>;

    #[inline]
    fn branch(self) -> Result<T, Failed<E>> {
        self.map_err(Failed)
    }
}

impl<T> Exit<Option<T>> for Null {
    #[inline]
    fn exit(self) -> Option<T> {
        None
    }
}

impl<R, E: Display> Exit<R> for Failed<E> {
    fn exit(self) -> R {
        fail(self.0)
    }
}

/// The value `V` of an expression, for a field of type `F`.
///
/// Method resolution tries the inherent `into_field`, then [`IntoSome`], and then [`Convert`]. So an expression whose
/// type is open, such as `text.parse().unwrap()`, gets the type of the field, and only one of another type is converted.
#[derive(Debug)]
pub struct Computed<V, F>(Option<V>, PhantomData<F>);

impl<V, F> Computed<V, F> {
    /// Wraps the value.
    #[inline]
    pub fn new(value: V) -> Self {
        Self(Some(value), PhantomData)
    }

    #[inline]
    fn take(&mut self) -> V {
        self.0.take().expect("a value is converted once")
    }
}

impl<F> Computed<F, F> {
    /// The value itself.
    #[inline]
    pub fn into_field(mut self) -> F {
        self.take()
    }
}

/// The conversion of a value to a nullable field of its type.
pub trait IntoSome<V> {
    /// The value in `Some`.
    fn into_field(self) -> Option<V>;
}

impl<V> IntoSome<V> for Computed<V, Option<V>> {
    #[inline]
    fn into_field(self) -> Option<V> {
        self.0
    }
}

/// The conversion of any other value.
pub trait Convert<V, F> {
    /// The converted value.
    fn into_field(self) -> F
    where
        V: IntoField<F>;
}

impl<V, F> Convert<V, F> for &mut Computed<V, F> {
    #[inline]
    fn into_field(self) -> F
    where
        V: IntoField<F>,
    {
        self.take().convert()
    }
}

/// A conversion that loses nothing. If the value does not fit, the record fails.
#[diagnostic::on_unimplemented(message = "expected `{F}`, found `{Self}`", label = "this is `{Self}`")]
pub trait IntoField<F> {
    /// Converts the value.
    fn convert(self) -> F;
}

/// Implements the conversions that clone a borrowed value.
macro_rules! cloned {
    ($($from:ty => $to:ty, $convert:expr;)*) => {$(
        #[diagnostic::do_not_recommend]
        impl<T: Clone> IntoField<$to> for $from {
            #[inline]
            fn convert(self) -> $to {
                let convert: fn(Self) -> $to = $convert;
                convert(self)
            }
        }
    )*};
}

cloned! {
    &T => T, T::clone;
    &T => Option<T>, |value| Some(value.clone());
    Option<&T> => Option<T>, |value| value.cloned();
}

/// Implements a conversion for a value and for an `Option`.
macro_rules! widen {
    ($generics:tt $to:ty: $($from:ty),+ => $convert:expr) => {$(
        widen!(@one $generics $from, $to, $convert);
        widen!(@one $generics $from, Option<$to>, |value| Some(value.convert()));
        widen!(@one $generics Option<$from>, Option<$to>, |value| value.map(IntoField::<$to>::convert));
    )+};
    (@one [$($generics:tt)*] $from:ty, $to:ty, $convert:expr) => {
        #[diagnostic::do_not_recommend]
        impl<$($generics)*> IntoField<$to> for $from {
            #[inline]
            fn convert(self) -> $to {
                let convert: fn(Self) -> $to = $convert;
                convert(self)
            }
        }
    };
}

widen!([] String: &str, Cow<'_, str> => String::from);
widen!([T: Clone] Vec<T>: &[T] => Vec::from);
widen!([] i32: i8, i16, u8, u16 => i32::from);
widen!([] i64: i8, i16, i32, u8, u16, u32 => i64::from);
widen!([] i64: u64, usize => |value| value.try_into().unwrap_or_else(|_| fail(format_args!("{value} overflows a `long`"))));
widen!([] u64: u32 => u64::from);
widen!([] f64: f32, i32 => f64::from);
widen!([const SCALE: u32] Decimal<SCALE>: AnyDecimal, i32, i64 => to_decimal);
widen!([const FROM: u32, const SCALE: u32] Decimal<SCALE>: Decimal<FROM> => to_decimal);

/// Converts a number to a decimal of this scale, or fails the record.
#[inline]
pub fn to_decimal<const SCALE: u32>(value: impl Into<AnyDecimal>) -> Decimal<SCALE> {
    value.into().try_into().unwrap_or_else(|error| fail(error))
}

/// Returns a decimal, or an `Option` of one, unless it has more digits than its field.
#[inline]
pub fn with_precision<const SCALE: u32, F: Copy + Into<Option<Decimal<SCALE>>>>(precision: u32, field: F) -> F {
    if let Some((value, limit)) = field.into().zip(10_u128.checked_pow(precision))
        && value.unscaled().unsigned_abs() >= limit
    {
        fail(format_args!("{value} has more than the {precision} digits of its field"));
    }
    field
}
