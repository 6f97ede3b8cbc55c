//! Joining works, or says why not. `.ci/full joining` has the cases that need a network of their own.
#![cfg(target_os = "linux")]

use std::collections::BTreeSet;
use std::net::{Ipv6Addr, SocketAddr, TcpListener, UdpSocket};
use std::time::Duration;

use crate::support::members::{builder, member, soon};
use crate::support::polling::eventually;
use crate::support::process::{node, output};
use tidings::internal::QUIC_FIRST_BYTE;
use tidings::registry::{Builder, ClusterKey, JoinPolicy, StartError};

/// Long enough for the member to examine its seeds, also on a busy machine.
const JOIN_WAIT: Duration = Duration::from_secs(8);

fn keyed(name: &str) -> Builder {
    builder(name, &[]).key(ClusterKey::new([7; 32]))
}

fn addr(text: &str) -> SocketAddr {
    text.parse().expect("an address")
}

/// Returns why a member cannot join through the seed.
async fn diagnosis(seed: SocketAddr) -> String {
    let start = keyed("b").join([seed.to_string()]).join_policy(JoinPolicy::Require(JOIN_WAIT)).start();
    let failure = soon(start).await.expect_err("it cannot join");
    assert!(matches!(failure, StartError::NotJoined { refusal: None, diagnosis: Some(_), .. }), "{failure}");
    failure.to_string()
}

// Only Linux has all of 127.0.0.0/8.
#[cfg(target_os = "linux")]
#[tokio::test]
async fn a_seed_answers_from_the_address_that_was_asked() {
    for bind in ["0.0.0.0:0", "[::]:0"] {
        let seed = keyed("seed").bind(addr(bind)).advertise(addr("127.0.0.2:0"));
        let seed = soon(seed.start()).await.expect("it starts");
        let joiner = keyed("b").join([format!("127.0.0.2:{}", seed.local_addr().port())]);
        let joined = soon(joiner.join_policy(JoinPolicy::Require(JOIN_WAIT)).start()).await.expect("it joins");
        assert_eq!(joined.members().len(), 2);
    }
}

#[tokio::test]
async fn a_member_that_binds_all_addresses_listens_at_its_advertised_ipv6_address() {
    let start = |builder: Builder| soon(builder.bind(addr("0.0.0.0:0")).advertise(addr("[::1]:0")).start());
    let seed = start(keyed("seed")).await.expect("it starts");
    let target = SocketAddr::from((Ipv6Addr::LOCALHOST, seed.local_addr().port()));
    let joiner = keyed("b").join([target.to_string()]).join_policy(JoinPolicy::Require(JOIN_WAIT));
    assert_eq!(start(joiner).await.expect("it joins").members().len(), 2);
}

#[tokio::test]
async fn a_seed_that_is_replaced_in_a_file_is_found_before_the_regular_resolution() {
    let dir = tempfile::tempdir().expect("a temporary directory");
    let list = dir.path().join("seeds");
    let mut seed = member("first", &[]).await;
    std::fs::write(&list, seed.local_addr().to_string()).expect("it is written");
    let joiner = builder("b", &[]).join([format!("file:{}", list.display())]);
    let joined = soon(joiner.start()).await.expect("it joins");
    // Two replacements, because a regular resolution could find one of them by chance.
    for name in ["second", "third"] {
        seed = member(name, &[]).await;
        std::fs::write(&list, seed.local_addr().to_string()).expect("it is written");
        let knows_b = async || seed.members().iter().any(|one| one.peer.id == joined.id());
        let found = tokio::time::timeout(Duration::from_secs(15), eventually("the new seed knows b", knows_b));
        found.await.expect("the file is read again at once");
    }
}

#[test]
fn blocked_udp_is_named_in_the_last_line() {
    let (tcp, _drops_all) = (0..100)
        .find_map(|_| {
            let tcp = TcpListener::bind("127.0.0.1:0").ok()?;
            let udp = UdpSocket::bind(tcp.local_addr().ok()?).ok()?;
            Some((tcp, udp))
        })
        .expect("a port that is free for both");
    let seed = tcp.local_addr().expect("it is bound").to_string();
    let wait = format!("{}s", JOIN_WAIT.as_secs());
    let (code, _, errors) = output(&mut node("b", &["--join", &seed, "--join-timeout", &wait]));
    let expected = format!("within {wait}: {seed} accepts TCP, but does not answer over UDP");
    assert!(errors.lines().last().is_some_and(|line| line.contains(&expected)), "{errors}");
    assert_eq!(code, Some(6));
}

/// Returns why a member cannot join a seed behind a relay that passes only some datagrams.
async fn diagnosis_behind_relay(mut passes: impl FnMut(&[u8]) -> bool) -> String {
    let relay = tokio::net::UdpSocket::bind("127.0.0.1:0").await.expect("a free port");
    let front = relay.local_addr().expect("it is bound");
    // The seed advertises the relay, so that the member cannot go around it.
    let seed = soon(keyed("seed").advertise(front).start()).await.expect("it starts");
    let relaying = async {
        let (mut buffer, mut askers) = ([0; 2_000], BTreeSet::new());
        while let Ok((len, from)) = relay.recv_from(&mut buffer).await {
            let is_answer = from == seed.local_addr();
            askers.extend((!is_answer).then_some(from));
            let receivers = if is_answer { askers.clone() } else { [seed.local_addr()].into() };
            for to in receivers.into_iter().filter(|_| passes(&buffer[..len])) {
                relay.send_to(&buffer[..len], to).await.expect("it is sent");
            }
        }
    };
    tokio::select! {
        () = relaying => panic!("the relay has failed"),
        found = diagnosis(front) => found,
    }
}

#[tokio::test]
async fn a_path_that_drops_large_datagrams_is_named() {
    let found = diagnosis_behind_relay(|datagram| datagram.len() < 1_200).await;
    assert!(found.contains("small UDP datagrams, but not large ones"), "{found}");
}

#[tokio::test]
async fn a_seed_that_ends_after_a_small_datagram_is_not_taken_for_a_small_mtu() {
    let mut has_ended = false;
    let passes = |datagram: &[u8]| {
        let is_gossip = datagram[0] < QUIC_FIRST_BYTE;
        has_ended |= is_gossip && datagram.len() >= 1_200;
        is_gossip && !has_ended
    };
    let found = diagnosis_behind_relay(passes).await;
    assert!(found.contains("has just stopped answering"), "{found}");
}

#[tokio::test]
async fn a_seed_that_pauses_during_the_large_datagrams_is_not_taken_for_a_small_mtu() {
    // A probe sends its Hello three times.
    let mut large_count = 0;
    let passes = |datagram: &[u8]| {
        let is_gossip = datagram[0] < QUIC_FIRST_BYTE;
        let is_large = is_gossip && datagram.len() >= 1_200;
        large_count += u32::from(is_large);
        is_gossip && (!is_large || large_count > 3)
    };
    let found = diagnosis_behind_relay(passes).await;
    assert!(found.contains("answers over UDP, but has not sent its records"), "{found}");
}

#[tokio::test]
async fn a_path_that_passes_large_gossip_but_no_streams_is_not_taken_for_a_small_mtu() {
    let found = diagnosis_behind_relay(|datagram| datagram[0] < QUIC_FIRST_BYTE).await;
    assert!(found.contains("answers over UDP, but has not sent its records"), "{found}");
}
