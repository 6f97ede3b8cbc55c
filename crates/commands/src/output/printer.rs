//! Prints what a running member knows of its cluster: all members and services as a table on a terminal, or each change
//! of them as a line of text or JSON.

use std::time::Duration;

use jiff::Timestamp;
use tidings::registry::{EventStream, Lagged, Registry};
use tidings_core::effect::{Event, Report};
use tidings_core::membership::NodeId;
use tidings_core::settings::estimate::Estimate;
use tidings_core::view::Status;

use super::call_changes::ReportedCalls;
use super::changes::{ClusterChange, ReportedState};
use super::faults::MemberFaults;
use super::jsonl::{self, OwnMember};
use super::reloaded::Reloaded;
use super::table;
use super::view::ShownView;
use super::{Closed, Output};
use crate::exit::CliFailure;

/// Shortest time between two redraws of the table.
pub const REDRAW_EVERY: Duration = Duration::from_millis(250);

/// The table shows ages, so it is also redrawn if nothing changed for this many intervals of [`REDRAW_EVERY`].
const REDRAWS_IDLE: u32 = 4;

/// The most events that are taken in a row, so that commands and signals get their turn during a flood.
const EVENTS_IN_A_ROW_MAX: usize = 256;

/// Lines are passed to the output when they have this many bytes. The output limits only the number of waiting texts,
/// so their size must have a limit here.
const PASSED_TOGETHER_BYTES: usize = 2_048;

/// The most events that are skipped at once: twice as many as can wait.
const EVENTS_SKIPPED_MAX: usize = 8_192;

/// The output: a table on a terminal, or a line of text or JSON for each change.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum PrintMode {
    Screen,
    Lines,
    /// Lines for a person who reads along, without what the log contains.
    Brief,
    /// Lines about members and problems, but none about instances.
    Quiet,
    Jsonl,
}

/// Prints changes in the chosen format.
pub struct Printer<'a> {
    mode: PrintMode,
    registry: &'a Registry,
    me: &'a OwnMember,
    output: &'a Output,
    reported: ReportedState,
    /// Only for JSON lines.
    calls: ReportedCalls,
    /// Only for the table.
    faults: MemberFaults,
    /// Lines that are not passed to the output yet. Changes that arrive together wake its thread once.
    lines: String,
    /// The last error or the result of the last reload, shown below the table.
    notice: Option<String>,
    /// Number of [`REDRAW_EVERY`] intervals since the last redraw. The table is redrawn at [`REDRAWS_IDLE`]; a change
    /// sets `idle` to that number, so that the table is redrawn soon.
    idle: u32,
}

impl<'a> Printer<'a> {
    pub fn new(mode: PrintMode, registry: &'a Registry, me: &'a OwnMember, output: &'a Output) -> Self {
        Self {
            mode,
            registry,
            me,
            output,
            reported: ReportedState::default(),
            calls: ReportedCalls::new(&registry.reader()),
            faults: MemberFaults::default(),
            lines: String::new(),
            notice: None,
            idle: 0,
        }
    }

    /// Prints how the known members and services differ from what was printed so far.
    pub async fn print_differences(&mut self) -> Result<(), Closed> {
        let is_ready = self.registry.status() == Status::Ready;
        let members = self.registry.members();
        let services = if self.prints_instances() { self.registry.services() } else { Vec::new() };
        let differences = self.reported.compare_with_view(is_ready, &members, &services);
        drop(services);
        for difference in differences {
            if let Some(change) = self.reported.handle_difference(difference) {
                self.print_change(&change).await?;
            }
        }
        self.calls.note_cluster_event();
        self.print_call_changes().await?;
        self.flush().await
    }

    /// People read these changes from the line about the member.
    async fn print_call_changes(&mut self) -> Result<(), Closed> {
        if self.mode == PrintMode::Jsonl {
            for change in self.calls.take_changes(&self.reported) {
                self.add_line(jsonl::call_change(&change)).await?;
            }
        }
        Ok(())
    }

    /// Whether each change of an instance gets a line. The table is drawn from the view.
    fn prints_instances(&self) -> bool {
        !matches!(self.mode, PrintMode::Screen | PrintMode::Quiet)
    }

    /// Prints the estimate of how soon a crash is detected and what an idle member sends. With a table on the screen,
    /// the estimate goes to the log.
    pub async fn promise(&self, promise: &Estimate) -> Result<(), Closed> {
        match self.mode {
            PrintMode::Jsonl => self.output.line(jsonl::estimate(promise)).await,
            PrintMode::Lines | PrintMode::Quiet => self.output.line(table::estimate(promise)).await,
            PrintMode::Brief => Ok(()),
            PrintMode::Screen => {
                tracing::info!("{promise}; {}", table::ESTIMATE_NOTE);
                Ok(())
            }
        }
    }

    /// Prints the changes of the event `first`, and of those that wait behind it.
    pub async fn print_events(
        &mut self,
        first: Result<Report, Lagged>,
        events: &mut EventStream,
    ) -> Result<(), Closed> {
        let mut next = Some(first);
        for taken in 1.. {
            match next {
                None => break,
                Some(Ok(report)) => self.handle_report(report).await?,
                Some(Err(Lagged(lost))) => {
                    self.catch_up(lost, events).await?;
                    break;
                }
            }
            next = (taken < EVENTS_IN_A_ROW_MAX).then(|| events.try_next_report()).flatten();
        }
        self.print_call_changes().await?;
        self.flush().await
    }

    /// Prints the changes of `missed` events from the view. Waiting events of instances count as missed too: printing
    /// them would take so long that more are lost, again and again.
    async fn catch_up(&mut self, mut missed: u64, events: &mut EventStream) -> Result<(), Closed> {
        let mut others = Vec::new();
        for event in std::iter::from_fn(|| events.try_next_report()).take(EVENTS_SKIPPED_MAX) {
            match event {
                Ok(report @ Report::Event(_)) => others.push(report),
                Ok(_) => missed += 1,
                Err(Lagged(lost)) => missed += lost,
            }
        }
        let reason = format!("the output was too slow: {missed} events missed; the changes follow");
        self.print_change(&ClusterChange::Error { reason }).await?;
        self.print_differences().await?;
        for report in others {
            self.handle_report(report).await?;
        }
        Ok(())
    }

    /// Prints the change that an event makes to what was printed so far.
    async fn handle_report(&mut self, report: Report) -> Result<(), Closed> {
        // The table is redrawn after every event, because some events change it although they have no line of their
        // own.
        self.idle = REDRAWS_IDLE;
        if matches!(report, Report::Event(_)) {
            self.calls.note_cluster_event();
        } else if !self.prints_instances() {
            return Ok(());
        }
        if let Report::Event(Event::MemberUp(member) | Event::MemberChanged(member)) = &report
            && let Some(change) = self.reported.tag_change(member)
        {
            self.print_change(&change).await?;
        }
        match self.reported.handle_report(report) {
            Some(change) => self.print_change(&change).await,
            None => Ok(()),
        }
    }

    /// Prints a change as a line. With a table on the screen, the next redraw shows it.
    async fn print_change(&mut self, change: &ClusterChange) -> Result<(), Closed> {
        match self.mode {
            PrintMode::Jsonl => {
                let verdict = match change {
                    ClusterChange::ServiceUp(listed) | ClusterChange::ServiceChanged { listed, .. } => {
                        Some(self.calls.answer(listed, true))
                    }
                    ClusterChange::ServiceDown { listed, .. } => Some(self.calls.answer(listed, false)),
                    _ => None,
                };
                self.add_line(jsonl::change(self.me, change, verdict)).await
            }
            PrintMode::Lines | PrintMode::Quiet => self.add_line(table::line(&jsonl::now(), change)).await,
            PrintMode::Brief => match change {
                ClusterChange::Error { .. } => Ok(()),
                _ => {
                    let time = Timestamp::now().strftime("%H:%M:%S").to_string();
                    self.add_line(table::line(&time, change)).await
                }
            },
            PrintMode::Screen => {
                if let ClusterChange::Error { reason } = change {
                    self.notice = Some(reason.clone());
                }
                self.idle = REDRAWS_IDLE;
                Ok(())
            }
        }
    }

    async fn add_line(&mut self, line: String) -> Result<(), Closed> {
        if self.lines.is_empty() {
            self.lines = line;
        } else {
            self.lines.push_str(&line);
        }
        self.lines.push('\n');
        if self.lines.len() >= PASSED_TOGETHER_BYTES { self.flush().await } else { Ok(()) }
    }

    async fn flush(&mut self) -> Result<(), Closed> {
        if self.lines.is_empty() { Ok(()) } else { self.output.text(std::mem::take(&mut self.lines)).await }
    }

    /// Prints what a reload changed, or what is wrong with the configuration.
    pub async fn reloaded(&mut self, reloaded: Result<Reloaded, CliFailure>) -> Result<(), Closed> {
        match reloaded {
            Err(failure) => {
                let reason = failure.to_string();
                tracing::error!("{reason}");
                self.print_change(&ClusterChange::Error { reason }).await?;
                self.flush().await
            }
            Ok(reloaded) => {
                tracing::info!("reloaded: {reloaded}");
                match self.mode {
                    PrintMode::Jsonl => self.output.line(jsonl::reloaded(&reloaded)).await,
                    PrintMode::Lines | PrintMode::Brief | PrintMode::Quiet => {
                        self.output.line(table::reloaded(&reloaded)).await
                    }
                    PrintMode::Screen => {
                        self.notice = Some(format!("reloaded: {reloaded}"));
                        self.idle = REDRAWS_IDLE;
                        Ok(())
                    }
                }
            }
        }
    }

    /// Redraws the table if something changed or its ages are outdated. Called every [`REDRAW_EVERY`].
    pub async fn redraw(&mut self) -> Result<(), Closed> {
        self.idle += 1;
        if self.idle < REDRAWS_IDLE {
            return Ok(());
        }
        self.idle = 0;
        let (width, height) = terminal_size::terminal_size().map_or((80, 24), |(w, h)| (w.0, h.0));
        // The last line is for the cursor. Text on it would scroll the terminal.
        let height = usize::from(height).saturating_sub(1);
        let mut shown = ShownView::of_first(self.registry, &self.me.cluster, height);
        self.add_faults(&mut shown);
        let mut text = table::render(&shown, self.notice.as_deref(), usize::from(width), height);
        if anstream::AutoStream::choice(&std::io::stdout()) == anstream::ColorChoice::Never {
            text = anstream::adapter::strip_str(&text).to_string();
        }
        // Moves the cursor to the top, overwrites each line, and then erases what is below. Clearing the screen first
        // would make it flicker.
        self.output.text(format!("\x1b[H{}\x1b[K\n\x1b[J", text.replace('\n', "\x1b[K\n"))).await
    }

    fn add_faults(&mut self, shown: &mut ShownView) {
        let states = shown.members.iter().map(|member| (member.member_id.clone(), member.state));
        self.faults.update(states, |id| {
            let (registry, id) = (self.registry.clone(), u64::from_str_radix(id, 16).map(NodeId));
            async move { Some(registry.seam().explain(id.ok()?).await.ok()??.fault?.as_str().to_owned()) }
        });
        shown.members.iter_mut().for_each(|member| member.fault = self.faults.of(&member.member_id));
    }
}
