//! `tidings owner`: the instance that owns a key.

use super::Common;
use super::answer::Answer;
use super::http::percent_encoded;
use super::read::{INSTANCES, stale_notice};
use super::show::Sheet;
use crate::exit::CliFailure;
use crate::output::Output;
use tidings_agent_runtime::v2::KeyOwnerJson;

const EXAMPLES: &str = "\
Examples:
  tidings owner cache user-17
  tidings owner cache user-17 --output json

Exit codes: 3 if the service has no healthy instance.";

/// Show the instance of a service that owns a key.
///
/// Every member computes the same owner from the same healthy instances, whatever its language. It follows the
/// selector, the grace and the majority rule of sharded workers, and fails while these leave the key without an owner.
/// If they keep replicas, it lists the holders in order, and then the workers that receive the key in a handover.
/// This is no lock: while a change spreads, two members can name different owners.
#[derive(Debug, clap::Args)]
#[command(after_help = EXAMPLES)]
pub struct OwnerArgs {
    #[command(flatten)]
    common: Common,

    /// The name of the service
    service: String,

    /// The key, such as the name of a customer or a job
    key: String,

    /// Choose among the instances in this namespace [default: those without one]
    #[arg(long, value_name = "NAME")]
    namespace: Option<String>,

    /// Choose among the instances in this group [default: those without one]
    #[arg(long, value_name = "NAME")]
    group: Option<String>,
}

pub(super) async fn run(args: OwnerArgs, output: &Output) -> Result<(), CliFailure> {
    let mut path = format!("/v2/services/{}/owner?key={}", percent_encoded(&args.service), percent_encoded(&args.key));
    for (name, value) in [("namespace", &args.namespace), ("group", &args.group)] {
        path.extend(value.iter().map(|value| format!("&{name}={}", percent_encoded(value))));
    }
    let (api, screen) = args.common.open(output)?;
    let answer: Answer<KeyOwnerJson> = api.read(&path).await?;
    let mut rows = vec![answer.owner.clone()];
    let mut lines = vec![answer.json["owner"].clone()];
    rows.extend(answer.holders.iter().skip(1).chain(&answer.receivers).cloned());
    let listed = |field| answer.json[field].as_array().into_iter().flatten().cloned();
    lines.extend(listed("holders").skip(1).chain(listed("receivers")));
    let sheet = Sheet {
        whole: &answer.json,
        lines: &lines,
        rows: &rows,
        columns: INSTANCES,
        nothing: "",
        notice: stale_notice(answer.stale).or_else(|| handover_notice(&answer)),
    };
    screen.show(&sheet).await.map(drop)
}

fn handover_notice(answer: &KeyOwnerJson) -> Option<String> {
    let (holders, receivers, away) = (answer.holders.len(), answer.receivers.len(), answer.away);
    (receivers + away > 0).then(|| format!("Holders: {holders}, receivers: {receivers}, silent: {away}."))
}
