//! `tidings top`: shows on the whole terminal what an agent knows, as it changes. A thread reads the keys that the user
//! presses.

use std::collections::BTreeMap;
use std::io::IsTerminal as _;
use std::time::Duration;

use ratatui::Frame;
use ratatui::crossterm::event::{self, Event, KeyCode, KeyEvent, KeyEventKind, KeyModifiers};
use ratatui::layout::{Constraint, Layout, Rect};
use ratatui::style::{Color, Style, Stylize as _};
use ratatui::text::{Line, Text};
use ratatui::widgets::{Block, Cell, Row, Table, TableState};
use tidings_core::collect::CollectTree as _;
use tidings_core::membership::MemberState;
use tokio::sync::mpsc;
use tokio::task::JoinHandle;

use super::Common;
use super::filter::TextFilter;
use super::http::AgentClient;
use super::outages::add_gone_rows;
use super::read::{EVERY_SERVICE, INSTANCES, MEMBERS, SERVICES};
use super::show::Column;
use super::situation::{self, add_faults, add_known_faults};
use crate::exit::{CliFailure, Exit};
use crate::output::calls::InstanceCalls;
use crate::output::faults::MemberFaults;
use crate::output::notices;
use crate::output::table::{self, printable};
use crate::spec::parse_span;
use tidings_agent_runtime::v2::{AgentJson, CallersJson, InstanceJson, InstancesJson, MembersJson, ServicesJson};

/// The maximum number of pressed keys that wait to be handled.
const KEYS_WAITING_MAX: usize = 64;

/// The agent asks the members for each of these requests, so they are rare, and limited to a sample.
const CALLERS: &str = "/v2/callers?sample=500";
const CALLERS_EVERY: Duration = Duration::from_secs(10);

/// The most findings of callers in the heading.
const FINDINGS_MAX: usize = 3;

/// Show the cluster on the whole terminal, as it changes.
///
/// Tab selects the next list, the arrow and page keys move in it, p pauses, and q quits. / starts a filter, Enter
/// ends the typing, and Escape clears the filter.
#[derive(Debug, clap::Args)]
pub struct TopArgs {
    #[command(flatten)]
    common: Common,

    /// Start with this filter: show only rows whose name, address, zone or tags contain the text, in any case
    text: Option<String>,

    /// How often to ask the agent, such as 500ms or 5s
    #[arg(long, value_name = "TIME", default_value = "1s", value_parser = parse_span)]
    every: Duration,
}

/// The content and the state of the screen.
struct TopScreen {
    answers: AgentAnswers,
    callers: CallersJson,
    /// The error of the last request to the agent, if it failed.
    error: Option<String>,
    is_paused: bool,
    /// The text that selects the rows of all lists.
    filter: String,
    /// Whether typed characters go to the filter.
    is_typing: bool,
    /// The index of the list that the keys move in.
    list: usize,
    places: [TableState; LISTS],
}

/// The number of lists on the screen: members, services and instances.
const LISTS: usize = 3;

pub(super) async fn run(args: TopArgs) -> Result<(), CliFailure> {
    if !std::io::stdout().is_terminal() || !std::io::stdin().is_terminal() {
        let next = "tidings members --watch --output jsonl is for programs";
        return Err(CliFailure::new(Exit::Usage, format!("top needs a terminal; {next}")));
    }
    let api = AgentClient::of(&args.common.api)?;
    // The first request is sent before the program takes over the terminal, so that an error is printed normally.
    let mut board = TopScreen::new(ask(api.clone(), None).await?);
    let mut faults = MemberFaults::default();
    add_faults(&mut faults, &api, &mut board.answers.members.members).await;
    board.filter = args.text.unwrap_or_default();
    let mut asking: Option<JoinHandle<Result<AgentAnswers, CliFailure>>> = None;
    let (mut keys, mut callers) = (keys(), callers(api.clone()));
    let mut terminal = ratatui::init();
    let result = async {
        let mut tick = tokio::time::interval(args.every.max(Duration::from_millis(50)));
        tick.set_missed_tick_behavior(tokio::time::MissedTickBehavior::Delay);
        loop {
            terminal.draw(|frame| board.draw(frame))?;
            tokio::select! {
                key = keys.recv() => match key {
                    Some(event) if board.handle_key(&event) => {}
                    Some(_) | None => return Ok(()),
                },
                Some(answer) = callers.recv(), if !board.is_paused => board.callers = answer,
                // The request runs beside the handling of keys, so the user can end the program even if the agent does
                // not answer.
                _ = tick.tick(), if !board.is_paused && asking.is_none() => {
                    asking = Some(tokio::spawn(ask(api.clone(), board.answers.index)));
                }
                asked = async { asking.as_mut().expect("there is a request under way").await }, if asking.is_some() => {
                    asking = None;
                    match asked {
                        Ok(Ok(mut answers)) => {
                            add_known_faults(&mut faults, &api, &mut answers.members.members);
                            board.take(answers);
                        }
                        Ok(Err(failure)) => board.error = Some(failure.to_string()),
                        Err(bug) => board.error = Some(bug.to_string()),
                    }
                }
            }
        }
    };
    let result: std::io::Result<()> = result.await;
    ratatui::restore();
    result.map_err(|error| CliFailure::new(Exit::Failed, format!("the terminal: {error}")))
}

/// The answers of the agent about itself, its members, services and instances.
struct AgentAnswers {
    agent: AgentJson,
    members: MembersJson,
    services: ServicesJson,
    /// The change index of all instances.
    index: Option<u64>,
    /// Empty if the index is the known one.
    instances: Vec<InstanceJson>,
}

async fn ask(api: AgentClient, known_index: Option<u64>) -> Result<AgentAnswers, CliFailure> {
    let (agent, members, services) =
        tokio::join!(api.read("/v2/agent"), api.read("/v2/members"), api.get_newer(EVERY_SERVICE, None));
    let (agent, members, (index, mut services)) = (agent?, members?, services?);
    add_gone_rows(&mut services);
    // The index does not cover a saved view.
    let index = index.filter(|_| !services.stale);
    let instances = match index.is_some() && index == known_index {
        true => Vec::new(),
        false => api.read::<InstancesJson>("/v2/instances?namespace=*").await?.instances,
    };
    Ok(AgentAnswers { agent, members, services, index, instances })
}

/// Starts a task that asks for the callers. It rests while its last answer is not taken.
fn callers(api: AgentClient) -> mpsc::Receiver<CallersJson> {
    let (tell, told) = mpsc::channel(1);
    tokio::spawn(async move {
        while let Ok(place) = tell.reserve().await {
            let unknown = |why| CallersJson { lacks: Some(format!("not asked: {why}")), ..CallersJson::default() };
            place.send(api.read(CALLERS).await.unwrap_or_else(unknown));
            tokio::time::sleep(CALLERS_EVERY).await;
        }
    });
    told
}

/// Starts a thread that reads the pressed keys, because reading them blocks. The thread ends with the process, or when
/// the receiver is dropped.
fn keys() -> mpsc::Receiver<Event> {
    let (tell, told) = mpsc::channel(KEYS_WAITING_MAX);
    std::thread::spawn(move || {
        while let Ok(event) = event::read() {
            if tell.blocking_send(event).is_err() {
                return;
            }
        }
    });
    told
}

impl TopScreen {
    fn new(answers: AgentAnswers) -> Self {
        Self {
            answers,
            callers: CallersJson::default(),
            error: None,
            is_paused: false,
            filter: String::new(),
            is_typing: false,
            list: 0,
            places: Default::default(),
        }
    }

    fn take(&mut self, mut answers: AgentAnswers) {
        if answers.index.is_some() && answers.index == self.answers.index {
            answers.instances = std::mem::take(&mut self.answers.instances);
            let members = answers.members.members.iter();
            let ages: BTreeMap<_, _> = members.map(|one| (&one.member_id, one.evidence_ms)).collect_tree();
            for lost in answers.instances.iter_mut().filter(|one| one.member_state != MemberState::Reachable) {
                lost.evidence_ms = ages.get(&lost.member_id).copied().unwrap_or(lost.evidence_ms);
            }
        }
        self.answers = answers;
        self.error = None;
    }

    /// Handles a pressed key. Returns false if the program should end.
    fn handle_key(&mut self, event: &Event) -> bool {
        let Event::Key(key) = event else { return true };
        if key.kind == KeyEventKind::Release {
            return true;
        }
        if key.code == KeyCode::Char('c') && key.modifiers.contains(KeyModifiers::CONTROL) {
            return false;
        }
        if self.edit_filter(key) {
            return true;
        }
        let place = &mut self.places[self.list];
        match key.code {
            KeyCode::Char('q') | KeyCode::Esc => return false,
            KeyCode::Char('p' | ' ') => self.is_paused = !self.is_paused,
            KeyCode::Tab | KeyCode::Right => self.list = (self.list + 1) % LISTS,
            KeyCode::BackTab | KeyCode::Left => self.list = (self.list + LISTS - 1) % LISTS,
            KeyCode::Down | KeyCode::Char('j') => place.select_next(),
            KeyCode::Up | KeyCode::Char('k') => place.select_previous(),
            KeyCode::PageDown => place.scroll_down_by(10),
            KeyCode::PageUp => place.scroll_up_by(10),
            KeyCode::Home => place.select_first(),
            KeyCode::End => place.select_last(),
            _ => {}
        }
        true
    }

    /// Returns whether the key was for the filter.
    fn edit_filter(&mut self, key: &KeyEvent) -> bool {
        match key.code {
            KeyCode::Esc if self.is_typing || !self.filter.is_empty() => {
                self.filter.clear();
                self.is_typing = false;
            }
            KeyCode::Char('/') if !self.is_typing => self.is_typing = true,
            _ if !self.is_typing => return false,
            KeyCode::Enter => self.is_typing = false,
            KeyCode::Backspace => drop(self.filter.pop()),
            // Ctrl and a letter is neither text nor the command of that letter.
            KeyCode::Char(_) if key.modifiers == KeyModifiers::CONTROL => {}
            KeyCode::Char(typed) => self.filter.push(typed),
            _ => return false,
        }
        // Other rows may be at the selected places now.
        self.places = Default::default();
        true
    }

    fn draw(&mut self, frame: &mut Frame<'_>) {
        let all = &self.answers;
        let filter = TextFilter::new(&self.filter);
        let member_rows = SelectedRows::of(&all.members.members, |member| filter.selects_member(member));
        let service_rows = SelectedRows::of(&all.services.services, |service| filter.selects_service(service));
        let zones: BTreeMap<_, _> = all.members.members.iter().map(|one| (&one.member_id, &*one.zone)).collect_tree();
        let instance_rows = SelectedRows::of(&all.instances, |instance| {
            filter.selects_instance(instance, zones.get(&instance.member_id).copied())
        });
        let height = |rows: usize| u16::try_from(rows + 3).unwrap_or(u16::MAX);
        // Members and services use at most a third of the height each. Instances get the rest.
        let third = frame.area().height / 3;
        let heading = self.heading();
        let [head, members, services, instances, foot] = Layout::vertical([
            Constraint::Length(heading.len() as u16),
            Constraint::Length(height(member_rows.rows.len()).min(third)),
            Constraint::Length(height(service_rows.rows.len()).min(third)),
            Constraint::Min(3),
            Constraint::Length(1),
        ])
        .areas(frame.area());
        frame.render_widget(Text::from(heading), head);
        let (list, [of_members, of_services, of_instances]) = (self.list, &mut self.places);
        member_rows.draw(frame, members, "member", MEMBERS, (of_members, list == 0));
        service_rows.draw(frame, services, "service", SERVICES, (of_services, list == 1));
        instance_rows.draw(frame, instances, "instance", INSTANCES, (of_instances, list == 2));
        frame.render_widget(self.footline(), foot);
    }

    fn heading(&self) -> Vec<Line<'static>> {
        let AgentAnswers { agent, members, services, instances, .. } = &self.answers;
        let members = &members.members;
        let reachable = members.iter().filter(|member| member.state == MemberState::Reachable).count();
        let called = instances.iter().filter(|one| InstanceCalls::of_json(one).gets_calls()).count();
        let counts = Line::from(notices::counts((reachable, members.len()), (called, instances.len()))).bold();
        let notices = situation::of_cluster(agent, services).lines();
        let notices = notices.into_iter().chain(self.findings()).map(|line| Line::from(line).yellow());
        [self.headline(), counts].into_iter().chain(notices).collect()
    }

    fn findings(&self) -> impl Iterator<Item = String> {
        let CallersJson { findings, lacks, .. } = &self.callers;
        let more = findings.len().checked_sub(FINDINGS_MAX).filter(|more| *more > 0);
        let more = more.map(|more| format!("{more} more; tidings callers lists them"));
        let lines = findings.iter().take(FINDINGS_MAX).map(|one| one.text.clone()).chain(more).chain(lacks.clone());
        lines.map(|line| format!("Callers: {}", printable(&line)))
    }

    fn headline(&self) -> Line<'static> {
        let agent = &self.answers.agent;
        let line = format!("cluster {} | {} at {}", agent.cluster, agent.member.member, agent.member.addr);
        let mut line = Line::from(printable(&line)).bold();
        for (is, word) in [
            (self.error.is_some(), " | OUT OF DATE: the agent does not answer".to_owned()),
            (agent.status != "ready", format!(" | {}", agent.status)),
            (agent.draining, " | draining".to_owned()),
            (agent.insecure, " | INSECURE: no key needed".to_owned()),
        ] {
            if is {
                line.push_span(printable(&word).yellow());
            }
        }
        line
    }

    fn footline(&self) -> Line<'static> {
        let mut line = match &self.error {
            Some(trouble) => Line::from(printable(trouble).red()),
            None if self.is_typing => Line::from("Enter keeps it | Esc clears it".dim()),
            None if self.is_paused => Line::from("paused; p goes on".yellow()),
            None if self.filter.is_empty() => {
                Line::from("Tab next list | arrows move | / filter | p pause | q quit".dim())
            }
            None => Line::from("/ changes it | Esc clears it | q quit".dim()),
        };
        if self.is_typing || !self.filter.is_empty() {
            let cursor = if self.is_typing { "_" } else { "" };
            line.spans.insert(0, format!("filter: {}{cursor}  ", printable(&self.filter)).cyan());
        }
        line
    }
}

/// The rows of a list that the filter selects.
struct SelectedRows<'a, R> {
    rows: Vec<&'a R>,
    /// The length of the whole list.
    total: usize,
}

impl<'a, R> SelectedRows<'a, R> {
    fn of(all: &'a [R], is_selected: impl Fn(&R) -> bool) -> Self {
        Self { rows: all.iter().filter(|row| is_selected(row)).collect(), total: all.len() }
    }

    /// Makes cells only for the rows that fit. `is_here` says whether the keys move in this list.
    fn draw(
        &self,
        frame: &mut Frame<'_>,
        area: Rect,
        noun: &str,
        columns: &[Column<R>],
        (place, is_here): (&mut TableState, bool),
    ) {
        // The border takes two columns and two lines, and the head one line.
        let (width, height) = (usize::from(area.width.saturating_sub(2)), usize::from(area.height.saturating_sub(3)));
        let selected = place.selected().map(|row| row.min(self.rows.len().saturating_sub(1)));
        let row = selected.unwrap_or_default();
        let first = place.offset().min(self.rows.len().saturating_sub(height));
        let first = first.max((row + 1).saturating_sub(height)).min(row);
        *place = TableState::new().with_offset(first).with_selected(selected);
        let visible = &self.rows[first..self.rows.len().min(first + height)];
        let table = list_table(self.title(noun), visible, columns, is_here, width);
        let mut in_visible = TableState::new().with_selected(selected.map(|row| row - first));
        frame.render_stateful_widget(table, area, &mut in_visible);
    }

    fn title(&self, noun: &str) -> String {
        let all = table::count(self.total, noun);
        if self.rows.len() == self.total { format!(" {all} ") } else { format!(" {} of {all} ", self.rows.len()) }
    }
}

/// A list on the screen. `is_here` says whether the keys move in it. Cells are cut to fit `width`, with a mark.
fn list_table<R>(title: String, all: &[&R], columns: &[Column<R>], is_here: bool, width: usize) -> Table<'static> {
    // Empty columns are left out, as in other tables.
    let is_used = |column: &&Column<R>| all.is_empty() || all.iter().any(|row| !(column.cell)(row).0.is_empty());
    let columns: Vec<&Column<R>> = columns.iter().filter(|column| !column.is_wide).filter(is_used).collect();
    let cells: Vec<Vec<table::Cell>> =
        all.iter().map(|row| columns.iter().map(|column| (column.cell)(row)).collect()).collect();
    let widths = columns.iter().enumerate().map(|(index, column)| {
        let widest = cells.iter().map(|row| table::text_width(&row[index].0)).max().unwrap_or_default();
        widest.max(column.head.len())
    });
    let widths = table::fit(widths.collect(), width);
    let body = cells.iter().map(|row| {
        Row::new(row.iter().zip(&widths).map(|((text, style), width)| cell(&table::cut(text, *width), style)))
    });
    let head = Row::new(columns.iter().zip(&widths).map(|(column, width)| table::cut(column.head, *width))).dim();
    let block = Block::bordered().title(title);
    let block = block.border_style(if is_here { Style::new().fg(Color::Cyan) } else { Style::new().dim() });
    let mark = if is_here { Style::new().reversed() } else { Style::new() };
    let table = Table::new(body, widths.iter().map(|width| Constraint::Length(*width as u16)))
        .header(head)
        .block(block)
        .row_highlight_style(mark);
    table.column_spacing(2)
}

/// Creates a cell. `style` is an escape sequence, as other tables use it.
fn cell(text: &str, style: &str) -> Cell<'static> {
    let style = match style {
        table::GREEN => Style::new().fg(Color::Green),
        table::YELLOW => Style::new().fg(Color::Yellow),
        table::RED => Style::new().fg(Color::Red),
        table::BOLD => Style::new().bold(),
        table::DIM => Style::new().dim(),
        _ => Style::new(),
    };
    Cell::new(printable(text)).style(style)
}

#[cfg(test)]
mod tests {
    use ratatui::Terminal;
    use ratatui::backend::TestBackend;
    use serde_json::json;

    use super::super::fixture::{agent, member, typed};
    use super::*;

    fn board() -> TopScreen {
        let members =
            [member(json!({})), member(json!({ "member": "b", "member_id": "b", "state": "down", "zone": "us" }))];
        let service =
            json!({ "service": "web", "healthy": 1, "called": 1, "instances": 1, "tags": [], "versions": [] });
        let instance = json!({
            "member": "b", "member_id": "b", "member_state": "down", "healthy": true, "gets_calls": true,
            "record": { "service": "web", "id": "w\u{1b}1", "address": { "host": "10.0.0.7", "port": 80 } },
        });
        TopScreen::new(AgentAnswers {
            agent: typed(agent(json!({ "cluster": "demo", "insecure": true }))),
            members: typed(json!({ "stale": false, "members": members })),
            services: typed(json!({ "stale": false, "services": [service] })),
            index: None,
            instances: vec![typed(instance)],
        })
    }

    fn drawn(board: &mut TopScreen, width: u16, height: u16) -> String {
        let mut terminal = Terminal::new(TestBackend::new(width, height)).expect("a terminal");
        terminal.draw(|frame| board.draw(frame)).expect("it is drawn");
        terminal.backend().to_string()
    }

    #[test]
    fn the_screen_shows_members_services_and_instances() {
        let text = drawn(&mut board(), 120, 30);
        for part in
            ["cluster demo", "1 of 2 members reachable, 1 of 1 instance gets calls", "INSECURE", "2 members", "1 of 1"]
        {
            assert!(text.contains(part), "{part}:\n{text}");
        }
        assert!(text.contains("w\u{fffd}1") && !text.contains('\u{1b}'), "{text}");
    }

    #[test]
    fn a_value_that_does_not_fit_is_cut_with_a_mark() {
        let text = drawn(&mut board(), 52, 30);
        assert!(
            text.lines().any(|line| line.contains("w\u{fffd}1") && line.contains("10.0.") && line.contains('…')),
            "{text}"
        );
    }

    /// Presses the keys, and returns the screen.
    fn after(board: &mut TopScreen, keys: impl IntoIterator<Item = KeyCode>) -> String {
        for code in keys {
            assert!(board.handle_key(&Event::Key(KeyEvent::from(code))), "{code} has ended the program");
        }
        drawn(board, 120, 30)
    }

    #[test]
    fn a_slash_starts_a_filter_for_all_lists_and_escape_clears_it() {
        let mut board = board();
        let text = after(&mut board, "/WEq".chars().map(KeyCode::Char));
        assert!(text.contains("filter: WEq_") && text.contains(" 0 of 1 service "), "{text}");
        let text = after(&mut board, [KeyCode::Backspace, KeyCode::Enter, KeyCode::Char('p')]);
        for part in ["filter: WE  paused", " 0 of 2 members ", " 1 service ", " 1 instance ", "1 of 2 members reach"] {
            assert!(text.contains(part), "{part}:\n{text}");
        }
        let text = after(&mut board, [KeyCode::Esc]);
        assert!(!text.contains("filter:") && !text.contains("0 of 2"), "{text}");
        assert!(!board.handle_key(&Event::Key(KeyEvent::from(KeyCode::Esc))), "without a filter, Escape ends");
    }

    #[test]
    fn a_zone_selects_the_instances_of_its_members() {
        let text = after(&mut board(), "/us".chars().map(KeyCode::Char));
        assert!(text.contains(" 1 of 2 members ─") && !text.contains("0 of 1 instance "), "{text}");
    }

    #[test]
    fn control_c_ends_while_a_filter_is_typed() {
        let mut board = board();
        after(&mut board, [KeyCode::Char('/')]);
        assert!(!board.handle_key(&Event::Key(KeyEvent::new(KeyCode::Char('c'), KeyModifiers::CONTROL))));
    }

    #[test]
    fn a_long_list_scrolls_to_its_selected_row() {
        let mut board = board();
        let numbered = |number| {
            let mut one = board.answers.instances[0].clone();
            std::sync::Arc::make_mut(&mut one.record).id = format!("i{number:03}").as_str().into();
            one
        };
        board.answers.instances = (0..500).map(numbered).collect();
        let text = after(&mut board, [KeyCode::Tab, KeyCode::Tab, KeyCode::End]);
        assert!(text.contains("i499") && text.contains("i490") && !text.contains("i000"), "{text}");
        let text = after(&mut board, [KeyCode::Up; 100]);
        assert!(text.contains("i399") && text.contains("i405") && !text.contains("i398"), "{text}");
    }

    #[test]
    fn no_terminal_is_too_small_to_draw_on() {
        for (width, height) in [(1, 1), (3, 2), (10, 5), (200, 3)] {
            drawn(&mut board(), width, height);
        }
    }

    #[test]
    fn keys_move_pause_and_end() {
        let mut board = board();
        let key = |code| Event::Key(KeyEvent::from(code));
        assert!(
            board.handle_key(&key(KeyCode::Tab))
                && board.handle_key(&key(KeyCode::Down))
                && board.handle_key(&key(KeyCode::Char('p')))
        );
        assert_eq!((board.list, board.places[1].selected(), board.is_paused), (1, Some(0), true));
        assert!(drawn(&mut board, 80, 20).contains("paused"));
        board.error = Some("no agent answers".to_owned());
        let text = drawn(&mut board, 80, 20);
        assert!(text.contains("no agent answers") && text.contains("OUT OF DATE"), "{text}");
        assert!(!board.handle_key(&key(KeyCode::Char('q'))));
    }
}
