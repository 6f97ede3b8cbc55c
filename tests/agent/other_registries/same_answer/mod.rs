//! One table of situations. In each, every interface and every screen must give the same answer to "which instances get
//! calls?".

mod interfaces;
mod matrix;
mod odd_names;
mod screens;
mod weights;

use std::collections::BTreeSet;
use std::net::SocketAddr;
use std::time::Duration;

use tidings::internal::unix_ms;
use tidings::registry::Registration;
use tidings::test_cluster::TestCluster;
use tidings_agent::services::LocalServices;
use tidings_agent_runtime::fallback::Fallback;
use tidings_agent_runtime::sources::{PeerRegion, SourceAccess, Sources, SourcesConfig};
use tidings_core::membership::MemberState;
use tidings_core::records::Instance;
use tidings_interfaces::etcd::entry::EtcdEntry;

use self::interfaces::{Interface, Interfaces};
use self::screens::{JsonLines, Screens, command};
use crate::support::members::{builder, soon};
use crate::support::polling::{eventually, poll_within};
use crate::support::process::Process;

/// The members that are killed or cut off once all instances are known. `a` is asked, and `b` and `c` go on.
const KILLED: [&str; 2] = ["x", "y"];

/// The table holds while those members are unreachable. On a busy machine, asking everything takes longer than the
/// default `evict_after`, after which they are down.
const EVICT_AFTER: Duration = Duration::from_secs(3600);

/// A member that stalls often needs 16 s to notice its isolation, and the stalls do not count. On a busy machine, they
/// take nine tenths of the time.
const NOTICED_WITHIN: Duration = Duration::from_secs(160);

/// An isolated agent gives these clients no answer, so that they keep what they have.
const REFUSING_IN_ISOLATION: [Interface; 4] =
    [Interface::Consul, Interface::Eureka, Interface::Prometheus, Interface::Template];

/// Stands for the status of an instance whose lease runs out.
const EXPIRED: &str = "expired";

/// An instance: its member, its id, its port, and its status in the end.
type Placed = (&'static str, &'static str, u16, &'static str);

struct Situation {
    /// Also the name of its service.
    name: &'static str,
    /// They are registered in this order.
    instances: &'static [Placed],
    /// Whether the ids are keys of etcd, which are meant for the whole cluster.
    has_keys: bool,
    /// The ports that get calls.
    expected: &'static [u16],
    not_asked: &'static [Interface],
}

const fn situation(name: &'static str, instances: &'static [Placed], expected: &'static [u16]) -> Situation {
    Situation { name, instances, has_keys: true, expected, not_asked: &[] }
}

const SITUATIONS: &[Situation] = &[
    situation("all-pass", &[("a", "1", 1, "passing"), ("b", "2", 2, "passing"), ("c", "3", 3, "warning")], &[1, 2, 3]),
    situation(
        "some-do-not-serve",
        &[
            ("b", "1", 1, "passing"),
            ("b", "2", 2, "critical"),
            ("b", "3", 3, "draining"),
            ("b", "4", 4, "maintenance:disk"),
            ("b", "5", 5, "starting"),
            ("b", "6", 6, EXPIRED),
        ],
        &[1],
    ),
    situation("none-serves", &[("b", "1", 1, "critical"), ("c", "2", 2, "critical")], &[]),
    situation("the-only-one-is-killed", &[("x", "1", 1, "passing")], &[]),
    situation("most-are-killed", &[("b", "1", 1, "passing"), ("x", "2", 2, "passing"), ("y", "3", 3, "passing")], &[1]),
    situation("all-are-killed", &[("x", "1", 1, "passing"), ("y", "2", 2, "passing")], &[1, 2]),
    situation(
        "the-survivor-is-critical",
        &[("b", "1", 1, "critical"), ("x", "2", 2, "passing"), ("y", "3", 3, "passing")],
        &[2, 3],
    ),
    situation("all-leases-run-out", &[("b", "1", 1, EXPIRED), ("c", "2", 2, EXPIRED)], &[1, 2]),
    situation("moved", &[("b", "1", 1, "passing"), ("c", "1", 2, "passing")], &[2]),
    situation("moved-and-down", &[("b", "1", 1, "passing"), ("c", "1", 2, "critical")], &[]),
    // The end of a later value brings no earlier one back.
    situation("moved-to-a-killed-member", &[("b", "1", 1, "passing"), ("x", "1", 2, "passing")], &[]),
    // Clients of etcd find only keys.
    Situation {
        has_keys: false,
        not_asked: &[Interface::Etcd],
        ..situation("equal-ids", &[("b", "1", 1, "passing"), ("c", "1", 2, "passing")], &[1, 2])
    },
];

impl Situation {
    fn instance(&self, id: &str, port: u16) -> Instance {
        // A kept instance would yield its address to the instance of another situation.
        let host = SITUATIONS.iter().position(|one| one.name == self.name).unwrap_or(0) as u8 + 1;
        let address = SocketAddr::from(([10, 0, 0, host], port));
        let key = format!("{}/{id}", self.name);
        if !self.has_keys {
            return Instance::new(self.name, address).unwrap().with_id(key.as_str());
        }
        EtcdEntry { key: &key, value: &address.to_string(), lease: 1, ttl_s: 60 }.to_instance().unwrap()
    }
}

/// Registers all instances as passing. Returns them, each with its status in the end.
async fn register_all(cluster: &TestCluster) -> Vec<(Registration, &'static str)> {
    let mut all = Vec::new();
    for situation in SITUATIONS {
        for &(member, id, port, status) in situation.instances {
            let registration = soon(cluster.member(member).register(situation.instance(id, port))).await.unwrap();
            eventually("the next one is later", async || unix_ms() > registration.instance().registered_at).await;
            all.push((registration, status));
        }
    }
    all
}

fn set_status(instance: &mut Instance, status: &str) {
    if status == EXPIRED {
        instance.meta.insert(Instance::LEASE_EXPIRED.into(), "passing".into());
    }
    instance.status = status.replace(EXPIRED, "critical").parse().unwrap();
}

/// A cluster with the instances of all situations, and the agent at its member `a`.
struct Stage {
    cluster: TestCluster,
    interfaces: Interfaces,
    lines: JsonLines,
    _registrations: Vec<(Registration, &'static str)>,
}

impl Stage {
    async fn start() -> Self {
        let members = ["a", "b", "c", "d", "e", "x", "y"];
        let cluster = TestCluster::start_with(members, |_, builder| builder.evict_after(EVICT_AFTER)).await.unwrap();
        let lines = JsonLines::follow(cluster.member("a"));
        let registrations = register_all(&cluster).await;
        cluster.settle().await.unwrap();
        for (registration, status) in &registrations {
            soon(registration.update(|instance| set_status(instance, status))).await.unwrap();
        }
        cluster.settle().await.unwrap();
        let services = LocalServices::start(cluster.member("a").clone(), None).await.unwrap();
        let interfaces = Interfaces::of(crate::other_registries::open(services, |_| {}).await);
        // Some interfaces keep a listing, which must follow the changes.
        for interface in Interface::ALL {
            interfaces.ports(interface, SITUATIONS[0].name).await;
        }
        Self { cluster, interfaces, lines, _registrations: registrations }
    }

    async fn until_states_are(&self, expected: impl Fn(&str) -> MemberState) {
        poll_within(NOTICED_WITHIN, async || {
            let members = self.cluster.member("a").members();
            let wrong: Vec<_> = members.iter().filter(|one| one.state != expected(&one.name)).collect();
            if wrong.is_empty() { Ok(()) } else { Err(format!("these members have another state: {wrong:?}")) }
        })
        .await;
        // The view has the members a moment before the snapshots of their services.
        let have_followed = async || {
            let services = self.cluster.member("a").services();
            let mut instances = services.iter().flat_map(|service| service.all().iter());
            instances.all(|one| one.member.state == expected(&one.member.name))
        };
        eventually("the services follow", have_followed).await;
    }

    async fn until_x_and_y_are_lost(&self) {
        self.until_states_are(
            |name| if KILLED.contains(&name) { MemberState::Unreachable } else { MemberState::Reachable },
        )
        .await;
    }

    /// Asks all interfaces and screens about each situation. Returns the screens.
    async fn assert_all_agree(&self, expected: impl AsyncFn(&Situation) -> BTreeSet<u16>) -> Screens<'_> {
        let (screens, mut wrong) = (Screens::of(&self.interfaces), Vec::new());
        let is_isolated = self.interfaces.agent.registry.reader().is_isolated();
        for situation in SITUATIONS {
            let (name, expected) = (situation.name, expected(situation).await);
            let is_asked = |interface: &Interface| {
                !(situation.not_asked.contains(interface) || (is_isolated && REFUSING_IN_ISOLATION.contains(interface)))
            };
            for interface in Interface::ALL.into_iter().filter(is_asked) {
                let ports = self.interfaces.ports(interface, name).await;
                wrong.extend(
                    (ports != expected).then(|| format!("{name}: {interface:?} gives {ports:?}, not {expected:?}")),
                );
            }
            wrong.extend(screens.differences(name, &expected));
            eventually(&format!("the JSON lines of {name} agree"), async || self.lines.ports(name) == expected).await;
            if is_isolated {
                continue;
            }
            let called = situation.instances.iter().filter(|(_, _, port, _)| expected.contains(port));
            let called: Vec<_> = called.map(|(member, id, ..)| format!("{member} {name}/{id}")).collect();
            let uncalled = self.interfaces.ids_with_a_passing_check(name).into_iter().filter(|id| !called.contains(id));
            wrong.extend(uncalled.map(|id| format!("{id} gets no calls, but has a check that passes")));
        }
        assert!(wrong.is_empty(), "{}\n{}\n{}", wrong.join("\n"), screens.table, screens.top);
        screens
    }

    /// Checks that each screen has these words, apart from spaces.
    fn assert_all_say(&self, screens: &Screens<'_>, words: &str) {
        let squeezed = |text: &str| text.split_whitespace().collect::<String>();
        let get = command(&self.interfaces, &["get", "all-are-killed"]);
        for screen in [&screens.top, &screens.table, &screens.services, &get] {
            assert!(squeezed(screen).contains(&squeezed(words)), "{words:?} is not in:\n{screen}");
        }
    }
}

async fn as_in_the_table(situation: &Situation) -> BTreeSet<u16> {
    situation.expected.iter().copied().collect()
}

#[tokio::test(flavor = "multi_thread")]
async fn every_interface_gives_the_same_instances_in_every_situation() {
    let mut stage = Stage::start().await;
    for member in KILLED {
        stage.cluster.kill(member).await;
    }
    stage.until_x_and_y_are_lost().await;
    let screens = stage.assert_all_agree(as_in_the_table).await;
    stage.assert_all_say(&screens, "the kept ones get the calls: all-are-killed");
    for screen in [&screens.top, &screens.table] {
        assert!(
            screen.split_whitespace().collect::<String>().contains("noinstancegetscalls:moved-and-down"),
            "{screen}"
        );
    }
    let kept = "the kept ones get the calls: all-are-killed, all-leases-run-out, the-survivor-is-critical\n";
    assert!(
        screens.doctor.contains(kept) && screens.doctor.contains("in reserve: most-are-killed\n"),
        "{}",
        screens.doctor
    );
    let failures = stage.interfaces.get("/v1/health/state/critical").to_string();
    assert!(failures.contains("all-leases-run-out/1"), "alerts still see what is kept: {failures}");
}

#[tokio::test(flavor = "multi_thread")]
async fn all_agree_in_a_partition_and_after_it() {
    let mut stage = Stage::start().await;
    // With the third member, the lost ones are many enough for a partition.
    stage.cluster.partition(["e", "x", "y"]);
    let is_lost = |name: &str| name == "e" || KILLED.contains(&name);
    stage.until_states_are(|name| if is_lost(name) { MemberState::Unreachable } else { MemberState::Reachable }).await;
    eventually("it is suspected", async || stage.cluster.member("a").reader().partition().is_some()).await;
    let screens = stage.assert_all_agree(as_in_the_table).await;
    stage.assert_all_say(&screens, "a partition is suspected");
    assert!(screens.table.contains("4 of 7 members reachable") && screens.doctor.contains("a partition is suspected"));
    let members = command(&stage.interfaces, &["members"]);
    assert!(members.contains("a partition is") && members.matches("host silent or cut off").count() == 3, "{members}");

    stage.cluster.heal();
    stage.cluster.settle().await.unwrap();
    stage.assert_all_agree(async |situation| stage.interfaces.ports(Interface::Library, situation.name).await).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn all_agree_at_an_isolated_member() {
    let mut stage = Stage::start().await;
    stage.cluster.partition(["a"]);
    stage.until_states_are(|name| if name == "a" { MemberState::Reachable } else { MemberState::Suspect }).await;
    let reader = stage.cluster.member("a").reader();
    poll_within(NOTICED_WITHIN, async || reader.is_isolated().then_some(()).ok_or("not isolated".to_owned())).await;
    let library = async |name: &str| stage.interfaces.ports(Interface::Library, name).await;
    // The view has the flag a moment before the snapshots that follow from it.
    eventually("the last instance is kept", async || library("the-only-one-is-killed").await == [1].into()).await;
    assert_eq!(library("all-pass").await, [1].into());
    let screens = stage.assert_all_agree(async |situation| library(situation.name).await).await;
    stage.assert_all_say(&screens, "isolated: no other member answers");
}

#[tokio::test(flavor = "multi_thread")]
async fn all_screens_name_the_region_that_takes_the_calls() {
    let (_us, us) = Process::agent("us", &["--datacenter", "us", "--export", "*", "--service", "name=pay,addr=h:1"]);
    let registry = soon(builder("e", &[]).failover(["us"]).start()).await.unwrap();
    let mut config = SourcesConfig::default();
    let access = SourceAccess { addresses: vec![format!("http://{us}").parse().unwrap()], ..Default::default() };
    config.peers = vec![PeerRegion { name: "us".into(), access }];
    let _sources = Sources::start(&registry, &Fallback::default(), config).await.unwrap();
    let agent = crate::other_registries::open(LocalServices::start(registry, None).await.unwrap(), |_| {}).await;
    let at_home = soon(agent.registry.register(situation("pay", &[], &[]).instance("1", 2))).await.unwrap();
    soon(at_home.update(|instance| set_status(instance, "critical"))).await.unwrap();
    let interfaces = Interfaces::of(agent);
    eventually("the calls have moved", async || command(&interfaces, &["services"]).contains("pay to us")).await;
    let screens = Screens::of(&interfaces);
    assert_eq!(screens.differences("pay", &[].into()), [""; 0]);
    for screen in [&screens.top, &screens.table, &screens.doctor, &command(&interfaces, &["get", "pay"])] {
        assert!(screen.split_whitespace().collect::<String>().contains("anotherregion:paytous"), "{screen}");
    }
    assert!(command(&interfaces, &["explain", "pay"]).contains("lookups with failover go there now"));
}

#[tokio::test(flavor = "multi_thread")]
async fn no_interface_leaves_other_services_decoded() {
    let agent = crate::other_registries::agent("a", &[]).await;
    let (reader, others) = (agent.registry.reader().clone(), ["cart", "db"]);
    for name in others.into_iter().chain(["web"]) {
        soon(agent.registry.register(situation(name, &[], &[]).instance("1", 1))).await.unwrap().keep();
    }
    let decoded = || others.iter().filter(|name| reader.is_read(name)).count();
    for path in ["/metrics", "/v1/sd/prometheus", "/eureka/apps/delta", "/eureka/vips/db", "/eureka/instances/a:db%2F1"]
    {
        assert!(agent.get(path).await.contains("db"), "{path}");
        assert_eq!(decoded(), 0, "{path}");
    }
    let interfaces = Interfaces::of(agent);
    for interface in Interface::ALL {
        assert_eq!(interfaces.ports(interface, "web").await, [1].into());
        assert_eq!(decoded(), 0, "{interface:?}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn only_lists_with_weights_have_weight_0_while_another_instance_has_a_weight() {
    use Interface::{Dns, Etcd, Eureka, Xds, ZooKeeper};

    let interfaces = Interfaces::of(crate::other_registries::agent("a", &[]).await);
    for port in [1, 2] {
        interfaces.agent.put(&format!("web/{port}"), &format!("10.0.0.1:{port}"), 0).await.unwrap();
    }
    let listed = interfaces.get("/eureka/apps/WEB");
    let first = listed["application"]["instance"][0]["instanceId"].as_str().unwrap();
    let by_id = format!("/eureka/apps/WEB/{}", first.replace('/', "%2F"));
    for (id, weight, called) in [("web/1", 1, &[1, 2][..]), ("web/1", 0, &[2]), ("web/2", 0, &[]), ("web/1", 3, &[1])] {
        interfaces.agent.services.set_weight(&id.into(), weight).await.unwrap();
        let called: BTreeSet<u16> = called.iter().copied().collect();
        for interface in Interface::ALL {
            let expected = match interface {
                Dns | Xds => called.clone(),
                Etcd | Eureka | ZooKeeper if !called.is_empty() => called.clone(),
                _ => [1, 2].into(),
            };
            assert_eq!(interfaces.ports(interface, "web").await, expected, "{interface:?} after {id} {weight}");
        }
        assert_eq!(Screens::of(&interfaces).differences("web", &called), [""; 0]);
        assert_eq!(interfaces.get(&by_id)["instance"]["port"]["$"], 1);
    }
}
