//! Answers the question which heartbeat interval and which timeout a cluster should have.
//!
//! | module | contents |
//! |---|---|
//! | `world` | the user's cluster as a scenario |
//! | `wishes` | the limits for detection time, needless ejections and traffic |
//! | `timing` | the intervals and timeouts that are tried |
//! | `settings` | these together with the pauses that are waited out |
//! | `measure` | the runs with one interval and timeout |
//! | `small_cluster` | the smaller cluster in which most runs are made |
//! | `rare_pauses` | the runs for pauses that are too rare to wait for |
//! | `figures` | what these runs gave, and what that proves |
//! | `calls` | the calls that fail with such figures |
//! | `safety` | the checks of correctness from the library of scenarios |
//! | `search` | the order in which settings are tried, confirmed, and shown |
//! | `progress` | the progress bar of the search |
//! | `advice` | the answer, and `text` the same for a terminal |
//! | `choices` | the table of choices, if the wishes conflict |

mod advice;
mod calls;
mod choices;
mod figures;
mod measure;
mod progress;
mod rare_pauses;
mod safety;
mod search;
mod settings;
mod small_cluster;
mod text;
mod timing;
mod wishes;
mod world;

pub(crate) use advice::AdviceRow;
pub use advice::TuneAdvice;
pub use search::{TuneQuestion, advise};
pub(crate) use timing::ProbeTiming;
pub use wishes::{EjectionRate, TuneRequirements, WishRanking, requirements};
pub(crate) use wishes::{HOURS_PER_MONTH, Wish};
pub use world::{NetworkSource, Pauses, RttMatrix, TuneWorld};
