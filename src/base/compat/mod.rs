//! Keeps the routes and JSON keys of the release 0.1.0 working. `holders` has what agents of 0.1.1 and 0.1.2 need in a
//! mixed cluster.
//!
//! The agent calls this module only where names come in or go out.

pub(crate) mod routes;

#[cfg(test)]
mod tests {
    use crate::dns::DnsStats;
    use crate::services::LocalServiceStats;
    use tidings::registry::Stats;
    use tidings_client::compat::counters::is_hidden;

    #[test]
    fn no_counter_has_an_old_name_as_its_own() {
        let (member, services, dns) = (Stats::default(), LocalServiceStats::default(), DnsStats::default());
        for (name, _) in member.each().chain(services.each()).chain(dns.each()) {
            assert!(!is_hidden(name, None), "{name}");
        }
    }
}
