//! Remembers the names of all services and members that were ever seen. So DNS can tell a service that has no instances
//! now from one that never existed. Names are found in any case, because DNS ignores the case.

use std::collections::BTreeSet;
use std::sync::Arc;

use tidings_core::effect::{Event, Report};
use tidings_core::view::ViewReader;

/// Maximum number of remembered names of services and members. Above it, names that are no longer in the view are
/// forgotten.
pub const SEEN_NAMES_MAX: usize = 65_536;

#[derive(Clone, Default, Debug)]
pub(super) struct SeenNames {
    /// The names of services in lower case, each with all its spellings. Copies of this set share both.
    #[expect(clippy::disallowed_types, reason = "its entries are only counted")]
    services: std::collections::HashMap<Arc<str>, Arc<[Arc<str>]>>,
    nodes: BTreeSet<Box<str>>,
    /// The part after each dot of a service name: `b.c` and `c` for `a.b.c`. These parts count as existing names in
    /// DNS, because there is a name below them.
    service_branches: BTreeSet<Box<str>>,
    node_branches: BTreeSet<Box<str>>,
}

/// Names from cluster events. Some of them may not be remembered yet.
#[derive(Default, Debug)]
pub(super) struct NewNames {
    pub(super) services: BTreeSet<Arc<str>>,
    pub(super) nodes: BTreeSet<Arc<str>>,
    /// Whether events were lost, so that all names in the view must be read.
    pub(super) everything: bool,
}

impl NewNames {
    pub(super) fn note(&mut self, report: &Report) {
        match report {
            Report::Up { instance, .. } | Report::Changed { instance, .. } if !report.is_detail() => {
                let name = instance.service();
                if !self.services.contains(name) {
                    self.services.insert(Arc::from(name));
                }
            }
            Report::Event(Event::MemberUp(member) | Event::MemberChanged(member)) => {
                self.nodes.insert(Arc::clone(&member.name));
            }
            _ => {}
        }
    }
}

impl SeenNames {
    /// Creates a set of only the names in the current view.
    pub(super) fn of(reader: &ViewReader) -> Self {
        let mut heard = Self::default();
        reader.services().iter().for_each(|service| heard.add_service(service.name()));
        reader.members().iter().for_each(|member| heard.add_node(&member.name));
        heard
    }

    /// The number of remembered names.
    pub(super) fn len(&self) -> usize {
        self.services.values().map(|spellings| spellings.len()).sum::<usize>() + self.nodes.len()
    }

    /// Whether any of these names is not remembered yet.
    pub(super) fn has_new(&self, news: &NewNames) -> bool {
        let knows_service = |name: &Arc<str>| {
            let written = self.services.get(name.to_ascii_lowercase().as_str());
            written.is_some_and(|written| written.contains(name))
        };
        news.everything
            || !news.services.iter().all(knows_service)
            || !news.nodes.iter().all(|name| self.nodes.contains(name.to_ascii_lowercase().as_str()))
    }

    /// Returns a copy to which these names are added, and whether names were forgotten. If there are more than
    /// [`SEEN_NAMES_MAX`] names, the copy has only those in the current view.
    pub(super) fn adding(&self, news: &NewNames, reader: &ViewReader) -> (Self, bool) {
        let mut heard = self.clone();
        if news.everything {
            reader.services().iter().for_each(|service| heard.add_service(service.name()));
            reader.members().iter().for_each(|member| heard.add_node(&member.name));
        }
        news.services.iter().for_each(|name| heard.add_service(name));
        news.nodes.iter().for_each(|name| heard.add_node(name));
        if heard.len() <= SEEN_NAMES_MAX { (heard, false) } else { (Self::of(reader), true) }
    }

    /// All spellings of a service name, which is given in lower case. `None` if the name was never seen.
    pub(super) fn service(&self, lower: &str) -> Option<&[Arc<str>]> {
        self.services.get(lower).map(|spellings| &**spellings)
    }

    /// Whether a remembered service name ends with a dot and this text.
    pub(super) fn is_service_branch(&self, lower: &str) -> bool {
        self.service_branches.contains(lower)
    }

    /// Whether this is the remembered name of a member, or the part after a dot of such a name.
    pub(super) fn is_node(&self, lower: &str) -> bool {
        self.nodes.contains(lower) || self.node_branches.contains(lower)
    }

    fn add_service(&mut self, name: &Arc<str>) {
        let lower = name.to_ascii_lowercase();
        branches(&lower, &mut self.service_branches);
        let written = self.services.entry(lower.into()).or_default();
        if !written.contains(name) {
            *written = written.iter().chain([name]).cloned().collect();
        }
    }

    fn add_node(&mut self, name: &str) {
        let lower = name.to_ascii_lowercase();
        branches(&lower, &mut self.node_branches);
        self.nodes.insert(lower.into());
    }
}

fn branches(name: &str, into: &mut BTreeSet<Box<str>>) {
    into.extend(name.match_indices('.').map(|(at, _)| Box::from(&name[at + 1..])));
}

#[cfg(test)]
mod tests {
    use super::*;
    use tidings_core::view::View;

    fn news(services: &[&str], nodes: &[&str]) -> NewNames {
        let names = |names: &[&str]| names.iter().map(|name| Arc::from(*name)).collect();
        NewNames { services: names(services), nodes: names(nodes), everything: false }
    }

    #[test]
    fn a_name_is_remembered_however_it_is_written_and_so_is_what_stands_behind_its_dots() {
        let reader = View::new().reader();
        let told = news(&["Web", "web", "a.b.db"], &["N1.lan"]);
        let heard = SeenNames::default();
        assert!(heard.has_new(&told));
        let (heard, _) = heard.adding(&told, &reader);
        assert!(!heard.has_new(&told));
        assert!(heard.has_new(&news(&["WEB"], &[])), "written in yet another way");
        assert_eq!(heard.service("web").map(<[_]>::len), Some(2));
        assert!(heard.is_service_branch("b.db") && heard.is_service_branch("db") && !heard.is_service_branch("a.b.db"));
        assert!(heard.is_node("n1.lan") && heard.is_node("lan") && !heard.is_node("n1"));
        assert_eq!(heard.len(), 4);
    }

    #[test]
    fn past_the_limit_only_what_is_known_now_is_remembered() {
        let reader = View::new().reader();
        let names: Vec<String> = (0..SEEN_NAMES_MAX).map(|n| format!("s{n}")).collect();
        let all: Vec<&str> = names.iter().map(String::as_str).collect();
        let (heard, has_forgotten) = SeenNames::default().adding(&news(&all, &[]), &reader);
        assert_eq!((heard.len(), has_forgotten), (SEEN_NAMES_MAX, false));
        let (heard, has_forgotten) = heard.adding(&news(&["one-more"], &[]), &reader);
        assert_eq!((heard.len(), has_forgotten), (0, true));
    }
}
