//! Reads the catalog of a Consul into the mirror, with one blocking query for the names and one for each service.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::convert::Infallible;
use std::sync::Arc;
use std::time::Duration;

use futures_util::StreamExt as _;
use futures_util::stream::FuturesUnordered;
use serde::de::IgnoredAny;

use super::ConsulSource;
use super::api::{AnswerVersion, ConsulClient, escaped};
use super::entries::{ExportedService, HealthEntry};
use super::export::EXPORTERS;
use crate::formats::consul_original::nearest_name;
use crate::sources::client::SourceError;
use crate::sources::feed::{Feed, rejection};
use crate::sources::mirror::MirrorEntries;
use crate::sources::other_registry::require_room;
use tidings_core::collect::CollectTree as _;
use tidings_core::sources::Rejections;

/// The most services of a Consul.
pub const CONSUL_SERVICES_MAX: usize = 4_096;

/// The most queries of services that are open at once. A Consul agent takes 200 connections from one address, and the
/// programs of its machine need some. Further services take turns.
const OPEN_QUERIES_MAX: usize = 64;

/// How long the query of a service waits for a change, and how long if services take turns.
const SERVICE_WAIT: Duration = Duration::from_secs(10);
const TURN_WAIT: Duration = Duration::from_millis(500);

/// How long the query of the names waits. Its answers are the signs of life.
const NAMES_WAIT: Duration = Duration::from_secs(2);

/// The pause before a query is repeated, so that a server that does not wait is not asked without end.
const QUERY_PAUSE: Duration = Duration::from_millis(20);

/// The service of Consul's own servers.
const CONSUL: &str = "consul";

pub(super) struct CatalogWatch<'a> {
    source: &'a ConsulSource,
    consul: ConsulClient<'a>,
    names_version: AnswerVersion,
    /// The services that the catalog lists.
    listed: BTreeSet<String>,
    /// The services that have a query, open or waiting. One that has left the catalog keeps it until it is empty.
    watched: BTreeSet<String>,
    waiting: VecDeque<ServiceQuery>,
}

#[derive(Default)]
struct ServiceQuery {
    /// The name as Consul has it.
    name: String,
    version: AnswerVersion,
    /// Whether the last answer had any entry, even one that is no instance, such as a proxy.
    has_entries: bool,
    is_refused: bool,
}

struct ServiceAnswer {
    next: ServiceQuery,
    /// `None` if nothing has changed.
    entries: Option<MirrorEntries<ExportedService>>,
    rejections: Rejections,
    has_lost_all_entries: bool,
}

impl<'a> CatalogWatch<'a> {
    /// Reads the whole catalog. Also returns what cannot be imported.
    pub(super) async fn start(
        source: &'a ConsulSource,
        consul: ConsulClient<'a>,
    ) -> Result<(Self, Rejections), SourceError> {
        let (listed, watched) = (BTreeSet::new(), BTreeSet::new());
        let mut watch =
            Self { source, consul, names_version: AnswerVersion::default(), listed, watched, waiting: VecDeque::new() };
        let names = watch.require_rights().await?;
        watch.note_names(names)?;
        let queries: Vec<_> = watch.waiting.drain(..).map(|query| query.ask(consul, TURN_WAIT)).collect();
        let mut answers = futures_util::stream::iter(queries).buffer_unordered(OPEN_QUERIES_MAX);
        let (mut all, mut rejections, mut count) = (BTreeMap::new(), Rejections::new(), 0);
        while let Some(answer) = answers.next().await {
            let answer = answer?;
            let entries = answer.entries.unwrap_or_default();
            count += entries.len() + answer.rejections.values().flatten().count();
            require_room(count)?;
            all.insert(answer.next.service(), entries);
            rejections.extend(answer.rejections);
            watch.ask_again(answer.next);
        }
        if watch.waiting.iter().any(|query| !query.has_entries) {
            watch.require_rights().await?;
        }
        source.set_all(watch.names_version.index, all)?;
        Ok((watch, rejections))
    }

    /// Keeps the mirror current.
    pub(super) async fn run(mut self, feed: &Feed) -> Result<Infallible, SourceError> {
        let mut names = Box::pin(query_names(self.source, self.consul, self.names_version));
        let mut open = FuturesUnordered::new();
        loop {
            let wait = if self.watched.len() > OPEN_QUERIES_MAX { TURN_WAIT } else { SERVICE_WAIT };
            let starting = self.waiting.len().min(OPEN_QUERIES_MAX - open.len());
            open.extend(self.waiting.drain(..starting).map(|query| query.ask(self.consul, wait)));
            tokio::select! {
                answer = &mut names => {
                    self.note_names(answer?)?;
                    self.source.mirror().advance(self.names_version.index);
                    names.set(query_names(self.source, self.consul, self.names_version));
                    feed.heard().await;
                }
                Some(answer) = open.next() => self.note_service(answer?, feed).await?,
            }
        }
    }

    /// Fails if the token may read no service or no node. Consul then answers as if it had no instances. Returns the
    /// names that it has read.
    async fn require_rights(&self) -> Result<NamesAnswer, SourceError> {
        let names = query_names(self.source, self.consul, AnswerVersion::default()).await?;
        if self.consul.shows_nodes().await? { Ok(names) } else { Err(lack_of_rights("node")) }
    }

    async fn note_service(&mut self, mut answer: ServiceAnswer, feed: &Feed) -> Result<(), SourceError> {
        if answer.has_lost_all_entries {
            self.require_rights().await?;
            // Consul may have filtered with the rights from the start of the wait, which have been repaired since.
            let anew = ServiceQuery { version: AnswerVersion::default(), ..answer.next };
            answer = anew.ask(self.consul, TURN_WAIT).await?;
        }
        let ServiceAnswer { next, entries, mut rejections, .. } = answer;
        if let Some(entries) = entries {
            self.source.edit(&next.service(), |known| *known = entries)?;
        } else if !next.has_entries && !next.is_refused {
            // The service was empty for a whole wait, so the catalog has had time to drop its name.
            let why = "Consul lists it, but shows no instance; give the token node:read for its nodes";
            let hidden = self.listed.contains(&next.name).then(|| rejection(&next.name, why));
            rejections.insert(next.name.clone(), hidden.into_iter().collect());
        }
        self.ask_again(next);
        feed.reject(rejections).await;
        Ok(())
    }

    fn note_names(&mut self, answer: NamesAnswer) -> Result<(), SourceError> {
        self.names_version = answer.version;
        let Some(names) = answer.names else { return Ok(()) };
        if names.len() > CONSUL_SERVICES_MAX {
            return Err(SourceError::new(format!(
                "it has {} services, the limit is {CONSUL_SERVICES_MAX}",
                names.len()
            )));
        }
        for name in names.iter().filter(|name| self.watched.insert((*name).clone())) {
            self.waiting.push_front(ServiceQuery { name: name.clone(), ..ServiceQuery::default() });
        }
        self.listed = names;
        Ok(())
    }

    fn ask_again(&mut self, query: ServiceQuery) {
        if query.is_refused {
            // It stays among the watched ones, so that it is not asked for again.
            return;
        }
        if !query.has_entries && !self.listed.contains(&query.name) {
            self.watched.remove(&query.name);
        } else if query.name == EXPORTERS {
            // The end of an exporter must be known before its entries run out.
            self.waiting.push_front(query);
        } else {
            self.waiting.push_back(query);
        }
    }
}

struct NamesAnswer {
    version: AnswerVersion,
    /// `None` if nothing has changed.
    names: Option<BTreeSet<String>>,
}

async fn query_names(
    source: &ConsulSource,
    consul: ConsulClient<'_>,
    known: AnswerVersion,
) -> Result<NamesAnswer, SourceError> {
    pause_unless_first(known.index).await;
    let (version, services) =
        consul.query::<BTreeMap<String, IgnoredAny>>("/v1/catalog/services", known, NAMES_WAIT).await?;
    // A catalog has at least `consul`. But a token may be meant for a few services, which have all ended.
    let is_empty = services.as_ref().is_some_and(|all| all.keys().all(|name| name == EXPORTERS));
    if is_empty && consul.denies_all(&expected_services(source)).await? {
        return Err(lack_of_rights("service"));
    }
    Ok(NamesAnswer { version, names: services.map(|all| all.into_keys().filter(|name| name != CONSUL).collect_tree()) })
}

/// The services that the token could read so far. If there are none, the right to begin an export is enough.
fn expected_services(source: &ConsulSource) -> Vec<String> {
    let known: Vec<_> = source.mirror().names().map(ToString::to_string).filter(|name| name != EXPORTERS).collect();
    if known.is_empty() { vec![EXPORTERS.to_owned()] } else { known }
}

fn lack_of_rights(resource: &str) -> SourceError {
    let next = "give --import-consul-token-file a token with service:read and node:read";
    SourceError::new(format!("its ACLs let this agent read no {resource}; {next}"))
}

impl ServiceQuery {
    fn service(&self) -> Arc<str> {
        nearest_name(&self.name).into()
    }

    async fn ask(mut self, consul: ConsulClient<'_>, wait: Duration) -> Result<ServiceAnswer, SourceError> {
        pause_unless_first(self.version.index).await;
        let path = format!("/v1/health/service/{}", escaped(&self.name));
        let (version, answer) = match consul.query::<Option<Vec<HealthEntry>>>(&path, self.version, wait).await {
            // Consul registers names such as `a//b`, but redirects each query for them.
            Err(error) if error.status().is_some_and(|status| status.is_redirection()) => {
                let rejections =
                    [(self.name.clone(), vec![rejection(&self.name, "Consul cannot be asked for it")])].into();
                return Ok(ServiceAnswer {
                    next: Self { is_refused: true, ..self },
                    entries: None,
                    rejections,
                    has_lost_all_entries: false,
                });
            }
            answer => answer?,
        };
        self.version = version;
        let Some(all) = answer else {
            return Ok(ServiceAnswer {
                next: self,
                entries: None,
                rejections: Rejections::new(),
                has_lost_all_entries: false,
            });
        };
        let (mut entries, mut rejected) = (MirrorEntries::new(), Vec::new());
        for entry in all.iter().flatten().filter(|entry| entry.is_instance_of(&self.name)) {
            match entry.convert() {
                Ok(converted) => drop(entries.insert(entry.name(), converted)),
                Err(why) => rejected.push(rejection(&entry.name(), why)),
            }
        }
        let had_entries = std::mem::replace(&mut self.has_entries, all.is_some_and(|all| !all.is_empty()));
        let has_lost_all_entries = had_entries && !self.has_entries;
        let rejections = [(self.name.clone(), rejected)].into();
        Ok(ServiceAnswer { next: self, entries: Some(entries), rejections, has_lost_all_entries })
    }
}

async fn pause_unless_first(index: u64) {
    if index != 0 {
        tokio::time::sleep(QUERY_PAUSE).await;
    }
}
