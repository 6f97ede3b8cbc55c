//! Which services templates read. Only those are fetched, and only their changes start a new run.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};
use tidings_core::records::check_name;

/// The most services that are fetched one by one. Each takes a connection to the agent.
const NAMED_SERVICES_MAX: usize = 64;

#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(super) enum ServicesRead {
    These(BTreeSet<String>),
    All,
}

impl Default for ServicesRead {
    fn default() -> Self {
        Self::These(BTreeSet::new())
    }
}

impl ServicesRead {
    /// Adds one service, or with `None` all. A name that no service can have needs no request.
    pub(super) fn add(&mut self, service: Option<&str>) {
        let Self::These(names) = self else { return };
        names.extend(service.filter(|name| check_name("service", name).is_ok()).map(str::to_owned));
        if service.is_none() || names.len() > NAMED_SERVICES_MAX {
            *self = Self::All;
        }
    }

    pub(super) fn add_all_of(&mut self, other: &Self) {
        match other {
            Self::These(names) => names.iter().for_each(|name| self.add(Some(name))),
            Self::All => self.add(None),
        }
    }

    pub(super) fn covers(&self, other: &Self) -> bool {
        match (self, other) {
            (Self::All, _) => true,
            (Self::These(_), Self::All) => false,
            (Self::These(own), Self::These(others)) => own.is_superset(others),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn more_services_than_the_limit_count_as_all() {
        let mut read = ServicesRead::default();
        (0..NAMED_SERVICES_MAX).for_each(|number| read.add(Some(&format!("s{number}"))));
        let before = read.clone();
        read.add(Some(""));
        assert!(read == before && !read.covers(&ServicesRead::All) && read.covers(&ServicesRead::default()));
        read.add(Some("one-more"));
        assert!(read == ServicesRead::All && !before.covers(&read));
    }
}
