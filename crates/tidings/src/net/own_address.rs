//! Follows the advertised address while the addresses of the machine change.

use std::net::{IpAddr, SocketAddr};
use std::time::Duration;

use tokio::sync::mpsc;

use super::advertise::{Advertise, AdvertiseError, LocalAddress, candidates};
use crate::NODE_LOG;
use crate::host::ticks::Ticks;

/// How often the machine's addresses are listed, to check whether the advertised one has changed.
const ADDRESS_CHANGED_CHECK_EVERY: Duration = Duration::from_secs(3);

/// How often it is checked that the advertised address still exists on this machine. The check is cheap, and the other
/// members should learn a new address before they find the old one unreachable.
pub(crate) const ADDRESS_GONE_CHECK_EVERY: Duration = Duration::from_millis(300);

/// Limit on the lost addresses to which a member would return. The oldest is dropped first.
const EARLIER_MAX: usize = 16;

/// The advertised address, and what decides the next one.
#[derive(Debug)]
pub(crate) struct OwnAddress {
    how: Advertise,
    bound: SocketAddr,
    current: IpAddr,
    /// The addresses that were advertised until they were lost, the oldest first.
    earlier: Vec<IpAddr>,
    /// The addresses that were there beside the advertised one, such as that of Docker's bridge. They do not replace
    /// it. `None` until the first listing.
    bystanders: Option<Vec<IpAddr>>,
}

impl OwnAddress {
    pub(crate) const fn new(how: Advertise, bound: SocketAddr, current: IpAddr) -> Self {
        Self { how, bound, current, earlier: Vec::new(), bystanders: None }
    }

    /// Sends the advertised address to `tell` whenever it has changed. If there is none, the old one stays, and the
    /// error is logged once.
    pub(crate) async fn follow(mut self, tell: mpsc::Sender<SocketAddr>, mut ticks: Ticks) {
        let mut said = None;
        loop {
            let before = self.current;
            let error = candidates().and_then(|listed| self.choose(&listed)).err();
            if self.current != before && tell.send(SocketAddr::new(self.current, self.bound.port())).await.is_err() {
                return;
            }
            if let Some(error) = error.as_ref().filter(|_| error != said) {
                tracing::warn!(target: NODE_LOG,
                    "the advertised address {before} stays until it is back or a new one appears: {error}");
            }
            said = error;
            let listed_at = tokio::time::Instant::now();
            while listed_at.elapsed() + ADDRESS_GONE_CHECK_EVERY <= ADDRESS_CHANGED_CHECK_EVERY {
                ticks.next().await;
                if said.is_none() && is_foreign(self.current) {
                    break;
                }
            }
        }
    }

    /// Returns to an earlier address if one is back. Otherwise keeps the present one, or takes a new one if it is lost.
    fn choose(&mut self, listed: &[LocalAddress]) -> Result<(), AdvertiseError> {
        let fits = |ip: &IpAddr| self.how.pick(listed, self.bound.ip(), Some(*ip)) == Ok(*ip);
        if let Some(index) = self.earlier.iter().position(fits) {
            self.current = self.earlier[index];
            self.earlier.truncate(index);
        } else if !fits(&self.current) {
            let next = self.pick_new(listed)?;
            self.earlier.push(std::mem::replace(&mut self.current, next));
            self.earlier.drain(..self.earlier.len().saturating_sub(EARLIER_MAX));
        }
        self.note_bystanders(listed);
        Ok(())
    }

    fn pick_new(&self, listed: &[LocalAddress]) -> Result<IpAddr, AdvertiseError> {
        // An operator who names an interface or a network allows each of its addresses.
        let is_guess = self.how == Advertise::Auto;
        let is_bystander = |one: &LocalAddress| self.bystanders.iter().flatten().any(|ip| *ip == one.ip);
        let new: Vec<_> = listed.iter().filter(|one| !(is_guess && is_bystander(one))).cloned().collect();
        self.how.pick(&new, self.bound.ip(), None).map_err(|error| match error {
            AdvertiseError::NoneFits { .. } if is_guess => {
                AdvertiseError::NoneFits { candidates: "only those that it had beside that one".to_owned() }
            }
            error => error,
        })
    }

    /// An address that appears on the interface of the advertised one is no bystander: it may be about to replace it.
    fn note_bystanders(&mut self, listed: &[LocalAddress]) {
        let interface = listed.iter().find(|one| one.ip == self.current).map(|one| &one.interface);
        let was_there = |ip| self.bystanders.as_ref().is_none_or(|before| before.contains(&ip));
        let others = listed.iter().filter(|one| one.ip != self.current);
        let bystanders = others.filter(|one| Some(&one.interface) != interface || was_there(one.ip));
        self.bystanders = Some(bystanders.map(|one| one.ip).collect());
    }
}

/// Whether this machine does not have the address.
pub(crate) fn is_foreign(ip: IpAddr) -> bool {
    std::net::UdpSocket::bind((ip, 0)).is_err_and(|error| error.kind() == std::io::ErrorKind::AddrNotAvailable)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The last byte of the advertised address after each listing. The member begins at 10.0.0.1.
    fn advertised(how: &str, listings: &[&[(&str, u8)]]) -> Vec<u8> {
        let ip = |last| IpAddr::from([10, 0, 0, last]);
        let mut own = OwnAddress::new(how.parse().unwrap(), "0.0.0.0:7900".parse().unwrap(), ip(1));
        let after = |listing: &&[(&str, u8)]| {
            let listed = listing.iter().map(|(name, last)| LocalAddress { interface: (*name).into(), ip: ip(*last) });
            let _ = own.choose(&listed.collect::<Vec<_>>());
            (0..=255).find(|last| ip(*last) == own.current).unwrap()
        };
        listings.iter().map(after).collect()
    }

    #[test]
    fn a_member_does_not_move_to_an_address_that_was_there_all_along() {
        let (eth, docker) = (("eth0", 1), ("docker0", 9));
        let listings: [&[_]; 5] = [&[eth], &[eth, docker], &[docker], &[docker], &[docker, ("eth0", 2)]];
        assert_eq!(advertised("auto", &listings), [1, 1, 1, 1, 2]);
        assert_eq!(advertised("auto", &[&[eth, ("eth0", 2)], &[("eth0", 2)]]), [1, 1]);
    }

    #[test]
    fn a_member_returns_to_its_address() {
        let (eth, docker) = (("eth0", 1), ("docker0", 9));
        assert_eq!(advertised("auto", &[&[eth], &[docker], &[docker, eth], &[docker]]), [1, 9, 1, 1]);
    }

    #[test]
    fn a_new_address_of_the_same_interface_replaces_the_old_one() {
        let (old, new) = (("eth0", 1), ("eth0", 2));
        assert_eq!(advertised("auto", &[&[old], &[old, new], &[new]]), [1, 1, 2]);
        assert_eq!(advertised("iface:eth0", &[&[old, new], &[new], &[new, old]]), [1, 2, 1]);
    }
}
