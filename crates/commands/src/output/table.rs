//! Formats the view as a table for a terminal, and changes as lines of text. This module does no output itself.

use std::fmt::Write as _;
use std::time::Duration;

use tidings::internal::unix_ms;
use tidings::registry::Origin;
use tidings_core::membership::{Member, MemberState};
use tidings_core::records::{Instance, InstanceStatus};
use tidings_core::settings::estimate::Estimate;
use unicode_width::UnicodeWidthChar as _;

use super::changes::{ClusterChange, MemberInstance};
use super::faults::fault_cell;
use super::reloaded::Reloaded;
use super::view::ShownView;
use super::{changed_fields, jsonl, notices};

pub const BOLD: &str = "\x1b[1m";
pub const DIM: &str = "\x1b[2m";
pub const GREEN: &str = "\x1b[32m";
pub const YELLOW: &str = "\x1b[33m";
pub const RED: &str = "\x1b[31m";
const RESET: &str = "\x1b[0m";

/// The space between two columns.
const GAP: &str = "  ";

/// Smallest width, in characters, to which a column is cut, so that its text stays readable.
const COLUMN_WIDTH_MIN: usize = 6;

/// Formats the view with colours, in at most `height` lines of at most `width` characters.
pub fn render(shown: &ShownView, notice: Option<&str>, width: usize, height: usize) -> String {
    let instances = shown.left_out + shown.services.iter().map(|service| service.instances.len()).sum::<usize>();
    let reachable = shown.members.iter().filter(|member| member.state == MemberState::Reachable).count();
    let counts = notices::counts((reachable, shown.members.len()), (shown.called, instances));
    let mut lines = [headline(shown), counts].map(|line| styled(BOLD, &cut(&line, width))).to_vec();
    lines.extend(shown.notices.lines().iter().map(|line| styled(YELLOW, &cut(line, width))));
    lines.push(String::new());
    lines.extend(table(&["MEMBER", "STATE", "WHY", "HEARD", "ADDRESS", "ZONE", "ID"], &member_rows(shown), width));
    lines.push(String::new());
    if instances == 0 {
        lines.push(styled(DIM, &cut("no services yet", width)));
    } else {
        let heads = [
            "SERVICE",
            "INSTANCE",
            "NAMESPACE",
            "GROUP",
            "STATUS",
            "ADDRESS",
            "MEMBER",
            "CALLS",
            "VERSION",
            "WEIGHT",
            "TAGS",
            "ZONE",
        ];
        lines.extend(table(&heads, &instance_rows(shown), width));
    }
    if let Some(notice) = notice {
        lines.push(String::new());
        lines.push(styled(YELLOW, &cut(&printable(notice), width)));
    }
    if lines.len() > height {
        let hidden = lines.len() + shown.left_out - height.saturating_sub(1);
        lines.truncate(height.saturating_sub(1));
        lines.push(styled(DIM, &cut(&format!("... {hidden} more lines; a taller terminal shows them"), width)));
    }
    lines.join("\n")
}

/// What an estimate from the settings alone knows of pauses.
pub const ESTIMATE_NOTE: &str = "the times include machine_pause, but not measured stalls or process_pause";

/// Formats the estimate of how soon crashes are detected and what an idle member sends, as a line for people.
pub fn estimate(estimate: &Estimate) -> String {
    format!("{} {:<18} {estimate}; {ESTIMATE_NOTE}", jsonl::now(), "estimate")
}

/// Formats what a reload of the configuration changed, as a line for people.
pub fn reloaded(reloaded: &Reloaded) -> String {
    printable(&format!("{} {:<18} {reloaded}", jsonl::now(), "reloaded"))
}

/// Formats a change as a line for people: the time, the event and its details.
pub fn line(now: &str, change: &ClusterChange) -> String {
    let named = |member: &Member| format!("{} {}", member.name, member.peer.addr);
    let rest = match change {
        ClusterChange::Ready => String::new(),
        ClusterChange::MemberUp(member) => {
            let zone = if member.zone.is_empty() { String::new() } else { format!(" zone={}", member.zone) };
            let tags = if member.tags.is_empty() { String::new() } else { format!(" tags={}", member.tags) };
            format!("{}{zone}{tags}", named(member))
        }
        ClusterChange::MemberDown { member, is_replaced: true, .. } => format!("{} (replaced)", named(member)),
        ClusterChange::MemberDown { member, .. }
        | ClusterChange::MemberLeft(member)
        | ClusterChange::MemberState(member) => named(member),
        ClusterChange::MemberTags(member) => format!("{} tags={}", named(member), member.tags),
        ClusterChange::Network(event) => event.details.clone(),
        ClusterChange::ServiceUp(listed) => instance_text(listed),
        ClusterChange::ServiceChanged { listed, changed } => {
            instance_text(listed) + &changed_fields::in_words(changed, &listed.instance)
        }
        ClusterChange::ServiceDown { listed, reason } => format!("{} ({})", instance_name(listed), reason.as_str()),
        ClusterChange::Error { reason } => reason.clone(),
    };
    printable(format!("{now} {:<18} {rest}", change.name()).trim_end())
}

/// The id of an instance, and its service and member unless the id is the default one, which contains them.
fn instance_name(listed: &MemberInstance) -> String {
    let Instance { service, id, address, origin, .. } = &*listed.instance;
    match format!("{service}@{}:{}", listed.member, address.port) {
        default if *id.as_str() == default && origin.is_none() => default,
        _ => format!("{service} {id} on {}", with_origin(&listed.member, origin.as_deref())),
    }
}

fn instance_text(listed: &MemberInstance) -> String {
    let instance = &listed.instance;
    let mut text = format!("{} at {} {}", instance_name(listed), instance.address, instance.status);
    for (word, said) in [("namespace", &instance.namespace), ("group", &instance.group), ("version", &instance.version)]
    {
        if let Some(said) = said {
            let _ = write!(text, " {word}={said}");
        }
    }
    for tag in &instance.tags {
        let _ = write!(text, " tag={tag}");
    }
    text
}

fn headline(shown: &ShownView) -> String {
    let joining = if shown.status == "ready" { String::new() } else { format!(" | {}", shown.status) };
    let insecure = if shown.insecure { " | INSECURE: no key needed" } else { "" };
    printable(&format!("cluster {} | member {} at {}{joining}{insecure}", shown.cluster, shown.member, shown.addr))
}

/// A cell of a table: its text and its colour, as an escape sequence.
pub type Cell = (String, &'static str);

fn member_rows(shown: &ShownView) -> Vec<Vec<Cell>> {
    let row = |member: &super::view::ShownMember| {
        let heard = match member.age {
            _ if member.member_id == shown.member_id => "self".to_owned(),
            // Healthy members are asked in turns, so a long time means nothing.
            _ if member.state == MemberState::Reachable => String::new(),
            Some(age) => age_text(age),
            None => "never".to_owned(),
        };
        vec![
            (member.member.to_string(), ""),
            (member.state.to_string(), state_style(member.state)),
            fault_cell(member.fault.as_deref(), member.replaced),
            (heard, DIM),
            (member.addr.clone(), ""),
            (member.zone.to_string(), ""),
            (member.member_id.clone(), DIM),
        ]
    };
    shown.members.iter().map(row).collect()
}

fn instance_rows(shown: &ShownView) -> Vec<Vec<Cell>> {
    let each = shown.services.iter().flat_map(|service| &service.instances);
    each.map(|offered| {
        let instance = &offered.record;
        // If the member is not reachable, the state of the member is shown, because the status of the instance may be
        // out of date.
        let status = match offered.member_state {
            MemberState::Reachable => (instance.status.to_string(), status_style(&instance.status)),
            state => (state.to_string(), state_style(state)),
        };
        vec![
            (instance.service.to_string(), ""),
            (instance.id.to_string(), ""),
            (instance.namespace.as_deref().unwrap_or_default().to_owned(), ""),
            (instance.group.as_deref().unwrap_or_default().to_owned(), ""),
            status,
            (instance.address.to_string(), ""),
            (with_origin(&offered.member, instance.origin.as_deref()), ""),
            offered.calls.cell(),
            (instance.version.as_deref().unwrap_or_default().to_owned(), ""),
            (instance.weight.to_string(), ""),
            (instance.tags.iter().map(|tag| &**tag).collect::<Vec<_>>().join(","), ""),
            (offered.zone.clone(), ""),
        ]
    })
    .collect()
}

/// A number with its noun, such as `2 members`.
pub fn count(number: impl ToString, noun: &str) -> String {
    let number = number.to_string();
    format!("{number} {noun}{}", if number == "1" { "" } else { "s" })
}

/// The source of an import, and for how long it has been stale. Empty for any other instance.
pub fn origin(origin: Option<&Origin>) -> Cell {
    match origin {
        None => (String::new(), ""),
        Some(Origin { source, stale_since: None, .. }) => (source.to_string(), ""),
        Some(Origin { source, stale_since: Some(since), .. }) => {
            (format!("{source}, stale for {} s", unix_ms().saturating_sub(*since) / 1_000), YELLOW)
        }
    }
}

/// The name of a member, or the node of an import with its [`origin`].
pub fn with_origin(member: &str, of: Option<&Origin>) -> String {
    if of.is_some() { format!("{member} ({})", origin(of).0) } else { member.to_owned() }
}

fn state_style(state: MemberState) -> &'static str {
    match state {
        MemberState::Reachable => GREEN,
        MemberState::Unreachable | MemberState::Down => RED,
        MemberState::Left => DIM,
        _ => YELLOW,
    }
}

fn status_style(status: &InstanceStatus) -> &'static str {
    match status {
        InstanceStatus::Passing => GREEN,
        InstanceStatus::Critical | InstanceStatus::Maintenance(_) => RED,
        _ => YELLOW,
    }
}

/// Formats rows as the lines of a table, with a head. Empty columns are left out. If the table is too wide, the widest
/// columns are cut.
pub fn table(heads: &[&str], rows: &[Vec<Cell>], width: usize) -> Vec<String> {
    let rows: Vec<Vec<Cell>> =
        rows.iter().map(|row| row.iter().map(|(text, style)| (printable(text), *style)).collect()).collect();
    let used: Vec<usize> = (0..heads.len()).filter(|&i| rows.iter().any(|row| !row[i].0.is_empty())).collect();
    let natural =
        used.iter().map(|&i| rows.iter().map(|row| text_width(&row[i].0)).chain([text_width(heads[i])]).max());
    let widths = fit(natural.map(Option::unwrap_or_default).collect(), width);
    let line = |cell: &dyn Fn(usize) -> Cell| {
        let mut text = String::new();
        for (n, (&column, &width_max)) in used.iter().zip(&widths).enumerate() {
            let (cell, style) = cell(column);
            let cell = cut(&cell, width_max);
            let is_last = n + 1 == widths.len();
            let padding = if is_last { 0 } else { width_max - text_width(&cell) + GAP.len() };
            text.push_str(&styled(style, &cell));
            text.extend(std::iter::repeat_n(' ', padding));
        }
        text
    };
    let head = line(&|column| (heads[column].to_owned(), DIM));
    std::iter::once(head).chain(rows.iter().map(|row| line(&|column| row[column].clone()))).collect()
}

/// Reduces the widest columns until the table fits into `width`. If all columns are as narrow as allowed, the last ones
/// are removed.
pub(crate) fn fit(mut widths: Vec<usize>, width: usize) -> Vec<usize> {
    let total = |widths: &[usize]| widths.iter().sum::<usize>() + GAP.len() * widths.len().saturating_sub(1);
    while total(&widths) > width {
        let columns = widths.len();
        match widths.iter_mut().max() {
            Some(widest) if *widest > COLUMN_WIDTH_MIN => *widest -= 1,
            _ if columns > 1 => widths.truncate(columns - 1),
            _ => return vec![width],
        }
    }
    widths
}

fn styled(style: &str, text: &str) -> String {
    if style.is_empty() || text.is_empty() { text.to_owned() } else { format!("{style}{text}{RESET}") }
}

/// The number of terminal cells that a text takes. It is a sum over characters, so that [`cut`] can count alike.
pub(crate) fn text_width(text: &str) -> usize {
    text.chars().map(char_width).sum()
}

/// A control character has no width of its own, and is printed as a replacement character.
fn char_width(character: char) -> usize {
    character.width().unwrap_or(1)
}

pub(crate) fn cut(text: &str, width_max: usize) -> String {
    if text_width(text) <= width_max {
        return text.to_owned();
    }
    let mut used = 0;
    let kept = text.chars().take_while(|character| {
        used += char_width(*character);
        used < width_max
    });
    kept.chain((width_max > 0).then_some('…')).collect()
}

/// Replaces characters that could control the terminal or change the direction of the text. Names come from other
/// members and may contain them.
pub fn printable(text: &str) -> String {
    let is_steering = |c: char| {
        c.is_control()
            || matches!(c, '\u{200b}'..='\u{200f}' | '\u{2028}'..='\u{202e}' | '\u{2066}'..='\u{2069}' | '\u{feff}')
    };
    text.chars().map(|c| if is_steering(c) { '\u{fffd}' } else { c }).collect()
}

pub fn age_text(age: Duration) -> String {
    match age.as_secs() {
        0..=9 => format!("{:.1} s", age.as_secs_f64()),
        seconds @ 10..=119 => format!("{seconds} s"),
        seconds @ 120..=7_199 => format!("{} min", seconds / 60),
        seconds => format!("{} h", seconds / 3_600),
    }
}

#[cfg(test)]
mod tests {
    use std::net::SocketAddr;
    use std::sync::Arc;

    use tidings_core::view::calls::CallVerdict;

    use super::super::calls::InstanceCalls;
    use super::super::notices::ClusterNotices;
    use super::super::view::{ShownInstance, ShownMember, ShownService};
    use super::*;

    fn member(n: u64, state: MemberState) -> ShownMember {
        ShownMember {
            member: Arc::from(format!("node-{n}")),
            member_id: format!("{n:016x}"),
            addr: format!("127.0.0.1:{}", 7900 + n),
            zone: Arc::from(""),
            state,
            age: Some(Duration::from_millis(300)),
            software: Arc::from("0.1.0"),
            replaced: false,
            fault: (state == MemberState::Down).then(|| "paused".to_owned()),
        }
    }

    fn shown() -> ShownView {
        let addr = SocketAddr::from(([127, 0, 0, 1], 8080));
        let instance = Instance::new("web", addr).unwrap().with_id("web@node-2:8080").with_tag("v1").with_tag("eu");
        ShownView {
            cluster: Arc::from("demo"),
            member: Arc::from("node-1"),
            member_id: format!("{:016x}", 1),
            addr: "127.0.0.1:7901".to_owned(),
            status: "ready",
            insecure: false,
            left_out: 0,
            called: 1,
            notices: ClusterNotices {
                is_partition_suspected: true,
                last_resorts: vec!["web".to_owned()],
                ..ClusterNotices::default()
            },
            members: vec![member(1, MemberState::Reachable), member(2, MemberState::Down)],
            services: vec![ShownService {
                kept: None,
                service: Arc::from("web"),
                instances: vec![ShownInstance {
                    zone: String::new(),
                    member: Arc::from("node-2"),
                    member_id: format!("{:016x}", 2),
                    member_state: MemberState::Down,
                    healthy: false,
                    calls: InstanceCalls { verdict: CallVerdict::LastResort, has_weight: true },
                    origin: None,
                    record: Arc::new(instance),
                }],
            }],
        }
    }

    fn plain(text: &str) -> String {
        anstream::adapter::strip_str(text).to_string()
    }

    #[test]
    fn a_table_shows_members_and_instances() {
        let expected = "\
cluster demo | member node-1 at 127.0.0.1:7901
1 of 2 members reachable, 1 of 1 instance gets calls
a partition is suspected: the lost members may still run on the other side
no instance is healthy, so the kept ones get the calls: web

MEMBER  STATE      WHY             HEARD  ADDRESS         ID
node-1  reachable                  self   127.0.0.1:7901  0000000000000001
node-2  down       process paused  0.3 s  127.0.0.1:7902  0000000000000002

SERVICE  INSTANCE         STATUS  ADDRESS         MEMBER  CALLS      WEIGHT  TAGS
web      web@node-2:8080  down    127.0.0.1:8080  node-2  yes, kept  1       eu,v1";
        assert_eq!(plain(&render(&shown(), None, 100, 50)), expected);
    }

    #[test]
    fn a_node_that_needs_no_key_says_so_in_its_first_line() {
        let insecure = ShownView { insecure: true, ..shown() };
        let first =
            |shown: &ShownView| plain(&render(shown, None, 120, 50)).lines().next().unwrap_or_default().to_owned();
        assert!(first(&insecure).ends_with("| INSECURE: no key needed"), "{}", first(&insecure));
        assert!(!first(&shown()).contains("INSECURE"));
    }

    #[test]
    fn a_table_never_outgrows_the_terminal() {
        let full = render(&shown(), Some("a notice that is quite a bit longer than the terminal is wide"), 100, 50);
        assert!(plain(&full).lines().count() > 8);
        for width in 1..100 {
            for height in 1..12 {
                let text = plain(&render(&shown(), Some("a notice that is quite long"), width, height));
                assert!(text.split('\n').count() <= height, "{width}x{height}:\n{text}");
                assert!(text.split('\n').all(|line| text_width(line) <= width), "{width}x{height}:\n{text}");
            }
        }
    }

    #[test]
    fn wide_characters_take_two_cells() {
        let rows = ["東京", "Osaka"].map(|zone| vec![(zone.to_owned(), ""), ("up".to_owned(), "")]);
        assert_eq!(table(&["ZONE", "STATE"], &rows, 80)[1..], ["東京   up", "Osaka  up"]);
        assert_eq!([3, 4, 6].map(|width| cut("東京都", width)), ["東…", "東…", "東京都"]);
    }

    #[test]
    fn the_state_is_coloured() {
        let text = render(&shown(), None, 100, 50);
        assert!(text.contains("\x1b[32mreachable\x1b[0m"), "{text}");
        assert!(text.contains("\x1b[31mdown\x1b[0m"), "{text}");
    }

    #[test]
    fn a_name_cannot_steer_the_terminal() {
        let mut shown = shown();
        shown.members[0].member = Arc::from("a\x1b[2J\u{202e}b");
        let text = render(&shown, Some("x\x07\ny"), 100, 50);
        assert!(text.contains("a\u{fffd}[2J\u{fffd}b"), "{text}");
        assert!(!plain(&text).contains(['\x07', '\u{202e}']));
        let change = ClusterChange::Error { reason: "two\nlines".to_owned() };
        assert!(!line("now", &change).contains('\n'));
    }
}
