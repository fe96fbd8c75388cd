//! The macros with which generated code implements Serde's traits for Protobuf types.
//!
//! The generic parameters start with `__`, so that they cannot shadow the name of a Protobuf enum.

/// Implements `Serialize` and `Deserialize` for a message.
///
/// Each field lists its JSON name, optionally a second name that is also accepted, and its mapping unless that is
/// [`Plain`](crate::text::message::Plain). The `required` fields, which are always written, and each `oneof` follow.
#[macro_export]
macro_rules! serde_as_message {
    (
        $message:ident { $($name:literal $(| $also:literal)? $field:ident $(as $form:ty)?,)* }
        $(required { $($required_name:literal $(| $required_also:literal)? $required:ident $(as $required_form:ty)?,)* })?
        $(oneof $one_of:ident)*
    ) => {
        impl $crate::text::message::Message for $message {
            fn write<__Members: $crate::serde::ser::SerializeMap>(
                &self,
                members: &mut __Members,
            ) -> ::std::result::Result<(), __Members::Error> {
                $($($crate::text::message::write::<$crate::serde_form!($($required_form)?), _, _>(
                    $required_name, &self.$required, members,
                )?;)*)?
                $($crate::text::message::write_set::<$crate::serde_form!($($form)?), _, _>(
                    $name, &self.$field, members,
                )?;)*
                $(if let ::std::option::Option::Some(value) = &self.$one_of {
                    $crate::text::message::OneOf::write(value, members)?;
                })*
                ::std::result::Result::Ok(())
            }

            fn read<'de, __Members: $crate::serde::de::MapAccess<'de>>(
                &mut self,
                name: &str,
                members: &mut __Members,
            ) -> ::std::result::Result<bool, __Members::Error> {
                let is_known = match name {
                    $($name $(| $also)? => {
                        self.$field = $crate::text::message::read::<$crate::serde_form!($($form)?), _, _>(members)?
                            .unwrap_or_default();
                        true
                    })*
                    $($($required_name $(| $required_also)? => {
                        self.$required =
                            $crate::text::message::read::<$crate::serde_form!($($required_form)?), _, _>(members)?
                                .unwrap_or_default();
                        true
                    })*)?
                    _ => false $(|| $crate::text::message::OneOf::read(&mut self.$one_of, name, members)?)*,
                };
                ::std::result::Result::Ok(is_known)
            }
        }

        $crate::serde_as_object!($message, |value, members| $crate::text::message::Message::write(value, members), message);
    };
}

/// Implements `Serialize` and `Deserialize` for a `oneof`, as an object with one field. Fields are listed as for a
/// message.
#[macro_export]
macro_rules! serde_as_one_of {
    ($one_of:path { $($name:literal $(| $also:literal)? $variant:ident $(as $form:ty)?,)* }) => {
        impl $crate::text::message::OneOf for $one_of {
            fn write<__Members: $crate::serde::ser::SerializeMap>(
                &self,
                members: &mut __Members,
            ) -> ::std::result::Result<(), __Members::Error> {
                match self {
                    $(Self::$variant(value) => {
                        $crate::text::message::write::<$crate::serde_form!($($form)?), _, _>($name, value, members)
                    })*
                }
            }

            fn read<'de, __Members: $crate::serde::de::MapAccess<'de>>(
                this: &mut ::std::option::Option<Self>,
                name: &str,
                members: &mut __Members,
            ) -> ::std::result::Result<bool, __Members::Error> {
                match name {
                    $($name $(| $also)? => {
                        let value = $crate::text::message::read::<$crate::serde_form!($($form)?), _, _>(members)?;
                        if let ::std::option::Option::Some(value) = value {
                            *this = ::std::option::Option::Some(Self::$variant(value));
                        }
                    })*
                    _ => return ::std::result::Result::Ok(false),
                }
                ::std::result::Result::Ok(true)
            }
        }

        $crate::serde_as_object!($one_of, |value, members| $crate::text::message::OneOf::write(value, members), one_of);
    };
}

/// Implements `Serialize` and `Deserialize` for a `prost` enum, with the value names of the schema.
#[macro_export]
macro_rules! serde_as_enumeration {
    ($enumeration:ident) => {
        impl $crate::text::message::Enumeration for $enumeration {
            fn name(self) -> &'static str {
                self.as_str_name()
            }

            fn of(name: &str) -> ::std::option::Option<Self> {
                Self::from_str_name(name)
            }
        }

        impl $crate::serde::Serialize for $enumeration {
            fn serialize<__S: $crate::serde::Serializer>(
                &self,
                serializer: __S,
            ) -> ::std::result::Result<__S::Ok, __S::Error> {
                serializer.serialize_str(self.as_str_name())
            }
        }

        impl<'de> $crate::serde::Deserialize<'de> for $enumeration {
            fn deserialize<__D: $crate::serde::Deserializer<'de>>(
                deserializer: __D,
            ) -> ::std::result::Result<Self, __D::Error> {
                $crate::text::message::enumeration(deserializer)
            }
        }
    };
}

/// Implements `Serialize` and `Deserialize` with the functions of [`message`](crate::text::message).
#[doc(hidden)]
#[macro_export]
macro_rules! serde_as_object {
    ($name:path, |$value:ident, $members:ident| $write:expr, $read:ident) => {
        impl $crate::serde::Serialize for $name {
            fn serialize<__S: $crate::serde::Serializer>(
                &self,
                serializer: __S,
            ) -> ::std::result::Result<__S::Ok, __S::Error> {
                let $value = self;
                $crate::text::message::serialize(serializer, |$members| $write)
            }
        }

        impl<'de> $crate::serde::Deserialize<'de> for $name {
            fn deserialize<__D: $crate::serde::Deserializer<'de>>(
                deserializer: __D,
            ) -> ::std::result::Result<Self, __D::Error> {
                $crate::text::message::$read(deserializer)
            }
        }
    };
}

/// Expands to the mapping of a field, which is `Plain` by default.
#[doc(hidden)]
#[macro_export]
macro_rules! serde_form {
    () => {
        $crate::text::message::Plain
    };
    ($form:ty) => {
        $form
    };
}
