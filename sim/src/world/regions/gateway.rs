//! The gateways of a world. What they send and publish is decided by [`tidings_core::sources`], as in an agent. This
//! file gives that logic its connections and its timers.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use tidings_core::effect::InputError;
use tidings_core::records::Key;
use tidings_core::sources::{
    Export, ExportMessage, HEARTBEAT_EVERY, Import, Importer, Redial, SILENCE_MAX, SourceEvent, SourceKind, exported,
    has_imports, is_new_and_alone, why_unfit_to_export,
};
use tidings_core::time::Time;
use tidings_core::view::{Service, ViewReader};

use super::tcp::{TcpConnectionId, TcpConnections, TcpPayload, TcpSegment};
use crate::world::transport::Transport;
use crate::world::{HostIndex, World, WorldEvent};

/// The most inputs that an importer prepares at once.
const INPUTS_AT_ONCE: usize = 256;

/// A planned event of a gateway.
#[derive(Debug)]
pub(in crate::world) enum GatewayEvent {
    Arrival(Box<TcpSegment>),
    Retransmission(Box<TcpSegment>),
    /// The link to the region with this number may have something to do.
    Wake(usize),
    /// A heartbeat may be due.
    Heartbeat(TcpConnectionId),
}

/// The state of all gateways.
#[derive(Default, Debug)]
pub(in crate::world) struct Gateways {
    tcp: TcpConnections,
    /// By the importing host, and the number of the region that it imports.
    links: BTreeMap<(HostIndex, usize), RegionLink>,
    exports: BTreeMap<TcpConnectionId, RunningExport>,
    started_at: BTreeMap<HostIndex, Time>,
}

/// The link of one gateway to another region.
#[derive(Debug)]
struct RegionLink {
    importer: Importer,
    redial: Redial,
    /// `None` during the pause between two attempts.
    connection: Option<TcpConnectionId>,
    dialed_at: Time,
    /// When the pause is over, or the connection has been silent for too long.
    deadline: Time,
    /// What the connection has given of its snapshot. `None` once that is whole.
    snapshot: Option<Vec<Import>>,
    wake_at: Option<Time>,
}

#[derive(Debug)]
struct RunningExport {
    export: Export,
    heartbeat_at: Time,
}

impl Gateways {
    /// From now on, this share of the packets between regions is lost, in addition to the loss of the links.
    pub(in crate::world) const fn set_loss(&mut self, loss: f64) {
        self.tcp.loss = loss;
    }

    fn close(&mut self, connection: TcpConnectionId) {
        self.tcp.close(connection);
        self.exports.remove(&connection);
    }

    fn exports_of(&self, host: HostIndex) -> Vec<TcpConnectionId> {
        self.exports.keys().copied().filter(|connection| connection.server == host).collect()
    }
}

impl Transport {
    pub(super) fn plan(&mut self, after: Duration, host: HostIndex, event: GatewayEvent) {
        self.queue.push(self.now + after, WorldEvent::Gateway { host, event });
    }
}

impl World {
    /// Lets the new process on `host` import all other regions, if it is a gateway.
    pub(in crate::world) fn start_gateway(&mut self, host: HostIndex) {
        if !self.is_gateway(host) {
            return;
        }
        let Some(regions) = self.regions.as_ref() else { return };
        self.gateways.started_at.insert(host, self.net.now);
        for (region, name) in regions.names.iter().enumerate().filter(|(region, _)| *region != self.layout.of(host)) {
            let link = RegionLink {
                importer: Importer::new(name.as_str().into(), SourceKind::Region),
                redial: Redial::new(regions.gateways, self.hosts[host].id.0),
                connection: None,
                dialed_at: self.net.now,
                deadline: self.net.now,
                snapshot: None,
                wake_at: None,
            };
            self.gateways.links.insert((host, region), link);
            self.net.plan(Duration::ZERO, host, GatewayEvent::Wake(region));
        }
    }

    /// Forgets what the process on `host` has imported and exported. Its peers are not told.
    pub(in crate::world) fn stop_gateway(&mut self, host: HostIndex) {
        let links = (0..self.layout.count).filter_map(|region| self.gateways.links.remove(&(host, region)));
        for connection in links.filter_map(|link| link.connection).collect::<Vec<_>>() {
            self.gateways.close(connection);
        }
        self.gateways.exports.retain(|connection, _| connection.server != host);
    }

    /// Closes the connections on which `host` exports, and tells their clients.
    pub(in crate::world) fn close_exports(&mut self, host: HostIndex) {
        for connection in self.gateways.exports_of(host) {
            self.gateways.exports.remove(&connection);
            self.send_payload(connection, TcpPayload::Reset);
        }
    }

    pub(in crate::world) fn handle_gateway_event(&mut self, host: HostIndex, event: GatewayEvent) {
        match event {
            GatewayEvent::Arrival(segment) => {
                let connection = segment.connection;
                for payload in self.gateways.tcp.receive(*segment) {
                    self.read_payload(connection, payload);
                }
            }
            GatewayEvent::Retransmission(segment) => {
                self.gateways.tcp.transmit(segment, &mut self.net, &mut self.hosts);
            }
            GatewayEvent::Wake(region) => self.wake_link(host, region),
            GatewayEvent::Heartbeat(connection) => self.send_heartbeat(connection),
        }
    }

    /// Sends the peers of `host` what has changed in these services of its own region.
    pub(super) fn export_changes(&mut self, host: HostIndex, changed: &[Arc<Service>]) {
        let connections = self.gateways.exports_of(host);
        if connections.is_empty() {
            return;
        }
        if self.exporting_reader(host).is_none() {
            return self.close_exports(host);
        }
        let services = exported_services(changed);
        for connection in connections {
            let running = self.gateways.exports.get_mut(&connection).expect("it was just listed");
            let messages = running.export.changes(services.clone());
            self.send_messages(connection, messages);
        }
    }

    /// The view of a gateway that knows its region. An empty or outdated one would remove instances abroad.
    pub(super) fn exporting_reader(&self, host: HostIndex) -> Option<ViewReader> {
        let reader = self.node(host).and_then(|_| self.reader(host))?;
        why_unfit_to_export(&reader).is_none().then_some(reader)
    }

    fn send_payload(&mut self, connection: TcpConnectionId, payload: TcpPayload) {
        if let Some(segment) = self.gateways.tcp.segment(connection, payload, &self.net) {
            self.gateways.tcp.transmit(segment, &mut self.net, &mut self.hosts);
        }
    }

    fn read_payload(&mut self, connection: TcpConnectionId, payload: TcpPayload) {
        let client = connection.client;
        let region = self.layout.of(connection.server);
        match payload {
            _ if payload.is_request() => self.begin_export(connection),
            _ if payload.is_for_server() && self.node(connection.server).is_none() => {
                self.send_payload(connection, TcpPayload::Reset);
            }
            TcpPayload::Handshake(step) => self.send_payload(connection, TcpPayload::Handshake(step + 1)),
            TcpPayload::Data(message) => self.import(client, region, message),
            TcpPayload::Reset => self.fail_link(client, region, "the connection was closed"),
        }
    }

    /// Whether the client takes no snapshot from this server, whose view is `exporting`.
    fn is_too_new(&self, connection: TcpConnectionId, exporting: &ViewReader) -> bool {
        let uptime = self.net.now.since(self.gateways.started_at[&connection.server]);
        let region = self.regions.as_ref().map(|regions| &regions.names[self.layout.of(connection.server)]);
        let client = self.reader(connection.client).zip(region);
        is_new_and_alone(exporting, uptime) && client.is_some_and(|(reader, region)| has_imports(&reader, region))
    }

    fn begin_export(&mut self, connection: TcpConnectionId) {
        let Some(reader) = self.exporting_reader(connection.server).filter(|one| !self.is_too_new(connection, one))
        else {
            return self.send_payload(connection, TcpPayload::Reset);
        };
        let mut export = Export::default();
        let messages = export.snapshot(exported_services(&reader.services()));
        self.gateways.exports.insert(connection, RunningExport { export, heartbeat_at: self.net.now });
        self.send_messages(connection, messages);
        self.send_heartbeat(connection);
    }

    fn send_messages(&mut self, connection: TcpConnectionId, messages: Vec<ExportMessage>) {
        for message in messages {
            let running = self.gateways.exports.get_mut(&connection).expect("only a running export has messages");
            running.heartbeat_at = self.net.now + HEARTBEAT_EVERY;
            self.send_payload(connection, TcpPayload::Data(message));
        }
    }

    /// Sends a heartbeat if one is due, and plans the next.
    fn send_heartbeat(&mut self, connection: TcpConnectionId) {
        let Some(running) = self.gateways.exports.get(&connection) else { return };
        if running.heartbeat_at <= self.net.now {
            if self.node(connection.server).is_some() && self.exporting_reader(connection.server).is_none() {
                return self.close_exports(connection.server);
            }
            self.send_messages(connection, vec![ExportMessage::default()]);
        }
        let wait = self.gateways.exports[&connection].heartbeat_at.since(self.net.now);
        self.net.plan(wait, connection.server, GatewayEvent::Heartbeat(connection));
    }

    fn wake_link(&mut self, host: HostIndex, region: usize) {
        let now = self.net.now;
        let Some(link) = self.gateways.links.get_mut(&(host, region)) else { return };
        link.wake_at.take_if(|at| *at <= now);
        if link.deadline <= now && link.connection.is_some() {
            return self.fail_link(host, region, "the gateway is silent");
        }
        if link.deadline <= now {
            let server = self.layout.hosts(region).nth(link.redial.address()).expect("the numbers have no end");
            let connection = self.gateways.tcp.open(host, server);
            link.connection = Some(connection);
            link.dialed_at = now;
            link.deadline = now + SILENCE_MAX;
            link.snapshot = Some(Vec::new());
            self.send_payload(connection, TcpPayload::Handshake(0));
        }
        self.publish_imports(host, region);
    }

    fn import(&mut self, host: HostIndex, region: usize, message: ExportMessage) {
        let Some(link) = self.gateways.links.get_mut(&(host, region)) else { return };
        link.deadline = self.net.now + SILENCE_MAX;
        if let Some(event) = message.into_event(&mut link.snapshot) {
            link.importer.handle(self.net.now, self.hosts[host].unix_ms(self.net.now), event);
        }
        self.publish_imports(host, region);
    }

    fn fail_link(&mut self, host: HostIndex, region: usize, why: &str) {
        let now = self.net.now;
        let Some(link) = self.gateways.links.get_mut(&(host, region)) else { return };
        link.importer.handle(now, self.hosts[host].unix_ms(now), SourceEvent::Failed(why.to_owned()));
        link.deadline = now + link.redial.failed(now.since(link.dialed_at));
        if let Some(connection) = link.connection.take() {
            self.gateways.close(connection);
        }
        self.publish_imports(host, region);
    }

    /// Gives the member on `host` what its importer has for it, and plans the next wake-up of the link.
    fn publish_imports(&mut self, host: HostIndex, region: usize) {
        let now = self.net.now;
        let Some(link) = self.gateways.links.get(&(host, region)) else { return };
        let mut results = Vec::new();
        for input in link.importer.inputs(now, INPUTS_AT_ONCE) {
            if self.node(host).is_none() || matches!(results.last(), Some(Err(InputError::TooManyChanges { .. }))) {
                break;
            }
            results.push(self.handle_change(host, Some(Key::member()), input));
        }
        let Some(link) = self.gateways.links.get_mut(&(host, region)) else { return };
        link.importer.published(now, results);
        let at = link.importer.next_wake(now).map_or(link.deadline, |at| at.min(link.deadline));
        if link.wake_at.is_none_or(|planned| at < planned) {
            link.wake_at = Some(at);
            self.net.plan(at.since(now), host, GatewayEvent::Wake(region));
        }
    }
}

/// Simulated gateways export every service.
fn exported_services(services: &[Arc<Service>]) -> Vec<(Arc<str>, Vec<Import>)> {
    let instances = |service: &Service| service.all().iter().filter_map(exported).collect();
    services.iter().map(|service| (Arc::clone(service.name()), instances(service))).collect()
}
