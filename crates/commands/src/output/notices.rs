//! The lines above a table that name a state of the whole cluster or of a service, the same on every screen.

use super::table::{count, printable};

/// The maximum number of names in a line.
pub(crate) const NAMED_MAX: usize = 5;

/// What a screen says before its rows.
#[derive(Default, Debug)]
pub struct ClusterNotices {
    pub is_isolated: bool,
    pub is_partition_suspected: bool,
    /// The services of which no instance gets calls. Only screens with long lists name them.
    pub without_calls: Vec<String>,
    /// The services whose calls go to kept instances.
    pub last_resorts: Vec<String>,
    /// The services whose lookups with failover go to another region, each with that region.
    pub failovers: Vec<(String, String)>,
}

impl ClusterNotices {
    /// Each line fits 80 columns, but for its names.
    pub fn lines(&self) -> Vec<String> {
        let network = match (self.is_isolated, self.is_partition_suspected) {
            (true, _) => Some("isolated: no other member answers this one, so it is probably cut off"),
            (false, true) => Some("a partition is suspected: the lost members may still run on the other side"),
            (false, false) => None,
        };
        let moved: Vec<_> = self.failovers.iter().map(|(service, region)| format!("{service} to {region}")).collect();
        let about_services = [
            ("no instance gets calls", &self.without_calls),
            ("no instance is healthy, so the kept ones get the calls", &self.last_resorts),
            ("lookups with failover go to another region", &moved),
        ];
        let about_services = about_services.into_iter().filter(|(_, names)| !names.is_empty());
        let about_services = about_services.map(|(what, names)| printable(&format!("{what}: {}", named(names))));
        network.map(str::to_owned).into_iter().chain(about_services).collect()
    }
}

/// The counts in the heading of a screen. Each pair has a part and the whole.
pub fn counts((reachable, members): (usize, usize), (called, instances): (usize, usize)) -> String {
    let verb = if called == 1 { "gets" } else { "get" };
    let (members, instances) = (count(members, "member"), count(instances, "instance"));
    format!("{reachable} of {members} reachable, {called} of {instances} {verb} calls")
}

/// Joins the first few names, and adds how many more there are.
pub(crate) fn named(names: &[String]) -> String {
    let more = if names.len() > NAMED_MAX { format!(" and {} more", names.len() - NAMED_MAX) } else { String::new() };
    format!("{}{more}", names.iter().take(NAMED_MAX).map(String::as_str).collect::<Vec<_>>().join(", "))
}

/// A service as arguments for `tidings get`: its name, and its namespace and group if it has one.
pub(crate) fn service_arguments(service: &str, namespace: Option<&str>, group: Option<&str>) -> String {
    let named = [("--namespace", namespace), ("--group", group)];
    let named = named.into_iter().filter_map(|(flag, name)| Some((flag, name?)));
    named.fold(service.to_owned(), |words, (flag, name)| format!("{words} {flag} {name}"))
}
