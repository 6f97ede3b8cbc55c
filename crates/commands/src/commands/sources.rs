//! The command `tidings sources`, and what `tidings doctor` says of sources.

use tidings_agent_runtime::v2::{ImporterJson, SourceJson, SourcesJson};

use super::Common;
use super::answer::Answer;
use super::doctor::{DoctorReport, Grade};
use super::show::{Column, Sheet, age, bold, column, joined, optional, plain};
use crate::exit::CliFailure;
use crate::output::{Output, table};

/// Show the other regions and registries whose instances the cluster imports, and the state of each.
#[derive(Debug, clap::Args)]
pub struct SourcesArgs {
    #[command(flatten)]
    common: Common,
}

const SOURCES: &[Column<SourceJson>] = &[
    column("SOURCE", |row| bold(&row.name)),
    column("KIND", |row| plain(row.kind)),
    column("STATE", |row| (row.state.to_string(), if row.state == "live" { table::GREEN } else { table::RED })),
    column("HEARD", |row| optional(row.stale_ms.map(age))),
    column("INSTANCES", |row| plain(row.instances)),
    column("IMPORTERS", |row| plain(joined(row.importers.iter().map(|importer| &importer.member), ","))),
    column("PROBLEM", |row| (problems(row), table::YELLOW)),
];

pub(super) async fn run(args: SourcesArgs, output: &Output) -> Result<(), CliFailure> {
    let (api, screen) = args.common.open(output)?;
    let answer: Answer<SourcesJson> = api.read("/v2/sources").await?;
    let sheet = Sheet {
        whole: &answer.json,
        lines: answer.json_list("sources"),
        rows: &answer.sources,
        columns: SOURCES,
        nothing: "no member imports a source; tidings node --help shows --peer and the other flags",
        notice: None,
    };
    screen.show(&sheet).await.map(drop)
}

fn problems(source: &SourceJson) -> String {
    let problem = |one: &ImporterJson| Some(format!("{}: {}", one.member, one.problem.as_ref()?));
    joined(source.importers.iter().filter_map(problem), "; ")
}

/// Adds a finding for each source and each export. A cluster without any gets none.
pub(super) fn about_sources(report: &mut DoctorReport, all: &SourcesJson) {
    if !all.other_datacenters.is_empty() {
        let found =
            format!("this agent is in {}, and others in {}", all.datacenter, joined(&all.other_datacenters, ", "));
        let next = "a cluster is one region: give all agents one --datacenter, or split it and use --peer";
        report.say(Grade::Warn, "datacenter", found, next);
    }
    all.sources.iter().for_each(|source| about_source(report, source));
    for region in all.failover.iter().filter(|region| all.sources.iter().all(|source| source.name != **region)) {
        let next = format!("start two agents with --peer {region}=URL,URL, or correct --failover");
        report.say(Grade::Warn, "failover", format!("no member imports the region {region}"), next);
    }
    if !all.exported.is_empty() {
        report
            .ok("export", format!("{} to other regions; gateways that read it: {}", all.exported.join(","), all.peers));
    }
    for export in &all.exports {
        match &export.problem {
            None => report.ok("export", format!("{} has {}", export.to, table::count(export.instances, "instance"))),
            Some(why) => report.say(Grade::Wrong, "export", format!("{}: {why}", export.to), "check that registry"),
        }
    }
}

fn about_source(report: &mut DoctorReport, source: &SourceJson) {
    let (name, instances) = (&source.name, table::count(source.instances, "instance"));
    let live = table::count(source.importers.iter().filter(|importer| importer.live).count(), "live importer");
    let problems = problems(source);
    let (grade, found) = match source.stale_ms {
        Some(stale_ms) => {
            (Grade::Wrong, format!("{name} is stale: last contact {} ago; {instances} kept", age(stale_ms)))
        }
        None if source.state != "live" => (Grade::Wrong, format!("{name} has not been reached yet")),
        None if problems.is_empty() => return report.ok("source", format!("{name}: {instances}, {live}")),
        None => (Grade::Warn, format!("{name}: {instances}, {live}")),
    };
    let next = if source.importers.is_empty() {
        "no member imports it any more; start one again".to_owned()
    } else {
        problems
    };
    report.say(grade, "source", found, next);
}
