//! Reads the service and the name of an instance from a key of etcd, as the known clients lay them out.

use tidings_core::records::check_name;

/// The end of a key.
#[derive(Clone, Copy)]
pub(super) struct KeyParts<'a> {
    pub(super) service: &'a str,
    pub(super) instance: &'a str,
}

impl<'a> KeyParts<'a> {
    /// `None` if this is no key of an instance.
    pub(super) fn of(key: &'a str) -> Option<Self> {
        let (before, instance) = key.rsplit_once('/')?;
        // The order of the forms must stay, because all members must find the same service.
        Self::new(before, instance)
            .or_else(|| Self::with_url(key))
            .or_else(|| Self::new(before.trim_end_matches('/'), instance))
    }

    /// Reads `SERVICE/SCHEME://HOST:PORT`.
    fn with_url(key: &'a str) -> Option<Self> {
        let (before, _scheme) = key.split_once("://")?.0.rsplit_once('/')?;
        Self::new(before, &key[before.len() + 1..])
    }

    fn new(before: &'a str, instance: &'a str) -> Option<Self> {
        let service = before.rsplit('/').next()?;
        (!instance.is_empty() && check_name("service", service).is_ok()).then_some(Self { service, instance })
    }
}
