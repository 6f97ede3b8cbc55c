//! The table of the operations of `/v2`. The router, the check of query parameters and the OpenAPI document read it.

use std::sync::LazyLock;

use axum::http::Method;

use super::operation::Operation;
use super::parameters::*;
use super::types::*;
use super::{
    address_mismatches, connected, events, explain, forget, history, identity, key_owner, livez, maintenance, measure,
    messaging, openapi, patch, read, readyz, sources, tags, withheld, write,
};

/// The operations with one tag of the OpenAPI document.
pub(super) struct OperationGroup {
    pub(super) tag: &'static str,
    pub(super) description: &'static str,
    pub(super) operations: Vec<Operation>,
}

pub(super) static GROUPS: LazyLock<[OperationGroup; 5]> = LazyLock::new(|| {
    let writes = instance_writes().into_iter().chain(member_writes()).collect();
    [
        OperationGroup { tag: "health", description: "For service managers and monitoring.", operations: health() },
        OperationGroup { tag: "agent", description: "The agent itself.", operations: of_agent() },
        OperationGroup { tag: "read", description: "The view.", operations: reads() },
        OperationGroup { tag: "write", description: "Operations that change something.", operations: writes },
        OperationGroup {
            tag: "messaging",
            description: "Values, messages and queries.",
            operations: messaging::operations(),
        },
    ]
});

pub(super) fn all() -> impl Iterator<Item = &'static Operation> {
    GROUPS.iter().flat_map(|group| &group.operations)
}

fn health() -> Vec<Operation> {
    vec![
        Operation::new(Method::GET, "/livez", livez)
            .about("livez", "Whether the agent runs.")
            .without_token()
            .answers_raw(200, &["text/plain"], "The agent runs.")
            .answers_raw(503, &["text/plain"], "The agent's member has stopped or is stalled."),
        Operation::new(Method::GET, "/readyz", readyz)
            .about("readyz", "Whether the agent has joined, and is not isolated, draining or stalled.")
            .without_token()
            .answers_raw(200, &["text/plain"], "The agent is ready.")
            .answers_raw(503, &["text/plain"], "The agent is not ready; the text says why."),
        Operation::served_elsewhere(Method::GET, "/metrics")
            .about("metrics", "All metrics for Prometheus, as text or, if the client asks for it, as OpenMetrics.")
            .answers_raw(
                200,
                &["text/plain", "application/openmetrics-text"],
                "Text, version 0.0.4, or OpenMetrics 1.0.",
            ),
    ]
}

fn of_agent() -> Vec<Operation> {
    vec![
        Operation::new(Method::GET, "/v2/openapi.json", openapi::document)
            .about("openapi", "This document.")
            .answers_raw(200, &["application/json"], "This document."),
        Operation::new(Method::GET, "/v2/agent", read::agent)
            .about("agent", "The agent and its member.")
            .answers::<AgentJson>(),
        Operation::new(Method::GET, "/v2/identity", identity::show)
            .about("identity", "The identities of the agent and the other members, the policy, and the revocations.")
            .details("The status is 409 if the agent has no identity.")
            .answers::<IdentityJson>()
            .fails(&[409]),
        Operation::new(Method::GET, "/v2/identity/rules", identity::rules_spread)
            .about("rules_spread", "Which members have the policy and the revocations of this agent.")
            .details(
                "Asks the members that may lack them, for up to half a second. The status is 409 without an identity.",
            )
            .answers::<RulesSpreadJson>()
            .fails(&[409]),
        Operation::new(Method::GET, "/v2/address-mismatches", address_mismatches::list)
            .about("addressMismatches", "The configured instances whose callers may not reach their program.")
            .answers::<AddressMismatchesJson>(),
        Operation::new(Method::GET, "/v2/maintenance", maintenance::scope)
            .about("maintenance_scope", "What the maintenance of a machine covers.")
            .answers::<MaintenanceScopeJson>(),
        Operation::new(Method::GET, "/v2/config", read::config)
            .about("config", "The effective configuration, without secrets.")
            .with(&[ASKED_MEMBER])
            .answers::<ConfigJson>()
            .fails(&[404, 409, 500]),
        Operation::new(Method::GET, "/v2/stats", read::stats)
            .about("stats", "All counters since the start, and current numbers.")
            .with(&[ASKED_MEMBER])
            .answers::<StatsJson>()
            .fails(&[404, 409, 500]),
        Operation::new(Method::GET, "/v2/tags", tags::show)
            .about("tags", "The tags of this agent's member.")
            .answers::<TagsJson>(),
    ]
}

fn reads() -> Vec<Operation> {
    vec![
        Operation::new(Method::GET, "/v2/members", read::members)
            .about("members", "All members.")
            .with(&[STATE, MEMBER_TAG, INDEX, WAIT])
            .answers::<MembersJson>(),
        Operation::new(Method::GET, "/v2/members/{member}", read::member)
            .about("member", "One member.")
            .with(&[MEMBER])
            .answers::<OneMemberJson>()
            .fails(&[404]),
        Operation::new(Method::GET, "/v2/members/{member}/explain", explain::member)
            .about("explain", "Why a member is in its state, with its recent history.")
            .with(&[MEMBER])
            .answers::<ExplanationJson>()
            .fails(&[404]),
        Operation::new(Method::GET, "/v2/members/{member}/instances/{instance}/explain", explain::instance)
            .about("explainInstance", "Why an instance gets no calls, with the output of its failed checks.")
            .with(&[MEMBER, INSTANCE])
            .answers::<InstanceExplanationJson>()
            .fails(&[404]),
        Operation::new(Method::GET, "/v2/history", history::history)
            .about("history", "The events that the agent has kept since its start.")
            .with(&[AFTER, HISTORY_OF])
            .answers::<HistoryJson>(),
        Operation::new(Method::GET, "/v2/callers", super::callers::callers)
            .about("callers", "The recent callers of a service, and the results of their calls.")
            .details(
                "The agent asks all members, which takes up to 3 s if some are silent, and a second more for each \
                 1,000 members. Status 403 if the policy does not give it the topic `tidings/callers`.",
            )
            .with(&[CALLERS_OF, CALLERS_SAMPLE])
            .answers::<CallersJson>()
            .fails(&[403]),
        Operation::new(Method::GET, "/v2/rtt", read::rtt)
            .about("rtt", "The round-trip times from this member to the others, where it has probed them.")
            .answers::<RttsJson>(),
        Operation::new(Method::GET, "/v2/services", read::services)
            .about("services", "All services with known instances.")
            .details("A service has one entry for each namespace and group of its instances.")
            .with(&[NAMESPACE, GROUP, DC, INDEX, WAIT])
            .answers::<ServicesJson>()
            .fails(&[500]),
        Operation::new(Method::GET, "/v2/services/{service}", read::service)
            .about("service", "One service and its instances.")
            .details(
                "Status 404 if the service has no known instance in the requested namespace and group, or 500 if the \
                 agent has reached no other member and cannot tell.",
            )
            .with(&[SERVICE, NAMESPACE, GROUP, DC, FAILOVER, HEALTHY, INSTANCE_TAG, FILTER, INDEX, WAIT])
            .answers::<ServiceJson>()
            .fails(&[404, 431, 500]),
        Operation::new(Method::GET, "/v2/services/{service}/changes", super::service_changes::changes)
            .about("service_changes", "The instances of a service, and then each change, as server-sent events.")
            .details(
                "The event `listed` has an `instance` that is new or has changed, and `removed` one that is gone. \
                 `complete` follows the instances that were there at first, once the agent can tell. The service need \
                 not exist. A slow client misses states in between, but never the last one.",
            )
            .with(&[SERVICE, NAMESPACE, GROUP, DC, FAILOVER, HEALTHY, INSTANCE_TAG, FILTER])
            .answers_raw(200, &["text/event-stream"], "A stream. A comment every 15 s keeps the connection open.")
            .fails(&[431, 500]),
        Operation::new(Method::GET, "/v2/services/{service}/owner", key_owner::owner)
            .about("owner", "The instance that owns a key, and its other replicas.")
            .details(
                "Members in every language compute the same owner from the same healthy instances, by the rules that \
                 the workers publish. Status 404 if the service has none, and with the code `no_owner` while the key \
                 waits for a silent worker or the workers have no majority. Status 500 if the agent has reached no \
                 other member and cannot tell.",
            )
            .with(&[SERVICE, OWNED_KEY, NAMESPACE, GROUP])
            .answers::<KeyOwnerJson>()
            .fails(&[404, 500]),
        Operation::new(Method::GET, "/v2/instances", read::instances)
            .about("instances", "All instances of all services.")
            .with(&[NAMESPACE, GROUP, DC, OF_MEMBER, HEALTHY, FILTER, INDEX, WAIT])
            .answers::<InstancesJson>()
            .fails(&[431, 500]),
        Operation::new(Method::GET, "/v2/sources", sources::sources)
            .about("sources", "The regions and registries that the cluster imports, and what this agent exports.")
            .answers::<SourcesJson>(),
        Operation::new(Method::GET, "/v2/view", read::view)
            .about("view", "The whole view, with a fingerprint for comparing two agents.")
            .answers::<ViewJson>(),
        Operation::new(Method::GET, "/v2/agreement", read::agreement)
            .about("agreement", "How many members have the same view as this one.")
            .details("Asks members whose view is not known to be the same, for up to a quarter of a second.")
            .answers::<AgreementJson>(),
        Operation::new(Method::GET, "/v2/events", events::events)
            .about("events", "All events from now on, as server-sent events.")
            .details(
                "A client that reads too slowly gets the event `lagged` with the number of `lost` events, and should \
                 read the view again. A client that reads less than 64 KiB in 30 s while events wait for it is \
                 disconnected. If a client connects again with the last `id` as `Last-Event-ID`, the stream begins \
                 with `lagged`, which then has the `reason` `reconnected` and no number. Every stream first gives an \
                 `id`. With `Accept: text/event-stream`, that comes in the event `position`, which clients ignore.",
            )
            .with(&[EVENTS_OF, EVENT])
            .answers_raw(
                200,
                &["text/event-stream"],
                "An endless stream. A comment every 15 s keeps the connection open.",
            ),
        Operation::new(Method::GET, "/v2/registrations", read::local_instances)
            .about("registrations", "The instances registered at this agent, with their checks.")
            .answers::<RegistrationsJson>(),
        Operation::new(Method::GET, "/v2/registrations/{instance}", read::local_instance_by_id)
            .about("registration", "One instance registered at this agent.")
            .with(&[INSTANCE])
            .answers::<OneRegistrationJson>()
            .fails(&[404]),
        Operation::new(Method::GET, "/v2/withheld", withheld::list)
            .about("withheld", "The entries without a lease that this agent keeps, but does not publish.")
            .details(
                "They were probably removed while the agent was out of touch, or their holder was revoked. An entry \
                 leaves the list when its id is registered again.",
            )
            .answers::<WithheldJson>(),
        Operation::new(Method::GET, "/v2/checks", read::checks)
            .about("checks", "The health checks of this agent.")
            .answers::<ChecksJson>(),
    ]
}

const WITHHELD_CHANGE: &str = "If an id is not withheld, the status is 404 and nothing is changed. Otherwise it is \
    200, also if some entries fail: see `failed`. A token for single services is refused.";

fn instance_writes() -> Vec<Operation> {
    vec![
        Operation::new(Method::POST, "/v2/registrations", write::register_instance)
            .about("register", "Register an instance, or replace the one with the same id.")
            .details(
                "An array registers all of its entries or none, and is answered with `registrations`. An error names \
                 the entry, counted from 0.",
            )
            .takes::<RegistrationRequestJson>()
            .takes::<RegistrationArrayJson>()
            .answers::<OneRegistrationJson>()
            .answers::<RegistrationsJson>()
            .fails(&[409, 500]),
        Operation::new(Method::PUT, "/v2/registrations/{instance}", write::register_instance_with_id)
            .about("register_with_id", "Register an instance with this id, or replace it.")
            .details("The body must have the same `id`, or none.")
            .with(&[INSTANCE])
            .takes::<RegistrationRequestJson>()
            .answers::<OneRegistrationJson>()
            .fails(&[409, 500]),
        Operation::new(Method::POST, "/v2/connected-registrations", connected::register)
            .about("register_connected", "Register an instance that ends with this connection.")
            .details(
                "The first server-sent event is `registered`, with the `registration`. The event `ended` says that \
                 the instance was withdrawn or registered again. If the stream breaks without it, send the request \
                 again.",
            )
            .with(&[HEARTBEAT])
            .takes::<RegistrationRequestJson>()
            .answers_raw(200, &["text/event-stream"], "A stream. A comment every 15 s keeps the connection open.")
            .fails(&[409, 500]),
        Operation::new(Method::PATCH, "/v2/registrations/{instance}", patch::at_any_member)
            .about("patch", "Change single fields of an instance. Its checks and its maintenance stay.")
            .with(&[INSTANCE, OWNER])
            .takes::<RegistrationPatchJson>()
            .answers::<OneRegistrationJson>()
            .answers::<ChangedInstanceJson>()
            .fails(&[404, 409, 500]),
        Operation::new(Method::DELETE, "/v2/registrations/{instance}", write::withdraw)
            .about("withdraw", "Withdraw an instance.")
            .with(&[INSTANCE, OWNER])
            .answers::<DoneJson>()
            .answers::<ChangedInstanceJson>()
            .fails(&[404, 409, 500]),
        Operation::new(Method::PUT, "/v2/registrations/{instance}/weight", write::weight)
            .about("weight", "Set the weight of an instance.")
            .with(&[INSTANCE, OWNER])
            .takes::<WeightJson>()
            .answers::<OneRegistrationJson>()
            .answers::<ChangedInstanceJson>()
            .fails(&[404, 409, 500]),
        Operation::new(Method::PUT, "/v2/registrations/{instance}/maintenance", write::maintain)
            .about("maintain", "Put an instance into maintenance.")
            .with(&[INSTANCE, OWNER])
            .may_take::<MaintenanceRequestJson>()
            .answers::<OneRegistrationJson>()
            .answers::<ChangedInstanceJson>()
            .fails(&[404, 409, 500]),
        Operation::new(Method::DELETE, "/v2/registrations/{instance}/maintenance", write::end_maintenance)
            .about("end_maintenance", "End the maintenance of an instance.")
            .with(&[INSTANCE, OWNER])
            .answers::<OneRegistrationJson>()
            .answers::<ChangedInstanceJson>()
            .fails(&[404, 409, 500]),
        Operation::new(Method::POST, "/v2/registrations/{instance}/drain", write::drain_instance)
            .about(
                "drain_instance",
                "Drain an instance: publish that it takes no new work, wait until all members know, then withdraw it.",
            )
            .details("When the timeout is over, the instance is withdrawn even if some members do not know.")
            .with(&[INSTANCE, OWNER])
            .may_take::<DrainRequestJson>()
            .answers::<DoneJson>()
            .answers::<ChangedInstanceJson>()
            .fails(&[404, 409, 500]),
        Operation::new(Method::POST, "/v2/withheld/register", withheld::register)
            .about("register_withheld", "Register withheld entries again, with their checks.")
            .details(WITHHELD_CHANGE)
            .takes::<WithheldChoiceJson>()
            .answers::<WithheldOutcomeJson>()
            .fails(&[404]),
        Operation::new(Method::POST, "/v2/withheld/discard", withheld::discard)
            .about("discard_withheld", "Delete withheld entries for good.")
            .details(WITHHELD_CHANGE)
            .takes::<WithheldChoiceJson>()
            .answers::<WithheldOutcomeJson>()
            .fails(&[404]),
        Operation::new(Method::POST, "/v2/withheld/release", withheld::release)
            .about("release_aside", "Use the state that was set aside last in this cluster.")
            .details(
                "The agent publishes its shared instances and rules, and contacts its members. If those still run \
                 with the same key, the clusters merge.",
            )
            .answers::<DoneJson>()
            .fails(&[500]),
        Operation::new(Method::PUT, "/v2/checks/{check}", write::report_check)
            .about("report_check", "Report the result of a `ttl` check.")
            .with(&[CHECK])
            .takes::<CheckReportJson>()
            .answers::<DoneJson>()
            .fails(&[404, 409, 500]),
        Operation::new(Method::PUT, "/v2/maintenance", write::maintain_all)
            .about("maintain_all", "Put this agent's instances, and those of its machine's programs, into maintenance.")
            .with(&[AGENT_ONLY])
            .may_take::<MaintenanceRequestJson>()
            .answers::<DoneJson>()
            .fails(&[409, 500]),
        Operation::new(Method::DELETE, "/v2/maintenance", write::end_maintenance_all)
            .about("end_maintenance_all", "End the maintenance of this agent and its machine.")
            .answers::<DoneJson>()
            .fails(&[409, 500]),
    ]
}

fn member_writes() -> Vec<Operation> {
    vec![
        Operation::new(Method::POST, "/v2/members/{member}/forget", forget::one)
            .about("forget", "Forget an unreachable member everywhere in the cluster.")
            .details(
                "Other members first check once more whether they reach it. That takes a few seconds at most. A \
                 silent member that is down but not known to have ended is forgotten without this check.",
            )
            .with(&[MEMBER, FORCE_FORGET])
            .answers::<DoneJson>()
            .fails(&[404, 409]),
        Operation::new(Method::POST, "/v2/forget", forget::unreachable)
            .about("forgetUnreachable", "Forget all unreachable members everywhere in the cluster.")
            .details(
                "It also forgets the silent members that are down but not known to have ended. With `force`, it also \
                 forgets the suspect ones, and at an isolated agent all others; and an agent that has reached no \
                 member since its start stops waiting for them. That takes a few seconds for each 64 \
                 members. If some of them are refused, the status is 409, and the others are still forgotten.",
            )
            .with(&[FORCE_FORGET])
            .answers::<DoneJson>()
            .fails(&[409]),
        Operation::new(Method::PUT, "/v2/tags", tags::replace)
            .about("replace_tags", "Replace all tags of this agent's member, until it restarts.")
            .takes::<TagsReplacementJson>()
            .answers::<TagsJson>(),
        Operation::new(Method::POST, "/v2/tags", tags::change)
            .about("change_tags", "Set and remove some tags of this agent's member in one step, until it restarts.")
            .may_take::<TagsChangeJson>()
            .answers::<TagsJson>(),
        Operation::new(Method::POST, "/v2/drain", write::drain)
            .about(
                "drain",
                "Drain the agent: publish that it takes no new work, finish the work in progress, leave the cluster, \
                 and exit.",
            )
            .may_take::<DrainRequestJson>()
            .answers::<DrainedJson>()
            .fails(&[409]),
        Operation::new(Method::POST, "/v2/measure", measure::measure)
            .about(
                "measure",
                "Measure round trips and loss, and report them with the zones, the agent's stalls and its settings.",
            )
            .details(
                "The agent probes up to 64 members of up to 16 zones, 200 times a second in all, and answers a \
                 second after the last probe. If it has no member to probe, it answers at once. It runs one \
                 measurement at a time (409), and ends it when the client disconnects. `tidings scenario` turns the \
                 answer into a scenario for the simulator.",
            )
            .takes::<MeasureRequestJson>()
            .answers::<MeasurementJson>()
            .fails(&[409]),
        Operation::new(Method::POST, "/v2/leave", write::leave)
            .about("leave", "Leave the cluster and exit.")
            .answers::<DoneJson>()
            .fails(&[409]),
        Operation::new(Method::POST, "/v2/join", write::join)
            .about("join", "Join the cluster through further members.")
            .details("Two clusters with the same name and key become one. Members of other clusters refuse.")
            .takes::<JoinRequestJson>()
            .answers::<JoinedJson>()
            .fails(&[409]),
        Operation::new(Method::POST, "/v2/identity/rules", identity::apply_rules)
            .about("apply_rules", "Give all members a policy and revocations that an operator has signed.")
            .details(
                "`tidings policy` and `tidings revoke` make the body. The status is 409 if the agent does not trust \
                 the signature, or has these or later rules.",
            )
            .takes::<SignedRulesJson>()
            .answers::<DoneJson>()
            .fails(&[409, 500]),
        Operation::new(Method::GET, "/v2/keys", write::keys)
            .about("keys", "The cluster keys of this member and of all others, which are asked for them.")
            .details("Needs the scope `write`. The response never contains secrets.")
            .answers::<KeysJson>()
            .fails(&[409]),
        Operation::new(Method::POST, "/v2/keys", write::add_key)
            .about("add_key", "Add a cluster key at all members. Messages sealed with it are accepted from then on.")
            .takes::<KeyRequestJson>()
            .answers::<KeysJson>()
            .fails(&[409, 500]),
        Operation::new(Method::DELETE, "/v2/keys/{key}", write::remove_key)
            .about("remove_key", "Remove a cluster key at all members.")
            .with(&[KEY, FORCE_KEY])
            .answers::<KeysJson>()
            .fails(&[404, 409, 500]),
        Operation::new(Method::POST, "/v2/keys/{key}/use", write::use_key)
            .about("use_key", "Use a cluster key for sealing messages at all members.")
            .with(&[KEY, FORCE_KEY])
            .answers::<KeysJson>()
            .fails(&[404, 409, 500]),
    ]
}
