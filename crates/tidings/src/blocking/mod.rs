//! Plain calls, for programs without an async runtime.
//!
//! ```
//! use std::time::Duration;
//! use tidings::{Instance, Outcome, blocking};
//!
//! // A real program starts with `tidings::Builder::from_env()?`.
//! let registry = blocking::Registry::start(tidings::Registry::builder("demo", "shop"))?;
//! let _payments = registry.register(Instance::new("payments", "127.0.0.1:8080")?)?;
//! registry.service("payments").pick()?.finish(Outcome::Succeeded);
//!
//! let mut invalidations = registry.subscribe("cache")?;
//! registry.publish("cache", "user:17")?;
//! assert_eq!(invalidations.next().unwrap()?.data, "user:17");
//! registry.drain(Duration::from_secs(10))?;
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```
//!
//! Each type dereferences to its async counterpart, which has the methods that never wait, such as `lookup` and
//! `members`. For an async method without a plain form here, use [`wait`]. Do not call any of this in an async task:
//! it would hold up the other tasks of that thread.

mod client;
mod iter;
mod registration;
mod registry;
pub(crate) mod timers;
mod waiting;

pub use self::client::ServiceClient;
pub use self::iter::{AsyncSource, Iter, TimedOut};
pub use self::registration::Registration;
pub use self::registry::Registry;
use self::timers::Timers;
pub use self::waiting::{wait, wait_timeout};
