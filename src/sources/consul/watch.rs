//! Reads the catalog of a Consul into the mirror, with one blocking query for the names and one for each service.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::convert::Infallible;
use std::sync::Arc;
use std::time::Duration;

use futures_util::StreamExt as _;
use futures_util::stream::FuturesUnordered;
use serde::de::IgnoredAny;

use super::ConsulSource;
use super::api::{ConsulClient, escaped};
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
    names_index: u64,
    /// The services that the catalog lists.
    listed: BTreeSet<String>,
    /// The services that have a query, open or waiting. One that has left the catalog keeps it until it is empty.
    watched: BTreeSet<String>,
    waiting: VecDeque<ServiceQuery>,
}

struct ServiceQuery {
    /// The name as Consul has it.
    name: String,
    index: u64,
    is_empty: bool,
    is_refused: bool,
}

struct ServiceAnswer {
    next: ServiceQuery,
    /// `None` if nothing has changed.
    entries: Option<MirrorEntries<ExportedService>>,
    rejections: Rejections,
}

impl<'a> CatalogWatch<'a> {
    /// Reads the whole catalog. Also returns what cannot be imported.
    pub(super) async fn start(
        source: &'a ConsulSource,
        consul: ConsulClient<'a>,
    ) -> Result<(Self, Rejections), SourceError> {
        let (listed, watched) = (BTreeSet::new(), BTreeSet::new());
        let mut watch = Self { source, consul, names_index: 0, listed, watched, waiting: VecDeque::new() };
        watch.note_names(query_names(consul, 0).await?)?;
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
        source.set_all(watch.names_index, all)?;
        Ok((watch, rejections))
    }

    /// Keeps the mirror current.
    pub(super) async fn run(mut self, feed: &Feed) -> Result<Infallible, SourceError> {
        let mut names = Box::pin(query_names(self.consul, self.names_index));
        let mut open = FuturesUnordered::new();
        loop {
            let wait = if self.watched.len() > OPEN_QUERIES_MAX { TURN_WAIT } else { SERVICE_WAIT };
            let starting = self.waiting.len().min(OPEN_QUERIES_MAX - open.len());
            open.extend(self.waiting.drain(..starting).map(|query| query.ask(self.consul, wait)));
            tokio::select! {
                answer = &mut names => {
                    self.note_names(answer?)?;
                    self.source.mirror().advance(self.names_index);
                    names.set(query_names(self.consul, self.names_index));
                    feed.heard().await;
                }
                Some(answer) = open.next() => {
                    let ServiceAnswer { next, entries, rejections } = answer?;
                    if let Some(entries) = entries {
                        self.source.edit(&next.service(), |known| *known = entries)?;
                    }
                    self.ask_again(next);
                    feed.reject(rejections).await;
                }
            }
        }
    }

    fn note_names(&mut self, answer: NamesAnswer) -> Result<(), SourceError> {
        self.names_index = answer.index;
        let Some(names) = answer.names else { return Ok(()) };
        if names.len() > CONSUL_SERVICES_MAX {
            return Err(SourceError::new(format!(
                "it has {} services, the limit is {CONSUL_SERVICES_MAX}",
                names.len()
            )));
        }
        for name in names.iter().filter(|name| self.watched.insert((*name).clone())) {
            self.waiting.push_front(ServiceQuery { name: name.clone(), index: 0, is_empty: true, is_refused: false });
        }
        self.listed = names;
        Ok(())
    }

    fn ask_again(&mut self, query: ServiceQuery) {
        if query.is_refused {
            // It stays among the watched ones, so that it is not asked for again.
            return;
        }
        if query.is_empty && !self.listed.contains(&query.name) {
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
    index: u64,
    /// `None` if nothing has changed.
    names: Option<BTreeSet<String>>,
}

async fn query_names(consul: ConsulClient<'_>, index: u64) -> Result<NamesAnswer, SourceError> {
    pause_unless_first(index).await;
    let (index, services) =
        consul.query::<BTreeMap<String, IgnoredAny>>("/v1/catalog/services", index, NAMES_WAIT).await?;
    Ok(NamesAnswer { index, names: services.map(|all| all.into_keys().filter(|name| name != CONSUL).collect_tree()) })
}

impl ServiceQuery {
    fn service(&self) -> Arc<str> {
        nearest_name(&self.name).into()
    }

    async fn ask(mut self, consul: ConsulClient<'_>, wait: Duration) -> Result<ServiceAnswer, SourceError> {
        pause_unless_first(self.index).await;
        let path = format!("/v1/health/service/{}", escaped(&self.name));
        let (index, answer) = match consul.query::<Option<Vec<HealthEntry>>>(&path, self.index, wait).await {
            // Consul registers names such as `a//b`, but redirects each query for them.
            Err(error) if error.status().is_some_and(|status| status.is_redirection()) => {
                let rejections =
                    [(self.name.clone(), vec![rejection(&self.name, "Consul cannot be asked for it")])].into();
                return Ok(ServiceAnswer { next: Self { is_refused: true, ..self }, entries: None, rejections });
            }
            answer => answer?,
        };
        self.index = index;
        let Some(all) = answer else {
            return Ok(ServiceAnswer { next: self, entries: None, rejections: Rejections::new() });
        };
        let (mut entries, mut rejected) = (MirrorEntries::new(), Vec::new());
        for entry in all.iter().flatten().filter(|entry| entry.is_instance_of(&self.name)) {
            match entry.convert() {
                Ok(converted) => drop(entries.insert(entry.name(), converted)),
                Err(why) => rejected.push(rejection(&entry.name(), why)),
            }
        }
        self.is_empty = entries.is_empty() && rejected.is_empty();
        let rejections = [(self.name.clone(), rejected)].into();
        Ok(ServiceAnswer { next: self, entries: Some(entries), rejections })
    }
}

async fn pause_unless_first(index: u64) {
    if index != 0 {
        tokio::time::sleep(QUERY_PAUSE).await;
    }
}
