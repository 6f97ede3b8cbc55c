//! Kubernetes as a source: lists and watches the EndpointSlices of the Services that have opted in.

mod conversion;
mod kubeconfig;
mod objects;
mod slices;

use std::convert::Infallible;
use std::time::Duration;

use bytes::Bytes;
use http::header::{ACCEPT, USER_AGENT};
use http::{Request, StatusCode};
use tidings_core::sources::{IMPORTS_MAX, Rejections};
use tokio::time::MissedTickBehavior;

pub use self::kubeconfig::Kubeconfig;
use self::objects::{EndpointSlice, SliceEvent, SliceList};
use self::slices::KnownSlices;
use super::client::{SourceAccess, SourceClient, SourceError, SourceResponse};
use super::feed::{Feed, rejection};
use super::source::Source;

/// The label with which a Service opts in. The controller copies the labels of a Service to its slices.
const IMPORT_LABEL: &str = "tidings/import=true";

/// A list has at most this many pages of this many slices.
const PAGES_MAX: usize = 1_000;
const PAGE_SLICES: &str = "100";

/// The most slices and endpoints that an importer keeps, also those that it cannot publish.
const ENTRIES_MAX: usize = 10 * IMPORTS_MAX;

/// How long the server may take to begin a page.
const PAGE_WAIT_MAX: Duration = Duration::from_secs(15);

/// The shortest time from the start of one watch to that of the next, for a server that ends each at once.
const WATCH_EVERY_MIN: Duration = Duration::from_millis(250);

/// A request waits this long at most for a server that asks for it. After that, the link counts as failed.
const THROTTLED_FOR_MAX: Duration = Duration::from_secs(30);

/// What to import from a Kubernetes cluster.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct KubernetesImport {
    /// How its API servers are reached.
    pub access: SourceAccess,
    /// If set, its credentials are used in place of those of `access`.
    pub kubeconfig: Option<Kubeconfig>,
    /// Tells this cluster from other Kubernetes clusters that are imported.
    pub cluster: Option<String>,
    /// The only namespace to import, as one label of DNS; `None` for all.
    pub namespace: Option<String>,
    /// The one namespace whose instances get none in tidings. All others keep theirs, so no two are mixed.
    pub default_namespace: String,
    /// The server ends each watch after this many seconds. An idle watch is silent, so its end is the only sign of
    /// life. A server that is silent for twice as long has failed.
    pub watch_seconds: u64,
}

impl KubernetesImport {
    /// The namespace of Kubernetes for objects that name none.
    pub const NAMESPACE_DEFAULT: &str = "default";

    /// Imports from all namespaces.
    pub fn new(access: SourceAccess) -> Self {
        let default_namespace = Self::NAMESPACE_DEFAULT.to_owned();
        Self { access, kubeconfig: None, cluster: None, namespace: None, default_namespace, watch_seconds: 5 }
    }

    /// `kubernetes[.CLUSTER][/NAMESPACE]`. Members follow only one importer of a source, so importers of different
    /// slices must have different names. No region has such a name.
    pub(super) fn source_name(&self) -> String {
        let after = |mark: char, part: &Option<String>| part.as_ref().map(|part| format!("{mark}{part}"));
        let parts = [after('.', &self.cluster), after('/', &self.namespace)];
        format!("kubernetes{}", parts.into_iter().flatten().collect::<String>())
    }
}

impl Source for KubernetesImport {
    async fn follow(&self, client: &SourceClient, feed: &Feed) -> Result<Infallible, SourceError> {
        let of_kubeconfig = self.kubeconfig.as_ref().map(Kubeconfig::client).transpose()?;
        let client = of_kubeconfig.as_ref().unwrap_or(client);
        let mut pace = tokio::time::interval(WATCH_EVERY_MIN);
        pace.set_missed_tick_behavior(MissedTickBehavior::Delay);
        loop {
            let mut watcher = SliceWatcher::new(self, client, feed);
            watcher.list().await?;
            loop {
                pace.tick().await;
                if watcher.watch().await? == WatchEnd::Expired {
                    break;
                }
            }
        }
    }
}

#[derive(PartialEq, Eq)]
enum WatchEnd {
    /// The next watch goes on where this one has ended.
    Normal,
    /// Status 410: the server no longer has the changes since the last version. Only a new list helps.
    Expired,
}

/// One list, and the watches that follow it.
struct SliceWatcher<'a> {
    config: &'a KubernetesImport,
    client: &'a SourceClient,
    feed: &'a Feed,
    slices: KnownSlices,
    /// The resource version up to which `slices` has all changes.
    version: String,
    /// The slices that were left out, and why, until the feed is told.
    rejected: Rejections,
}

impl<'a> SliceWatcher<'a> {
    fn new(config: &'a KubernetesImport, client: &'a SourceClient, feed: &'a Feed) -> Self {
        Self {
            config,
            client,
            feed,
            slices: KnownSlices::default(),
            version: String::new(),
            rejected: Rejections::new(),
        }
    }

    /// Gives a snapshot, but only of a whole list. The request names no version, so the answer is as new as the
    /// server's storage: a server that has just started cannot give an empty or old cache.
    async fn list(&mut self) -> Result<(), SourceError> {
        let mut next = String::new();
        for _ in 0..PAGES_MAX {
            let query = [("limit", PAGE_SLICES), ("continue", next.as_str())];
            let page: SliceList = self.get_patiently(&query, PAGE_WAIT_MAX).await?.json().await?;
            if page.kind != "EndpointSliceList" || page.metadata.resource_version.is_empty() {
                return Err(SourceError::new("the answer is not an EndpointSliceList with a version"));
            }
            for slice in page.items.iter().flatten() {
                self.slices.remove(&slice.metadata);
                self.insert(slice)?;
            }
            next = page.metadata.r#continue.unwrap_or_default();
            if next.is_empty() {
                self.version = page.metadata.resource_version;
                self.feed.snapshot(self.slices.imports()).await;
                self.feed.reject(std::mem::take(&mut self.rejected)).await;
                return Ok(());
            }
        }
        Err(SourceError::new(format!("the list has over {PAGES_MAX} pages; import fewer services")))
    }

    async fn watch(&mut self) -> Result<WatchEnd, SourceError> {
        let seconds = self.config.watch_seconds.to_string();
        let silence_max = Duration::from_secs(self.config.watch_seconds.saturating_mul(2));
        let query = [
            ("watch", "true"),
            ("resourceVersion", self.version.as_str()),
            ("allowWatchBookmarks", "true"),
            ("timeoutSeconds", seconds.as_str()),
        ];
        let mut events = match self.get_patiently(&query, silence_max).await {
            Err(error) if error.status() == Some(StatusCode::GONE) => return Ok(WatchEnd::Expired),
            response => response?,
        };
        self.feed.heard().await;
        while let Some(event) = events.line(silence_max).await? {
            match event {
                SliceEvent::Added(slice) | SliceEvent::Modified(slice) => self.change(slice, true).await?,
                SliceEvent::Deleted(slice) => self.change(slice, false).await?,
                SliceEvent::Bookmark { metadata } => self.version = metadata.resource_version,
                SliceEvent::Error { code, .. } if code == StatusCode::GONE => return Ok(WatchEnd::Expired),
                SliceEvent::Error { code, message } => {
                    return Err(SourceError::new(format!("the watch ended with status {code}: {message:.120}")));
                }
            }
        }
        Ok(WatchEnd::Normal)
    }

    /// Publishes the service that a slice had, and the one that it has now.
    async fn change(&mut self, slice: EndpointSlice, exists: bool) -> Result<(), SourceError> {
        self.rejected.insert(slice.metadata.described(), Vec::new());
        let before = self.slices.remove(&slice.metadata);
        let now = if exists { self.insert(&slice)? } else { None };
        let before = before.filter(|before| Some(before) != now.as_ref());
        for service in [now, before].into_iter().flatten() {
            self.feed.service(&service, self.slices.imports_of(&service)).await;
        }
        self.feed.reject(std::mem::take(&mut self.rejected)).await;
        self.version = slice.metadata.resource_version;
        Ok(())
    }

    /// Returns the service of the slice.
    fn insert(&mut self, slice: &EndpointSlice) -> Result<Option<String>, SourceError> {
        let meta = &slice.metadata;
        let candidates = conversion::candidates(slice, &self.config.default_namespace).unwrap_or_else(|why| {
            self.rejected.insert(meta.described(), vec![rejection(&meta.described(), why)]);
            Vec::new()
        });
        let service = self.slices.insert(meta, candidates);
        if self.slices.entries() + self.rejected.len() > ENTRIES_MAX {
            let text = format!("there are over {ENTRIES_MAX} slices and endpoints; import fewer services");
            return Err(SourceError::new(text));
        }
        Ok(service)
    }

    /// Like [`get`](Self::get), but obeys `Retry-After`, because a new list would add to the load of a busy server. If
    /// there is another server, that one is asked instead.
    async fn get_patiently(
        &self,
        parameters: &[(&str, &str)],
        within: Duration,
    ) -> Result<SourceResponse, SourceError> {
        let mut patience = if self.config.access.addresses.len() == 1 { THROTTLED_FOR_MAX } else { Duration::ZERO };
        loop {
            let result = self.get(parameters, within).await;
            let wait = result.as_ref().err().and_then(SourceError::retry_after).map(|wait| wait.max(WATCH_EVERY_MIN));
            let Some(wait) = wait.filter(|wait| *wait <= patience) else { return result };
            patience -= wait;
            tokio::time::sleep(wait).await;
        }
    }

    /// Asks for the slices that have opted in. Parameters without a value are left out.
    async fn get(&self, parameters: &[(&str, &str)], within: Duration) -> Result<SourceResponse, SourceError> {
        let given = parameters.iter().filter(|(_, value)| !value.is_empty());
        let query = form_urlencoded::Serializer::new(String::new())
            .append_pair("labelSelector", IMPORT_LABEL)
            .extend_pairs(given)
            .finish();
        let namespace = self.config.namespace.as_deref();
        let scope = namespace.map(|name| format!("namespaces/{name}/")).unwrap_or_default();
        let prefix = self.config.kubeconfig.as_ref().map_or("", Kubeconfig::path_prefix);
        let request = Request::get(format!("{prefix}/apis/discovery.k8s.io/v1/{scope}endpointslices?{query}"))
            .header(ACCEPT, "application/json")
            .header(USER_AGENT, concat!("tidings/", env!("CARGO_PKG_VERSION")))
            .body(Bytes::new());
        self.client.send(request.map_err(SourceError::new)?, within).await.map_err(|error| explain(error, self.config))
    }
}

/// Says what to do about a refusal. The server's own text is JSON, and too long to be shown whole.
fn explain(error: SourceError, config: &KubernetesImport) -> SourceError {
    match error.status() {
        Some(StatusCode::UNAUTHORIZED) if config.kubeconfig.is_some() => SourceError::new(
            "status 401: the token or the certificate is missing, wrong or has expired; renew it in the kubeconfig",
        ),
        Some(StatusCode::UNAUTHORIZED) => {
            SourceError::new("status 401: the token is missing, wrong or has expired; see --kubernetes-token-file")
        }
        Some(StatusCode::FORBIDDEN) => {
            let scope = config.namespace.as_deref().unwrap_or("all namespaces, or set --kubernetes-namespace");
            SourceError::new(format!("status 403: allow the account to list and watch endpointslices in {scope}"))
        }
        _ => error,
    }
}
