//! Lookup scopes: the region, namespace and group in which a lookup searches. All interfaces that return instances use
//! the same rule.

use std::sync::Arc;

use crate::records::{Instance, PackedInstance};

/// The namespace and the group in which a lookup searches: see [`ViewReader::scoped`](crate::view::ViewReader::scoped).
///
/// By default, a lookup finds only instances that have no namespace and no group. So callers do not find instances of a
/// test environment, or instances reserved for important callers, by accident. A name selects only that namespace or
/// group, and [`ANY`](Self::ANY) selects all of them.
///
/// A lookup stays in the member's own cluster, unless the scope names another [`region`](Self::region) or allows
/// [`failover`](Self::failover).
///
/// ```
/// # use tidings_core::view::scope::LookupScope;
/// let test = LookupScope::new().namespace("test");
/// assert!(test.takes(Some("test"), None) && !test.takes(None, None));
/// assert!(LookupScope::all().takes(Some("test"), Some("vip")));
/// ```
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Default, Debug)]
pub struct LookupScope {
    namespace: Wanted,
    group: Wanted,
    region: LookupRegion,
}

/// The region in which a lookup searches.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Default, Debug)]
#[non_exhaustive]
pub enum LookupRegion {
    /// The member's own cluster.
    #[default]
    Home,
    /// Another region, by its name in lower case.
    Named(Arc<str>),
    /// The first region in the member's failover order that has a healthy instance, beginning with its own.
    Failover,
}

#[derive(PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct ScopeNames<'s>(&'s Wanted, &'s Wanted);

/// Which namespaces, or which groups, a scope includes.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Default, Debug)]
enum Wanted {
    #[default]
    Unnamed,
    Name(Arc<str>),
    Any,
}

impl Wanted {
    fn of(name: Arc<str>) -> Self {
        match &*name {
            "" => Self::Unnamed,
            LookupScope::ANY => Self::Any,
            _ => Self::Name(name),
        }
    }

    fn text(&self) -> &str {
        match self {
            Self::Unnamed => "",
            Self::Name(name) => name,
            Self::Any => LookupScope::ANY,
        }
    }

    fn of_instance(name: Option<&str>) -> Self {
        name.map_or(Self::Unnamed, |name| Self::Name(name.into()))
    }

    fn or(self, default: &Self) -> Self {
        if self == Self::Unnamed { default.clone() } else { self }
    }

    fn takes(&self, name: Option<&str>, is_same: fn(&str, &str) -> bool) -> bool {
        match self {
            Self::Unnamed => name.is_none(),
            Self::Name(wanted) => name.is_some_and(|name| is_same(name, wanted)),
            Self::Any => true,
        }
    }
}

impl LookupScope {
    /// Stands for all namespaces or all groups. No instance can have a namespace or a group with this name.
    pub const ANY: &'static str = "*";

    /// A scope that contains only instances without a namespace and without a group.
    pub const fn new() -> Self {
        Self { namespace: Wanted::Unnamed, group: Wanted::Unnamed, region: LookupRegion::Home }
    }

    /// A scope that contains all instances.
    pub const fn all() -> Self {
        Self { namespace: Wanted::Any, group: Wanted::Any, region: LookupRegion::Home }
    }

    /// The scope for names from a request, a command line or a template. `None` and an empty text mean no name.
    pub fn of(namespace: Option<&str>, group: Option<&str>) -> Self {
        let scope = Self::new().namespace(namespace.unwrap_or_default());
        group.map_or(scope.clone(), |group| scope.group(group))
    }

    /// Selects this namespace. [`ANY`](Self::ANY) also selects all groups, unless the scope names a group.
    #[must_use]
    pub fn namespace(self, name: impl Into<Arc<str>>) -> Self {
        let namespace = Wanted::of(name.into());
        let group = if namespace == Wanted::Any { self.group.or(&Wanted::Any) } else { self.group };
        Self { namespace, group, ..self }
    }

    /// Takes the region, the namespace and the group from `default`, where this scope has none.
    pub fn or(self, default: &Self) -> Self {
        let region = if self.region == LookupRegion::Home { default.region.clone() } else { self.region };
        Self { namespace: self.namespace.or(&default.namespace), group: self.group.or(&default.group), region }
    }

    /// Selects the instances that gateways import from this region, and no others. Case does not matter. The
    /// `--datacenter` of the cluster's own agents selects the cluster itself.
    #[must_use]
    pub fn region(self, name: &str) -> Self {
        self.in_region(LookupRegion::Named(name.to_ascii_lowercase().into()))
    }

    /// Selects the member's own cluster while it has a healthy instance of the service, and otherwise the first region
    /// in the member's failover order that has one. Stale regions come last. Calls return to an earlier region when it
    /// has been healthy for five seconds.
    #[must_use]
    pub fn failover(self) -> Self {
        self.in_region(LookupRegion::Failover)
    }

    /// The same namespace and group in this region.
    #[must_use]
    pub fn in_region(self, region: LookupRegion) -> Self {
        Self { region, ..self }
    }

    /// The region in which lookups search.
    pub const fn lookup_region(&self) -> &LookupRegion {
        &self.region
    }

    /// All namespaces and groups of the same region.
    #[must_use]
    pub fn whole_region(&self) -> Self {
        Self::all().in_region(self.region.clone())
    }

    /// The namespace and the group. Snapshots do not know their region, so they are compared by these.
    pub(crate) const fn names(&self) -> ScopeNames<'_> {
        ScopeNames(&self.namespace, &self.group)
    }

    /// The arguments of [`namespace`](Self::namespace) and [`group`](Self::group) that give this scope.
    #[doc(hidden)]
    pub fn namespace_and_group(&self) -> (&str, &str) {
        (self.namespace.text(), self.group.text())
    }

    /// Selects this group.
    #[must_use]
    pub fn group(self, name: impl Into<Arc<str>>) -> Self {
        Self { group: Wanted::of(name.into()), ..self }
    }

    /// Whether the scope includes instances with this namespace and this group.
    pub fn takes(&self, namespace: Option<&str>, group: Option<&str>) -> bool {
        self.takes_namespace(namespace) && self.takes_group(group)
    }

    /// The scope of all instances that have the same namespace and the same group as this one.
    pub(crate) fn of_instance(instance: &PackedInstance) -> Self {
        let names = instance.names();
        Self { namespace: Wanted::of_instance(names.namespace), group: Wanted::of_instance(names.group), ..Self::new() }
    }

    /// Whether the scope contains the instance.
    pub fn takes_instance(&self, instance: &Instance) -> bool {
        self.takes(instance.namespace.as_deref(), instance.group.as_deref())
    }

    /// Whether the scope contains the instance, if names that differ only in upper and lower case count as equal, as in
    /// DNS.
    pub fn takes_in_any_case(&self, instance: &Instance) -> bool {
        self.namespace.takes(instance.namespace.as_deref(), str::eq_ignore_ascii_case)
            && self.group.takes(instance.group.as_deref(), str::eq_ignore_ascii_case)
    }

    /// Whether the scope contains instances with this namespace. `None` stands for instances without a namespace.
    pub fn takes_namespace(&self, name: Option<&str>) -> bool {
        self.namespace.takes(name, |a, b| a == b)
    }

    /// Whether the scope contains instances with this group. `None` stands for instances without a group.
    pub fn takes_group(&self, name: Option<&str>) -> bool {
        self.group.takes(name, |a, b| a == b)
    }

    pub(crate) fn is_all(&self) -> bool {
        self.namespace == Wanted::Any && self.group == Wanted::Any
    }

    /// Whether all instances in the scope have the same namespace and the same group.
    pub(crate) fn is_exact(&self) -> bool {
        self.namespace != Wanted::Any && self.group != Wanted::Any
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_question_without_a_name_takes_only_what_names_nothing() {
        let takes = |namespace, group| {
            let scope = LookupScope::of(namespace, group);
            let all = [(None, None), (Some("test"), None), (None, Some("vip")), (Some("test"), Some("vip"))];
            all.map(|(namespace, group)| u8::from(scope.takes(namespace, group)))
        };
        assert_eq!(takes(None, None), [1, 0, 0, 0]);
        assert_eq!(takes(Some(""), Some("")), [1, 0, 0, 0]);
        assert_eq!(takes(Some("test"), None), [0, 1, 0, 0]);
        assert_eq!(takes(None, Some("vip")), [0, 0, 1, 0]);
        assert_eq!(takes(Some("test"), Some("vip")), [0, 0, 0, 1]);
        assert_eq!(takes(Some("prod"), None), [0, 0, 0, 0]);
        assert_eq!(takes(Some("*"), Some("")), [1, 1, 0, 0]);
        assert_eq!(takes(Some("*"), None), [1, 1, 1, 1]);
        assert_eq!(takes(None, Some("*")), [1, 0, 1, 0]);
        assert_eq!(takes(Some("*"), Some("vip")), [0, 0, 1, 1]);
    }
}
