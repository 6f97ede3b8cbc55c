//! The callers' view: an agent asks all members whom they have called, and with what result. Each member answers by
//! itself. Nothing is sent until an agent asks.

mod readers;
mod report;
mod survey;

pub use self::readers::{ScopeLookups, ServiceReaders, Watcher};
pub(crate) use self::report::answer_questions;
pub use self::report::{CallRow, CallerReport};
pub use self::survey::{ASKED_MAX, CallerSurvey};
