//! Answers the question which heartbeat interval and which timeout a cluster should have.
//!
//! | module | contents |
//! |---|---|
//! | `world` | the user's cluster as a scenario |
//! | `wishes` | the limits for detection time, needless ejections and traffic |
//! | `timing` | the intervals and timeouts that are tried |
//! | `settings` | these together with the pauses that are waited out |
//! | `margins` | longer pauses, with which false reports can be proven to be rare |
//! | `measure` | the runs with one interval and timeout |
//! | `small_cluster` | the smaller cluster in which most runs are made |
//! | `workload` | the traffic of the instances, which is measured once |
//! | `forced_pauses`, `forced_losses` | the runs for causes of ejections that are too rare to wait for |
//! | `stopping` | how many of these runs an answer gets |
//! | `figures` | what these runs gave, and what that proves |
//! | `calls` | the calls that fail with such figures |
//! | `safety` | the checks of correctness from the library of scenarios |
//! | `search` | the order in which settings are tried, confirmed, and shown |
//! | `progress` | the progress bar of the search |
//! | `advice` | the answer, and `text` the same for a terminal |
//! | `price` | what the answer costs and assumes |
//! | `choices` | the table of choices, if the wishes conflict |

mod advice;
mod calls;
mod choices;
mod figures;
mod forced_losses;
mod forced_pauses;
mod margins;
mod measure;
mod price;
mod progress;
mod safety;
mod search;
mod settings;
mod small_cluster;
mod stopping;
mod text;
mod timing;
mod wishes;
mod workload;
mod world;

pub(crate) use advice::AdviceRow;
pub use advice::TuneAdvice;
pub use search::{TuneQuestion, advise};
pub(crate) use settings::TunedSetting;
pub use wishes::{EjectionRate, TuneRequirements, WishRanking, requirements};
pub(crate) use wishes::{Wish, per_period};
pub use world::{NetworkSource, Pauses, RttMatrix, TuneWorld};
