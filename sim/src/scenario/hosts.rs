//! Choices of hosts in scenario files, such as `3`, `0-9`, `zone eu`, `any 10%`, the name of a group, or a list of
//! these.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::str::FromStr;

use rand::Rng;
use rand::seq::{IndexedRandom, SliceRandom};
use serde::de::{self, SeqAccess, Visitor};
use serde::{Deserialize, Deserializer, Serialize};

use crate::scenario::settings::unquoted;
use crate::scenario::units::Share;
use crate::world::process::Process;
use crate::world::{HostIndex, World};

/// Maximum number of words in a term, so that a chain of `not` cannot exhaust the stack.
const TERM_WORDS_MAX: usize = 16;

/// A choice of hosts, as written in a scenario file. Terms are separated by commas, and each adds hosts.
///
/// | term | meaning |
/// |---|---|
/// | `all` | every host |
/// | `7`, `0-9` | hosts by number |
/// | `zone eu` | the hosts of a zone |
/// | `any 5`, `any 10%`, `any zone` | random running hosts, or one random zone |
/// | `half` | half of the hosts, at random |
/// | `down` | the hosts on which no process runs |
/// | `last added` | the host with the highest number so far, such as the one of the last `join` |
/// | `slow` | the hosts of the group with this name |
/// | `not slow` | all hosts except those of the term after `not` |
/// | `observers of slow` | the hosts whose members probe a host of the term after `of` |
#[derive(Clone, PartialEq, Eq, Debug, Serialize)]
#[serde(into = "String")]
pub struct HostSelector {
    text: String,
    terms: Vec<HostTerm>,
}

#[derive(Clone, PartialEq, Debug)]
enum HostTerm {
    All,
    Range(HostIndex, HostIndex),
    Zone(String),
    Any(usize),
    AnyShare(f64),
    AnyZone,
    Down,
    LastAdded,
    Group(String),
    Not(Box<Self>),
    ObserversOf(Box<Self>),
}

impl Eq for HostTerm {}

/// Why a choice of hosts is impossible.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
pub enum HostSelectorError {
    /// The text is not a valid choice.
    #[error("{0:?} does not say which hosts: write all, 7, 0-9, \"zone a\", \"any 5\", \"any 10%\", half, down, not X")]
    Unreadable(String),
    /// The scenario names a host that does not exist.
    #[error("host {host} does not exist: there are {count}, numbered from 0")]
    NoSuchHost {
        /// The number that the scenario names.
        host: HostIndex,
        /// How many hosts there are.
        count: usize,
    },
    /// The scenario names a group or a zone that does not exist.
    #[error("no group or zone {0:?}")]
    NoSuchGroup(String),
    /// The scenario asks for more random hosts than run.
    #[error("any {wanted}: only {count} hosts run")]
    TooFew {
        /// Number of random hosts that the scenario asks for.
        wanted: usize,
        /// Number of hosts on which a process runs that is neither frozen, blocked nor leaving.
        count: usize,
    },
}

/// The hosts, zones and groups that a scenario can name, as far as that is known before it runs.
pub(crate) struct KnownHosts {
    pub(crate) count: usize,
    zones: Vec<String>,
    /// The largest size of each group.
    pub(crate) groups: BTreeMap<String, usize>,
}

impl KnownHosts {
    pub(crate) const fn new(count: usize, zones: Vec<String>) -> Self {
        Self { count, zones, groups: BTreeMap::new() }
    }

    fn size_max(&self, term: &HostTerm) -> Result<usize, String> {
        let count = self.count;
        match term {
            HostTerm::All | HostTerm::Down => Ok(count),
            HostTerm::LastAdded => Ok(1),
            HostTerm::Range(_, last) if *last >= count => {
                Err(HostSelectorError::NoSuchHost { host: *last, count }.to_string())
            }
            HostTerm::Range(first, last) => Ok(last - first + 1),
            HostTerm::Zone(zone) if !self.used_zones().any(|known| known == zone) => {
                let known: Vec<_> = self.used_zones().collect();
                Err(format!(
                    "no zone {zone:?}; the zones with hosts are {known:?}, by `network` or `zones` in [topology]"
                ))
            }
            HostTerm::Zone(_) | HostTerm::AnyZone => Ok(count.div_ceil(self.zones.len().max(1))),
            HostTerm::Any(wanted) if !(1..=count).contains(wanted) => {
                Err(format!("any must choose 1 to {count} hosts, not {wanted}"))
            }
            HostTerm::Any(wanted) => Ok(*wanted),
            HostTerm::AnyShare(share) => Ok((count as f64 * share).ceil() as usize),
            HostTerm::Group(name) => self.groups.get(name).copied().ok_or_else(|| self.no_group(name)),
            HostTerm::Not(inner) | HostTerm::ObserversOf(inner) => self.size_max(inner).map(|_| count),
        }
    }

    fn used_zones(&self) -> impl Iterator<Item = &String> {
        self.zones.iter().take(self.count)
    }

    fn no_group(&self, name: &String) -> String {
        if self.zones.contains(name) {
            return format!("no group {name:?}; for the zone, write \"zone {name}\"");
        }
        format!("no group {name:?}; the groups here are {:?}", self.groups.keys().collect::<Vec<_>>())
    }
}

impl HostSelector {
    /// False only for a host that numbers and zones rule out.
    pub(crate) fn may_choose(&self, host: HostIndex, world: &World) -> bool {
        self.terms.iter().any(|term| match term {
            HostTerm::Range(first, last) => (*first..=*last).contains(&host),
            HostTerm::Zone(zone) => world.zone(host) == zone,
            _ => true,
        })
    }

    /// The largest number of hosts that can be chosen.
    ///
    /// # Errors
    /// If a host, group or zone does not exist.
    pub(crate) fn size_max(&self, known: &KnownHosts) -> Result<usize, String> {
        let sum: usize = self.terms.iter().map(|term| known.size_max(term)).sum::<Result<_, _>>()?;
        Ok(sum.min(known.count))
    }

    /// A choice of exactly these hosts.
    pub fn of(hosts: &[HostIndex]) -> Self {
        let text = hosts.iter().map(ToString::to_string).collect::<Vec<_>>().join(", ");
        let terms = hosts.iter().map(|&host| HostTerm::Range(host, host)).collect();
        Self { text, terms }
    }

    /// Chooses the hosts, and returns them in the order of their numbers. `planned` is the number of hosts that the
    /// world will have once all have been added.
    ///
    /// # Errors
    /// If a host, group or zone does not exist, or if too few hosts run.
    pub fn choose(
        &self,
        world: &World,
        planned: usize,
        groups: &BTreeMap<String, Vec<HostIndex>>,
        rng: &mut impl Rng,
    ) -> Result<Vec<HostIndex>, HostSelectorError> {
        let mut chosen = BTreeSet::new();
        for term in &self.terms {
            chosen.extend(term.choose(world, world.host_count().max(planned), groups, rng)?);
        }
        Ok(chosen.into_iter().collect())
    }
}

impl HostTerm {
    fn choose(
        &self,
        world: &World,
        count: usize,
        groups: &BTreeMap<String, Vec<HostIndex>>,
        rng: &mut impl Rng,
    ) -> Result<Vec<HostIndex>, HostSelectorError> {
        let of_zone = |zone: &str| (0..count).filter(|&host| world.zone(host) == zone).collect::<Vec<_>>();
        Ok(match self {
            Self::All => (0..count).collect(),
            Self::Range(_, last) if *last >= count => return Err(HostSelectorError::NoSuchHost { host: *last, count }),
            Self::Range(first, last) => (*first..=*last).collect(),
            Self::Zone(zone) => match of_zone(zone) {
                hosts if hosts.is_empty() => return Err(HostSelectorError::NoSuchGroup(zone.clone())),
                hosts => hosts,
            },
            Self::AnyZone => {
                let zones: Vec<&str> = (0..count).map(|host| world.zone(host)).collect();
                zones.choose(rng).map(|zone| of_zone(zone)).unwrap_or_default()
            }
            Self::Any(wanted) => draw(world, count, *wanted, rng)?,
            Self::AnyShare(share) => draw(world, count, ((count as f64 * share).round() as usize).max(1), rng)?,
            Self::Down => (0..count).filter(|&host| world.node(host).is_none()).collect(),
            Self::LastAdded => count.checked_sub(1).into_iter().collect(),
            Self::Group(name) => {
                groups.get(name).cloned().ok_or_else(|| HostSelectorError::NoSuchGroup(name.clone()))?
            }
            Self::Not(term) => {
                let others = term.choose(world, count, groups, rng)?;
                (0..count).filter(|host| !others.contains(host)).collect()
            }
            Self::ObserversOf(term) => {
                let meant = term.choose(world, count, groups, rng)?;
                let ids: BTreeSet<_> = meant.iter().filter_map(|&host| Some(world.node(host)?.peer().id)).collect();
                let observes = |node: &Process| node.as_tidings()?.observed();
                let observers = world.running().filter(|(_, node)| observes(node).is_some_and(|id| ids.contains(&id)));
                observers.map(|(host, _)| host).collect()
            }
        })
    }
}

/// Chooses among the hosts that run normally, and those that have yet to be added.
fn draw(world: &World, count: usize, wanted: usize, rng: &mut impl Rng) -> Result<Vec<HostIndex>, HostSelectorError> {
    let can_be_drawn = |host: &HostIndex| *host >= world.host_count() || world.ground_truth().runs_normally(*host);
    let mut hosts: Vec<HostIndex> = (0..count).filter(can_be_drawn).collect();
    if wanted > hosts.len() {
        return Err(HostSelectorError::TooFew { wanted, count: hosts.len() });
    }
    hosts.shuffle(rng);
    hosts.truncate(wanted);
    hosts.sort_unstable();
    Ok(hosts)
}

impl FromStr for HostTerm {
    type Err = HostSelectorError;

    fn from_str(text: &str) -> Result<Self, HostSelectorError> {
        let unreadable = || HostSelectorError::Unreadable(text.to_owned());
        let word = text.trim();
        if word.split_whitespace().nth(TERM_WORDS_MAX).is_some() {
            return Err(unreadable());
        }
        if let Some(rest) = word.strip_prefix("not ") {
            return Ok(Self::Not(Box::new(rest.parse()?)));
        }
        if let Some(rest) = word.strip_prefix("observers of ") {
            return Ok(Self::ObserversOf(Box::new(rest.parse()?)));
        }
        if let Some(zone) = word.strip_prefix("zone ") {
            return Ok(Self::Zone(zone.trim().to_owned()));
        }
        if let Some(count) = word.strip_prefix("any ") {
            return match count.trim() {
                "zone" => Ok(Self::AnyZone),
                share if share.ends_with('%') => {
                    share.parse::<Share>().map(|share| Self::AnyShare(share.0)).map_err(|_| unreadable())
                }
                count => count.parse().map(Self::Any).map_err(|_| unreadable()),
            };
        }
        if word.starts_with(|c: char| c.is_ascii_digit()) {
            let (first, last) = word.split_once('-').unwrap_or((word, word));
            let number = |text: &str| text.trim().parse::<HostIndex>().map_err(|_| unreadable());
            let (first, last) = (number(first)?, number(last)?);
            return if first <= last { Ok(Self::Range(first, last)) } else { Err(unreadable()) };
        }
        match word {
            "all" => Ok(Self::All),
            "half" => Ok(Self::AnyShare(0.5)),
            "down" => Ok(Self::Down),
            "last added" => Ok(Self::LastAdded),
            name if !name.is_empty() && name.chars().all(|c| c.is_alphanumeric() || c == '_') => {
                Ok(Self::Group(name.to_owned()))
            }
            _ => Err(unreadable()),
        }
    }
}

impl TryFrom<String> for HostSelector {
    type Error = HostSelectorError;

    fn try_from(text: String) -> Result<Self, HostSelectorError> {
        let terms: Vec<_> = tidings_core::grammar::split_list(&text).map(str::parse).collect::<Result<_, _>>()?;
        if terms.is_empty() {
            return Err(HostSelectorError::Unreadable(text));
        }
        Ok(Self { text, terms })
    }
}

impl<'de> Deserialize<'de> for HostSelector {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_any(SelectorVisitor)
    }
}

/// Reads a choice of hosts from text, or from a list of its terms.
struct SelectorVisitor;

impl<'de> Visitor<'de> for SelectorVisitor {
    type Value = HostSelector;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(r#"hosts such as "7", "0-9", "zone a" or "any 5""#)
    }

    fn visit_str<E: de::Error>(self, text: &str) -> Result<HostSelector, E> {
        text.to_owned().try_into().map_err(E::custom)
    }

    fn visit_i64<E: de::Error>(self, number: i64) -> Result<HostSelector, E> {
        Err(E::custom(format!(
            r#"a bare number is ambiguous: write "{number}" for host {number}, or "any {number}" for so many hosts"#
        )))
    }

    fn visit_seq<A: SeqAccess<'de>>(self, list: A) -> Result<HostSelector, A::Error> {
        let terms = Vec::<toml::Value>::deserialize(de::value::SeqAccessDeserializer::new(list))?;
        self.visit_str(&terms.iter().map(unquoted).collect::<Vec<_>>().join(", "))
    }
}

impl HostSelector {
    /// The number in a choice such as `any 5`.
    pub(crate) fn random_count(&self) -> Option<usize> {
        if let [HostTerm::Any(count)] = self.terms[..] { Some(count) } else { None }
    }

    pub(crate) fn is_one(&self) -> bool {
        match self.terms[..] {
            [HostTerm::Any(1) | HostTerm::LastAdded] => true,
            [HostTerm::Range(first, last)] => first == last,
            _ => false,
        }
    }

    /// The choice in words, with the singular and the plural of a noun: "a random process", "hosts 0-9".
    pub(crate) fn in_words(&self, [one, many]: [&str; 2]) -> String {
        let is_range = |term: &HostTerm| matches!(term, HostTerm::Range(..));
        match &self.terms[..] {
            [HostTerm::Any(1)] => format!("a random {one}"),
            [HostTerm::Any(count)] => format!("{count} random {many}"),
            [HostTerm::AnyShare(share)] => format!("a random {} % of the {many}", (share * 1e4).round() / 1e2),
            [HostTerm::AnyZone] => format!("the {many} of a random zone"),
            [HostTerm::Zone(zone)] => format!("the {many} of zone {zone}"),
            [HostTerm::All] => format!("all {many}"),
            [HostTerm::LastAdded] => format!("the newest {one}"),
            terms if terms.iter().all(is_range) => format!("{} {}", if self.is_one() { one } else { many }, self.text),
            _ => format!("the {many} {:?}", self.text),
        }
    }
}

impl From<HostSelector> for String {
    fn from(hosts: HostSelector) -> Self {
        hosts.text
    }
}

impl fmt::Display for HostSelector {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.text)
    }
}

#[cfg(test)]
mod tests {
    use rand::SeedableRng;
    use rand::rngs::Xoshiro256PlusPlus;

    use super::*;
    use crate::world::WorldConfig;
    use crate::world::link::Preset;

    fn chosen(text: &str) -> Result<Vec<HostIndex>, HostSelectorError> {
        let mut config = WorldConfig::new(1);
        config.network = Preset::Region3.network();
        let mut world = World::new(config);
        (0..10).for_each(|_| {
            world.add_node(&[]);
        });
        let groups = BTreeMap::from([("slow".to_owned(), vec![2, 5])]);
        let hosts = HostSelector::try_from(text.to_owned())?;
        hosts.choose(&world, 10, &groups, &mut Xoshiro256PlusPlus::seed_from_u64(1))
    }

    #[test]
    fn hosts_are_chosen_by_number_zone_group_and_chance() {
        assert_eq!(chosen("0-2, 7"), Ok(vec![0, 1, 2, 7]));
        assert_eq!(chosen("zone b"), Ok(vec![1, 4, 7]));
        assert_eq!(chosen("slow"), Ok(vec![2, 5]));
        assert_eq!(chosen("not slow").map(|hosts| hosts.len()), Ok(8));
        assert_eq!(chosen("any 30%").map(|hosts| hosts.len()), Ok(3));
        assert_eq!(chosen("half").map(|hosts| hosts.len()), Ok(5));
        assert_eq!(chosen("down"), Ok(Vec::new()));
        assert_eq!(chosen("last added"), Ok(vec![9]));
    }

    #[test]
    fn each_member_has_one_observer_after_the_join() {
        let mut world = World::new(WorldConfig::new(1));
        (0..6).for_each(|host| {
            world.add_node(if host == 0 { &[] } else { &[0] });
        });
        world.run_until_settled(std::time::Duration::from_secs(30)).expect("they join");
        let mut rng = Xoshiro256PlusPlus::seed_from_u64(1);
        let mut observers = BTreeSet::new();
        for host in 0..6 {
            let hosts = HostSelector::try_from(format!("observers of {host}")).expect("it can be read");
            let chosen = hosts.choose(&world, 6, &BTreeMap::new(), &mut rng).expect("they exist");
            assert!(chosen.len() == 1 && chosen[0] != host, "{host}: {chosen:?}");
            observers.extend(chosen);
        }
        assert_eq!(observers.len(), 6);
    }

    #[test]
    fn a_missing_host_or_group_is_named_in_the_error() {
        for (text, named) in [("12", "host 12"), ("fast", "fast"), ("any 11", "any 11"), ("9-3", "9-3"), ("a b", "a b")]
        {
            let error = chosen(text).expect_err(text).to_string();
            assert!(error.contains(named), "{text}: {error}");
        }
    }
}
