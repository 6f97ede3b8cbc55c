//! What the packages for Python and Node.js have in common: the library as objects with named methods.
//!
//! A package converts its language's values to [`Value`]s, calls an [`Object`], and converts the result. A method that
//! has to wait returns a [`Task`]. The interpreter's own thread runs each task, so no thread of Rust ever calls the
//! interpreter: it only writes a byte to the socket of [`Wakeups`]. `bindings/README.md` has the whole design.

mod arguments;
mod choice;
mod error;
mod exchange;
mod log;
mod member;
mod messaging;
mod object;
mod pass_through;
mod process;
mod records;
mod registration;
mod server;
mod service;
mod settings;
mod stream;
mod task;
mod value;

pub use self::error::{Error, ErrorKind};
pub use self::object::Object;
pub use self::process::{after_fork, root, root_without_forks};
pub use self::task::{Task, Wakeups};
pub use self::value::Value;
