//! The timeline of a scenario in words.

use crate::scenario::Scenario;
use crate::timeline::Step;

/// How many steps are told. A rolling restart has a hundred.
pub(super) const TOLD_STEPS: usize = 8;

/// One sentence for each of the first steps.
pub(super) fn steps(scenario: &Scenario) -> Vec<String> {
    let mut steps: Vec<&Step> = scenario.timeline.iter().map(toml::Spanned::get_ref).collect();
    steps.sort_by_key(|step| step.at);
    let mut told: Vec<String> = steps.iter().take(TOLD_STEPS).map(|step| sentence(step)).collect();
    match steps.len() {
        0 => told.push("The timeline has no faults.".to_owned()),
        all if all > TOLD_STEPS => told.push(format!("These are the first {TOLD_STEPS} of {all} steps.")),
        _ => {}
    }
    told
}

/// A fault in a few words, such as "partition at 5s".
pub(crate) fn fault_name(step: &Step) -> String {
    let act = step.acts().concat();
    let noun = match act.as_str() {
        "split" => "partition",
        "isolate" => "isolation",
        "freeze" | "stop" | "block" => "pause",
        "refuse" => "firewall",
        "misadvertise" => "wrong address",
        other => other,
    };
    if step.every.is_some() { format!("repeated {noun} from {}", step.at) } else { format!("{noun} at {}", step.at) }
}

fn sentence(step: &Step) -> String {
    let lasts = match step.lasts {
        Some(lasts) => format!(" for {lasts}"),
        None if step.goes_on() => " until the end".to_owned(),
        None => String::new(),
    };
    let every = step.every.map(|every| format!(", every {every}")).unwrap_or_default();
    let times = step.times.map(|times| format!(", {times} in all")).unwrap_or_default();
    format!("At {}, {}{lasts}{every}{times}.", step.at, action(step))
}

fn action(step: &Step) -> String {
    let choices: Vec<String> = step.selectors().into_iter().map(|hosts| format!("({})", String::from(hosts))).collect();
    let hosts = choices.join(" and ");
    match step {
        Step { cut: Some(_), .. } => format!("nothing gets from hosts {}", choices.join(" to ")),
        Step { join: Some(count), .. } => format!("the cluster grows by {count}"),
        Step { loss: Some(share), .. } => format!("all links lose {share} of their packets"),
        Step { loss_at: Some(loss), .. } => format!("hosts {hosts} lose {} of their packets", loss.share),
        Step { slow: Some(slow), .. } => format!("packets of hosts {hosts} take {} longer", slow.by),
        Step { reroute: Some(way), .. } => format!("packets between hosts {hosts} take {} longer", way.by),
        Step { busy: Some(share), .. } => format!("other programs take {share} of the CPU time"),
        Step { churn: Some(churn), .. } => format!("{} of the hosts crash and restart each minute", churn.per_min),
        Step { settle_within: Some(within), .. } => format!("the views must agree within {within}"),
        _ => action_at_hosts(&step.acts().concat(), &hosts),
    }
}

fn action_at_hosts(act: &str, hosts: &str) -> String {
    match act {
        "crash" => format!("hosts {hosts} fall silent"),
        "kill" => format!("processes {hosts} are killed"),
        "freeze" => format!("machines {hosts} stand still"),
        "stop" => format!("processes {hosts} stand still"),
        "block" => format!("packets of processes {hosts} wait"),
        "split" => format!("a partition cuts off hosts {hosts}"),
        "isolate" => format!("hosts {hosts} are cut off from all others"),
        "readdress" => format!("hosts {hosts} get new addresses"),
        "misadvertise" => format!("members {hosts} advertise a wrong address"),
        "refuse" => format!("a firewall refuses packets to hosts {hosts}"),
        "clock_rate" => format!("the clocks of hosts {hosts} run at a wrong rate"),
        "clock_step" => format!("the clocks of hosts {hosts} are set"),
        "disk_full" => format!("the disks of hosts {hosts} are full"),
        "lie" => format!("members {hosts} send forged gossip"),
        "install" => format!("hosts {hosts} get another version"),
        "take_address" => format!("hosts {hosts} swap their addresses"),
        "canary" => format!("a test rumor is due at members {hosts}"),
        "register" | "withdraw" => format!("programs {hosts} {act} instances"),
        verb => format!("members {hosts} {verb}"),
    }
}
