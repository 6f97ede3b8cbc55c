//! Selectors decide which instances of a service a caller may use at all: by namespace, group, version, tags, zone and
//! more.

mod published;

use std::fmt;
use std::sync::Arc;

use semver::{Version, VersionReq};

pub(super) use self::published::PublishedSelector;
use super::filter::Filter;
use tidings_core::records::{Endpoint, Key};
use tidings_core::view::scope::LookupScope;
use tidings_core::view::{Service, ServiceInstance};

/// Which instances of a service a caller may use.
///
/// A selector without a namespace or a group takes that of the lookup (see
/// [`ViewReader::scoped`](tidings_core::view::ViewReader::scoped)). By default, a lookup finds only instances that name
/// neither a namespace nor a group. So callers do not find instances of another environment, or instances reserved for
/// important callers, by accident.
///
/// ```
/// use tidings::select::Selector;
///
/// let stable = Selector::new()
///     .namespace("prod")
///     .group("vip")
///     .or_default_group()
///     .version("^2.1".parse()?)
///     .tag("blue")
///     .near(["eu/1a", "eu"])
///     .healthy_ratio_min(0.5);
/// # let _ = stable;
/// # Ok::<(), semver::Error>(())
/// ```
#[derive(Clone, Debug)]
pub struct Selector {
    /// `None` accepts every namespace and every group.
    scope: Option<LookupScope>,
    or_default_group: bool,
    version: Option<VersionReq>,
    tags: Vec<Arc<str>>,
    meta: Vec<(Arc<str>, Arc<str>)>,
    protocol: Option<Arc<str>>,
    port: Option<Arc<str>>,
    id: Option<Key>,
    filter: Option<Arc<Filter>>,
    near: Vec<Arc<str>>,
    near_ratio_min: f64,
    near_min: usize,
    healthy_ratio_min: f64,
}

/// Why a selector rejects an instance.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum Mismatch {
    /// The instance is in another namespace.
    Namespace,
    /// The instance is in another group.
    Group,
    /// The instance has another version, no version, or one that is not semantic.
    Version,
    /// The instance lacks this tag.
    Tag(Arc<str>),
    /// The instance's metadata lack this key, or have another value for it.
    Meta(Arc<str>),
    /// The instance uses another protocol.
    Protocol,
    /// The instance has no port with this name.
    Port(Arc<str>),
    /// The instance has another id.
    Id,
    /// The instance does not match the filter expression.
    Filter,
    /// The instance has weight 0, so it gets no calls.
    Weight,
}

impl fmt::Display for Mismatch {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Namespace => f.write_str("another namespace"),
            Self::Group => f.write_str("another group"),
            Self::Version => f.write_str("another version"),
            Self::Tag(tag) => write!(f, "no tag {tag:?}"),
            Self::Meta(key) => write!(f, "other metadata {key:?}"),
            Self::Protocol => f.write_str("another protocol"),
            Self::Port(name) => write!(f, "no port {name:?}"),
            Self::Id => f.write_str("another id"),
            Self::Filter => f.write_str("the filter does not hold"),
            Self::Weight => f.write_str("weight 0"),
        }
    }
}

/// The instances that a selector found in a service.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Selection {
    /// The instances to choose from, grouped by zone, the nearest first. Usually there is one group. There are several
    /// if the near zones cannot take all calls, and none if nothing was found.
    pub localities: Vec<Locality>,
    /// How many of the instances are not healthy, but the last known good ones.
    pub stale: usize,
    /// Whether the wanted group had no usable instance, so that these are instances without a group.
    pub is_default_group: bool,
}

/// Instances, usually of one zone, that together get a part of the calls.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Locality {
    /// The instances, the healthy ones first.
    pub instances: Vec<ServiceInstance>,
    /// The part of the calls that these instances get. The parts of a selection add up to 1.
    pub share: f64,
}

impl Default for Selector {
    fn default() -> Self {
        Self::new()
    }
}

impl Selector {
    /// Default of [`near_ratio_min`](Self::near_ratio_min). Envoy does nearly the same: a zone gives calls away if less
    /// than 1 / 1.4 of its instances are healthy.
    pub const NEAR_RATIO_MIN: f64 = 0.7;

    /// Accepts every healthy instance in the namespace and the group of the lookup.
    pub fn new() -> Self {
        Self {
            scope: None,
            or_default_group: false,
            version: None,
            tags: Vec::new(),
            meta: Vec::new(),
            protocol: None,
            port: None,
            id: None,
            filter: None,
            near: Vec::new(),
            near_ratio_min: Self::NEAR_RATIO_MIN,
            near_min: 1,
            healthy_ratio_min: 0.0,
        }
    }

    /// Accepts every healthy instance, in all namespaces and groups.
    pub fn any() -> Self {
        Self { scope: Some(LookupScope::all()), ..Self::new() }
    }

    /// Accepts only instances in this namespace.
    #[must_use]
    pub fn namespace(mut self, name: impl Into<Arc<str>>) -> Self {
        self.scope = Some(self.scope.unwrap_or_default().namespace(name));
        self
    }

    /// Accepts instances in all namespaces.
    #[must_use]
    pub fn any_namespace(self) -> Self {
        self.namespace(LookupScope::ANY)
    }

    /// Accepts only instances in this group.
    #[must_use]
    pub fn group(mut self, name: impl Into<Arc<str>>) -> Self {
        self.scope = Some(self.scope.unwrap_or_default().group(name));
        self
    }

    /// Accepts instances in all groups.
    #[must_use]
    pub fn any_group(self) -> Self {
        self.group(LookupScope::ANY)
    }

    /// Uses the instances of this other region, and no others; see [`LookupScope::region`].
    #[must_use]
    pub fn region(mut self, name: &str) -> Self {
        self.scope = Some(self.scope.unwrap_or_default().region(name));
        self
    }

    /// Uses another region while this one has no healthy instance of the service; see [`LookupScope::failover`]. The
    /// region is chosen by all instances in the namespace and group. If the rest of the selector accepts none there,
    /// the first region in which it accepts one is used. A picker also goes on to the next region while its
    /// calls [keep failing](crate::select::Picker#preferences).
    #[must_use]
    pub fn failover(mut self) -> Self {
        self.scope = Some(self.scope.unwrap_or_default().failover());
        self
    }

    /// The scope that has all instances of the selector's region.
    pub(super) fn whole_region(&self) -> LookupScope {
        self.scope.as_ref().map_or_else(LookupScope::all, LookupScope::whole_region)
    }

    /// Takes the namespace and the group from `scope`, where the selector names none. Callers need this if they pass
    /// instances of all scopes to the selector.
    pub(super) fn within(mut self, scope: &LookupScope) -> Self {
        self.scope = Some(self.scope.unwrap_or_default().or(scope));
        self
    }

    /// Accepts instances without a group, while no instance of the wanted group can take a call, or the calls to
    /// them [keep failing](crate::select::Picker#preferences).
    #[must_use]
    pub fn or_default_group(mut self) -> Self {
        self.or_default_group = true;
        self
    }

    /// Accepts only versions that meet this requirement. An instance's version may omit the minor and patch numbers,
    /// and may begin with a `v`. A version that is not semantic never meets a requirement. A pre-release meets only a
    /// requirement that names one, as in Cargo.
    #[must_use]
    pub fn version(mut self, requirement: VersionReq) -> Self {
        self.version = Some(requirement);
        self
    }

    /// Accepts only instances with this tag. If this is called several times, an instance needs all of the tags.
    #[must_use]
    pub fn tag(mut self, tag: impl Into<Arc<str>>) -> Self {
        self.tags.push(tag.into());
        self
    }

    /// Accepts only instances whose metadata have this value for this key.
    #[must_use]
    pub fn meta(mut self, key: impl Into<Arc<str>>, value: impl Into<Arc<str>>) -> Self {
        self.meta.push((key.into(), value.into()));
        self
    }

    /// Accepts only instances that use this protocol.
    #[must_use]
    pub fn protocol(mut self, protocol: impl Into<Arc<str>>) -> Self {
        self.protocol = Some(protocol.into());
        self
    }

    /// Accepts only instances that have a port with this name. [`address`](Self::address) then returns this port.
    #[must_use]
    pub fn port(mut self, name: impl Into<Arc<str>>) -> Self {
        self.port = Some(name.into());
        self
    }

    /// Accepts only the instance with this id, for example to debug it.
    #[must_use]
    pub fn id(mut self, id: &str) -> Self {
        self.id = Some(Key::from(id));
        self
    }

    /// Accepts only instances that match this expression; see [`filter`](super::filter) for the language.
    #[must_use]
    pub fn filter(mut self, filter: Filter) -> Self {
        self.filter = Some(Arc::new(filter));
        self
    }

    /// Prefers instances in these zones, the nearest first. A zone includes all zones below it: `eu/1a` lies in `eu`.
    ///
    /// If too few instances of a zone are healthy (see [`near_ratio_min`](Self::near_ratio_min)), the zone gets only
    /// the calls that it can take, and the next zone gets the others. Instances in all other zones come last. An
    /// instance without a zone is in the zone of its member. The next zone also gets the calls while those to a nearer
    /// one [keep failing](crate::select::Picker#preferences).
    #[must_use]
    pub fn near<Z: Into<Arc<str>>>(mut self, zones: impl IntoIterator<Item = Z>) -> Self {
        self.near = zones.into_iter().map(Into::into).collect();
        self
    }

    /// Prefers this zone to all other near zones.
    pub(super) fn nearest(mut self, zone: Option<Arc<str>>) -> Self {
        self.near.splice(..0, zone);
        self
    }

    pub(super) fn prefers_zones(&self) -> bool {
        !self.near.is_empty()
    }

    /// The part of a near zone's instances that must be healthy for the zone to take all calls, 0 to 1. The default is
    /// [`Self::NEAR_RATIO_MIN`]. If only half of that part is healthy, the zone takes half of the calls. Instances that
    /// drain, or that were taken out of service by hand, do not count.
    #[must_use]
    pub fn near_ratio_min(mut self, ratio: f64) -> Self {
        self.near_ratio_min = ratio;
        self
    }

    /// How many healthy instances a near zone must have to get any calls. The default is 1.
    #[must_use]
    pub fn near_min(mut self, count: usize) -> Self {
        self.near_min = count.max(1);
        self
    }

    /// If less than this part of the instances (0 to 1) is healthy, the selection also contains the last known good
    /// instances, and marks them as stale. When nearly all instances seem to be gone at once, the cause is more likely
    /// the network of this process. The default is 0, which means never.
    ///
    /// If no instance is healthy, the last known good ones are used in any case, as long as the view
    /// [keeps](Service::kept) them.
    ///
    /// Instances that were withdrawn, or whose own status says that they do not serve, are never used and do not count.
    #[must_use]
    pub fn healthy_ratio_min(mut self, ratio: f64) -> Self {
        self.healthy_ratio_min = ratio;
        self
    }

    /// Why the selector rejects the instance; `None` if it accepts it. Whether the instance is healthy does not matter
    /// here.
    #[doc(hidden)]
    pub fn mismatch(&self, offered: &ServiceInstance) -> Option<Mismatch> {
        let group = offered.instance.group.as_deref();
        let of_default = self.or_default_group && group.is_none();
        if !self.takes_group(group) && !of_default {
            Some(Mismatch::Group)
        } else {
            self.mismatch_except_group(offered)
        }
    }

    fn takes_group(&self, group: Option<&str>) -> bool {
        self.scope.as_ref().is_none_or(|scope| scope.takes_group(group))
    }

    fn mismatch_except_group(&self, offered: &ServiceInstance) -> Option<Mismatch> {
        let instance = &offered.instance;
        let tag = || self.tags.iter().find(|tag| !instance.tags.contains(*tag));
        let meta = || self.meta.iter().find(|(key, value)| instance.meta.get(key) != Some(value));
        if self.scope.as_ref().is_some_and(|scope| !scope.takes_namespace(instance.namespace.as_deref())) {
            Some(Mismatch::Namespace)
        } else if self.id.as_ref().is_some_and(|id| *id != instance.id) {
            Some(Mismatch::Id)
        } else if !self.version_fits(instance.version.as_deref()) {
            Some(Mismatch::Version)
        } else if self.protocol.is_some() && self.protocol != instance.protocol {
            Some(Mismatch::Protocol)
        } else if let Some(name) = self.port.as_ref().filter(|name| !instance.ports.contains_key(*name)) {
            Some(Mismatch::Port(Arc::clone(name)))
        } else if let Some(tag) = tag() {
            Some(Mismatch::Tag(Arc::clone(tag)))
        } else if let Some((key, _)) = meta() {
            Some(Mismatch::Meta(Arc::clone(key)))
        } else if instance.weight == 0 {
            Some(Mismatch::Weight)
        } else if self.filter.as_ref().is_some_and(|filter| !filter.holds(offered)) {
            Some(Mismatch::Filter)
        } else {
            None
        }
    }

    fn version_fits(&self, version: Option<&str>) -> bool {
        let Some(requirement) = &self.version else { return true };
        version.and_then(lenient_version).is_some_and(|version| requirement.matches(&version))
    }

    /// The address to call the instance at. If the selector asks for a named port and the instance has it, the address
    /// has that port.
    pub fn address(&self, offered: &ServiceInstance) -> Endpoint {
        let Endpoint { host, port } = &offered.instance.address;
        Endpoint { host: host.clone(), port: self.named_port(offered).unwrap_or(*port) }
    }

    pub(super) fn named_port(&self, offered: &ServiceInstance) -> Option<u16> {
        offered.instance.ports.get(self.port.as_ref()?).copied()
    }

    /// Finds the instances of the service to choose from. The selection is empty if there is none.
    #[doc(hidden)]
    pub fn select(&self, service: &Service) -> Selection {
        let of = |is_of_group: &dyn Fn(Option<&str>) -> bool| -> Vec<&ServiceInstance> {
            let wanted = |o: &&ServiceInstance| {
                let may_serve = (o.instance.status.is_serving() && !o.is_out_of_reach()) || o.is_kept();
                self.mismatch_except_group(o).is_none() && may_serve
            };
            service.all().iter().filter(|o| is_of_group(o.instance.group.as_deref())).filter(wanted).collect()
        };
        let found = self.choose(&of(&|group| self.takes_group(group)));
        if found.has_healthy() || !self.or_default_group || self.takes_group(None) {
            return found;
        }
        let of_default = Selection { is_default_group: true, ..self.choose(&of(&|group| group.is_none())) };
        let has_only_suspects = service.kept().is_none() && self.healthy_ratio_min == 0.0;
        if found.localities.is_empty() || (has_only_suspects && of_default.has_healthy()) { of_default } else { found }
    }

    /// Whether [`select`](Self::select) may leave out healthy instances that the selector accepts.
    pub(super) fn has_fallbacks(&self) -> bool {
        self.prefers_zones() || self.or_default_group
    }

    /// All healthy instances that the selector accepts, by their group and then by their zone, the preferred ones
    /// first.
    pub(super) fn by_preference(&self, service: &Service) -> Vec<Vec<ServiceInstance>> {
        let accepted = service.healthy().iter().filter(|one| self.mismatch(one).is_none()).cloned();
        let (wanted, default): (Vec<_>, Vec<_>) =
            accepted.partition(|one| self.takes_group(one.instance.group.as_deref()));
        let mut ranked = Vec::new();
        for mut rest in [wanted, default] {
            for step in 0..self.near.len() {
                if rest.iter().filter(|one| self.is_near(one, step)).count() >= self.near_min {
                    ranked.push(rest.extract_if(.., |one| self.is_near(one, step)).collect());
                }
            }
            ranked.push(rest);
        }
        ranked
    }

    /// Whether the instance is in one of the near zones up to the one with the index `step`.
    fn is_near(&self, offered: &ServiceInstance, step: usize) -> bool {
        self.near[..=step].iter().any(|zone| lies_in(zone_of(offered), zone))
    }

    /// Selects from `able`, the instances that match and serve. The healthy ones in near zones come first. Those in
    /// farther zones get the calls that the near zones cannot take.
    fn choose(&self, able: &[&ServiceInstance]) -> Selection {
        let found = |localities| Selection { localities, stale: 0, is_default_group: false };
        let (mut localities, mut left, mut rest) = (Vec::new(), 1.0, able.to_vec());
        for step in 0..self.near.len() {
            let (near, further): (Vec<_>, Vec<_>) = rest.iter().copied().partition(|one| self.is_near(one, step));
            if let Some(locality) = self.locality(&near, self.near_min, left) {
                left -= locality.share;
                localities.push(locality);
                rest = further;
            }
            if left <= 0.0 {
                return found(localities);
            }
        }
        let healthy = able.iter().filter(|o| o.is_healthy()).count();
        let too_few = (healthy as f64) < self.healthy_ratio_min * able.len() as f64;
        if too_few || healthy == 0 {
            return last_known(able, too_few);
        }
        localities.extend(self.locality(&rest, 1, left));
        let total: f64 = localities.iter().map(|locality| locality.share).sum();
        localities.iter_mut().for_each(|locality| locality.share /= total);
        found(localities)
    }

    /// The healthy instances of one zone, with the part of the calls that they can take. `None` if fewer than
    /// `healthy_min` are healthy. `able` are all instances of the zone, and `left` is the part of the calls that nearer
    /// zones leave.
    fn locality(&self, able: &[&ServiceInstance], healthy_min: usize, left: f64) -> Option<Locality> {
        let instances: Vec<ServiceInstance> = able.iter().copied().filter(|o| o.is_healthy()).cloned().collect();
        let takes = instances.len() as f64 / (able.len() as f64 * self.near_ratio_min);
        (instances.len() >= healthy_min).then(|| Locality { instances, share: takes.min(left) })
    }
}

impl Selection {
    fn has_healthy(&self) -> bool {
        self.localities.iter().any(|locality| locality.instances.len() > self.stale)
    }
}

/// The selection if few or no instances are healthy. It contains the healthy instances and those that the view keeps.
/// If `too_few`, it contains all of `able`.
fn last_known(able: &[&ServiceInstance], too_few: bool) -> Selection {
    let is_taken = |o: &&ServiceInstance| o.is_healthy() || too_few || o.is_kept();
    let instances: Vec<ServiceInstance> = able.iter().copied().filter(is_taken).cloned().collect();
    let stale = instances.iter().filter(|o| !o.is_healthy()).count();
    let all = (!instances.is_empty()).then_some(Locality { instances, share: 1.0 });
    Selection { localities: all.into_iter().collect(), stale, is_default_group: false }
}

/// The zone of the instance, or else that of its member; empty if neither names one.
pub fn zone_of(offered: &ServiceInstance) -> &str {
    tidings_core::ledger::metadata::zone_of_instance(&offered.instance, &offered.member)
}

fn lies_in(zone: &str, wanted: &str) -> bool {
    zone.strip_prefix(wanted).is_some_and(|rest| rest.is_empty() || rest.starts_with('/'))
}

/// Parses a version that may omit its minor and patch numbers, and may begin with a `v`.
fn lenient_version(text: &str) -> Option<Version> {
    let text = text.trim();
    let text = text.strip_prefix(['v', 'V']).unwrap_or(text);
    if let Ok(version) = Version::parse(text) {
        return Some(version);
    }
    let core = text.find(['-', '+']).unwrap_or(text.len());
    let missing = match text[..core].split('.').count() {
        1 => ".0.0",
        2 => ".0",
        _ => return None,
    };
    Version::parse(&format!("{}{missing}{}", &text[..core], &text[core..])).ok()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::select::fixture::{Fleet, instance};
    use tidings_core::membership::MemberState;
    use tidings_core::records::InstanceStatus;

    fn ids(selection: &Selection) -> Vec<&str> {
        selection.localities.iter().flat_map(|found| &found.instances).map(|o| o.instance.id.as_str()).collect()
    }

    fn select(selector: &Selector, fleet: &Fleet) -> Vec<String> {
        let selector = selector.clone().within(&LookupScope::new());
        ids(&selector.select(&fleet.service())).into_iter().map(str::to_owned).collect()
    }

    /// The number of instances in each locality, and the part of the calls that it gets.
    fn shares(selector: &Selector, fleet: &Fleet) -> Vec<(usize, f64)> {
        let found = selector.select(&fleet.service()).localities;
        found.iter().map(|found| (found.instances.len(), (found.share * 1e3).round() / 1e3)).collect()
    }

    #[test]
    fn an_instance_of_another_environment_is_never_found_by_accident() {
        let mut fleet = Fleet::default();
        fleet.up(1, instance("plain"));
        fleet.up(2, instance("staging").with_namespace("staging"));
        fleet.up(3, instance("vip").with_group("vip"));
        assert_eq!(select(&Selector::new(), &fleet), ["plain"]);
        assert_eq!(select(&Selector::new().namespace("staging"), &fleet), ["staging"]);
        assert_eq!(select(&Selector::any(), &fleet), ["plain", "staging", "vip"]);
        assert_eq!(select(&Selector::new().any_group(), &fleet), ["plain", "vip"]);
    }

    #[test]
    fn important_callers_fall_back_to_the_default_group_and_return() {
        let mut fleet = Fleet::default();
        fleet.up(1, instance("plain"));
        fleet.up(2, instance("vip").with_group("vip"));
        let vip = Selector::new().group("vip").or_default_group();
        assert_eq!(select(&vip, &fleet), ["vip"]);
        fleet.member(2, MemberState::Suspect);
        let found = vip.select(&fleet.service());
        assert_eq!((ids(&found), found.is_default_group), (vec!["plain"], true));
        assert_eq!(select(&Selector::new().group("vip"), &fleet), ["vip"], "no other instance can take these calls");
        fleet.member(2, MemberState::Reachable);
        assert_eq!(select(&vip, &fleet), ["vip"]);
    }

    #[test]
    fn a_version_requirement_is_met_by_what_cargo_would_take() {
        let mut fleet = Fleet::default();
        let versions = ["1.9.9", "2.0.0", "v2.1", "2", "3.0.0", "2.2.0-rc.1", "latest"];
        for (owner, version) in versions.into_iter().enumerate() {
            fleet.up(owner as u64, instance(version).with_version(version));
        }
        fleet.up(90, instance("none"));
        let two = Selector::new().version("^2".parse().unwrap());
        assert_eq!(select(&two, &fleet), ["2", "2.0.0", "v2.1"]);
        let canary = Selector::new().version(">=2.2.0-rc.0, <3".parse().unwrap());
        assert_eq!(select(&canary, &fleet), ["2.2.0-rc.1"]);
    }

    #[test]
    fn every_requirement_must_be_met_and_the_mismatch_names_one_that_is_not() {
        let mut fleet = Fleet::default();
        let full = instance("full").with_tag("a").with_tag("b").with_meta("rack", "7").with_protocol("grpc");
        fleet.up(1, full.with_port("admin", 99));
        fleet.up(2, instance("bare"));
        fleet.up(3, instance("idle").with_weight(0));
        let wish = Selector::new().tag("a").tag("b").meta("rack", "7").protocol("grpc").port("admin");
        assert_eq!(select(&wish, &fleet), ["full"]);
        let service = fleet.service();
        let full = service.all().iter().find(|o| o.instance.id.as_str() == "full").unwrap();
        assert_eq!(wish.address(full).port, 99);
        assert_eq!(Selector::new().address(full).port, 80);
        let miss = |selector: Selector| selector.mismatch(full);
        assert_eq!(miss(Selector::new().tag("c")), Some(Mismatch::Tag("c".into())));
        assert_eq!(miss(Selector::new().meta("rack", "8")), Some(Mismatch::Meta("rack".into())));
        assert_eq!(miss(Selector::new().protocol("http")), Some(Mismatch::Protocol));
        assert_eq!(miss(Selector::new().port("debug")), Some(Mismatch::Port("debug".into())));
        assert_eq!(miss(Selector::new().namespace("x")), Some(Mismatch::Namespace));
        assert_eq!(miss(Selector::new().group("x")), Some(Mismatch::Group));
        assert_eq!(miss(Selector::new().version("^1".parse().unwrap())), Some(Mismatch::Version));
        assert_eq!(miss(Selector::new().id("bare")), Some(Mismatch::Id));
        assert_eq!(miss(Selector::new().filter("port == 81".parse().unwrap())), Some(Mismatch::Filter));
        assert_eq!(select(&Selector::new().filter("port == 80 and tags is empty".parse().unwrap()), &fleet), ["bare"]);
        assert_eq!(select(&Selector::new(), &fleet), ["bare", "full"]);
    }

    #[test]
    fn a_near_zone_gives_away_only_the_calls_that_it_cannot_take() {
        let mut fleet = Fleet::default();
        for owner in 0..10 {
            let zone = ["eu/1a", "eu/1b", "us/1a"][owner as usize % 3];
            fleet.up(owner, instance(&format!("{owner}")).with_zone(zone));
        }
        let near = Selector::new().near(["eu/1a", "eu"]);
        // Zone eu/1a has four instances. Three healthy ones are enough for all calls.
        assert_eq!(select(&near, &fleet), ["0", "3", "6", "9"]);
        fleet.member(0, MemberState::Unreachable);
        assert_eq!(select(&near, &fleet), ["3", "6", "9"]);
        // With half of its instances, eu/1a takes 0.5 / 0.7 of the calls. The three instances of eu/1b get the others.
        fleet.member(3, MemberState::Unreachable);
        assert_eq!(shares(&near, &fleet), [(2, 0.714), (3, 0.286)]);
        // With fewer healthy instances than `near_min`, eu/1a counts as a part of eu, where five of seven are healthy.
        assert_eq!(shares(&near.clone().near_min(3), &fleet), [(5, 1.0)]);
        for owner in [1, 4, 7] {
            fleet.member(owner, MemberState::Unreachable);
        }
        assert_eq!(shares(&near, &fleet), [(2, 0.714), (3, 0.286)]);
        // No other zone has a healthy instance, so eu/1a gets all calls.
        for owner in [2, 5, 8] {
            fleet.member(owner, MemberState::Unreachable);
        }
        assert_eq!(shares(&near, &fleet), [(2, 1.0)]);
        // Instances that drain do not count against their zone.
        for owner in [0, 1, 3] {
            fleet.member(owner, MemberState::Reachable);
        }
        fleet.status(0, InstanceStatus::Draining);
        fleet.status(3, InstanceStatus::Draining);
        assert_eq!(select(&near, &fleet), ["6", "9"]);
        // The zone eu/1a2 is not a part of eu/1a, although its name begins alike.
        assert!(!lies_in("eu/1a2", "eu/1a"));
    }

    #[test]
    fn the_last_known_good_are_given_only_below_the_ratio_and_never_what_was_taken_out() {
        let mut fleet = Fleet::default();
        (0..4).for_each(|owner| fleet.up(owner, instance(&format!("{owner}"))));
        let half = Selector::new().healthy_ratio_min(0.5);
        fleet.member(0, MemberState::Unreachable);
        fleet.member(1, MemberState::Unreachable);
        assert_eq!(select(&half, &fleet), ["2", "3"]);
        fleet.member(2, MemberState::Down);
        let found = half.select(&fleet.service());
        assert_eq!((ids(&found), found.stale), (vec!["3", "0", "1", "2"], 3));
        assert_eq!(select(&Selector::new(), &fleet), ["3"]);
        fleet.status(0, InstanceStatus::Critical);
        fleet.withdraw(1);
        // Two instances are left that may serve, 2 and 3. One of them is healthy, which is half.
        assert_eq!(select(&half, &fleet), ["3"]);
    }
}
