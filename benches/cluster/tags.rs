//! The experiment that compares how fast a changed tag of a member and a changed instance spread.

use std::time::Duration;

use jiff::Timestamp;

use crate::Options;
use crate::experiments::SETTLE;
use crate::figures::{Report, Samples, Target};
use crate::fleet::{Fleet, FleetError, Line, between};

/// How much longer than that of an instance the median time of a tag may be. The margin is for noise.
const SLOWER_MAX: f64 = 1.25;

/// One member after another changes a tag of its own and its instance, in alternating order. Measures the time until
/// the last other member reports each change.
pub(crate) fn tags(options: &Options, report: &mut Report) -> Result<(), FleetError> {
    let (nodes, trials) = (options.nodes.unwrap_or(50), options.trials.unwrap_or(50));
    report.members = nodes;
    let pause = options.pause.unwrap_or(Duration::from_millis(300));
    report.note(format!("{nodes} members, {trials} changes of each kind, one each {pause:?}"));
    let mut fleet = Fleet::complete("tags", options, nodes, false)?;
    fleet.pass(SETTLE);
    let (mut of_tag, mut of_instance) = (Samples::default(), Samples::default());
    for trial in 0..trials {
        let owner = trial % nodes;
        let (value, name) = (format!("t{trial}"), fleet.nodes[owner].name.clone());
        for is_tag in [trial % 2 == 0, trial % 2 != 0] {
            if is_tag {
                let is_news = |line: &Line| line.is("member_tags", &name) && line.tags.get("trial") == Some(&value);
                of_tag.push_time(spread(&mut fleet, owner, &format!("tags set trial={value}"), is_news)?);
            } else {
                let is_news = |line: &Line| line.is("service_changed", &name) && line.has_tag(&value);
                of_instance.push_time(spread(&mut fleet, owner, &format!("update web-{name} tag={value}"), is_news)?);
            }
            fleet.pass(pause);
        }
    }
    report.figure("the last member has the instance", "ms", &of_instance, &[]);
    report.figure("the last member has the tag", "ms", &of_tag, &[Target::P50(of_instance.quantile(0.5) * SLOWER_MAX)]);
    fleet.report_problems(report, &[])
}

/// Gives a command to a member. Returns the time until the last other member has printed the news.
fn spread(
    fleet: &mut Fleet,
    owner: usize,
    command: &str,
    is_news: impl Fn(&Line) -> bool,
) -> Result<Duration, FleetError> {
    fleet.mark();
    let begun = Timestamp::now();
    fleet.nodes[owner].say(command)?;
    if !fleet.until(|fleet| fleet.others(owner).all(|node| node.first(&is_news).is_some())) {
        return Err(FleetError::new(format!("{command:?} at m{owner} did not reach every member")));
    }
    let times = fleet.others(owner).filter_map(|node| node.first(&is_news)).map(|line| between(begun, line.at));
    Ok(times.max().unwrap_or_default())
}
