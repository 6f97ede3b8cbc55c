//! A hostile member with a valid certificate for `service/web`, in a process of its own.

use std::io::{BufRead as _, BufReader, Write as _};
use std::process::{Child, Command, Stdio};
use std::sync::{Arc, Mutex};

use tidings::internal::Keyring;
use tidings::internal::operator::OperatorChange;
use tidings::{Builder, Event, Registry};
use tidings_core::identity::IdentityCheck;
use tidings_core::node::{Liar, Lie};
use tidings_test_support::polling::eventually;
use tidings_test_support::{PATIENCE, cluster};

use super::fixture::{TestAuthority, assert_says, instance, key, offer, start};

/// With this variable, the test plays the hostile member.
const ROLE: &str = "PLAYS_HOSTILE_MEMBER";

/// Marks the answers among the lines that the test program prints.
const ANSWER: &str = "answer: ";

/// This test program once more. It takes one order in each line.
struct HostileProcess(Child);

impl HostileProcess {
    fn start(ca: &TestAuthority, seed: &Registry) -> Self {
        let child = Command::new(std::env::current_exe().unwrap())
            .args(["a_hostile_process_changes_nothing_of_another_service", "--nocapture"])
            .envs([(ROLE, "1"), ("TIDINGS_CLUSTER", cluster()), ("TIDINGS_BIND", "127.0.0.1:0")])
            .env("TIDINGS_JOIN", seed.local_addr().to_string())
            .env("TIDINGS_IDENTITY", ca.issue("service/web"))
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .spawn();
        Self(child.unwrap())
    }

    fn order(&mut self, order: &str) -> String {
        writeln!(self.0.stdin.as_mut().unwrap(), "{order}").unwrap();
        let mut lines = BufReader::new(self.0.stdout.as_mut().unwrap()).lines().map_while(Result::ok);
        lines.find_map(|line| Some(line.split_once(ANSWER)?.1.to_owned())).expect("the process answers")
    }
}

impl Drop for HostileProcess {
    fn drop(&mut self) {
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

async fn play_hostile_member() {
    // A member that exchanges keys with this one would take over its newer keyring.
    let ring = Keyring::restore([key(1), key(9)], key(9).id(), 1).unwrap();
    let web = start(Builder::from_env().unwrap().keyring(ring)).await;
    let victim = web.discover("payments", PATIENCE).await.unwrap().healthy()[0].member.peer.id;
    let liar = Arc::new(Mutex::new(Liar::default()));
    for order in std::io::stdin().lines().map_while(Result::ok) {
        let liar = Arc::clone(&liar);
        let answer = match order.as_str() {
            "remember" => format!("{:?}", web.seam().tamper(move |node, _| liar.lock().unwrap().remember(node)).await),
            "keys" => format!("{:?}", web.keys().await.unwrap().members),
            "drain" => {
                let drain = OperatorChange::Drain { timeout_ms: 100 };
                web.seam().change_at(victim, &"payments".into(), drain, true).await.unwrap_err().to_string()
            }
            "register" => format!("{:?}", web.register(instance("web")).await.map(tidings::Registration::keep)),
            name => {
                let lie = Lie::ALL.into_iter().find(|lie| format!("{lie:?}") == name).unwrap();
                format!(
                    "{:?}",
                    web.seam().tamper(move |node, out| liar.lock().unwrap().tell(node, lie, victim, out)).await
                )
            }
        };
        println!("{ANSWER}{answer}");
    }
}

async fn refusals(member: &Registry, check: IdentityCheck) -> Option<u64> {
    member.seam().tamper(move |node, _| node.identity_figures()?.refusals.get(&check).copied()).await.unwrap()
}

async fn requests(member: &Registry) -> u64 {
    member.seam().member_stats().await.unwrap().streams.requests
}

/// Whether an event changes the service `payments`, or takes a member away.
fn is_harm(event: &Event) -> bool {
    match event {
        Event::ServiceUp { instance, .. }
        | Event::ServiceChanged { instance, .. }
        | Event::ServiceDown { instance, .. } => &*instance.service == "payments",
        other => matches!(other, Event::MemberLeft(_) | Event::MemberDown(_)),
    }
}

#[tokio::test]
async fn a_hostile_process_changes_nothing_of_another_service() {
    if std::env::var_os(ROLE).is_some() {
        return play_hostile_member().await;
    }
    let ca = TestAuthority::new();
    let ann = start(ca.builder("operator/ann", &[]).key(key(1))).await;
    let payments = start(ca.builder("service/payments", &[&ann]).key(key(1))).await;
    let old = payments.register(instance("payments").with_id("old")).await.unwrap();
    let mut hostile = HostileProcess::start(&ca, &ann);
    hostile.order("remember");
    offer(&payments, &[]).await;
    old.withdraw().await.unwrap();
    assert_eq!(ann.wait_for_agreement(1.0, PATIENCE).await.unwrap().share(), 1.0);
    let has_only_the_real_one = |member: &Registry| {
        let found = member.lookup("payments").unwrap();
        let real = &found.healthy()[0].instance;
        (found.all().len(), real.id.as_str(), real.address.port) == (1, "payments", 8080)
    };
    eventually("the old instance is gone", async || has_only_the_real_one(&ann)).await;
    // The member has published all events when it answers.
    requests(&ann).await;
    let mut events = ann.events();

    for (lie, check) in [
        ("ForeignService", IdentityCheck::Policy),
        ("ForgedRecord", IdentityCheck::Signature),
        ("ForgedTombstone", IdentityCheck::Signature),
        ("ForgedLeave", IdentityCheck::Signature),
    ] {
        let before = refusals(&ann, check).await;
        assert_eq!(hostile.order(lie), "Ok(true)");
        eventually(&format!("{lie} is refused"), async || refusals(&ann, check).await > before).await;
    }
    let before = requests(&ann).await;
    assert_eq!(hostile.order("Replay"), "Ok(true)");
    eventually("the replay has arrived", async || requests(&ann).await > before).await;
    assert_says(hostile.order("drain"), "does not allow service/web to change the instances of others");
    let before = requests(&ann).await;
    assert!(!hostile.order("keys").contains("Ok("));
    assert!(requests(&ann).await > before, "the keyring has arrived");
    assert_eq!(*ann.seam().keyring().borrow(), Keyring::new(key(1)).ok());

    hostile.order("register");
    let web = ann.discover("web", PATIENCE).await.unwrap();
    let harm: Vec<_> = std::iter::from_fn(|| events.try_next()).map(Result::unwrap).filter(is_harm).collect();
    assert!(harm.is_empty(), "{harm:?}");
    let late = start(ca.builder("agent/late", &[]).join([web.healthy()[0].member.peer.addr.to_string()])).await;
    assert!([&ann, &payments, &late].into_iter().all(has_only_the_real_one));

    for member in [&ann, &payments] {
        eventually("the author of a false report is named", async || {
            hostile.order("FalseReport");
            let story = member.seam().explain_locally(payments.id()).await.unwrap().unwrap().story;
            story.steps.iter().any(|step| step.what.contains("(service/web)"))
        })
        .await;
    }
}
