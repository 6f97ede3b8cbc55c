//! A running Consul as a source, and the export to it.

mod api;
mod entries;
mod export;
mod watch;

use std::convert::Infallible;

use self::api::ConsulClient;
use self::entries::ExportedService;
pub use self::export::CONSUL_EXPORTS_MAX;
pub use self::watch::CONSUL_SERVICES_MAX;
use self::watch::CatalogWatch;
use super::client::{SourceAccess, SourceClient, SourceError};
use super::export::ExportedServices;
use super::feed::Feed;
use super::other_registry::OtherRegistry;
use super::source::Source;

/// The Consul that an agent imports.
#[derive(Clone, Debug)]
pub struct ConsulConfig {
    /// Its agents.
    pub access: SourceAccess,
    /// The services that are exported to it.
    pub exported: ExportedServices,
}

pub(super) type ConsulSource = OtherRegistry<ExportedService>;

impl Source for ConsulSource {
    async fn follow(&self, client: &SourceClient, feed: &Feed) -> Result<Infallible, SourceError> {
        let consul = ConsulClient(client);
        let link = async {
            let (watch, rejections) = CatalogWatch::start(self, consul).await?;
            tokio::select! {
                failed = watch.run(feed) => failed,
                failed = self.import(feed, rejections) => failed,
                failed = self.keep_exporting(|| export::run(self, consul)) => failed,
            }
        };
        link.await.inspect_err(|error| self.export_failed(error))
    }
}
