//! The source that is another region: reads the export of one of its gateways.

use std::convert::Infallible;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use http::Request;

use super::client::{SourceAccess, SourceClient, SourceError};
use super::feed::Feed;
use super::source::Source;
use tidings_core::sources::{ExportMessage, SILENCE_MAX, has_imports};
use tidings_core::view::ViewReader;

/// The route of the export. Its number is the version of the messages.
pub const EXPORT_PATH: &str = "/peer/1/export";

/// The header in which a gateway names its region.
pub const REGION_HEADER: &str = "x-tidings-datacenter";

/// The header of a gateway that has just started, and knows no other member.
pub const NEW_HEADER: &str = "x-tidings-new";

/// The longest time from the first packet to the head of the response: three round trips, and some lost packets.
const CONNECT_MAX: Duration = Duration::from_secs(2);

/// The most bytes of one snapshot.
const SNAPSHOT_BYTES_MAX: usize = 256 << 20;

/// Another region, and how its gateways are reached.
#[derive(Clone, Debug)]
pub struct PeerRegion {
    /// The name in lower case. The gateways there must have it as their data centre.
    pub name: Arc<str>,
    /// The gateways, the token, and the authority of their certificates.
    pub access: SourceAccess,
}

/// Follows the gateways of a region.
pub(super) struct PeerSource {
    pub(super) name: Arc<str>,
    pub(super) reader: ViewReader,
}

impl Source for PeerSource {
    async fn follow(&self, client: &SourceClient, feed: &Feed) -> Result<Infallible, SourceError> {
        let request = Request::get(EXPORT_PATH).body(Bytes::new()).expect("the path is valid");
        let mut response = client.send(request, CONNECT_MAX).await?;
        let name = &self.name;
        match response.headers().get(REGION_HEADER).and_then(|value| value.to_str().ok()) {
            Some(stated) if stated.eq_ignore_ascii_case(name) => {}
            Some(other) => {
                let next = format!("start it with --datacenter {name}, or correct --peer");
                return Err(SourceError::new(format!("this agent is in {other:.64}, not in {name}; {next}")));
            }
            None => return Err(SourceError::new("this is no gateway of tidings")),
        }
        if has_imports(&self.reader, name) && response.headers().contains_key(NEW_HEADER) {
            return Err(SourceError::new("this gateway has just started, and knows no other member yet"));
        }
        let mut snapshot = Some(Vec::new());
        while let Some(message) = response.line::<ExportMessage>(SILENCE_MAX).await? {
            if snapshot.is_some() && response.bytes_read() > SNAPSHOT_BYTES_MAX {
                let limit = SNAPSHOT_BYTES_MAX >> 20;
                return Err(SourceError::new(format!("the snapshot has over {limit} MiB; export fewer services")));
            }
            if let Some(event) = message.into_event(&mut snapshot) {
                feed.give(event).await;
            }
        }
        Err(SourceError::new("the gateway has ended the export"))
    }
}
