//! What the generated checks in `COMMIT/rust/` are made of. They are compiled, and never run.

use std::marker::PhantomData;

/// A value of any type.
pub(crate) fn any<T>() -> T {
    unreachable!("the checks are never run")
}

/// Another value of a type that has no name.
pub(crate) fn like<T>(_: &T) -> T {
    any()
}

/// The type of a value: `of(&value).is::<u8>()` compiles only for a `u8`. Unlike `let`, it allows no coercion.
pub(crate) fn of<T: ?Sized>(_: &T) -> Type<T> {
    Type(PhantomData)
}

/// Compiles only for a value that may move to another thread.
pub(crate) fn send<T: Send>(value: T) -> T {
    value
}

pub(crate) struct Type<T: ?Sized>(PhantomData<T>);

impl<T: ?Sized> Type<T> {
    pub(crate) fn is<Expected: ?Sized>(self)
    where
        T: Same<Expected>,
    {
    }
}

pub(crate) trait Same<T: ?Sized> {}

impl<T: ?Sized> Same<T> for T {}
