//! What lookups return after most instances of a service are gone.

use tidings::registry::KeepReason;
use tidings::simulation::{Simulation, terminated};
use tidings::{Builder, Instance, LookupError};

use super::{Ended, cluster_of, idle};

async fn listed_until_sigterm(builder: Builder) -> Ended {
    let member = builder.start().await?;
    let web = member.register(Instance::on_port("web", 80)?).await?;
    terminated().await;
    web.withdraw().await?;
    std::future::pending().await
}

/// A host `reader`, and twenty with an instance of `web`.
fn twenty() -> (Simulation, Vec<String>) {
    let mut simulation = cluster_of(&["reader"], idle);
    let names: Vec<_> = (0..20).map(|number| format!("web-{number}")).collect();
    names.iter().for_each(|name| simulation.host(name, listed_until_sigterm));
    simulation.settle();
    (simulation, names)
}

fn mass_drops(simulation: &mut Simulation) -> Option<u64> {
    let reader = simulation.member("reader");
    simulation.run_on("reader", async move { reader.stats().await.unwrap().get("view_mass_drops") })
}

#[test]
fn fifteen_of_twenty_that_crash_at_once_are_kept_as_stale() {
    let (mut simulation, names) = twenty();
    names[5..].iter().for_each(|name| simulation.kill(name));
    simulation.settle();
    let web = simulation.member("reader").lookup("web").expect("five are healthy");
    assert_eq!((web.healthy().len(), web.stale().count(), web.kept()), (5, 15, Some(KeepReason::MassDrop)));
    assert_eq!(mass_drops(&mut simulation), Some(1));
}

#[test]
fn fifteen_of_twenty_that_are_withdrawn_are_gone_and_the_last_five_as_well() {
    let (mut simulation, names) = twenty();
    for (withdrawing, left) in [(&names[5..], 5), (&names[..5], 0)] {
        withdrawing.iter().for_each(|name| simulation.terminate(name));
        simulation.settle();
        assert_eq!(simulation.member("reader").lookup("web").map_or(0, |web| web.all().len()), left);
        assert_eq!(mass_drops(&mut simulation), Some(0));
    }
    let error = simulation.member("reader").last_known("web").unwrap_err();
    assert_eq!(error, LookupError::UnknownService { name: "web".into() });
}
