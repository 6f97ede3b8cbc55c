//! The core of tidings: a state machine for membership, failure detection and gossip.
//!
//! [`node::Node`] takes an input and the time, and returns what is to be sent and reported. It has no clock, socket,
//! task or lock, so equal inputs and an equal seed give equal outputs. The crate `tidings` runs it on a network, and
//! the simulator `tidings-sim` runs it in simulated time.
//!
//! All items of this crate are public only for the other crates of tidings. Any release may change them, so programs
//! should use the crate `tidings`.
//!
//! ```
//! use tidings_core::effect::{Input, Outbox};
//! use tidings_core::membership::NodeId;
//! use tidings_core::node::{Config, Node, Tuning};
//! use tidings_core::time::Time;
//!
//! let config = Config {
//!     cluster: "demo".into(),
//!     name: "web-1".into(),
//!     zone: "".into(),
//!     addr: ([127, 0, 0, 1], 7900).into(),
//!     id: NodeId(1),
//!     epoch: 1,
//!     nonce: 7,
//!     seed: 7,
//!     seeds: vec![([127, 0, 0, 1], 7901).into()],
//!     must_join: false,
//!     remembered: Vec::new(),
//!     tuning: Tuning::default(),
//! };
//! let mut node = Node::new(config, Time::ZERO);
//! let mut outbox = Outbox::default();
//! node.handle(Time::ZERO, Input::Wake, &mut outbox)?;
//! assert_eq!(outbox.datagrams.len(), 1, "it asks its seed to let it join");
//! # Ok::<(), tidings_core::effect::InputError>(())
//! ```

pub mod collect;
pub mod counters;
pub mod declared_counter;
pub mod detector;
pub mod effect;
pub mod grammar;
pub mod histogram;
mod id_map;
pub mod identity;
pub mod journal;
pub mod ledger;
pub mod member_writes;
pub mod membership;
mod message;
pub mod messaging;
pub mod name_counters;
mod name_hash;
pub mod node;
pub mod own;
pub mod rate_limit;
pub mod recording;
pub mod records;
pub mod secrets;
pub mod settings;
pub mod shared_sort;
pub mod sorted_map;
pub mod sources;
pub mod spelling;
pub mod swim;
pub mod text_file;
pub mod time;
pub mod view;
pub mod wire;
