//! The Rust paths of release 0.1.0. Each module here holds the old names of one module, which imports them with a
//! glob. `tests/releases/948440e/rust/left-out.txt` lists what has no successor.

#![doc(hidden)]

/// The modules that were part of `tidings` before the state machine became a crate of its own.
pub(crate) mod root {
    pub mod contact {
        pub use tidings_core::membership::join::{CONTACTS_MAX, REMEMBERED_MAX};
    }

    pub mod counters {
        pub use tidings_core::counters::Counters;
    }

    pub mod detector {
        use tidings_core::detector::{INDIRECT_PROBES_MAX, SUSPICIONS_MAX, SUSPICIONS_WHILE_CUT_OFF_MAX};

        use crate::registry::DetectorSettings;

        pub use tidings_core::detector::{AWAITED_MAX, Rtt};

        tidings_core::renamed_types! { Watch = DetectorSettings; }
        tidings_core::renamed_constants! {
            CASES_MAX: usize = SUSPICIONS_MAX;
            CASES_WHILE_LOST_MAX: usize = SUSPICIONS_WHILE_CUT_OFF_MAX;
            HELPS_MAX: usize = INDIRECT_PROBES_MAX;
        }
    }

    pub mod effect {
        use tidings_core::effect::{PARTITION_NAMES_MAX, PARTITION_ZONES_MAX, Partition, StreamReply, StreamRequest};

        pub use super::super::registry::{Heard, Unconfirmed, WhyUnconfirmed};
        pub use tidings_core::effect::{
            Datagram, Event, Fatal, ForgetRefusal as NotForgotten, GoneReason, Input, InputError, KeyProblem, Outbox,
            StreamFailure, Warning,
        };

        tidings_core::renamed_types! {
            Reply = StreamReply;
            Request = StreamRequest;
            Split = Partition;
        }
        tidings_core::renamed_constants! {
            SPLIT_NAMES_MAX: usize = PARTITION_NAMES_MAX;
            SPLIT_ZONES_MAX: usize = PARTITION_ZONES_MAX;
        }
    }

    pub mod guard {
        use tidings_core::view::self_preservation::DROP_INSTANCES_MIN;

        pub use tidings_core::view::self_preservation::{DROP_OVER_PERCENT, DROP_PERCENT, DROP_WINDOW};

        tidings_core::renamed_constants! { DROP_LEAST: usize = DROP_INSTANCES_MIN; }
    }

    pub mod histogram {
        pub use tidings_core::histogram::{BOUNDS_US, Histogram};
    }

    pub mod knobs {
        pub use tidings_core::settings::{
            SETTINGS as KNOBS, Setting as Knob, SettingError as KnobError, SettingValue as Value, check, parse,
            setting as knob,
        };
    }

    pub mod node {
        use tidings_core::node::{LEAVE_MESSAGES_MAX, ORPHAN_BYTES_MAX, ORPHANS_MAX};

        pub use tidings_core::node::{
            ASK_AGAIN_AFTER, Agreement, CANARIES_MAX, CHANGES_AT_ONCE, CHANGES_PER_SECOND, Config, DOWN_KEPT,
            EPOCHS_TAKEN_MAX, FORGETS_MAX, HELLOS_PER_SECOND, NOTICE_REPEAT_MAX, NOTICES_AT_ONCE, Node,
            OWN_CHANGES_AT_ONCE, OWN_CHANGES_PER_SECOND, PARTITION_HOLD, QueueLengths, REFUSALS_PER_SECOND,
            Reachability, SURVEYED_AT_ONCE, Tuning, ViewDigest,
        };

        tidings_core::renamed_constants! {
            GOODBYES_MAX: usize = LEAVE_MESSAGES_MAX;
            LIMBO_BYTES_MAX: usize = ORPHAN_BYTES_MAX;
            LIMBO_MAX: usize = ORPHANS_MAX;
        }

        pub mod exchange {
            pub use tidings_core::node::exchange::CONVERSATIONS_MAX;
        }
    }

    pub mod pace {
        use tidings_core::rate_limit::WARNINGS_REMEMBERED_MAX;

        pub use tidings_core::rate_limit::WARN_AGAIN_AFTER;

        tidings_core::renamed_constants! { WARNED_MAX: usize = WARNINGS_REMEMBERED_MAX; }
    }

    pub mod peer {
        pub use tidings_core::membership::{
            EPOCH_MAX, Epoch, Generation, LastHeard as Evidence, Member, MemberState, NodeId, Peer,
        };
    }

    pub mod pool {
        pub use tidings_core::records::interner::Interner as Pool;
    }

    pub mod profile {
        pub use tidings_core::settings::profile::Profile;
    }

    pub mod promise {
        pub use tidings_core::settings::estimate::{Conditions, Estimate as Promise};
    }

    pub mod record {
        pub use tidings_core::records::{
            Endpoint, Host, Instance, InstanceError, InstanceStatus as Status, Key, MemberRecord, Owner,
            RecordContent as Content, Version, check_name,
        };

        pub mod limits {
            pub use tidings_core::records::limits::{
                HOST_BYTES_MAX, ID_BYTES_MAX, META_KEY_BYTES_MAX, META_MAX, NAME_BYTES_MAX, PORTS_MAX,
                REASON_BYTES_MAX, RECORD_BYTES_MAX, TAG_BYTES_MAX, TAGS_MAX, WEIGHT_MAX,
            };
        }
    }

    pub mod recording {
        pub use tidings_core::recording::{
            BUILD, EndReason, RecordingError, Replay, ReplayStep as Next, ReplayedInput as Retold, after, before,
            begin, end,
        };
    }

    pub mod roster {
        use std::time::Duration;

        use tidings_core::membership::roster::{MEMBER_TOMBSTONE_KEPT, MEMBER_TOMBSTONES_MAX};

        pub use tidings_core::membership::roster::{MEMBERS_MAX, fingerprint_of};

        tidings_core::renamed_constants! {
            GRAVE_KEPT: Duration = MEMBER_TOMBSTONE_KEPT;
            GRAVES_MAX: usize = MEMBER_TOMBSTONES_MAX;
        }
    }

    pub mod rumors {
        pub use tidings_core::records::rumors::RUMORS_MAX;
    }

    pub mod story {
        pub use tidings_core::membership::history::{
            HISTORY_MAX as STORY_MAX, HistoryEvent as Line, Observation as Seen,
        };
    }

    pub mod table {
        pub use tidings_core::records::table::{RECORDS_MAX, RECORDS_PER_OWNER_MAX, TOMBSTONE_KEPT};
    }

    pub mod time {
        pub use tidings_core::time::Time;
    }

    pub mod verdict {
        pub use tidings_core::membership::status_update::{
            Finding, INCARNATION_MAX as TURN_MAX, MemberStatus as Standing, StatusUpdate as Verdict,
        };
    }

    pub mod view {
        pub use super::super::registry::{Kept, Offered, Out, Reader};
        pub use tidings_core::view::{Diff, LookupError, Service, Sizes, Status, StopReason, View};
    }

    pub mod wire {
        pub use tidings_core::wire::{
            DATAGRAM_BYTES_MAX, DatagramKind as Kind, FRAME_BYTES_MAX, HEADER_BYTES, Header, Record,
            RecordBody as Body, SEAL_BYTES, WIRE_NEWEST, WIRE_OLDEST, WireError, cluster_tag, decode_content,
            encode_instance, encode_member,
        };
    }
}

pub(crate) mod net {
    pub use crate::driver::{self, gate, name_counters, operator, stats};
    pub use crate::host::{command, machine, panics, signals};
    pub use crate::store::{data_dir, journal, recorder, saved_keyring, saved_view, state_file};
    pub use crate::trust::{key_file, keys, rotate, seal, tls};

    pub mod kept {
        pub use crate::store::data_dir::{
            DataDir, DataDirError as KeptError, MEMBER_BYTES_MAX as STATE_BYTES_MAX, PEERS_MAX, SavedStart as Start,
        };
    }

    pub mod kept_ring {}

    pub mod kept_view {
        pub use crate::store::saved_view::{SAVED_AGE_MAX, SAVED_INSTANCES_MAX, SavedView, VIEW_BYTES_MAX};
    }

    pub mod quic {
        pub use crate::net::streams::{
            InboundRequest as Inbound, StreamLimits, StreamStats, Streams, StreamsStartError as StartError,
        };
    }
}

pub(crate) mod net_driver {
    pub use crate::registry::DriverStartError as DriveError;
}

pub(crate) mod net_stats {
    pub use super::registry::Health;
    pub use crate::registry::Explanation;
}

pub(crate) mod registry {
    use crate::registry::{
        CALL_IN_FLIGHT_MAX, COUNTED_NAMES_MAX, DeliveryResult, EventStream, HealthStats, MissingServices,
        ServiceInstance, ServiceWatch, UnconfirmedMember, ViewReader,
    };

    pub use crate::registry::{KeepReason as Kept, UnconfirmedReason as WhyUnconfirmed, UnhealthyReason as Out};

    tidings_core::renamed_types! {
        Events = EventStream;
        Health = HealthStats;
        Heard = DeliveryResult;
        Missing = MissingServices;
        Offered = ServiceInstance;
        Reader = ViewReader;
        Unconfirmed = UnconfirmedMember;
        Watch = ServiceWatch;
    }
    tidings_core::renamed_constants! {
        ON_THE_WAY: std::time::Duration = CALL_IN_FLIGHT_MAX;
        TALLIED_MAX: usize = COUNTED_NAMES_MAX;
    }
}

pub(crate) mod select {
    use crate::select::{ExcludedInstances, InstanceRef};

    pub use super::select_balance::Ask;
    pub use crate::select::{ExclusionReason as Why, InstancePicker as Picks, Mismatch as Miss};

    tidings_core::renamed_types! {
        Census = ExcludedInstances;
        Place = InstanceRef;
    }
}

pub(crate) mod select_balance {
    use crate::select::balance::{BalancerContext, BalancerName};

    tidings_core::renamed_types! {
        Ask<'a> = BalancerContext<'a>;
        Named = BalancerName;
    }
}

pub(crate) mod select_chain {
    use crate::select::chain::SourceSwitch;

    tidings_core::renamed_types! { Switch = SourceSwitch; }
}

pub(crate) mod select_discovery {
    use crate::select::discovery::InMemoryRegistration;

    pub use crate::compat::methods::Registry;

    tidings_core::renamed_types! { Offer = InMemoryRegistration; }
}

pub(crate) mod select_failover {
    pub use crate::select::failover::RetryDecision as Next;
}

pub(crate) mod select_filter {
    pub use crate::select::filter::{FieldKind as Kind, FieldValue as Field};
}

#[cfg(feature = "tonic")]
pub(crate) mod select_grpc {
    pub use crate::select::http::CONNECT_WITHIN;
}

#[cfg(feature = "tower")]
pub(crate) mod select_layers {
    use crate::select::layers::DrainService;

    pub use crate::compat::balance::{Balance, Policy};

    tidings_core::renamed_types! { Drain<S, F> = DrainService<S, F>; }
}

pub(crate) mod select_names {
    use crate::select::names::ResolvedService;

    tidings_core::renamed_types! { Names = ResolvedService; }
}

pub(crate) mod select_run {
    pub use crate::compat::caller::Caller;
    pub use crate::select::run::NoRetryReason as Why;
}

pub(crate) mod select_shard {
    use crate::select::shard::{KeyChanges, KeyWatch, OwnedKeys};

    tidings_core::renamed_types! {
        Keeper<K> = OwnedKeys<K>;
        Moved<K> = KeyChanges<K>;
        Moves<K> = KeyWatch<K>;
    }
}
