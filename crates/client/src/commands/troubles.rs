//! The troubles of a member or an instance beside its state, which `doctor` and `explain` share.

use std::collections::BTreeSet;
use std::net::IpAddr;

use tidings_core::collect::CollectTree as _;
use tidings_core::grammar::size_in_words;

use crate::v2::{InstanceJson, MemberJson};

pub(super) const ON_REMOTE_LOOPBACK: &str = "on the loopback address of another machine, and out of reach from here";
pub(super) const LEAVE_LOOPBACK: &str = "let the program listen on 0.0.0.0, and register that address";

/// The ids of the members that run on another machine than the agent.
pub(super) struct RemoteMembers<'a>(BTreeSet<&'a String>);

impl<'a> RemoteMembers<'a> {
    pub(super) fn among(members: &'a [MemberJson]) -> Self {
        let machine = |member: &MemberJson| member.addr.ip().to_canonical();
        let own = members.iter().find(|member| member.is_self).map(machine);
        let is_remote = |member: &&MemberJson| !machine(member).is_loopback() && Some(machine(member)) != own;
        Self(members.iter().filter(is_remote).map(|member| &member.member_id).collect_tree())
    }

    /// Such an instance cannot be reached from here. A call may even reach another program.
    pub(super) fn has_on_loopback(&self, instance: &InstanceJson) -> bool {
        let is_loopback =
            |host: &str| host == "localhost" || host.parse().is_ok_and(|ip: IpAddr| ip.to_canonical().is_loopback());
        self.0.contains(&instance.member_id) && is_loopback(&instance.record.address.host.to_string())
    }
}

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

/// `None` unless the records of the member are far larger than usual.
pub(super) fn size_trouble(member: &MemberJson) -> Option<TroubleInWords> {
    let (name, size) = (&member.member, size_in_words(member.large_records_bytes?));
    Some(TroubleInWords {
        found: format!("the records of {name} have {size}, and every member keeps them in its memory"),
        next: format!("tidings registrations at {name} lists them; --instance-budget there refuses further ones"),
    })
}
