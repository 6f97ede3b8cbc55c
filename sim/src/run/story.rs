//! The timeline of a scenario in words.

use crate::scenario::Scenario;
use crate::scenario::hosts::HostSelector;
use crate::scenario::timeline::Step;

/// How many steps are told. A rolling restart has a hundred.
pub(crate) const TOLD_STEPS: usize = 8;

/// Nouns, each in the singular and the plural.
const HOST: [&str; 2] = ["host", "hosts"];
const MACHINE: [&str; 2] = ["machine", "machines"];
const MEMBER: [&str; 2] = ["member", "members"];
const PROCESS: [&str; 2] = ["process", "processes"];
const PROGRAM: [&str; 2] = ["program", "programs"];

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
    let selectors = step.selectors();
    let hosts = listed(&selectors, HOST, " and ");
    match step {
        Step { cut: Some(_), .. } => format!("nothing gets from {}", listed(&selectors, HOST, " to ")),
        Step { join: Some(count), .. } => format!("the cluster grows by {count}"),
        Step { loss: Some(share), .. } => format!("all links lose {share} of their packets"),
        Step { loss_at: Some(loss), .. } => format!("{} of the packets of {hosts} are lost", loss.share),
        Step { slow: Some(slow), .. } => format!("packets of {hosts} take {} longer", slow.by),
        Step { reroute: Some(way), .. } => format!("packets between {hosts} take {} longer", way.by),
        Step { busy: Some(share), .. } => format!("other programs take {share} of the CPU time"),
        Step { churn: Some(churn), .. } => format!("{} of the hosts crash and restart each minute", churn.per_min),
        Step { settle_within: Some(within), .. } => format!("the views must agree within {within}"),
        _ => action_at_hosts(&step.acts().concat(), &selectors),
    }
}

fn listed(selectors: &[HostSelector], noun: [&str; 2], between: &str) -> String {
    selectors.iter().map(|hosts| hosts.in_words(noun)).collect::<Vec<_>>().join(between)
}

fn action_at_hosts(act: &str, selectors: &[HostSelector]) -> String {
    let all = |noun| listed(selectors, noun, " and ");
    let hosts = all(HOST);
    let is_one = matches!(selectors, [only] if only.is_one());
    let does = |noun, [one, many]: [&str; 2]| format!("{} {}", all(noun), if is_one { one } else { many });
    match act {
        "crash" => does(HOST, ["falls silent", "fall silent"]),
        "kill" => does(PROCESS, ["is killed", "are killed"]),
        "freeze" => does(MACHINE, ["pauses", "pause"]),
        "stop" => does(PROCESS, ["pauses", "pause"]),
        "block" => format!("the packets of {} wait", all(PROCESS)),
        "split" => format!("a partition cuts off {hosts}"),
        "isolate" => does(HOST, ["is cut off from all others", "are cut off from all others"]),
        "readdress" => does(HOST, ["gets a new address", "get new addresses"]),
        "scramble" => does(MEMBER, ["gets a random past", "get random pasts"]),
        "misadvertise" => does(MEMBER, ["advertises a wrong address", "advertise a wrong address"]),
        "refuse" => format!("a firewall refuses packets to {hosts}"),
        "clock_rate" => does(HOST, ["has a clock with a wrong rate", "have clocks with a wrong rate"]),
        "clock_step" => does(HOST, ["has its clock set", "have their clocks set"]),
        "disk_full" => does(HOST, ["has a full disk", "have full disks"]),
        "lie" => does(MEMBER, ["sends forged gossip", "send forged gossip"]),
        "install" => does(HOST, ["gets another version", "get another version"]),
        "take_address" => format!("{hosts} swap their addresses"),
        "canary" => format!("a test rumor is due at {}", all(MEMBER)),
        verb @ ("register" | "withdraw") => {
            does(PROGRAM, [&format!("{verb}s instances"), &format!("{verb} instances")])
        }
        verb => does(MEMBER, [&format!("{verb}s"), verb]),
    }
}
