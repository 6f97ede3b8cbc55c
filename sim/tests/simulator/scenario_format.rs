//! The format of scenario files: what its forms mean, and that no text makes the parser panic.

use std::collections::BTreeSet;
use std::sync::LazyLock;

use rand::rngs::Xoshiro256PlusPlus;
use rand::seq::IndexedRandom;
use rand::{RngExt, SeedableRng};
use tidings_sim::run::{RunOptions, run};
use tidings_sim::scenario::Scenario;
use tidings_sim::scenario::library;
use tidings_sim::scenario::timeline::Step;
use tidings_sim::scenario::units::{Share, Span};
use tidings_sim::world::link::{Burst, Delay, LinkConfig, Preset};
use tidings_sim::{fuzz, sweep};

const HEAD: &str = "lasts = \"3s\"\n[topology]\nnodes = 6\n";

static REFERENCE: LazyLock<String> = LazyLock::new(|| {
    let page = concat!(env!("CARGO_MANIFEST_DIR"), "/../docs/reference/scenarios.md");
    std::fs::read_to_string(page).expect("it is there")
});

/// The rest of the scenario for the examples that have only a timeline.
const STEPS_HEAD: &str = "lasts = \"12s\"\ntopology = { nodes = 6, network = \"region3\" }\nsettle.within = \"90s\"\n";

#[track_caller]
fn parse(tail: &str) -> Scenario {
    Scenario::parse(&format!("{HEAD}{tail}"), "x").expect("it is valid")
}

#[test]
fn every_example_of_the_reference_passes_and_every_step_has_one() {
    let blocks = REFERENCE.split("```toml\n").skip(1).filter_map(|rest| rest.split("```").next());
    let mut shown = BTreeSet::new();
    for text in blocks {
        let text = if text.starts_with("timeline = [") { format!("{text}{STEPS_HEAD}") } else { text.to_owned() };
        let scenario = Scenario::parse(&text, "x").unwrap_or_else(|error| panic!("{error}\n{text}"));
        shown.extend(scenario.timeline.iter().flat_map(keys));
        let failures = run(&library::as_test(scenario), 1, RunOptions::default()).failures;
        assert!(failures.is_empty(), "{failures:?}\n{text}");
    }
    let missing: Vec<_> = Step::ACTS.iter().filter(|act| !shown.contains(**act)).collect();
    assert!(missing.is_empty(), "docs/reference/scenarios.md has no example of {missing:?}");
}

#[test]
fn the_reference_names_every_key() {
    // The error for an unknown key lists the known ones.
    let tables = ["", "[topology]", "[topology.link]", "[topology.link.burst]", "[[topology.pairs]]", "[workload]"];
    for table in tables.into_iter().chain(["[regions]", "[foca]", "[settle]", "[[expect]]", "[[timeline]]"]) {
        let error = Scenario::parse(&format!("{table}\nunknown = 1"), "x").expect_err("there is no such key").what;
        let known: Vec<&str> = error.split('`').skip(3).step_by(2).collect();
        let missing: Vec<_> = known.iter().filter(|key| !REFERENCE.contains(&format!("`{key}`"))).collect();
        assert!(!known.is_empty() && missing.is_empty(), "{missing:?} of {error}");
    }
}

fn keys(step: &impl serde::Serialize) -> Vec<String> {
    toml::Table::try_from(step).expect("a step is a table").keys().cloned().collect()
}

#[test]
fn short_forms_mean_the_same_as_the_long_ones() {
    for (short, long) in [
        ("[[timeline]]\nsplit = \"0-2\"", "[[timeline]]\nsplit = [\"0-2\"]"),
        ("[[timeline]]\ncrash = [1, \"3-4\"]", "[[timeline]]\ncrash = \"1, 3-4\""),
        ("[[expect]]\nfigure = \"heal_ms\"\nat_most = \"2s\"", "[[expect]]\nfigure = \"heal_ms\"\nat_most = 2000"),
        (
            "[[expect]]\nfigure = \"well_out_max_s\"\nat_least = \"2m\"",
            "[[expect]]\nfigure = \"well_out_max_s\"\nat_least = 120",
        ),
        (
            "[[expect]]\nfigure = \"lookups_wrong_share\"\nat_most = \"5%\"",
            "[[expect]]\nfigure = \"lookups_wrong_share\"\nat_most = 0.05",
        ),
    ] {
        assert_eq!(parse(short).to_toml(), parse(long).to_toml());
    }
}

#[test]
fn a_link_changes_only_what_it_names() {
    for (name, preset) in Preset::ALL {
        let network = format!("network = \"{name}\"\n");
        let expected = LinkConfig { loss: Share(0.25), ..preset.network().base };
        assert_eq!(parse(&format!("{network}link = {{ loss = \"25%\" }}")).network().base, expected);
        let point = [("topology.link.loss".to_owned(), "25%".to_owned())];
        let changed = sweep::at_point(&format!("{HEAD}{network}"), "x", &point).expect("it is valid");
        assert_eq!(changed.network().base, expected);
    }
    let mobile = Preset::Mobile.network().base;
    let link = parse("network = \"mobile\"\nlink = { burst.ends = 0.5, delay.constant = \"5ms\" }").network().base;
    assert_eq!(link.burst, mobile.burst.map(|burst| Burst { ends: Share(0.5), ..burst }));
    assert_eq!(link.delay, Delay::Constant(Span::from_millis(5)));
}

/// The file of a failed random trial must repeat that trial.
#[test]
fn a_random_scenario_is_read_as_it_was_written() {
    for seed in 0..200 {
        let written = fuzz::draw(seed, &[]).to_toml();
        let read = Scenario::parse(&written, "x").unwrap_or_else(|error| panic!("{error}\n{written}"));
        assert_eq!(read.to_toml(), written);
    }
}

#[test]
fn regions_are_read_as_lists_or_as_text_and_are_written_again() {
    let written = parse("[regions]\nnames = [\"a\", \"b\"]\nrtt = [\"80ms\"]\nfailover = [\"b\"]").to_toml();
    assert!(written.contains("[regions]\nnames = [\"a\", \"b\"]\nrtt = [\"80ms\"]"), "{written}");
    assert_eq!(parse("[regions]\nnames = \"a, b\"\nrtt = \"80ms\"\nfailover = \"b\"").to_toml(), written);
    assert_eq!(Scenario::parse(&written, "x").expect("it is read again").to_toml(), written);
}

#[test]
fn a_mistake_in_the_regions_is_reported_with_its_line() {
    for (tail, expected) in [
        (
            "[region]",
            "x:4: unknown field `region`, expected one of `mode`, `lasts`, `known_to_fail`, `drawn`, `baseline`, `topology`",
        ),
        ("[regions]\nnames = \"eu\"", "x:5: there must be 2 to 8 regions, not 1"),
        ("[regions]\nnames = \"eu, eu\"", "x:5: names has \"eu\" twice"),
        ("[regions]\nnames = \"eu, US\"", "x:5: write the region \"US\" in lower case"),
        ("[regions]\nnames = \"eu, a.b\"", "x:5: a region has 1 to 63 letters"),
        ("[regions]\nnames = \"eu, us\"", "x:4: rtt needs one round trip for each pair (eu to us), not 3"),
        ("[regions]\nrtt = \"1ms, 2h, 1ms\"", "x:5: rtt must be 0s to"),
        ("[regions]\nfailover = \"moon\"", "x:5: no region \"moon\""),
        ("[regions]\ngateways = 0", "x:5: gateways must be 1 to 8, not 0"),
        ("[regions]\ngateways = 3", "x:3: the gateways and seeds of 3 regions need 9 nodes, not 6"),
        ("network = \"wan5\"\n[regions]", "x:5: the regions are the zones"),
        ("[regions]\n[[timeline]]\njoin = 995", "x:6: with join there are 1001 hosts; the limit is 1000"),
        ("[regions]\n[workload]\ninstances = 2000", "x:6: with instances there are 12000 instances"),
        ("[regions]\n[[timeline]]\ntake_address = { host = 0, of = 1 }", "x:5: take_address: hosts 0 and 1 must be"),
    ] {
        let error = Scenario::parse(&format!("{HEAD}{tail}"), "x").expect_err(tail).to_string();
        assert!(error.starts_with(expected), "{tail:?}: {error}");
    }
}

#[test]
fn an_endless_chain_of_not_is_refused() {
    let text = format!("{HEAD}[groups]\nx = \"{}all\"", "not ".repeat(50_000));
    assert!(Scenario::parse(&text, "x").is_err_and(|error| error.line == 5));
}

#[test]
fn a_timeline_of_too_many_steps_is_refused_before_they_are_read() {
    let text = format!("timeline = [{}]", "{},".repeat(50_001));
    let error = Scenario::parse(&text, "x").expect_err("it is too long").to_string();
    assert!(error.contains("timeline must have at most 50000 entries, not 50001"), "{error}");
}

#[test]
fn an_hour_of_pauses_in_a_large_cluster_is_within_the_limits() {
    let text = "lasts = \"1h\"\ntopology.nodes = 2000\n\
        timeline = [{ every = \"1ms\", lasts = \"400ms\", freeze = \"any 1\" }]";
    Scenario::parse(text, "x").expect("it is valid");
}

/// Replaces values and lines in the scenarios of the library.
#[test]
fn any_text_gives_a_scenario_or_an_error_with_a_line() {
    const VALUES: &str = r#"0 -1 1e308 nan -inf 9223372036854775807 99999999999999999999 0xff true 1979-05-27 [] [[]] {}
        [1,"a"] {hosts=1} "" "0s" "1ns" "36500d" "1e9s" "9999999999999999999999MiB" "100%" "all" "ä" "," "mobile"
        "0-18446744073709551615" "18446744073709551615" "foca" " ' [ ="#;
    let values: Vec<&str> = VALUES.split_whitespace().collect();
    let others: Vec<&str> = library::LIBRARY.iter().flat_map(|(_, text)| text.lines()).collect();
    let (mut rng, mut valid) = (Xoshiro256PlusPlus::seed_from_u64(1), 0);
    for _ in 0..2_000 {
        let (_, text) = library::LIBRARY.choose(&mut rng).expect("it has scenarios");
        let mut lines: Vec<String> = text.lines().filter(|line| line.contains(['=', '['])).map(Into::into).collect();
        for _ in 0..rng.random_range(1..=2) {
            let at = rng.random_range(0..lines.len());
            lines[at] = match lines[at].rsplit_once('=').filter(|_| rng.random_bool(0.8)) {
                Some((key, old)) => {
                    let end = if old.ends_with('}') { "}" } else { "" };
                    format!("{key}= {}{end}", values.choose(&mut rng).expect("there are some"))
                }
                None => (*others.choose(&mut rng).expect("there are some")).to_owned(),
            };
        }
        let text = lines.join("\n");
        match Scenario::parse(&text, "x") {
            Ok(scenario) => {
                valid += 1;
                let written = scenario.to_toml();
                Scenario::parse(&written, "x").unwrap_or_else(|error| panic!("{error}\n{written}"));
            }
            Err(error) => assert!((1..=lines.len()).contains(&error.line), "{error}\n{text}"),
        }
    }
    assert!(valid > 30, "only {valid} texts were valid");
}
