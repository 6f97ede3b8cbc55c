//! Tests that fix the wire versions byte by byte: every section, request, response and kind of record, with every field
//! set. A change of these bytes is a new wire version. Once a version is released, they never change.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Debug;
use std::sync::Arc;

use bytes::Bytes;

use super::*;
use crate::membership::status_update::{Finding, StatusUpdate};
use crate::membership::{Epoch, Generation, NodeId, Peer};
use crate::records::{Endpoint, Host, Instance, InstanceStatus, Key, MemberRecord, Owner, RecordContent, RestartPhase};

/// If this environment variable is set, the tests write the golden files instead of comparing with them.
const WRITE: &str = "TIDINGS_GOLDEN";

/// The values that a test has encoded: the name of each, and below it, indented, its bytes.
#[derive(Default)]
struct Vectors(String);

impl Vectors {
    const BYTES_PER_LINE: usize = 40;

    fn note(&mut self, what: &str, bytes: &[u8]) {
        self.0 += &format!("{what}\n");
        for line in bytes.chunks(Self::BYTES_PER_LINE) {
            let hex: String = line.iter().map(|byte| format!("{byte:02x}")).collect();
            self.0 += &format!("    {hex}\n");
        }
    }

    fn check(self, file: &str, golden: &str) {
        if std::env::var_os(WRITE).is_some() {
            let path = format!("{}/src/wire/golden/{file}", env!("CARGO_MANIFEST_DIR"));
            std::fs::write(path, self.0).unwrap();
        } else {
            assert_eq!(self.0, golden, "{file}");
        }
    }
}

/// The first word of the `Debug` output of a value, which is the name of its variant.
fn name(value: &impl Debug) -> String {
    format!("{value:?}").split(|c: char| !c.is_alphanumeric()).next().unwrap_or_default().to_owned()
}

const EPOCH: Epoch = 0x6543_2100;

fn peer() -> Peer {
    let addr = "10.0.0.1:7900".parse().unwrap();
    Peer {
        id: NodeId(0x0102_0304_0506_0708),
        addr,
        generation: Generation::new(EPOCH, 9),
        nonce: 0xa1a2_a3a4_a5a6_a7a8,
    }
}

fn other() -> Peer {
    let addr = "[2001:db8::1]:65535".parse().unwrap();
    Peer { id: NodeId(3), addr, generation: Generation::new(7, 0), nonce: 5 }
}

fn owner() -> Owner {
    Owner { id: peer().id, epoch: EPOCH }
}

fn proof() -> Proof {
    Proof([1, 2, 3].into())
}

fn record(body: RecordBody) -> Record {
    Record { owner: owner(), key: Key::from("web-1"), version: 300, superseded: 0, body, proof: proof() }
}

fn body_of(fill: impl FnOnce(&mut DatagramBuilder)) -> Vec<u8> {
    let mut builder = DatagramBuilder::new(&Header::new(DatagramKind::Gossip, 1, &peer(), 3));
    fill(&mut builder);
    builder.finish().split_off(HEADER_BYTES)
}

/// Adds the section that `fill` writes, and checks that it is decoded as `section`.
fn note_section(vectors: &mut Vectors, what: &str, section: &Section, fill: impl FnOnce(&mut DatagramBuilder)) {
    let body = body_of(fill);
    vectors.note(what, &body);
    assert_eq!(Sections::new(&body).collect::<Vec<_>>(), [Ok(section.clone())], "{what}");
}

#[test]
fn the_sections_that_version_2_adds_are_these_bytes() {
    use foca::{Member, Message, State};
    let mut vectors = Vectors::default();
    let (sender, third) = (SwimId { renewals: 300, ..SwimId::first(&peer()) }, SwimId::first(&other()));
    let probe_number = 200;
    let kinds = [
        Message::Ping(probe_number),
        Message::Ack(probe_number),
        Message::PingReq { target: third, probe_number },
        Message::IndirectPing { origin: third, probe_number },
        Message::IndirectAck { target: third, probe_number },
        Message::ForwardedAck { origin: third, probe_number },
        Message::Gossip,
    ];
    for kind in kinds {
        let what = format!("swim {}", name(&kind));
        let updates = [State::Alive, State::Suspect, State::Down].map(|state| Member::new(third, 301, state)).to_vec();
        let message = SwimMessage { sender, incarnation: 302, kind, updates };
        note_section(&mut vectors, &what, &Section::Swim(message.clone()), |into| into.swim(&message).unwrap());
    }
    vectors.check("sections-2.txt", include_str!("golden/sections-2.txt"));
}

#[test]
fn the_sections_of_version_1_are_these_bytes() {
    let mut vectors = Vectors::default();
    let (content, large) = (Bytes::from_static(b"content"), Bytes::from(vec![7; 20_000]));
    let bodies = [BodyRef::Gone, BodyRef::Live(&content), BodyRef::Live(&large)];
    let encoded = bodies.map(|body| Record::encode(owner(), &Key::from("web-1"), (300, 0), body, &proof()));
    let records = vec![
        record(RecordBody::Gone),
        record(RecordBody::Live(content.clone())),
        record(RecordBody::Large { len: 20_000, hash: content_hash(&large) }),
    ];
    note_section(&mut vectors, "rumors", &Section::Rumors { until: 77, records }, |into| {
        into.rumors(77, encoded.iter().map(|bytes| &bytes[..])).unwrap();
    });
    let fingerprints = Fingerprints { records: 1, members: 2, wants_answer: true, epoch: 5 };
    note_section(&mut vectors, "fingerprints", &Section::Fingerprints(fingerprints), |into| {
        into.fingerprints(fingerprints).unwrap();
    });
    for addr in [peer().addr, other().addr] {
        let hello = Hello { generation: Generation::new(EPOCH, 2), addr, wire: (1, 1), cookie: 0x1122_3344_5566_7788 };
        note_section(&mut vectors, "hello", &Section::Hello(hello), |into| into.hello(&hello, 0).unwrap());
    }
    for reason in [RefusalReason::Cluster, RefusalReason::Version, RefusalReason::Key] {
        let refusal = DatagramRefusal { reason, wire: (1, 1) };
        let what = format!("refusal {}", name(&reason));
        note_section(&mut vectors, &what, &Section::Refusal(refusal), |into| into.refusal(&refusal).unwrap());
    }
    let accusation =
        Some(SuspicionNotice { nonce: 0xa5a6_a7a8, renewals: 9, incarnation: 301, finding: Finding::Silent });
    let probes = [
        Probe::Ping {
            number: 70_000,
            suspicion: None,
            heartbeats: Some(HeartbeatRequest { every_ms: 450, count: 10 }),
        },
        Probe::Pong { number: 70_000, suspicion: accusation },
        Probe::Ask { suspicion_number: 5, suspect: other(), probes: 6, wait_ms: 80, is_quick: true },
        Probe::Report { suspicion_number: 5, suspect: (6, 1), requester: (6, 5), is_refused: true },
        Probe::Heartbeat { is_last: true },
    ];
    for probe in probes {
        let what = format!("probe {}", name(&probe));
        note_section(&mut vectors, &what, &Section::Probe(probe), |into| into.probe(&probe).unwrap());
    }
    let update = |turn, finding| StatusUpdate {
        subject: other().id,
        generation: other().generation,
        turn,
        finding,
        by: peer().id,
        witnesses: 3,
    };
    let updates = vec![
        update(300, Finding::Clear),
        update(301, Finding::Silent),
        update(303, Finding::Lossy),
        update(305, Finding::Down),
        update(307, Finding::Forgotten),
    ];
    note_section(
        &mut vectors,
        "status updates",
        &Section::StatusUpdates { until: 77, updates: updates.clone() },
        |into| {
            into.status_updates(77, &updates).unwrap();
        },
    );
    let notice = Section::Notice {
        number: 0x0102_0304,
        records: vec![record(RecordBody::Gone), record(RecordBody::Live(content))],
    };
    note_section(&mut vectors, "notice", &notice, |into| {
        into.notice(0x0102_0304, encoded[..2].iter().map(|bytes| &bytes[..])).unwrap();
    });
    note_section(&mut vectors, "receipt", &Section::Receipt(0x0102_0304), |into| into.receipt(0x0102_0304).unwrap());
    let canary = CanaryMessage { origin: NodeId(3), epoch: EPOCH, number: 7, until: 77, age_us: 1_500_000 };
    note_section(&mut vectors, "canary", &Section::Canary(canary), |into| into.canary(&canary).unwrap());
    let members = vec![peer(), other()];
    note_section(&mut vectors, "members", &Section::Members(members.clone()), |into| into.members(&members).unwrap());
    vectors.check("sections.txt", include_str!("golden/sections.txt"));
}

#[test]
fn a_refusal_with_a_quote_is_these_bytes() {
    let refusal_of = |wire| {
        let mut datagram = DatagramBuilder::new(&Header::new(DatagramKind::Refusal, 1, &peer(), 0));
        datagram.refusal(&DatagramRefusal { reason: RefusalReason::Key, wire }).unwrap();
        datagram.finish()
    };
    // A refusal names the wire versions of its sender. The file has those of the release that wrote it.
    assert_eq!(encode_key_refusal(1, &peer()), refusal_of((WIRE_OLDEST, WIRE_NEWEST)));
    let mut bytes = refusal_of((1, 2));
    DatagramQuote(*b"0123456789abcdef").add_to_refusal(&mut bytes);
    let mut vectors = Vectors::default();
    vectors.note("refusal with a quote", &bytes);
    vectors.check("quote.txt", include_str!("golden/quote.txt"));
}

fn delta() -> Delta {
    Delta {
        owner: owner(),
        since: 299,
        watermark: 300,
        is_whole: true,
        more: false,
        records: vec![record(RecordBody::Live(Bytes::from_static(b"content")))],
    }
}

fn listed() -> Vec<ListedMember> {
    let judged = ListedState::Known { incarnation: 301, finding: Finding::Lossy, by: NodeId(3), confirmations: 4 };
    vec![ListedMember { peer: peer(), state: judged }, ListedMember { peer: other(), state: ListedState::Left }]
}

#[test]
fn the_frames_of_version_1_are_these_bytes() {
    let want = DeltaRequest { id: NodeId(3), epoch: 7, since: 4, whole: true };
    let mut sums = vec![0; 256];
    (sums[0], sums[255]) = (1, u64::MAX);
    let asks = [
        FrameRequest::Pull { asker: peer(), after: Some(NodeId(3)), own: vec![delta()] },
        FrameRequest::Compare { asker: peer(), salt: 5, sums, members: 6 },
        FrameRequest::Trade { asker: peer(), want: vec![want], give: vec![delta()], members: listed() },
        FrameRequest::Content { asker: peer(), owner: owner(), key: Key::from("web-1"), version: 300 },
    ];
    let mut vectors = Vectors::default();
    for ask in asks {
        let bytes = encode_ask(&ask, 1).unwrap();
        vectors.note(&format!("ask {}", name(&ask)), &bytes);
        assert_eq!(decode_ask(&bytes, 1), Ok(ask));
    }
    let digest = OwnerDigest { owner: owner(), watermark: 300, highest: 301, sum: 8 };
    let answers = [
        FrameResponse::Pulled {
            teller: peer(),
            is_ready: true,
            members: listed(),
            deltas: vec![delta()],
            after: Some(NodeId(9)),
        },
        FrameResponse::Differs { buckets: vec![1, 255], digests: vec![digest], members: Some(listed()) },
        FrameResponse::Traded { deltas: vec![delta()] },
        FrameResponse::Content { bytes: Bytes::from_static(b"content") },
        FrameResponse::Missing,
    ];
    for answer in answers {
        let bytes = encode_answer(&answer, &[1]).unwrap();
        vectors.note(&format!("answer {}", name(&answer)), &bytes);
        assert_eq!(decode_answer(&bytes, 1), Ok(answer));
    }
    vectors.check("frames.txt", include_str!("golden/frames.txt"));
}

#[test]
fn the_keyring_of_version_1_is_these_bytes() {
    let ring = KeyringMessage { revision: 3, in_use: 9, keys: vec![[1; 32], [2; 32]] };
    let bytes = encode_ring(&ring).unwrap();
    assert!(decode_ring(&bytes).is_ok_and(|read| read == ring));
    let mut vectors = Vectors::default();
    vectors.note("keyring", &bytes);
    vectors.check("keyring.txt", include_str!("golden/keyring.txt"));
}

#[test]
fn the_records_of_version_1_are_these_bytes() {
    use crate::records::{Origin, SourceKind, SourceLink, SourceState, Statement};

    let at = |host, port| Endpoint { host, port };
    let text = |text: &str| -> Arc<str> { Arc::from(text) };
    let instance = Instance {
        service: text("web"),
        id: Key::from("web-1"),
        address: at(Host::Ip("10.0.0.1".parse().unwrap()), 8080),
        version: Some(text("1.2.0")),
        ports: BTreeMap::from([(text("metrics"), 9090)]),
        addresses: BTreeMap::from([(text("public"), at(Host::Name(text("web.example")), 443))]),
        tags: BTreeSet::from([text("canary")]),
        meta: BTreeMap::from([(text("owner"), text("me"))]),
        weight: 300,
        group: Some(text("g")),
        namespace: Some(text("n")),
        zone: Some(text("z")),
        protocol: Some(text("h2")),
        status: InstanceStatus::Maintenance(text("disk")),
        registered_at: 1_700_000_000_000,
        origin: None,
    };
    let statuses =
        [InstanceStatus::Starting, InstanceStatus::Warning, InstanceStatus::Critical, InstanceStatus::Draining];
    let statuses = statuses.map(|status| Instance {
        status,
        ..Instance::new("web", "10.0.0.1:80".parse::<std::net::SocketAddr>().unwrap()).unwrap()
    });
    let mut vectors = Vectors::default();
    for mut instance in [instance].into_iter().chain(statuses) {
        instance.id = Key::from("web-1");
        let bytes = encode_instance(&instance).unwrap();
        vectors.note(&format!("instance {}", name(&instance.status)), &bytes);
        assert_eq!(decode_content(&instance.id, &bytes), Ok(RecordContent::Instance(Arc::new(instance))));
    }
    let member = MemberRecord {
        addr: peer().addr,
        generation: peer().generation,
        nonce: peer().nonce,
        name: text("a"),
        zone: text("z1"),
        addresses: vec![other().addr],
        wire: (1, 1),
        software: text("0.1.0"),
        has_left: true,
        tags: Default::default(),
        restart: Default::default(),
    };
    let tagged = MemberRecord { tags: "a=,role=db".parse().unwrap(), ..member.clone() };
    let in_phase = |restart| MemberRecord { restart, has_left: false, ..member.clone() };
    let restarting = in_phase(RestartPhase::Announced { seconds: 30 });
    let restored = in_phase(RestartPhase::Restored);
    let members = [
        ("member", member),
        ("member with tags", tagged),
        ("member restarts", restarting),
        ("member is back", restored),
    ];
    for (what, member) in members {
        let bytes = encode_member(&member).unwrap();
        vectors.note(what, &bytes);
        assert_eq!(decode_content(&Key::member(), &bytes), Ok(RecordContent::Member(Arc::new(member))));
    }
    let origin = Origin { source: text("us"), kind: SourceKind::Region, node: text("n"), stale_since: None };
    let mut import = Instance::new("web", at(Host::Name(text("h")), 80)).unwrap().with_id("web-1");
    import.origin = Some(Arc::new(origin));
    let bytes = encode_instance(&import).unwrap();
    vectors.note("import", &bytes);
    assert_eq!(decode_content(&Key::of_source("us"), &bytes), Ok(RecordContent::Instance(Arc::new(import))));
    let link = SourceLink::Lost { since: 1_700_000_000_000 };
    let source = SourceState { source: text("us"), kind: SourceKind::Region, link, problem: text("p") };
    let statements = [("source", Statement::Source(source)), ("datacenter", Statement::Datacenter(text("eu")))];
    for (what, statement) in statements {
        let bytes = encode_statement(&statement).unwrap();
        vectors.note(what, &bytes);
        assert_eq!(decode_statement(&bytes), Ok(statement));
    }
    vectors.check("records.txt", include_str!("golden/records.txt"));
}

#[test]
fn pages_of_statements_are_as_released() {
    use crate::records::Statement;
    use crate::records::shared::*;

    let session = SessionKey { space: IdSpace::ZooKeeper, id: -7 };
    let claims = [
        Claim::Removed,
        Claim::PrefixRemoved,
        Claim::Superseded,
        Claim::SessionClosed(session),
        Claim::InSession(Some(session)),
        Claim::Weight(Some(WeightOverride { weight: 5, instead_of: 1 })),
        Claim::Maintenance(Some(StatedMaintenance { reason: "disk".into(), for_ms: Some(1_000) })),
        Claim::Override(Some(StatusOverride::OutOfService)),
        Claim::HolderAway,
    ];
    let subject = SharedId::new(IdSpace::Etcd, "web/1", Some("n"), Some("g"));
    let rank = Rank { time_us: 1_700_000_000_000_000, writer: NodeId(3), edits: 2 };
    let header = LedgerHeader { clock_us: rank.time_us, horizons_us: [1, 2], has_disk: true };
    let pages = claims.map(|claim| {
        let what = name(&claim);
        let one = RankedStatement {
            subject: subject.clone(),
            rank,
            retention: Retention::Lasting,
            has_token: true,
            claim,
            is_precaution: false,
        };
        (what, LedgerPage { number: 1, statements: vec![one], ..LedgerPage::default() })
    });
    let mut vectors = Vectors::default();
    for (what, page) in
        [("header".into(), LedgerPage { header: Some(header), ..LedgerPage::default() })].into_iter().chain(pages)
    {
        let bytes = encode_statement(&Statement::Page(page.clone())).unwrap();
        vectors.note(&what, &bytes);
        assert_eq!(decode_statement(&bytes), Ok(Statement::Page(page)));
    }
    vectors.check("pages.txt", include_str!("golden/pages.txt"));

    let mut sync = SyncState { is_stale: true, ..SyncState::default() };
    sync.seen.note_seen(rank);
    sync.seen.note_collected(Rank { time_us: 1, ..rank });
    let page = Statement::Page(LedgerPage { header: Some(header), sync: Some(sync), ..LedgerPage::default() });
    let (bytes, mut vectors) = (encode_statement(&page).unwrap(), Vectors::default());
    vectors.note("header with contact", &bytes);
    assert_eq!(decode_statement(&bytes), Ok(page));
    vectors.check("contact.txt", include_str!("golden/contact.txt"));
}

#[test]
fn the_parts_for_identities_are_as_released() {
    use crate::identity::pair::PairKeys;
    use crate::identity::proof::{SetHash, sign};
    use crate::identity::{Attestation, IdentityName, Purpose, SignedRules, StartKeys};

    let [keys, receiver] = [1, 2].map(|byte| StartKeys::new(&[byte; 32], [byte << 4; 32]));
    let (web, mut vectors) = (IdentityName::new("shop", "service/web"), Vectors::default());
    vectors.note("member id", &web.member_id(7).0.to_le_bytes());
    vectors.note("attested keys", &keys.message_to_attest("shop"));
    vectors.note("attested rules", &SignedRules::message_to_attest("shop", "{}"));

    let attestation = Attestation { chain: vec!["leaf".into(), "issuer".into()], signature: "signed".into() };
    let rules = vec![SignedRules { json: "{}".into(), attestation: attestation.clone() }];
    let credential = CredentialRecord { keys: *keys.public(), attestation, id_salt: 7, nonce: 5, is_strict: true };
    let encoded_rules = encode_rules(&[&rules[0]]).unwrap();
    assert_eq!(decode_rules(&encoded_rules).as_ref(), Ok(&rules));

    let (live, mut set) = (record(RecordBody::Live("content".into())), SetHash::default());
    [1, 129, 300].into_iter().for_each(|version| set.insert(&live.key, (version, 0), BodyRef::Live(b"content")));
    vectors.note("proof", &sign(&keys, &web, &live, &set.root()).0);
    vectors.note("proof of a tombstone", &sign(&keys, &web, &record(RecordBody::Gone), &set.root()).0);

    let own = Introduction { records: vec![live], rules, renamed: vec![NodeId(3)] };
    let request = encode_ask(&FrameRequest::Introduce { own: own.clone(), about: vec![NodeId(4)] }, 1).unwrap();
    vectors.note("Introduce", &request);
    vectors.note("Introduced", &encode_answer(&FrameResponse::Introduced(own), &request).unwrap());

    let Peer { id: subject, generation, .. } = other();
    let update = StatusUpdate { subject, generation, turn: 1, finding: Finding::Silent, by: peer().id, witnesses: 3 };
    let signature = keys.sign(Purpose::StatusUpdate, &web, &bytes_to_sign(&update));
    let mut builder = DatagramBuilder::new(&Header::new(DatagramKind::Gossip, cluster_tag("shop"), &peer(), 9));
    builder.signed_updates(6, &[(update, Some(signature)), (update, None)]).unwrap();
    builder.signature(&keys.sign(Purpose::HelloAnswer, &web, &bytes_to_sign(&(peer(), 5_u64, 8_u64)))).unwrap();
    builder.rules(u64::MAX).unwrap();
    let mut datagram = builder.finish();
    assert!(can_decode(&datagram));
    vectors.note("SignedUpdates, Signature, Rules", &datagram);
    PairKeys::new(&keys, receiver.public()).seal(crate::time::Time::from_nanos(258), &mut datagram);
    vectors.note("the same as a private datagram", &datagram);

    // 0.2.0 sends this field 2, which says nothing.
    let with_field_2 = [&credential.encode().unwrap()[..], &[2, 1, 1]].concat();
    vectors.note("credential of a member that reads parts of rules", &with_field_2);
    assert_eq!(CredentialRecord::decode(&with_field_2), Ok(credential));
    let mut builder = DatagramBuilder::new(&Header::new(DatagramKind::Gossip, cluster_tag("shop"), &peer(), 9));
    builder.rule_parts_wanted(&RulePartsWanted { hash: 7, indexes: vec![0, 300] }).unwrap();
    builder.rule_part(&RulePart { hash: 7, index: 0, count: 1, bytes: encoded_rules }).unwrap();
    let datagram = builder.finish();
    assert!(can_decode(&datagram));
    vectors.note("RulePartsWanted, RulePart", &datagram);
    vectors.check("identities.txt", include_str!("golden/identities.txt"));
}

#[test]
fn version_3_of_values_messages_and_queries_stays() {
    use crate::identity::{IdentityName, Purpose, StartKeys};
    use crate::messaging::HandlerReply;

    let (sender, topic, data) = (SenderId::of(&peer()), Arc::<str>::from("cache"), Bytes::from("data"));
    let plain = SentMessage { sender, number: 300, after_previous_ms: 7, topic, data: data.clone(), signature: None };
    let (keys, web) = (StartKeys::new(&[1; 32], [2; 32]), IdentityName::new("shop", "service/web"));
    let signed =
        SentMessage { signature: Some(keys.sign(Purpose::Message, &web, &plain.signed_content())), ..plain.clone() };
    let positions = vec![LogPosition { sender, highest: 300, gaps: vec![(3, 5)] }];
    let replies = [
        HandlerReply::Data(data.clone()),
        HandlerReply::failed("why"),
        HandlerReply::NoHandler,
        HandlerReply::Busy,
        HandlerReply::Forbidden,
    ];
    let sections = [
        MessagingSection::Messages { until: 6, messages: vec![(1, plain.into()), (2, signed.into())] },
        MessagingSection::Wanted(MessagesWanted { first: SenderId::FIRST, last: sender, uptime_ms: 9, positions }),
        MessagingSection::Dropped(8),
        MessagingSection::Leaving,
        MessagingSection::Working(4),
        MessagingSection::PartWanted { number: 4, index: 1 },
    ];
    let parts = replies.map(|reply| MessagingSection::Reply(ReplyPart { number: 4, index: 0, count: 1, reply }));
    let mut vectors = Vectors::default();
    for section in sections.into_iter().chain(parts) {
        let mut builder = DatagramBuilder::new(&Header::new(DatagramKind::Gossip, cluster_tag("shop"), &peer(), 9));
        builder.messaging(&section).unwrap();
        let body = builder.finish().split_off(HEADER_BYTES);
        vectors.note(&name(&section), &body);
        assert_eq!(Sections::new(&body).next(), Some(Ok(Section::Messaging(section))));
        for (at, byte) in (0..body.len()).flat_map(|at| [0, 0x7f, 0xfd, 0xff].map(|byte| (at, byte))) {
            Sections::new(&[&body[..at], &[byte], &body[at + 1..]].concat()).for_each(drop);
        }
    }
    vectors.note("key of a value", Key::of_value("load").as_str().as_bytes());
    vectors.note("value", &encode_value(&data).unwrap());
    vectors.note("mark of a member that has published", &with_published_mark(&[]));
    vectors.check("messaging.txt", include_str!("golden/messaging.txt"));
}

#[test]
fn version_4_of_stall_figures_and_member_buckets_stays() {
    let mut vectors = Vectors::default();
    let successors = StallFigureList::checksum([NodeId(3), NodeId(4)].into_iter());
    let list = StallFigureList { successors, steps: vec![4, 0, 10] };
    let mut builder = DatagramBuilder::new(&Header::new(DatagramKind::Gossip, cluster_tag("shop"), &peer(), 9));
    builder.stall_figures(&list).unwrap();
    let body = builder.finish().split_off(HEADER_BYTES);
    vectors.note("StallFigures", &body);
    assert_eq!(Sections::new(&body).next(), Some(Ok(Section::StallFigures(list))));

    let fingerprints = || (1..=40).map(|n| (NodeId(n), n << 28));
    let members = MemberSums::new(40, fingerprints());
    let member_buckets = members.compare(fingerprints().skip(2));
    let ask = FrameRequest::CompareBuckets { asker: peer(), salt: 5, sums: vec![1; 256], members };
    let bytes = encode_ask(&ask, 4).unwrap();
    vectors.note("ask CompareBuckets", &bytes);
    assert_eq!(decode_ask(&bytes, 4), Ok(ask));

    let digests = vec![OwnerDigest { owner: owner(), watermark: 300, highest: 301, sum: 8 }];
    let differences = Differences { buckets: vec![1, 255], digests, member_buckets, members: listed() };
    let answer = FrameResponse::BucketsDiffer(differences);
    let bytes = encode_answer(&answer, &[4]).unwrap();
    vectors.note("answer BucketsDiffer", &bytes);
    assert_eq!(decode_answer(&bytes, 4), Ok(answer));
    vectors.check("fleet.txt", include_str!("golden/fleet.txt"));
}

#[test]
fn version_4_of_queries_stays() {
    let data = Bytes::from_static(b"7");
    let query = MessagingSection::AddressedQuery { start: 9, number: 4, timeout_ms: 5_000, topic: "t".into(), data };
    let mut builder = DatagramBuilder::new(&Header::new(DatagramKind::Gossip, cluster_tag("shop"), &peer(), 9));
    builder.messaging(&query).unwrap();
    let body = builder.finish().split_off(HEADER_BYTES);
    let mut vectors = Vectors::default();
    vectors.note(&name(&query), &body);
    assert_eq!(Sections::new(&body).next(), Some(Ok(Section::Messaging(query))));
    vectors.check("queries.txt", include_str!("golden/queries.txt"));
}
