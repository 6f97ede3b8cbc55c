//! All that the agent, the bindings and this repository's tests need beyond the public API. Any release may change it.
//!
//! What they need of a running member, they get from [`AgentSeam`].

pub use crate::blocking::timers::Timers;
pub use crate::callers::{ASKED_MAX, CallRow, CallerReport, CallerSurvey, ScopeLookups, ServiceReaders, Watcher};
pub use crate::driver::explanation::{Explanation, MemberFault, MissingStory};
pub use crate::driver::name_counters::{COUNTED_NAMES_MAX, NameCounters, NamedCounts};
pub use crate::driver::stats::MemberStats;
pub use crate::driver::{LAST_ANSWERS_WAIT, LoopProbe, LoopPulse, StallSummary, unix_ms, warning_text};
#[cfg(unix)]
pub use crate::host::descriptors::take_inherited_descriptors;
pub use crate::host::panics::Panics;
pub use crate::identity::error::ApplyRulesError;
pub use crate::identity::files::IdentityFiles;
pub use crate::net::advertise::Advertise;
pub use crate::net::socket::QUIC_FIRST_BYTE;
pub use crate::net::target::{Target, TargetError};
pub use crate::registry::drain::{DRAIN_TIMED_OUT_TAG, PROGRAM_ENDED_TAG};
pub use crate::registry::handle::WeakRegistry;
pub use crate::registry::options::{JoinPolicyKind, MemberOptions};
pub use crate::registry::parent::{ParentMember, worker_variables};
pub use crate::registry::protocol::ProtocolLayer;
pub use crate::registry::seam::{AgentSeam, IdReader};
pub use crate::select::call_end::FailureKind;
pub use crate::select::comparison::SLOW;
pub use crate::select::filter::schema::{FieldKind, FieldValue, Fields, Schema};
pub use crate::select::shard::owners::KeyOwners;
pub use crate::store::journal::{Journal, JournalEntry, replays_whole};
pub use crate::store::recorder::RECORDING_BYTES_MAX;
pub use crate::store::state_file::{StateFile, StateFileContent};
pub use crate::trust::expiry::{CertificateEnd, warn_of_expiry};
pub use crate::trust::keys::{KeyId, Keyring};
pub use crate::trust::seal::{OpenError, Seal};

/// The `tracing` target of a member's start, join and drain, and of the loss and return of services.
pub const LIFECYCLE_LOG: &str = "tidings::lifecycle";

/// The authority of `tidings ca`.
pub mod authority {
    pub use crate::identity::authority::{AuthorityError, cluster_of, init, issue};
}

/// Child processes.
pub mod command {
    pub use crate::host::command::{
        AwaitedChild, CommandOutput, LeftoverProcesses, OUTPUT_AFTER_EXIT_MAX, ProcessGroup, SECRET_VARIABLES,
        awaited_children, prepared, run, spawn_awaited, start,
    };
}

/// The data directory, and for each of its formats whether given bytes can be read.
pub mod data_dir {
    pub use crate::store::aside::{UNSPLIT_SERVICES, aside_folders, released_folders};
    pub use crate::store::data_dir::{DataDir, DataDirError, lock, make_private, reads};
    pub use crate::store::saved_cluster::check as check_cluster;
    pub use crate::store::saved_keyring::reads as reads_keyring;
    pub use crate::store::saved_view::reads as reads_view;
}

/// What all HTTP clients of a service agree on.
pub mod http_rules {
    pub use crate::select::http_rules::{
        CONNECT_WITHIN, REPEATED_BODY_MAX, is_safe_unmarked, is_service_name, outcome_of_answer, warn_of_single_try,
    };
}

/// Files with cluster keys.
pub mod key_file {
    pub use crate::trust::key_file::{KeyFileError, mode_if_exposed, read_key_file, shown_path};
}

/// This machine: its name, its addresses, its variables, and the users of its connections.
pub mod machine {
    pub use crate::host::guests::guest_addresses;
    pub use crate::host::interfaces::ips;
    pub use crate::host::interfaces::is_foreign;
    pub use crate::host::ipv6_only::ipv6_only_listeners;
    pub use crate::host::machine::{DEFAULT_CLUSTER, DEFAULT_GOSSIP, host_name, parse_bool, variable};
    pub use crate::host::socket_owner::{names_owners, owner_of_connection};
}

/// Pages of metrics.
pub mod metrics {
    pub use crate::metrics::{
        AddedSeries, Labels, MetricFamily, MetricKind, MetricsFormat, MetricsPage, SELECTIONS_SHOWN_MAX,
        SERVICES_SHOWN_MAX, write_member,
    };
}

/// The requests of operators between members.
pub mod operator {
    pub use crate::driver::operator::{
        AskingClient, ChangedInstance, InstanceEdit, MemberSettings, NotedChange, OperatorChange, OperatorDesk,
        OwnerError, OwnerRefusal, OwnerRefusalKind, ShownSetting, TokenRule, can_decode,
    };
}

/// The variables of protections.
pub mod protections {
    pub use crate::registry::protections::{check_protections, is_of_kubernetes, variable_names};
}

/// The signals that end or reload a process.
pub mod signals {
    pub use crate::host::signals::{Hangup, Signal, Signals};
}

/// Certificates and private keys.
pub mod tls {
    pub use crate::trust::tls::{ClusterTls, Https, PemError, all_algorithms, certificates, https, private_key};
}
