//! Random faults that overlap.

use std::cell::RefCell;
use std::collections::BTreeSet;
use std::rc::Rc;

use tidings::Builder;
use tidings::simulation::Simulation;

use super::{Ended, cluster_of, listed, secs, seeds};

const SIX: [&str; 6] = ["a1", "a2", "b1", "b2", "c1", "c2"];

fn six_in_three_zones(simulation: &mut Simulation) {
    for name in SIX {
        simulation.host(name, async move |it: Builder| listed(it.zone(&name[..1]).data_dir("member")).await);
    }
    simulation.settle();
}

#[test]
fn faults_overlap_and_strike_zones_but_no_more_hosts_than_allowed() {
    let mut simulation = Simulation::new(1);
    six_in_three_zones(&mut simulation);
    let counts = Rc::new(RefCell::new(BTreeSet::new()));
    let noted = Rc::clone(&counts);
    simulation.host("observer", async move |builder: Builder| -> Ended {
        let member = builder.start().await?;
        let mut watch = member.watch("web");
        loop {
            let healthy = watch.changed().await?.now.healthy_len();
            noted.borrow_mut().insert(healthy);
        }
    });
    simulation.settle();
    counts.take();
    simulation.run_with_overlapping_faults(SIX, secs(150), 2);
    assert_eq!(counts.take(), BTreeSet::from([4, 5, 6]));
    let log = simulation.log();
    assert!(["a", "b", "c"].iter().any(|zone| log.contains(&format!("[\"{zone}1\", \"{zone}2\"]"))), "{log}");
}

#[test]
fn after_any_faults_all_members_are_back_with_their_ids() {
    Simulation::for_seeds_in_parallel(seeds(), |simulation| {
        six_in_three_zones(simulation);
        let ids = SIX.map(|name| simulation.member(name).id());
        simulation.run_with_overlapping_faults(SIX, secs(30), SIX.len());
        assert_eq!(SIX.map(|name| simulation.member(name).id()), ids);
        assert_eq!(SIX.map(|name| simulation.member(name).lookup("web").unwrap().healthy().len()), [6; 6]);
    });
}

#[test]
fn one_partition_ends_and_the_other_stays() {
    let mut simulation = cluster_of(&["a", "b", "c", "d", "e"], listed);
    simulation.partition(["a"]);
    simulation.partition(["b"]);
    simulation.heal_at(["a"]);
    simulation.settle();
    assert_eq!(simulation.member("a").lookup("web").unwrap().healthy().len(), 4);
}

#[test]
fn a_member_logs_that_another_is_unreachable_and_back_at_a_limited_rate() {
    let names: Vec<_> = (0..30).map(|number| format!("n{number}")).collect();
    let mut simulation = cluster_of(&names.iter().map(String::as_str).collect::<Vec<_>>(), listed);
    let lines = |simulation: &Simulation| -> Vec<String> {
        let log = simulation.log();
        log.lines()
            .filter(|line| line.contains(": the member ") && line.contains("member=n0"))
            .map(Into::into)
            .collect()
    };
    simulation.partition(["n1"]);
    simulation.settle();
    simulation.heal();
    simulation.settle();
    let [gone, back] = &lines(&simulation)[..] else { panic!("{:?}", lines(&simulation)) };
    assert!(gone.contains("the member \"n1\" is unreachable") && back.contains("the member \"n1\" is back"));

    names[3..].iter().for_each(|name| simulation.kill(name));
    simulation.run_for(secs(10));
    assert!((20..29).contains(&lines(&simulation).len()), "{:?}", lines(&simulation));
    simulation.restart("n3");
    simulation.settle();
    assert!(lines(&simulation).last().unwrap().contains("is back member=n0 lines_left_out="));
}
