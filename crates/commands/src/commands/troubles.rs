//! The troubles of a member beside its state, which `doctor` and `explain` share.

use std::net::IpAddr;

use tidings_core::grammar::size_in_words;
use tidings_core::membership::MemberState;

use tidings_agent_runtime::v2::MemberJson;

/// A trouble of one member.
pub(super) struct TroubleInWords {
    pub(super) found: String,
    pub(super) next: String,
}

/// `None` unless there is a sign that the advertised address of the member is not reached.
pub(super) fn address_trouble(member: &MemberJson) -> Option<TroubleInWords> {
    let MemberJson { member: name, addr, .. } = member;
    let found = match member.heard_from {
        Some(from) => format!("{name} is not reached at its advertised address {addr}, but it sends from {from}"),
        None if member.addr_unreached => {
            format!("others get the datagrams of {name}, but nothing arrives at its advertised address {addr}")
        }
        None => return None,
    };
    let next = format!(
        "if others have no route to that address, give {name} another --advertise; if it is behind NAT, as in a \
         container that has restarted, delete the stale entries on its host: conntrack -D -p udp --dport {}",
        addr.port()
    );
    Some(TroubleInWords { found, next })
}

/// `None` unless the agent `own` does not reach a member that has not ended, and whose address is of another kind.
pub(super) fn network_trouble(own: &MemberJson, member: &MemberJson) -> Option<TroubleInWords> {
    let [ours, theirs] = [own, member].map(|one| kind_of_network(one.addr.ip()));
    let is_unreached = matches!(member.state, MemberState::Suspect | MemberState::Unreachable) && !member.ended;
    (is_unreached && ours != theirs).then(|| TroubleInWords {
        found: format!(
            "{} at {} ({ours}) does not reach {} at {} ({theirs})",
            own.member, own.addr, member.member, member.addr
        ),
        next: "a member has only one address, so all must share a network: if no route connects these two, give each \
               an --advertise in such a network"
            .to_owned(),
    })
}

const fn kind_of_network(ip: IpAddr) -> &'static str {
    match ip.to_canonical() {
        ip if ip.is_loopback() => "loopback",
        IpAddr::V4(ip) if ip.is_private() => "private IPv4",
        IpAddr::V4(ip) if matches!(ip.octets(), [100, 64..128, ..]) => "shared IPv4",
        IpAddr::V4(_) => "public IPv4",
        IpAddr::V6(_) => "IPv6",
    }
}

/// `None` unless the records of the member are far larger than usual.
pub(super) fn size_trouble(member: &MemberJson) -> Option<TroubleInWords> {
    let (name, size) = (&member.member, size_in_words(member.large_records_bytes?));
    Some(TroubleInWords {
        found: format!("the records of {name} have {size}, and every member keeps them in its memory"),
        next: format!("tidings registrations at {name} lists them; --instance-budget there refuses further ones"),
    })
}
