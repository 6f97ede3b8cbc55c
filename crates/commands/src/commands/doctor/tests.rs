//! Tests of the findings, with made-up answers of an agent.

use super::super::fixture::{self, typed};
use super::*;
use tidings_agent_runtime::v2::{MembersJson, StatsJson};

fn list(members: &[Value]) -> MembersJson {
    typed(json!({ "stale": false, "members": members.iter().cloned().map(fixture::member).collect::<Vec<_>>() }))
}

fn counters(stats: Value) -> StatsJson {
    typed(json!({ "stats": stats, "http": {} }))
}

fn found(look: impl FnOnce(&mut DoctorReport)) -> Vec<(String, String)> {
    let mut report = DoctorReport::default();
    look(&mut report);
    report.findings.iter().map(|finding| (text(finding, "/result"), text(finding, "/found"))).collect()
}

#[test]
fn members_that_are_not_reachable_are_named_with_what_to_do() {
    let member = |name: &str, state: &str| json!({ "member": name, "state": state });
    let states = [("a", "reachable"), ("b", "suspect"), ("c", "unreachable"), ("d", "down")];
    let members = list(&states.map(|(name, state)| member(name, state)));
    let mut report = DoctorReport::default();
    about_members(&mut report, &members);
    assert_eq!((report.count(Grade::Wrong), report.count(Grade::Warn)), (2, 1));
    let forgets = |name: &str| {
        let command = format!("tidings forget {name}");
        report.findings.iter().any(|finding| text(finding, "/next").contains(&command))
    };
    assert!(forgets("c"), "{:?}", report.findings);
    assert!(forgets("d"), "the instances of a silent member may be kept while it is down");
    let ended = json!({ "member": "c", "state": "down", "ended": true });
    let well = list(&[member("a", "reachable"), member("b", "left"), ended]);
    assert_eq!(found(|report| about_members(report, &well)), [("ok".to_owned(), "all 1 are reachable".to_owned())]);
}

#[test]
fn a_cut_link_is_the_likely_cause_of_a_suspect_member_and_of_its_lost_probes_and_streams() {
    let mut report = DoctorReport::default();
    let members = [("a", "reachable"), ("b", "suspect"), ("c", "reachable")];
    let members = members.map(|(name, state)| json!({ "member": name, "state": state }));
    about_members(&mut report, &list(&members[..2]));
    assert!(!report.has_cut_link, "an agent that reaches no other member is isolated");
    assert!(text(&report.findings[0], "/next").contains("the fault may be here"), "{:?}", report.findings);
    assert_eq!(report.summary_line().as_deref(), Some("No check failed, with 1 warning."));
    report = DoctorReport::default();
    about_members(&mut report, &list(&members));
    let stats = json!({ "probes_sent": 9, "probes_answered_permille": 800, "stream_handshakes_failed": 2 });
    about_stats(&mut report, &counters(stats));
    let warnings = report.findings.iter().filter(|finding| text(finding, "/result") == "warn");
    let advice: Vec<_> = warnings.map(|finding| text(finding, "/next")).collect();
    assert_eq!(advice.len(), 3, "{advice:?}");
    assert!(advice.iter().all(|next| next.contains("cut") && !next.contains("MTU")), "{advice:?}");
}

#[test]
fn missing_tcp_connections_are_no_warning_just_after_a_start() {
    for (has_just_started, warnings) in [(true, 0), (false, 1)] {
        let mut report = DoctorReport { has_just_started, ..DoctorReport::default() };
        about_stats(&mut report, &counters(json!({ "neighbours": 1 })));
        assert_eq!(report.count(Grade::Warn), warnings);
    }
}

#[test]
fn an_unreachable_member_is_not_reported_again_as_disagreeing() {
    let member = |name: &str, state: &str| json!({ "member": name, "state": state });
    let agreement = typed(json!({ "agreeing": 2, "members": 3, "share": 0.7, "fingerprint": "" }));
    let look = |state: &str| {
        let members = list(&[member("a", "reachable"), member("b", "reachable"), member("c", state)]);
        let all = found(|report| {
            about_members(report, &members);
            about_agreement(report, &agreement);
        });
        all.last().cloned().expect("a finding")
    };
    let (result, told) = look("unreachable");
    assert!(result == "ok" && told.contains("2 of 3 members") && told.contains("can be reached"), "{told}");
    assert_eq!(look("reachable").0, "warn", "it answers, and knows something else");
    assert_eq!(look("suspect").0, "warn", "it may answer");
}

#[test]
fn wire_versions_that_do_not_overlap_are_wrong_and_mixed_software_warns() {
    let member = |software: &str, wire: [u8; 2]| json!({ "state": "reachable", "software": software, "wire": wire });
    let look = |members: Vec<Value>| {
        let members = list(&members);
        found(|report| about_versions(report, &members))[0].0.clone()
    };
    assert_eq!(look(vec![member("1", [1, 4]), member("1", [1, 4])]), "ok");
    assert_eq!(look(vec![member("1", [1, 4]), member("2", [1, 5])]), "warn");
    assert_eq!(look(vec![member("1", [1, 4]), member("3", [5, 6])]), "wrong");
    assert_eq!(look(vec![member("0.1.6", [1, 4]), member("0.2.0", [1, 4])]), "wrong");
}

#[test]
fn members_of_older_releases_are_named_with_their_release() {
    let member = |name: &str, software: &str| json!({ "member": name, "state": "reachable", "software": software });
    let look = |members: &[Value]| found(|report| about_versions(report, &list(members))).swap_remove(0);
    let (a, b) = (member("a", "0.2.0"), member("b", "0.3.0"));
    let (grade, told) = look(&[a.clone(), b.clone()]);
    assert!(grade == "warn" && told.contains("older than 0.3.0 are 0.2.0 (a)"), "{told}");
    let (_, told) = look(&[member("d", "0.3.10"), b.clone(), member("c", "0.3.3"), a]);
    assert!(told.contains("older than 0.3.10 are 0.2.0 (a), 0.3.0 (b), 0.3.3 (c)"), "{told}");
    assert!(look(&[b]).1.contains("all reachable members run 0.3.0"));
}

// The advice is a command to paste, and `explain` refuses `--namespace`.
#[test]
fn a_service_without_a_healthy_instance_is_explained_by_its_name_alone() {
    let advice = |called: usize| {
        let web = json!({
            "service": "web", "namespace": "test", "instances": 2, "healthy": 0, "called": called,
            "tags": [], "versions": [],
        });
        let mut report = DoctorReport::default();
        about_services(&mut report, &typed(json!({ "stale": false, "services": [web] })));
        text(&report.findings[0], "/next")
    };
    assert_eq!(advice(0), "tidings get web --namespace test; tidings explain web says why");
    assert_eq!(advice(2), "these calls fail if the instances are gone; tidings explain web");
}

#[test]
fn a_suspected_partition_is_reported() {
    let partition = json!({ "lost": 3, "kept": 2, "lost_names": [], "kept_names": [], "zones": {} });
    let agent = typed(fixture::agent(json!({ "partition": partition })));
    let (result, told) = found(|report| about_itself(report, &agent)).swap_remove(0);
    assert!(result == "wrong" && told.contains("partition"), "{told}");
}

#[test]
fn no_key_is_wrong_only_where_others_can_reach_the_port() {
    let agent = |addr: &str| {
        typed(fixture::agent(json!({ "insecure": true, "member": fixture::member(json!({ "addr": addr })) })))
    };
    let last = |addr: &str| found(|report| about_itself(report, &agent(addr))).pop().expect("a finding").0;
    assert_eq!((last("127.0.0.1:7900").as_str(), last("10.0.0.1:7900").as_str()), ("ok", "wrong"));
}

#[test]
fn two_members_without_a_common_network_are_named() {
    let members = list(&[
        json!({ "member": "a", "addr": "10.0.0.1:7900", "is_self": true }),
        json!({ "member": "b", "addr": "[fd00::2]:7900", "state": "suspect", "is_self": false }),
        json!({ "member": "c", "addr": "10.0.1.3:7900", "state": "suspect", "is_self": false }),
    ]);
    let told = "a at 10.0.0.1:7900 (private IPv4) does not reach b at [fd00::2]:7900 (IPv6)";
    assert_eq!(found(|report| about_troubles(report, &members)), [("warn".to_owned(), told.to_owned())]);
}

#[test]
fn a_full_table_of_members_is_reported_and_a_limit_that_only_delays_is_not() {
    let limits =
        |stats| found(|report| about_stats(report, &counters(stats))).into_iter().filter(|(grade, _)| grade != "ok");
    let full: Vec<_> = limits(json!({ "members_limited": 104, "hellos_limited": 7 })).collect();
    assert_eq!(full, [("warn".to_owned(), "members_limited=104 since the start".to_owned())]);
}

#[test]
fn refusals_and_limits_of_other_registries_clients_are_reported() {
    let stats = counters(json!({ "nacos_refused": 2, "zookeeper_limited": 1 }));
    let findings = found(|report| about_stats(report, &stats));
    for counter in ["nacos_refused=2", "zookeeper_limited=1"] {
        assert!(findings.iter().any(|(result, told)| result == "warn" && told.contains(counter)), "{counter}");
    }
}

#[test]
fn what_a_restart_loses_is_told_with_the_option_that_helps() {
    let look = |value: u64| {
        let mut report = DoctorReport::default();
        about_restart(&mut report, &counters(json!({ "agent_lost_at_restart": value })));
        (text(&report.findings[0], "/result"), text(&report.findings[0], "/next"))
    };
    assert_eq!(look(0).0, "ok");
    assert!(look(1).0 == "warn" && look(1).1.contains("--no-data-dir"));
}

#[test]
fn refused_joins_are_no_warning_because_members_repeat_them() {
    let look = |name: &str| {
        let stats = counters(json!({ name: 3 }));
        found(|report| about_stats(report, &stats)).into_iter().filter(|(result, _)| result == "warn").count()
    };
    assert_eq!((look("stream_inbound_refused"), look("stream_inbound_requests_refused")), (0, 0));
    assert_eq!(look("driver_inbound_requests_refused"), 1);
}

#[test]
fn clocks_that_are_apart_are_told() {
    let now: Timestamp = "2026-11-20T12:00:00Z".parse().expect("a time");
    let look = |date| found(|report| clock(report, date, now))[0].0.clone();
    assert_eq!(look(Some("Fri, 20 Nov 2026 12:00:01 GMT")), "ok");
    assert_eq!(look(Some("Fri, 20 Nov 2026 12:01:00 GMT")), "warn");
    assert_eq!((look(None), look(Some("noon"))), ("skipped".to_owned(), "skipped".to_owned()));
}

#[test]
fn only_running_members_with_one_name_are_wrong() {
    let look = |state: &str| {
        let members = list(&[json!({}), json!({ "addr": "10.0.0.2:7900", "state": state })]);
        found(|report| about_names(report, &members))
    };
    assert!(look("reachable")[0].1.contains("the name a: at 10.0.0.1:7900, 10.0.0.2:7900"));
    assert!(look("down").is_empty());
}

#[test]
fn the_end_of_a_certificate_is_told_before_it_comes() {
    let look = |days: i64| {
        let end = Timestamp::now().as_second() + days * 86_400;
        let stats = counters(json!({ "member_certificate_end_seconds": end, "http_certificate_end_seconds": 0 }));
        found(|report| about_certificates(report, &stats)).swap_remove(0).0
    };
    assert_eq!([15, 13, -1].map(look), ["ok", "warn", "wrong"]);
}

#[test]
fn a_failed_save_warns_until_one_succeeds() {
    let look = |unsaved: u64| {
        let stats = counters(json!({ "agent_saves_failed": 1, "agent_unsaved": unsaved }));
        found(|report| about_restart(report, &stats)).swap_remove(0).0
    };
    assert_eq!([1, 0].map(look), ["warn", "ok"]);
}

#[test]
fn agents_with_equal_records_and_other_decisions_do_not_have_the_same_view() {
    let agreement = typed(json!({ "agreeing": 3, "members": 3, "share": 1.0, "fingerprint": "" }));
    let look = |decisions| {
        found(|report| {
            report.decisions = decisions;
            about_agreement(report, &agreement);
        })
    };
    let all = look(DecisionComparison::Different(vec!["c".to_owned()]));
    assert!(matches!(&all[..], [(result, told)] if result == "warn" && told.contains("at c differ")), "{all:?}");
    let all = look(DecisionComparison::Changing(vec!["c".to_owned()]));
    assert_eq!([&all[0].0, &all[1].0], ["ok", "skipped"]);
}

#[test]
fn each_gauge_of_shared_instances_warns_from_its_threshold_with_the_way_out() {
    for (gauge, threshold, way_out) in [
        ("agent_withheld", 1, "tidings withheld register"),
        ("agent_not_taken", 1, "its log"),
        ("agent_operator_changes", 40_000, "end the maintenances"),
        ("agent_lasting_entries", 14_400, "leases"),
        ("agent_rank_lead_seconds", 3_601, "a clock that is or was wrong"),
    ] {
        let look = |value: u64| {
            let mut report = DoctorReport::default();
            about_shared(&mut report, &counters(json!({ gauge: value })));
            assert_eq!(report.findings.len(), 1, "{gauge}");
            (text(&report.findings[0], "/result"), text(&report.findings[0], "/next"))
        };
        assert_eq!(look(threshold - 1).0, "ok", "{gauge}");
        let (result, next) = look(threshold);
        assert!(result == "warn" && next.contains(way_out), "{gauge}: {result} {next}");
    }
}

fn warnings(now: Value, earlier: Value) -> Vec<String> {
    let http = json!({ "http_grpc_limited": now["http_grpc_limited"].as_u64().unwrap_or_default() });
    let stats = typed(json!({ "stats": now, "http": http, "earlier": { "ago_ms": 300_000, "values": earlier } }));
    let findings = found(|report| about_stats(report, &stats));
    findings.into_iter().filter(|(result, _)| result == "warn").map(|(_, told)| told).collect()
}

#[test]
fn a_warning_ends_when_its_counter_has_stopped_growing() {
    for name in ["driver_stalls", "stream_inbound_failed", "nacos_refused", "log_lines_dropped", "http_grpc_limited"] {
        assert_eq!(warnings(json!({ name: 9 }), json!({ name: 9 })), [""; 0], "{name}");
        let told = warnings(json!({ name: 9 }), json!({ name: 7 })).concat();
        assert!(told.contains('2') && told.ends_with("in the last 5 min"), "{name}: {told}");
    }
    let full = json!({ "saved_view_left_out": 9 });
    assert_eq!(warnings(full.clone(), full).len(), 1, "a gauge warns while it is above 0");
}

#[test]
fn streams_that_failed_for_questions_to_unreachable_members_do_not_count() {
    let failed = |count: u64| json!({ "stream_handshakes_failed": count, "operator_questions_to_lost_members": 2 });
    assert_eq!(warnings(failed(2), json!({})), [""; 0]);
    assert_eq!(warnings(failed(5), json!({})), ["stream_handshakes_failed=3 in the last 5 min"]);
}
