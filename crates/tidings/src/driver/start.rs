//! Starts a driver: its ports, its address, its node and its tasks.

use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64};
use std::time::Duration;

use arc_swap::{ArcSwap, ArcSwapOption};
use tokio::sync::{Notify, mpsc, watch};

use super::command::DriverCommand;
use super::data_dir_writer::DataDirWriter;
use super::effect_runner::{EffectRunner, EffectRunnerParts};
use super::handle::WeakDriverHandle;
use super::host_connects::HostConnects;
use super::measurer::Measurer;
use super::member_troubles::TroubleWatch;
use super::ports::bind_ports;
use super::program_instances::ProgramInstances;
use super::pulse::LoopPulse;
use super::recent_restarts::RecentRestarts;
use super::saved_state::{self, SavedState};
use super::seed_list::SeedList;
use super::shared_state::SharedDriverState;
use super::shared_writes::SharedWrites;
use super::stall_figures::StallFigureCopier;
use super::stall_log::StallLog;
use super::{Driver, DriverConfig, DriverStartError, drain_delay, identity_keeper, message_router};
use crate::driver::explanation::Stories;
use crate::driver::gate::Gate;
use crate::driver::hub::Hub;
use crate::driver::join_diagnosis::diagnose_while_joining;
use crate::driver::name_counters::ServiceCounters;
use crate::driver::neighbours::{NeighbourConnections, NeighbourCounts};
use crate::driver::operator::{OperatorDesk, OperatorServer};
use crate::host::clock::MemberClock;
use crate::host::clock::unix_ms;
use crate::host::panics::Panics;
use crate::host::random::{NoRandomBytes, random};
use crate::host::ticks::{TickSchedule, Ticks};
use crate::host::timer::LoopTimer;
use crate::net::advertise::Advertise;
use crate::net::advertised_name;
use crate::net::agent_search::AgentSearch;
use crate::net::own_address::{ADDRESS_CHANGED_CHECK_EVERY, ADDRESS_GONE_CHECK_EVERY, OwnAddress};
use crate::net::seeds::{self, ResolvedSeeds};
use crate::net::socket::Socket;
use crate::net::streams::{InboundRequest, StreamLimits, Streams};
use crate::net::target_lookups::TargetLookups;
use crate::store::copy_check;
use crate::store::data_dir::SavedAddress;
use crate::store::recorder::Recorder;
use crate::trust::expiry::CertificateEnd;
use crate::trust::expiry::warn_of_expiry;
use crate::trust::rotate::Rotation;
use tidings_core::effect::Input;
use tidings_core::member_writes::ProgramWrites;
use tidings_core::membership::{NodeId, Peer};
use tidings_core::node::{Config, Node};
use tidings_core::view::ViewReader;
use tidings_core::view::{Status, View};
use tidings_core::wire::cluster_tag;

/// Limit on incoming requests that wait for the driver. More are refused.
const INBOUND_QUEUE_MAX: usize = 64;

/// Limit on doubts about members that wait for the driver. Further ones are dropped, because they only bring probes
/// forward.
const DOUBTS_MAX: usize = 32;

impl Driver {
    pub(super) async fn open(
        mut plan: DriverConfig,
        commands: mpsc::UnboundedReceiver<DriverCommand>,
        to_ourselves: mpsc::WeakUnboundedSender<DriverCommand>,
        panics: Panics,
    ) -> Result<Self, DriverStartError> {
        let clock = MemberClock::start();
        let mut lookups = TargetLookups::begin(&plan.join);
        let advertised_name = resolve_advertised_name(&mut plan).await?;
        let seeds_found = seeds::resolve_first(&mut lookups).await;
        let (socket, listener) = bind_ports(&plan, &seeds_found).await?;
        let local = socket.local_addr();
        let tag = cluster_tag(&plan.cluster);
        let mut config = new_config(&plan, local)?;
        let mut view = View::new();
        view.fail_over_to(plan.failover.clone());
        let (data_dir, saved) = match plan.data_dir.clone() {
            Some(path) => {
                let opening = saved_state::open(&path, &mut plan, &mut config, &seeds_found.addrs, clock.now());
                let (opened, saved) = opening.await?;
                (Some(DataDirWriter::start(opened, &plan.trust, view.reader(), &panics)), saved)
            }
            None => (None, SavedState::default()),
        };
        let saved_address = data_dir.as_ref().map(DataDirWriter::saved_address).unwrap_or_default();
        let own_address = choose_address(&plan, &mut config, saved_address, &seeds_found, clock).await?;
        let (queue, inbound) = mpsc::channel(INBOUND_QUEUE_MAX);
        let (streams, certificate_end) = start_streams(&plan, &socket, queue, &panics)?;

        let founds_at = (!plan.join.is_empty()).then(|| clock.now() + plan.founds_after);
        let seed_list = SeedList::new(seeds_found.clone(), founds_at);
        let ResolvedSeeds { addrs, are_all, .. } = seed_list.for_node(config.addr.ip());
        (config.seeds, config.must_join) = (addrs, !are_all);
        let (tell_seeds, seeds) = watch::channel(seeds_found);

        let now = clock.now();
        let recording =
            plan.record.take().map(|plan| Recorder::begin(&plan, &config, now, panics.clone())).transpose()?;
        let (recorder, recorded) = recording.unzip();
        let node = match &plan.trust.identity {
            Some(identity) => {
                let rules = data_dir.as_ref().map(DataDirWriter::rules).unwrap_or_default();
                let (node, renewer) =
                    identity_keeper::start_node(identity, config.clone(), rules, now, to_ourselves.clone())?;
                tokio::spawn(panics.clone().fatal("follows the files of the identity", renewer.run()));
                node
            }
            None => Node::new(config.clone(), now),
        };
        config.id = node.peer().id;
        let trust = &plan.trust;
        let seal = trust.seal(&config.cluster, &node.peer(), now);
        let rotation = Rotation::new(trust.clone(), tag, now);
        let base = SharedDriverState::new(&plan, &config, node.peer(), &socket, view.reader(), clock, &panics);
        let shared = Arc::new(SharedDriverState { saved: saved.view, awaited: saved.awaited, certificate_end, ..base });
        let (tell_found, behind_balancers) = mpsc::channel(1);
        let search = seed_list.search(Arc::clone(&shared), plan.trust.clone(), tell_found);
        tokio::spawn(panics.clone().contained("asks balancers for members", search));
        let mut ticks = TickSchedule::default();
        if !plan.join.is_empty() {
            let diagnose =
                diagnose_while_joining(Arc::clone(&shared), plan.trust.clone(), Arc::clone(&streams), seeds.clone());
            tokio::spawn(panics.clone().contained("examines the seeds", diagnose));
            let searches = ticks.add(now, seeds::SEARCH_EVERY);
            let resolve = seeds::keep_resolving(lookups, view.reader(), tell_seeds, searches);
            tokio::spawn(panics.clone().fatal("resolves the join targets", resolve));
        }
        let (neighbours, to_connect) = watch::channel(Vec::new());
        let (tell_doubt, doubts) = mpsc::channel(DOUBTS_MAX);
        let doubt = tell_doubt.clone();
        // If the queue is full, enough members are about to be probed.
        view.on_doubt(move |id| {
            let _ = doubt.try_send(id);
        });
        if plan.neighbour_connections {
            let connections = NeighbourConnections {
                shared: Arc::clone(&shared),
                cluster: tag,
                neighbours: to_connect,
                doubts: tell_doubt,
            };
            tokio::spawn(panics.clone().fatal("keeps connections to neighbours", connections.run(listener)));
        }
        let (tell_move, name_moves) = mpsc::channel(1);
        if let Some(name) = advertised_name {
            let follow = advertised_name::follow(name, config.addr, local.ip(), tell_move);
            tokio::spawn(panics.clone().fatal("follows the advertised name", follow));
        }
        let is_on_loopback = local.ip().is_loopback();
        let address_checks = match own_address {
            Some(_) => ticks.add(now, ADDRESS_GONE_CHECK_EVERY),
            None if is_on_loopback => Ticks(mpsc::channel(1).1),
            None => ticks.add(now, ADDRESS_CHANGED_CHECK_EVERY),
        };
        let (tell_answers, answers) = mpsc::unbounded_channel();
        let mut effects = EffectRunner::new(EffectRunnerParts {
            node,
            recorder,
            socket: Arc::clone(&socket),
            streams,
            view,
            shared: Arc::clone(&shared),
            answers: tell_answers,
            seal,
            rotation,
            own_address,
            hosts: plan.neighbour_connections.then(HostConnects::default),
        });
        if !plan.tags.is_empty() {
            // A node accepts them as its first input.
            let _ = effects.handle_input(Input::SetTags(plan.tags));
        }
        if !is_on_loopback {
            effects.follow_bridges();
        }
        if let Some((view, restart)) = shared.saved.as_ref().zip(saved.restart.as_ref()) {
            effects.handle_all(saved_state::instances_before_restart(view, restart));
        }
        Ok(Self {
            effects,
            instances: ProgramInstances::new(Arc::clone(&shared), plan.watched),
            operators: OperatorServer::new(WeakDriverHandle::new(to_ourselves, Arc::clone(&shared))),
            measurer: Measurer::default(),
            stalls: StallLog::new(clock.now()),
            stall_figures: StallFigureCopier::new(now),
            troubles: TroubleWatch::default(),
            shared,
            socket,
            timer: LoopTimer::new(clock),
            ticks,
            inbound,
            answers,
            seeds,
            seed_list,
            behind_balancers,
            name_moves,
            address_checks,
            neighbours,
            neighbours_at: plan.neighbour_connections.then_some(now),
            doubts,
            commands,
            data_dir,
            aside: saved.aside,
            agents_before: saved.restart.map(|restart| restart.agents).unwrap_or_default(),
            recorded: recorded.map(|wait| Box::new(wait) as Box<dyn FnOnce()>),
            is_leaving: false,
            leaves_at: None,
        })
    }
}

/// The settings of a node that has saved nothing and knows no seed.
fn new_config(plan: &DriverConfig, local: SocketAddr) -> Result<Config, NoRandomBytes> {
    Ok(Config {
        cluster: Arc::clone(&plan.cluster),
        name: Arc::clone(&plan.name),
        zone: Arc::clone(&plan.zone),
        addr: local,
        id: NodeId(random()?),
        epoch: unix_ms() / 1_000,
        nonce: random()?,
        seed: random()?,
        seeds: Vec::new(),
        must_join: false,
        remembered: Vec::new(),
        tuning: plan.tuning.clone(),
    })
}

/// Replaces a stated host name by its address, and returns the name.
async fn resolve_advertised_name(plan: &mut DriverConfig) -> Result<Option<String>, DriverStartError> {
    let Some((name, port)) = plan.advertise.name() else { return Ok(None) };
    let ip = advertised_name::resolve_first(&name, plan.founds_after).await?;
    plan.advertise = Advertise::Addr(SocketAddr::new(ip, port));
    plan.bind = plan.advertise.listen_addr(plan.bind, plan.trust.has_secret());
    Ok(Some(name))
}

/// Sets the address of `config` to the one to advertise. Returns what follows that address, if it can change.
async fn choose_address(
    plan: &DriverConfig,
    config: &mut Config,
    saved_address: SavedAddress,
    seeds_found: &ResolvedSeeds,
    clock: MemberClock,
) -> Result<Option<OwnAddress>, DriverStartError> {
    let search = AgentSearch {
        seeds: &seeds_found.addrs,
        patience: if plan.must_join { plan.founds_after } else { Duration::ZERO },
        cluster: &config.cluster,
        trust: &plan.trust,
        clock,
    };
    let local = config.addr;
    let mut own_address = None;
    config.addr = if plan.advertise.can_change(local) {
        let own = OwnAddress::start(plan.advertise.clone(), local, saved_address, search.seeds)?;
        let own = own_address.insert(own);
        search.inform(own).await;
        own.warn_if_only_local();
        own.advertised()
    } else {
        plan.advertise.resolve(local)?
    };
    if let Some(last) = saved_address.last().filter(|last| *last != config.addr) {
        copy_check::replace_copied_id(config, last, &plan.trust, clock).await?;
    }
    Ok(own_address)
}

fn start_streams(
    plan: &DriverConfig,
    socket: &Arc<Socket>,
    queue: mpsc::Sender<InboundRequest>,
    panics: &Panics,
) -> Result<(Arc<Streams>, Option<CertificateEnd>), DriverStartError> {
    let tls = plan.trust.tls(cluster_tag(&plan.cluster))?;
    let certificate_end = tls.end();
    if let Some(files) = &plan.trust.pem {
        let advice = "joins and large records need it, so renew it and restart this member";
        let warn = warn_of_expiry(files.certificate.clone(), advice, move || certificate_end);
        tokio::spawn(panics.clone().contained("warns of the certificate's end", warn));
    }
    let streams = Streams::start(Arc::clone(socket), &tls, StreamLimits::default(), queue, panics.clone())?;
    Ok((Arc::new(streams), certificate_end))
}

impl SharedDriverState {
    fn new(
        plan: &DriverConfig,
        config: &Config,
        peer: Peer,
        socket: &Socket,
        reader: ViewReader,
        clock: MemberClock,
        panics: &Panics,
    ) -> Self {
        let mut writes = ProgramWrites::new(&peer, reader.clone());
        plan.instance_budget.into_iter().for_each(|bytes| writes.own.set_budget(bytes));
        if !plan.remote_changes {
            writes.own.ignore_machine_maintenance();
        }
        let local = socket.local_addr();
        Self {
            saved: None,
            awaited: Vec::new(),
            releases: watch::Sender::new(()),
            has_named_targets: plan.has_named_targets,
            clock,
            cluster: Arc::clone(&config.cluster),
            name: Arc::clone(&config.name),
            local,
            reader,
            pulse: LoopPulse::new(clock),
            hub: Hub::new(),
            router: message_router::MessageRouter::default(),
            writes: SharedWrites::new(writes, clock),
            stories: Stories::new(),
            desk: Arc::new(OperatorDesk::new(config, plan.remote_changes, plan.is_agent)),
            gate: Gate::new(),
            drain_delay: drain_delay::DrainDelay::new(plan.drain_delay, clock),
            backlog_reading: tokio::sync::Mutex::new(()),
            has_drain_begun: AtomicBool::new(false),
            has_drain_timed_out: AtomicBool::new(false),
            survey_answered: Notify::new(),
            keyring: watch::Sender::new(plan.trust.ring.clone()),
            is_insecure: match &plan.trust.ring {
                _ if plan.trust.needs_identities() => false,
                Some(_) => plan.trust.plaintext.is_accepted(),
                None => !local.ip().to_canonical().is_loopback(),
            },
            peer: ArcSwap::from_pointee(peer),
            refusal: ArcSwapOption::empty(),
            join_diagnosis: ArcSwapOption::empty(),
            join_progress: ArcSwapOption::empty(),
            has_records: AtomicBool::new(false),
            certificate_end: None,
            identity: plan.trust.identity.clone(),
            status: watch::Sender::new(Status::Joining),
            serials: AtomicU64::new(0),
            service_counters: ServiceCounters::default(),
            panics: panics.clone(),
            neighbours: NeighbourCounts::default(),
            stall_figures: ArcSwap::default(),
            troubles: ArcSwap::default(),
            departed: ArcSwap::default(),
            restarts: RecentRestarts::default(),
            #[cfg(feature = "test-cluster")]
            faults: Arc::clone(&socket.faults),
        }
    }
}
