//! Finds the agents that a client of etcd can use. Clients replace their endpoints by that list.
//!
//! An agent shows its URL among its settings, and other agents ask for these when a client wants the list. A tag or an
//! instance would show up in every interface, and would cost gossip even if no client ever asks.

use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use axum::http::Uri;
use tokio::sync::Mutex;
use tokio::task::JoinSet;
use tokio::time::{Instant, timeout};

use super::messages::EtcdMember;
use crate::state::HttpState;
use tidings::internal::operator::{MemberSettings, ShownSetting, TokenRule};
use tidings_agent_runtime::connections::ClientOrigin;
use tidings_core::collect::CollectTree as _;
use tidings_core::identity::IdentityRight;
use tidings_core::membership::{Member, MemberState, NodeId, Peer};

/// Maximum number of agents in a list, and of members that are asked at once. A client connects to each agent.
const AGENTS_LISTED_MAX: usize = 16;

/// How long a list waits for other members. The client for Go waits 5 s for the list.
const ANSWER_WAIT: Duration = Duration::from_secs(2);

/// A member without a URL may not have opened its HTTP port yet. It is asked again after a time that doubles.
const ASK_AGAIN_MIN: Duration = Duration::from_secs(1);
const ASK_AGAIN_MAX: Duration = Duration::from_secs(3_600);

/// The keys of the shown settings.
const URL: &str = "etcd_url";
const HAS_TOKENS: &str = "etcd_has_tokens";

/// What this agent knows of the agents that serve etcd.
pub(super) struct EtcdAgents {
    own: EtcdListener,
    /// Locked while members are asked, so that many clients cause no more requests than one.
    others: Mutex<BTreeMap<ProcessId, AskedMember>>,
}

impl EtcdAgents {
    pub(super) fn start(http: &HttpState) -> Self {
        let own = EtcdListener { addr: http.addr, has_tls: http.has_tls, has_tokens: http.config.tokens().is_some() };
        http.registry.seam().operator_desk().show_settings(own.to_settings());
        Self { own, others: Mutex::default() }
    }

    /// This agent, and the others that the client can use. `called` is the URL of its request.
    pub(super) async fn usable_by(&self, http: &HttpState, called: &Uri, origin: ClientOrigin) -> Vec<EtcdMember> {
        let listener = origin.local_port.map_or(self.own, |addr| EtcdListener { addr, has_tls: false, ..self.own });
        let client = EtcdClient { agent: http.registry.peer(), listener, is_local: origin.is_loopback };
        let members = others_by_preference(http, &client);
        let mut asked = self.others.lock().await;
        let present: BTreeSet<_> = members.iter().map(|one| process_id(one)).collect_tree();
        asked.retain(|id, _| present.contains(id));
        let began = Instant::now();
        // Most members may be programs that embed the library, so it takes several rounds to find the agents.
        while listed_others(&members, &asked, &client).len() < AGENTS_LISTED_MAX - 1 && began.elapsed() < ASK_AGAIN_MIN
        {
            if !ask_members(http, &members, &mut asked).await {
                break;
            }
        }
        // The client for Go names its first endpoint in the requests to all of them.
        let is_of_another = |url: &String| members.iter().any(|one| url_of(one, &asked, &client).as_ref() == Some(url));
        let called = called.authority().filter(|authority| authority.port().is_some());
        let called = called.map(|authority| listener.url(authority)).filter(|url| !is_of_another(url));
        let mut client_urls: Vec<_> = called.into_iter().chain(client.url_at(listener, &client.agent)).collect();
        client_urls.dedup();
        if client_urls.is_empty() {
            client_urls.push(listener.url(listener.addr));
        }
        let own = EtcdMember { id: client.agent.id.0, name: http.registry.name().to_string(), client_urls };
        [own].into_iter().chain(listed_others(&members, &asked, &client)).collect()
    }
}

/// Where and how an agent serves etcd.
#[derive(Clone, Copy)]
struct EtcdListener {
    addr: SocketAddr,
    has_tls: bool,
    has_tokens: bool,
}

impl EtcdListener {
    fn to_settings(self) -> [ShownSetting; 2] {
        let shown = |key: &str, value| ShownSetting { key: key.to_owned(), value: Some(value), origin: None };
        [shown(URL, self.url(self.addr)), shown(HAS_TOKENS, self.has_tokens.to_string())]
    }

    fn from_settings(all: &MemberSettings) -> Option<Self> {
        let value = |key| all.settings.iter().find(|one| one.key == key)?.value.as_deref();
        let (scheme, addr) = value(URL)?.split_once("://")?;
        let has_tokens = value(HAS_TOKENS)?.parse().ok()?;
        Some(Self { addr: addr.parse().ok()?, has_tls: scheme == "https", has_tokens })
    }

    fn url(self, authority: impl std::fmt::Display) -> String {
        format!("{}://{authority}", if self.has_tls { "https" } else { "http" })
    }
}

/// What a request tells about its client.
struct EtcdClient {
    /// The agent that it has called.
    agent: Peer,
    listener: EtcdListener,
    is_local: bool,
}

impl EtcdClient {
    /// The URL at which this client can use an agent. A client has one setting for TLS and one password for all.
    fn url_at(&self, listener: EtcdListener, agent: &Peer) -> Option<String> {
        let is_alike = (listener.has_tls, listener.has_tokens) == (self.listener.has_tls, self.listener.has_tokens);
        let bound = listener.addr.ip().to_canonical();
        let ip = if bound.is_unspecified() { agent.addr.ip().to_canonical() } else { bound };
        let listens_there = bound.is_ipv6() || ip.is_ipv4();
        let is_reachable = !ip.is_loopback() || (self.is_local && self.shares_machine_with(agent));
        (is_alike && listens_there && is_reachable).then(|| listener.url(SocketAddr::new(ip, listener.addr.port())))
    }

    fn shares_machine_with(&self, other: &Peer) -> bool {
        other.addr.ip() == self.agent.addr.ip() || other.addr.ip().to_canonical().is_loopback()
    }
}

/// A member and its nonce. Its listener stays the same until it restarts.
type ProcessId = (NodeId, u64);

fn process_id(member: &Member) -> ProcessId {
    (member.peer.id, member.peer.nonce)
}

struct AskedMember {
    listener: Option<EtcdListener>,
    first_asked_at: Instant,
    ask_again_at: Instant,
}

/// The members on this machine come first. The order of the rest differs between agents, to spread the clients.
fn others_by_preference(http: &HttpState, client: &EtcdClient) -> Vec<Arc<Member>> {
    let me = client.agent.id;
    let mut others: Vec<_> = http.registry.members().iter().filter(|one| one.peer.id != me).cloned().collect();
    // A client sends its password to each endpoint, and believes its answers about all services.
    others.retain(|one| http.registry.seam().has_right(one.peer.id, IdentityRight::Change));
    others.sort_by_key(|one| (!client.shares_machine_with(&one.peer), one.peer.id.0 ^ me.0));
    others
}

fn is_alive(member: &Member) -> bool {
    matches!(member.state, MemberState::Reachable | MemberState::Suspect)
}

fn url_of(member: &Member, asked: &BTreeMap<ProcessId, AskedMember>, client: &EtcdClient) -> Option<String> {
    client.url_at(asked.get(&process_id(member))?.listener?, &member.peer)
}

fn listed_others(
    members: &[Arc<Member>],
    asked: &BTreeMap<ProcessId, AskedMember>,
    client: &EtcdClient,
) -> Vec<EtcdMember> {
    let listed = members.iter().filter(|one| is_alive(one)).filter_map(|one| {
        Some(EtcdMember {
            id: one.peer.id.0,
            name: one.name.to_string(),
            client_urls: vec![url_of(one, asked, client)?],
        })
    });
    listed.take(AGENTS_LISTED_MAX - 1).collect()
}

/// Asks some of the members whose listeners are not known, first those that were never asked. Returns whether any
/// was due.
async fn ask_members(http: &HttpState, members: &[Arc<Member>], asked: &mut BTreeMap<ProcessId, AskedMember>) -> bool {
    let now = Instant::now();
    let mut due: Vec<_> = members.iter().filter(|one| is_alive(one)).map(|one| process_id(one)).collect();
    due.retain(|id| asked.get(id).is_none_or(|one| one.listener.is_none() && one.ask_again_at <= now));
    due.sort_by_key(|id| asked.get(id).map(|one| one.ask_again_at));
    let has_token = http.config.token_rule() == TokenRule::Always;
    let is_any_due = !due.is_empty();
    let mut answers = JoinSet::new();
    for id in due.into_iter().take(AGENTS_LISTED_MAX) {
        let registry = http.registry.clone();
        answers.spawn(async move {
            let settings = timeout(ANSWER_WAIT, registry.seam().settings_of(id.0, has_token)).await;
            (id, settings.ok().and_then(|settings| EtcdListener::from_settings(&settings.ok()?)))
        });
    }
    for (id, listener) in answers.join_all().await {
        let first_asked_at = asked.get(&id).map_or(now, |one| one.first_asked_at);
        let ask_again_at = Instant::now() + (now - first_asked_at).clamp(ASK_AGAIN_MIN, ASK_AGAIN_MAX);
        asked.insert(id, AskedMember { listener, first_asked_at, ask_again_at });
    }
    is_any_due
}
