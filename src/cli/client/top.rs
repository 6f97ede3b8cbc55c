//! `tidings top`: shows on the whole terminal what an agent knows, as it changes. A thread reads the keys that the user
//! presses.

use std::io::IsTerminal as _;
use std::time::Duration;

use ratatui::Frame;
use ratatui::crossterm::event::{self, Event, KeyCode, KeyEventKind, KeyModifiers};
use ratatui::layout::{Constraint, Layout, Rect};
use ratatui::style::{Color, Style, Stylize as _};
use ratatui::text::Line;
use ratatui::widgets::{Block, Cell, Row, Table, TableState};
use serde_json::Value;
use tokio::sync::mpsc;
use tokio::task::JoinHandle;

use super::super::exit::{CliFailure, Exit};
use super::super::parse_span;
use super::Common;
use super::http::AgentClient;
use super::read::{EVERY_SERVICE, INSTANCES, MEMBERS, SERVICES};
use super::show::{Column, rows, text};
use crate::cli::output::table::{self, printable};

/// The maximum number of pressed keys that wait to be handled.
const KEYS_WAITING_MAX: usize = 64;

/// Show the cluster on the whole terminal, as it changes.
///
/// Tab selects the next list, the arrow and page keys move in it, p pauses, and q ends.
#[derive(Debug, clap::Args)]
pub(in crate::cli) struct TopArgs {
    #[command(flatten)]
    common: Common,

    /// How often to ask the agent, such as 500ms or 5s
    #[arg(long, value_name = "TIME", default_value = "1s", value_parser = parse_span)]
    every: Duration,
}

/// The content and the state of the screen.
#[derive(Default)]
struct TopScreen {
    agent: Value,
    members: Value,
    services: Value,
    instances: Value,
    /// The error of the last request to the agent, if it failed.
    error: Option<String>,
    is_paused: bool,
    /// The index in [`LISTS`] of the list that the keys move in.
    list: usize,
    places: [TableState; LISTS.len()],
}

/// A list on the screen. `path` is the field of the agent's answer that holds its rows.
struct List {
    title: &'static str,
    path: &'static str,
    columns: &'static [Column],
}

const LISTS: [List; 3] = [
    List { title: "members", path: "/members", columns: MEMBERS },
    List { title: "services", path: "/services", columns: SERVICES },
    List { title: "instances", path: "/instances", columns: INSTANCES },
];

pub(super) async fn run(args: TopArgs) -> Result<(), CliFailure> {
    if !std::io::stdout().is_terminal() || !std::io::stdin().is_terminal() {
        let next = "tidings members --watch --output jsonl is for programs";
        return Err(CliFailure::new(Exit::Usage, format!("top needs a terminal; {next}")));
    }
    let api = AgentClient::of(&args.common.api)?;
    let mut board = TopScreen::default();
    // The first request is sent before the program takes over the terminal, so that an error is printed normally.
    board.take(ask(api.clone()).await?);
    let mut asking: Option<JoinHandle<Result<AgentAnswers, CliFailure>>> = None;
    let mut keys = keys();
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
                // The request runs beside the handling of keys, so the user can end the program even if the agent does
                // not answer.
                _ = tick.tick(), if !board.is_paused && asking.is_none() => {
                    asking = Some(tokio::spawn(ask(api.clone())));
                }
                asked = async { asking.as_mut().expect("there is a request under way").await }, if asking.is_some() => {
                    asking = None;
                    match asked {
                        Ok(Ok(answers)) => board.take(answers),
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
type AgentAnswers = [Value; 4];

async fn ask(api: AgentClient) -> Result<AgentAnswers, CliFailure> {
    let (agent, members, services, instances) = tokio::join!(
        api.get("/v2/agent"),
        api.get("/v2/members"),
        api.get(EVERY_SERVICE),
        api.get("/v2/instances?namespace=*")
    );
    Ok([agent?, members?, services?, instances?])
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
    fn take(&mut self, answers: AgentAnswers) {
        [self.agent, self.members, self.services, self.instances] = answers;
        self.error = None;
    }

    /// Handles a pressed key. Returns false if the program should end.
    fn handle_key(&mut self, event: &Event) -> bool {
        let Event::Key(key) = event else { return true };
        if key.kind == KeyEventKind::Release {
            return true;
        }
        let place = &mut self.places[self.list];
        match key.code {
            KeyCode::Char('q') | KeyCode::Esc => return false,
            KeyCode::Char('c') if key.modifiers.contains(KeyModifiers::CONTROL) => return false,
            KeyCode::Char('p' | ' ') => self.is_paused = !self.is_paused,
            KeyCode::Tab | KeyCode::Right => self.list = (self.list + 1) % LISTS.len(),
            KeyCode::BackTab | KeyCode::Left => self.list = (self.list + LISTS.len() - 1) % LISTS.len(),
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

    fn whole(&self, list: usize) -> &Value {
        [&self.members, &self.services, &self.instances][list]
    }

    fn draw(&mut self, frame: &mut Frame<'_>) {
        let most = |list: usize| u16::try_from(rows(self.whole(list), LISTS[list].path).len()).unwrap_or(u16::MAX);
        // Members and services use at most a third of the height each. Instances get the rest.
        let third = frame.area().height / 3;
        let [head, members, services, instances, foot] = Layout::vertical([
            Constraint::Length(1),
            Constraint::Length(most(0).saturating_add(3).min(third)),
            Constraint::Length(most(1).saturating_add(3).min(third)),
            Constraint::Min(3),
            Constraint::Length(1),
        ])
        .areas(frame.area());
        frame.render_widget(self.headline(), head);
        for (list, area) in [members, services, instances].into_iter().enumerate() {
            self.draw_list(frame, list, area);
        }
        frame.render_widget(self.footline(), foot);
    }

    fn headline(&self) -> Line<'static> {
        let count = |path: &str, field: &str, wanted: &Value| {
            rows(self.whole(usize::from(path == "/instances") * 2), path)
                .iter()
                .filter(|row| row[field] == *wanted)
                .count()
        };
        let reachable = count("/members", "state", &Value::from("reachable"));
        let healthy = count("/instances", "healthy", &Value::from(true));
        let (members, instances) = (rows(&self.members, "/members").len(), rows(&self.instances, "/instances").len());
        let line = format!(
            "cluster {} | {} at {} | {reachable} of {members} members reachable, \
             {healthy} of {instances} instances healthy",
            text(&self.agent, "/cluster"),
            text(&self.agent, "/member/member"),
            text(&self.agent, "/member/addr"),
        );
        let mut line = Line::from(printable(&line)).bold();
        for (is, word) in [
            (self.agent["status"] != "ready", format!(" | {}", text(&self.agent, "/status"))),
            (self.agent["isolated"] == true, " | ISOLATED".to_owned()),
            (self.agent["draining"] == true, " | draining".to_owned()),
            (self.agent["insecure"] == true, " | INSECURE: no key needed".to_owned()),
        ] {
            if is {
                line.push_span(printable(&word).yellow());
            }
        }
        line
    }

    fn footline(&self) -> Line<'static> {
        match &self.error {
            Some(trouble) => Line::from(printable(trouble)).red(),
            None if self.is_paused => Line::from("paused; p goes on").yellow(),
            None => Line::from("Tab next list | arrows move | p pause | q quit").dim(),
        }
    }

    fn draw_list(&mut self, frame: &mut Frame<'_>, list: usize, area: Rect) {
        let List { title, path, columns } = &LISTS[list];
        let all = rows(self.whole(list), path);
        // Empty columns are left out, as in other tables.
        let is_used = |column: &&Column| all.is_empty() || all.iter().any(|row| !(column.cell)(row).0.is_empty());
        let columns: Vec<&Column> = columns.iter().filter(|column| !column.is_wide).filter(is_used).collect();
        let cells: Vec<Vec<table::Cell>> =
            all.iter().map(|row| columns.iter().map(|column| (column.cell)(row)).collect()).collect();
        let widths = columns.iter().enumerate().map(|(index, column)| {
            let widest = cells.iter().map(|row| row[index].0.chars().count()).max().unwrap_or_default();
            Constraint::Length(u16::try_from(widest.max(column.head.len())).unwrap_or(u16::MAX))
        });
        let body = cells.iter().map(|row| Row::new(row.iter().map(|(text, style)| cell(text, style))));
        let head = Row::new(columns.iter().map(|column| column.head)).dim();
        let is_here = list == self.list;
        let block = Block::bordered().title(format!(" {} {title} ", all.len()));
        let block = block.border_style(if is_here { Style::new().fg(Color::Cyan) } else { Style::new().dim() });
        let mark = if is_here { Style::new().reversed() } else { Style::new() };
        let table = Table::new(body, widths.collect::<Vec<_>>()).header(head).block(block).row_highlight_style(mark);
        let table = table.column_spacing(2);
        frame.render_stateful_widget(table, area, &mut self.places[list]);
    }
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
    use ratatui::crossterm::event::KeyEvent;
    use serde_json::json;

    use super::*;

    fn board() -> TopScreen {
        let member = |name: &str, state: &str| json!({ "member": name, "state": state, "addr": "10.0.0.1:7900" });
        let record = json!({ "id": "w\u{1b}1", "address": { "host": "10.0.0.7", "port": 80 }, "weight": 1 });
        TopScreen {
            agent: json!({ "cluster": "demo", "status": "ready", "insecure": true, "member": { "member": "a" } }),
            members: json!({ "members": [member("a", "reachable"), member("b", "down")] }),
            services: json!({ "services": [{ "service": "web", "healthy": 1, "instances": 1 }] }),
            instances: json!({ "instances": [{ "member": "b", "healthy": true, "record": record }] }),
            ..TopScreen::default()
        }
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
            ["cluster demo", "1 of 2 members reachable, 1 of 1 instances healthy", "INSECURE", "2 members", "1 of 1"]
        {
            assert!(text.contains(part), "{part}:\n{text}");
        }
        assert!(text.contains("w\u{fffd}1") && !text.contains('\u{1b}'), "{text}");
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
        assert!(drawn(&mut board, 80, 20).contains("no agent answers"));
        assert!(!board.handle_key(&key(KeyCode::Char('q'))));
    }
}
