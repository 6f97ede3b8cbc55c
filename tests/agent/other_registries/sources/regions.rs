//! Two regions with gateways: what crosses, what each interface answers, and what a peer's token opens.

use std::path::Path;

use hickory_proto::op::{Message as DnsMessage, MessageType, OpCode, Query, ResponseCode};
use hickory_proto::rr::{Name, RecordType};
use tidings::registry::{LookupScope, Registration};
use tidings::select::layers::Discovered;
use tidings::select::{Outcome, Picker, Selector};
use tidings::{Endpoint, Event, Instance};
use tidings_agent::dns::{DnsCountersHandle, DnsHandler, DnsServerConfig, QuerySource};
use tidings_agent_runtime::sources::{ExportedServices, PeerRegion, SourceAccess, Sources, SourcesConfig};
use tower::discover::Change;

use crate::other_registries::*;
use crate::support::certificates::{localhost, pem};
use crate::support::process::{Process, output, tidings, tidings_at};
use crate::support::request::request;
use crate::support::{blocking, polling, port};

const PEER_TOKEN: &str = "only-for-the-export";
const READ_TOKEN: &str = "reads-everything-here";

async fn gateway(region: &str, registry: Registry, exported: &[&str]) -> Agent {
    let exported: Vec<_> = exported.iter().map(ToString::to_string).collect();
    let configure = |config: &mut HttpServerConfig| {
        config.datacenter = region.into();
        config.exported = ExportedServices::new(&exported).unwrap();
    };
    open(LocalServices::start(registry, None).await.unwrap(), configure).await
}

async fn import(into: &Registry, region: &str, gateways: &[&Agent]) -> Sources {
    let addresses = gateways.iter().map(|one| one.http.url().parse().unwrap()).collect();
    let mut config = SourcesConfig::default();
    config.peers = vec![PeerRegion { name: region.into(), access: SourceAccess { addresses, ..Default::default() } }];
    Sources::start(into, &Fallback::default(), config).await.unwrap()
}

fn instance(service: &str, address: &str) -> Instance {
    Instance::new(service, address.parse::<Endpoint>().unwrap()).unwrap().with_id(service)
}

async fn register(at: &Registry, service: &str, address: &str) -> Registration {
    soon(at.register(instance(service, address))).await.unwrap()
}

impl Agent {
    fn answer(&self, path: &str) -> (u16, Value) {
        let (status, text) = request(&self.http.addr().to_string(), "GET", path, "", &Value::Null).unwrap();
        (status, serde_json::from_str(&text).unwrap_or(Value::String(text)))
    }

    /// The values at `pointer` in each element of the list at `list`.
    fn each(&self, path: &str, list: &str, pointer: &str) -> Vec<String> {
        let (_, answer) = self.answer(path);
        let all = answer.pointer(list).and_then(Value::as_array).into_iter().flatten();
        all.map(|one| one.pointer(pointer).and_then(Value::as_str).unwrap_or_default().to_owned()).collect()
    }

    fn in_dns(&self, name: &str) -> (ResponseCode, Vec<String>) {
        let mut config = DnsServerConfig::new(self.http.addr());
        config.datacenter = "eu".into();
        config.only_passing = true;
        let mut handler =
            DnsHandler::new(config, self.registry.reader(), self.registry.id(), 0, DnsCountersHandle::default());
        let (mut query, mut response) = (DnsMessage::new(1, MessageType::Query, OpCode::Query), Vec::new());
        query.add_query(Query::query(Name::from_ascii(format!("{name}.tidings.")).unwrap(), RecordType::A));
        let from = QuerySource { ip: self.http.addr().ip(), is_tcp: false, now: 0 };
        assert!(handler.answer(from, &query.to_vec().unwrap(), &mut response));
        let response = DnsMessage::from_vec(&response).unwrap();
        (response.metadata.response_code, response.answers.iter().map(|record| record.data.to_string()).collect())
    }

    /// The hosts of `web` in xDS, each with its priority.
    async fn in_xds(&self) -> Vec<(u32, String)> {
        let (type_url, resource_names) = (ResourceType::Endpoints.url().into(), vec!["web".into()]);
        let request = tokio_stream::once(DiscoveryRequest { type_url, resource_names, ..Default::default() });
        let responses = self.stream::<_, DiscoveryResponse>(ADS, request.chain(tokio_stream::pending())).await;
        let assignment = ClusterLoadAssignment::decode(&*next(&mut responses.unwrap()).await.resources[0].value);
        let localities = assignment.unwrap().endpoints.into_iter();
        let hosts = localities.flat_map(|one| one.lb_endpoints.into_iter().map(move |host| (one.priority, host)));
        hosts.map(|(at, host)| (at, host.endpoint.unwrap().address.unwrap().socket_address.unwrap().address)).collect()
    }

    /// Checks that each interface that can fail over gives this host for `web`.
    async fn assert_failover_gives(&self, host: &str, region: &str) {
        let picker = Picker::new(self.registry.reader(), "web").with_selector(Selector::new().failover());
        assert_eq!(picker.pick().unwrap().address().host.to_string(), host);
        assert_eq!(
            self.each("/v2/services/web?failover=true&healthy=true", "/instances", "/record/address/host"),
            [host]
        );
        assert_eq!(self.each("/v1/query/web/execute", "/Nodes", "/Service/Address"), [host]);
        assert_eq!(self.answer("/v1/query/web/execute").1["Datacenter"], region);
        assert_eq!(self.in_dns("web.query").1, [host]);
        assert_eq!(self.in_xds().await[0], (0, host.to_owned()));
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 1)]
async fn every_interface_stays_at_home_unless_it_asks_for_a_region_or_fails_over() {
    let us = gateway("us", member("us-1", &[]).await, &["web", "Mixed"]).await;
    let eu = gateway("eu", soon(builder("eu-1", &[]).failover(["asia", "us"]).start()).await.unwrap(), &[]).await;
    let behind_nat = instance("web", "192.168.0.1:80").with_address("wan", "10.2.0.1:80".parse::<Endpoint>().unwrap());
    soon(us.registry.register(behind_nat)).await.unwrap().keep();
    register(&us.registry, "Mixed", "10.2.0.2:80").await.keep();
    register(&us.registry, "secret", "10.2.0.3:80").await.keep();
    let at_home = register(&eu.registry, "web", "10.1.0.1:80").await;
    let (mut events, in_us) = (eu.registry.events(), eu.registry.scoped(LookupScope::new().region("us")));
    let mut anywhere = eu.registry.scoped(LookupScope::new().failover()).watch("web");
    let _importing = import(&eu.registry, "us", &[&us]).await;
    let found = soon(in_us.discover("web", Duration::from_secs(30))).await.unwrap();
    let origin = found.healthy()[0].instance.origin.clone().unwrap();
    assert_eq!((&*origin.source, &*origin.node, origin.stale_since), ("us", "us-1", None));

    assert_eq!(eu.each("/v1/health/service/web", "", "/Service/Address"), ["10.1.0.1"]);
    assert_eq!(eu.each("/v1/health/service/web?dc=eu", "", "/Node/Datacenter"), ["eu"]);
    assert_eq!(eu.each("/v1/health/service/web?dc=us&passing", "", "/Service/Address"), ["10.2.0.1"]);
    assert_eq!(eu.each("/v1/catalog/service/mixed?dc=US", "", "/Datacenter"), ["us"]);
    assert_eq!(eu.answer("/v1/catalog/services").1, json!({ "web": [] }));
    assert_eq!(eu.answer("/v1/catalog/services?dc=us").1, json!({ "Mixed": [], "web": [] }));
    assert_eq!(eu.answer("/v1/catalog/datacenters").1, json!(["eu", "us"]));
    assert_eq!(eu.each("/v2/instances", "/instances", "/member"), ["eu-1"]);
    assert_eq!(eu.each("/v2/instances?dc=us", "/instances", "/origin/source"), ["us", "us"]);
    let refused = ["/v1/health/service/web?dc=asia", "/v2/services?dc=asia", "/v1/catalog/nodes?dc=us"];
    assert_eq!(refused.map(|path| eu.answer(path).0), [500, 500, 501]);
    assert_eq!(eu.in_eureka("apps", "ipAddr"), ["10.1.0.1"]);
    assert_eq!(eu.in_eureka("vips/web?regions=us,mars", "ipAddr").len(), 2);
    assert_eq!([eu.in_dns("web.service").1, eu.in_dns("web.service.eu").1], [["10.1.0.1"], ["10.1.0.1"]]);
    assert_eq!([eu.in_dns("web.service.us").1, eu.in_dns("mixed.service.us.dc").1], [["10.2.0.1"], ["10.2.0.2"]]);
    assert_eq!(
        [eu.in_dns("secret.service.us").0, eu.in_dns("web.service.asia").0],
        [ResponseCode::NXDomain, ResponseCode::ServFail]
    );
    assert_eq!(eu.in_xds().await, [(0, "10.1.0.1".to_owned()), (1, "10.2.0.1".to_owned())]);
    eu.assert_failover_gives("10.1.0.1", "eu").await;

    soon(at_home.update(|web| web.status = InstanceStatus::Critical)).await.unwrap();
    until(&mut anywhere, |web| web.healthy().iter().any(|one| one.instance.origin.is_some())).await;
    eu.assert_failover_gives("10.2.0.1", "us").await;
    assert!(eu.registry.lookup("web").is_err() && eu.in_dns("web.service").1.is_empty());
    soon(at_home.update(|web| web.status = InstanceStatus::Passing)).await.unwrap();
    eu.assert_failover_gives("10.2.0.1", "us").await;
    until(&mut anywhere, |web| web.healthy().iter().all(|one| one.instance.origin.is_none())).await;
    eu.assert_failover_gives("10.1.0.1", "eu").await;
    while let Some(event) = events.try_next() {
        assert!(!matches!(event, Ok(Event::ServiceUp { .. })), "{event:?}");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 1)]
async fn imports_are_not_passed_on_and_outlast_their_gateways_as_stale() {
    let first = gateway("us", member("us-1", &[]).await, &["*"]).await;
    let second = gateway("us", member("us-2", &[&first.registry]).await, &["*"]).await;
    let eu = gateway("eu", member("eu-1", &[]).await, &["*"]).await;
    let web = register(&second.registry, "web", "10.2.0.1:80").await;
    register(&eu.registry, "db", "10.1.0.1:80").await.keep();
    let _both = (import(&eu.registry, "us", &[&first, &second]).await, import(&first.registry, "eu", &[&eu]).await);
    let mut abroad = eu.registry.scoped(LookupScope::new().region("us")).watch("web");
    until(&mut abroad, |web| web.healthy().len() == 1).await;
    eventually("us knows db", async || second.each("/v2/services?dc=eu", "/services", "/service") == ["db"]).await;

    let listed = || eu.answer("/v1/health/service/web?dc=us").1[0]["Service"]["Weights"]["Passing"].clone();
    assert_eq!(listed(), 1);
    first.http.close().await;
    soon(web.update(|web| web.weight = 2)).await.unwrap();
    let changed = soon(abroad.changed()).await.unwrap();
    assert!(changed.changed.len() == 1 && changed.now.healthy()[0].instance.weight == 2, "{changed:?}");
    assert_eq!(eu.each("/v2/services?dc=us", "/services", "/service"), ["web"]);
    assert_eq!(listed(), 2, "the cached answer is that of its own region");

    second.http.close().await;
    let is_stale = |web: &Service| web.healthy()[0].instance.origin.as_ref().unwrap().stale_since.is_some();
    until(&mut abroad, is_stale).await;
    let source = &eu.answer("/v2/sources").1["sources"][0];
    assert!(source["state"] == "stale" && source["stale_ms"].as_u64() >= Some(3_000), "{source}");
    assert!(eu.get("/metrics").await.contains("tidings_source_instances{source=\"us\"} 1"));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 1)]
async fn a_gateway_that_has_restarted_alone_removes_nothing() {
    let (before, eu) = (gateway("us", member("us-1", &[]).await, &["*"]).await, member("eu-1", &[]).await);
    register(&before.registry, "web", "10.2.0.1:80").await.keep();
    let importing = import(&eu, "us", &[&before]).await;
    let in_us = eu.scoped(LookupScope::new().region("us"));
    soon(in_us.discover("web", Duration::from_secs(30))).await.unwrap();
    drop(importing);
    let after = gateway("us", member("us-1", &[]).await, &["*"]).await;
    let _importing = import(&eu, "us", &[&after]).await;
    eventually("it is refused", async || eu.sources()[0].importers[0].problem.contains("has just started")).await;
    assert!(in_us.lookup("web").is_ok());
}

#[tokio::test(flavor = "multi_thread", worker_threads = 1)]
async fn envoy_keeps_the_cluster_of_a_service_that_is_left_only_abroad() {
    let us = gateway("us", member("us-1", &[]).await, &["*"]).await;
    let eu = gateway("eu", soon(builder("eu-1", &[]).failover(["us"]).start()).await.unwrap(), &[]).await;
    register(&us.registry, "web", "10.2.0.1:80").await.keep();
    let request =
        tokio_stream::once(DiscoveryRequest { type_url: ResourceType::Cluster.url().into(), ..Default::default() });
    let mut clusters = eu.stream::<_, DiscoveryResponse>(ADS, request.chain(tokio_stream::pending())).await.unwrap();
    assert!(next(&mut clusters).await.resources.is_empty());
    let _importing = import(&eu.registry, "us", &[&us]).await;
    assert_eq!(next(&mut clusters).await.resources.len(), 1);
}

/// Writes a file that only this user can read, and returns its path.
fn secret(dir: &Path, name: &str, text: &str) -> String {
    let mut file = tempfile::Builder::new().prefix(name).tempfile_in(dir).unwrap();
    std::io::Write::write_all(&mut file, text.as_bytes()).unwrap();
    file.keep().unwrap().1.to_str().unwrap().to_owned()
}

#[test]
fn a_peers_token_opens_the_export_and_nothing_else() {
    let dir = tempfile::tempdir().unwrap();
    let tokens = secret(dir.path(), "tokens", &format!("{PEER_TOKEN} export\n{READ_TOKEN} read\n"));
    let (_us, http) = Process::agent("us-1", &["--datacenter", "us", "--export", "web", "--http-tokens", &tokens]);
    let status = |path: &str, token: &str| request(&http, "GET", path, token, &Value::Null).unwrap().0;
    for path in ["/v1/catalog/services", "/v2/services", "/v2/sources", "/metrics", "/eureka/apps", "/v1/sd/targets"] {
        assert_eq!(status(path, PEER_TOKEN), 403, "{path}");
    }
    assert_eq!([status("/peer/1/export", ""), status("/peer/1/export", "a-wrong-long-token")], [401, 401]);
    assert_eq!(status("/v2/sources", READ_TOKEN), 200);
}

#[test]
fn a_gateway_imports_over_https_and_says_why_while_it_cannot() {
    let (dir, made) = (tempfile::tempdir().unwrap(), localhost());
    let certificate = secret(dir.path(), "cert", &pem("CERTIFICATE", made.cert.der()));
    let key = secret(dir.path(), "key", &pem("PRIVATE KEY", &made.signing_key.serialize_der()));
    let tokens = secret(dir.path(), "tokens", &format!("{PEER_TOKEN} export\n"));
    let token = secret(dir.path(), "token", "a-wrong-long-token\n");
    let of_us = ["--datacenter", "us", "--export", "web", "--service", "name=web,addr=10.2.0.1:80"];
    let protection = ["--http-tokens", &tokens, "--http-cert", &certificate, "--http-key", &key];
    let (_us, https) = Process::agent("us-1", &[&of_us[..], &protection].concat());
    let closed = port::reserve();
    let url = format!("https://localhost:{}", https.rsplit_once(':').unwrap().1);
    let peers = format!("us={url},asia={url},mars=http://{0},venus={url},http://{0}", closed.addr);
    let files = format!("us={token},asia={token}");
    let flags = ["--peer", &peers, "--peer-token-file", &files, "--peer-ca", &certificate, "--failover", "us,moon"];
    let (_eu, http) = Process::agent("eu-1", &flags);
    let run = |words: &[&str]| output(&mut tidings_at(&http, words));
    blocking::eventually("the wrong token is reported", || run(&["doctor"]).1.contains("status 401"));
    blocking::eventually("both gateways are named", || {
        let names_both = |line: &str| line.contains("the scope export") && line.contains("refused");
        run(&["sources"]).1.lines().any(names_both)
    });
    let (code, _, error) = run(&["get", "web", "--dc", "us"]);
    assert!(code == Some(1) && error.contains("have not reached it yet"), "{error}");

    std::fs::write(&token, format!("\u{feff}{PEER_TOKEN}\r\n")).unwrap();
    blocking::eventually("the region is known", || run(&["get", "web", "--failover"]).1.contains("10.2.0.1:80"));
    let (_, table, _) = run(&["get", "web", "--dc", "us"]);
    assert!(table.contains("ORIGIN") && table.contains("us-1"), "{table}");
    blocking::eventually("the wrong name is reported", || run(&["doctor"]).1.contains("is in us, not in asia"));
    let (code, findings, _) = run(&["doctor"]);
    for expected in
        ["us: 1 instance, 1 live importer", "mars has not been reached", "no member imports the region moon"]
    {
        assert!(code == Some(1) && findings.contains(expected), "{expected}: {findings}");
    }
    assert!(run(&["sources"]).1.lines().any(|line| line.starts_with("us") && line.contains("live")));
}

#[test]
fn agents_with_different_datacenters_stay_one_cluster_with_a_warning() {
    let (_first, seed) = Process::node("a", &["--datacenter", "us", "--service", "name=web,addr=10.2.0.1:80"]);
    let (_second, http) = Process::agent("b", &["--datacenter", "eu", "--join", &seed]);
    let run = |words: &[&str]| output(&mut tidings_at(&http, words));
    blocking::eventually("there is a warning", || run(&["doctor"]).1.contains("this agent is in eu, and others in us"));
    assert_eq!(run(&["get", "web", "--check"]).0, Some(0));
}

#[test]
fn wrong_settings_of_regions_name_the_value_and_what_to_do() {
    for (flags, expected) in [
        ("--peer us=http://10.0.0.1:8500", "works only on loopback; use https://"),
        ("--peer https://a:1", "names no region; write REGION=https://a:1"),
        ("--peer us", "write REGION=URL"),
        ("--http 127.0.0.1:0 --export web --datacenter e.u", "no peer could name this --datacenter"),
        ("--peer dc1=https://a:1", "own --datacenter"),
        ("--peer u.s=https://a:1", "letters, digits, - and _, not \"u.s\""),
        ("--peer-token-file us=token", "names us, but no --peer does"),
        ("--failover us,US", "named twice"),
        ("--export web", "add --http"),
        ("--http 127.0.0.1:0 --export web*", "give whole names, or * for all"),
        ("--http 0.0.0.0:0 --insecure --export web", "without HTTPS"),
    ] {
        let words: Vec<_> =
            ["node", "--cluster", cluster(), "--name", "a"].into_iter().chain(flags.split(' ')).collect();
        let (code, _, error) = output(&mut tidings(&words));
        assert!(code != Some(0) && error.contains(expected), "{flags}: {error}");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 1)]
async fn failover_leaves_a_region_that_has_nothing_for_the_lookup() {
    let us = gateway("us", member("us-1", &[]).await, &["web"]).await;
    let eu = gateway("eu", soon(builder("eu-1", &[]).failover(["us"]).start()).await.unwrap(), &[]).await;
    soon(us.registry.register(instance("web", "10.2.0.1:80").with_tag("new"))).await.unwrap().keep();
    let at_home = register(&eu.registry, "web", "10.1.0.1:80").await;
    let picker = Picker::new(eu.registry.reader(), "web").with_selector(Selector::new().failover().tag("new"));
    let picks = |host: &str| picker.pick().is_ok_and(|pick| pick.address().host.to_string() == host);
    assert!(picker.pick().is_err());
    let mut discovered = Discovered::new(&eu.registry, "web", Selector::new().failover().tag("new"));
    let inserted = tokio::spawn(async move { discovered.next().await });
    let _importing = import(&eu.registry, "us", &[&us]).await;
    let inserted = soon(inserted).await.unwrap();
    assert!(matches!(inserted, Some(Ok(Change::Insert(_, one))) if one.instance.origin.is_some()));
    polling::eventually("the tag is found abroad", async || picks("10.2.0.1")).await;
    assert_eq!(eu.each("/v2/services/web?failover=true&tag=new", "/instances", "/record/address/host"), ["10.2.0.1"]);
    at_home.update(|one| *one = one.clone().with_tag("new")).await.unwrap();
    assert!(picks("10.1.0.1"));
    at_home.update(|one| one.weight = 0).await.unwrap();
    eu.assert_failover_gives("10.2.0.1", "us").await;
    assert_eq!(eu.each("/v2/services", "/outages", "/failover"), ["us"]);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 1)]
async fn calls_that_fail_at_home_go_to_a_region_that_appears_later_and_return() {
    let us = gateway("us", member("us-1", &[]).await, &["web"]).await;
    let eu = gateway("eu", soon(builder("eu-1", &[]).failover(["us"]).start()).await.unwrap(), &[]).await;
    let _at_home = register(&eu.registry, "web", "10.1.0.1:80").await;
    let _abroad = register(&us.registry, "web", "10.2.0.1:80").await;
    let picker = |selector| Picker::new(eu.registry.reader(), "web").with_selector(selector);
    let (anywhere, only_here) = (picker(Selector::new().failover()), picker(Selector::new()));
    let calls_at_home = |picker: &Picker, at_home: Outcome| {
        let call = |_: &u32| {
            let pick = picker.pick().unwrap();
            let is_at_home = pick.instance().origin.is_none();
            pick.finish(if is_at_home { at_home } else { Outcome::Succeeded });
            is_at_home
        };
        (0..100).filter(call).count()
    };
    assert_eq!(calls_at_home(&anywhere, Outcome::Failed), 100);
    let _importing = import(&eu.registry, "us", &[&us]).await;
    polling::eventually("calls go abroad", async || calls_at_home(&anywhere, Outcome::Failed) <= 1).await;
    assert_eq!(calls_at_home(&only_here, Outcome::Failed), 100);
    polling::eventually("calls return", async || calls_at_home(&anywhere, Outcome::Succeeded) == 100).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 1)]
async fn dns_fails_over_from_a_region_whose_instances_it_leaves_out() {
    let us = gateway("us", member("us-1", &[]).await, &["web"]).await;
    let eu = gateway("eu", soon(builder("eu-1", &[]).failover(["us"]).start()).await.unwrap(), &[]).await;
    let mut warning = instance("web", "10.0.0.1:80");
    warning.status = tidings_core::records::InstanceStatus::Warning;
    let _home = soon(eu.registry.register(warning)).await.unwrap();
    let _abroad = register(&us.registry, "web", "10.1.0.1:80").await;
    let _sources = import(&eu.registry, "us", &[&us]).await;
    eventually("DNS gives the passing instance", async || eu.in_dns("web.query").1 == ["10.1.0.1"]).await;
    assert!(eu.in_dns("web.service").1.is_empty());
}
