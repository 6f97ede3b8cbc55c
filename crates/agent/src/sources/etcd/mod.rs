//! A running etcd as a source, and the export to it. Both use etcd's JSON gateway.

mod api;
mod entries;
mod export;
mod watch;

use std::convert::Infallible;

use self::api::EtcdClient;
pub use self::api::EtcdUser;
use self::entries::ExportedKey;
pub use self::export::ETCD_EXPORTS_MAX;
use super::client::{SourceAccess, SourceClient, SourceError};
use super::export::ExportedServices;
use super::feed::Feed;
use super::other_registry::OtherRegistry;
use super::source::Source;
use crate::formats::prefixes::PrefixTable;

/// The etcd that an agent imports.
#[derive(Clone, Debug)]
pub struct EtcdConfig {
    /// Its servers.
    pub access: SourceAccess,
    /// `None` if etcd needs no password.
    pub user: Option<EtcdUser>,
    /// The prefixes of the keys that are imported and exported.
    pub prefixes: PrefixTable,
    /// The services that are exported to it.
    pub exported: ExportedServices,
}

pub(super) struct EtcdSource {
    pub(super) registry: OtherRegistry<ExportedKey>,
    pub(super) user: Option<EtcdUser>,
    pub(super) prefixes: PrefixTable,
}

impl Source for EtcdSource {
    async fn follow(&self, client: &SourceClient, feed: &Feed) -> Result<Infallible, SourceError> {
        let link = async {
            let etcd = EtcdClient::log_in(client, self.user.as_ref()).await?;
            let (revision, rejections) = watch::read_all(self, &etcd).await?;
            tokio::select! {
                failed = watch::run(self, &etcd, revision, feed) => failed,
                failed = self.registry.import(feed, rejections) => failed,
                failed = self.registry.keep_exporting(|| export::run(self, &etcd)) => failed,
            }
        };
        link.await.inspect_err(|error| self.registry.export_failed(error))
    }
}
