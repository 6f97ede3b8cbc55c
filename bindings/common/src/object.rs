//! Things with methods, as a language sees them.

use std::fmt;

use crate::arguments::Arguments;
use crate::process::OfProcess;
use crate::{Error, ErrorKind, Value};

/// What an [`Object`] can do. No method may block, because the caller holds the interpreter.
pub(crate) trait Methods: Send + Sync + 'static {
    fn call(&self, method: &str, arguments: &mut Arguments) -> Result<Value, Error>;
}

/// A member, a service, a registration or the like.
pub struct Object(OfProcess<Box<dyn Methods>>);

impl Object {
    pub(crate) fn new(methods: impl Methods) -> Self {
        Self(OfProcess::new(Box::new(methods)))
    }

    /// Calls a method.
    ///
    /// # Errors
    /// The method fails or panics, or the object belongs to the parent of this process.
    pub fn call(&self, method: &str, arguments: Vec<Value>) -> Result<Value, Error> {
        self.0.with(|methods| methods.call(method, &mut Arguments(arguments.into_iter())))
    }
}

impl fmt::Debug for Object {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Object").finish_non_exhaustive()
    }
}

pub(crate) fn no_method(method: &str) -> Error {
    ErrorKind::Internal.with(format_args!("bug: the object has no method {method:?}"))
}
