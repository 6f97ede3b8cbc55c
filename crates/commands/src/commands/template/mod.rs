//! `tidings template`: creates files from templates and the view of an agent, again at every change, and runs a command
//! after a file changed. A change only starts a new run: each run fetches all that the templates read.

mod agent_view;
mod atomic_file;
mod command;
mod file_check;
mod foreign_text;
mod names;
mod own_text;
mod reads;
mod render;
pub(super) mod renderer;
mod resolver;
mod template_data;

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::time::Duration;

use sd_notify::NotifyState;
use tidings::internal::signals::{Hangup, Signals};
use tokio::sync::watch;
use tokio::time::{Instant, sleep_until};

use super::http::{AgentClient, ApiArgs};
use crate::exit::{CliFailure, Exit};
use crate::output::{Output, jsonl};
use crate::spec::parse_span;
use agent_view::{AgentView, ViewError, read_view, tell_of_changes};
use file_check::FileCheck;
use reads::ServicesRead;
use render::RenderError;
use renderer::TemplateRenderer;

/// The maximum number of templates of one command line.
const TEMPLATES_MAX: usize = 64;

/// Longest time between two reads of the view. A change is noticed after this time even if its event was lost.
const READ_EVERY: Duration = Duration::from_secs(60);

/// Pause before an agent whose view may be out of date is asked again.
const STALE_PAUSE: Duration = Duration::from_secs(1);

/// Pauses between requests to an agent that does not answer.
const AGENT_PAUSE: Pause = Pause { first: Duration::from_millis(250), last: Duration::from_secs(10) };

/// Pauses before another attempt to write a file or to run a command after a failure.
const RETRY_PAUSE: Pause = Pause { first: Duration::from_secs(1), last: Duration::from_secs(60) };

/// The log target of this command.
const LOG: &str = "tidings::template";

const EXAMPLES: &str = "\
Examples:
  tidings template web.j2:/etc/nginx/conf.d/web.conf:'nginx -s reload'
  tidings template hosts.j2:/etc/hosts.d/tidings web.j2:/etc/web.conf
  tidings template lb.j2:lb.cfg --check lb.cfg:'haproxy -c -f {}'
  tidings template upstreams.conf.j2:upstreams.conf --dry

A template is written as for Jinja:
  upstream web {
  {% for i in instances('web', tag='v2') if i.weight > 0 %}
      server {{ i.address }} weight={{ i.weight }};
  {% else %}
      server 127.0.0.1:1 down;
  {% endfor %}
  }

Templates can call instances(service, tag=, zone=, healthy=), services(tag=), members(state=, zone=), zones(), \
resolve(instance), env(name, default=) and fail(text); docs/interfaces/template.md describes them. \
The line break after a block is removed.

COMMAND runs without a shell, and only if the content of OUT has changed. If several files have the same command, it \
runs once.

OUT is not changed while the agent does not answer, has not joined or is isolated, or while the template has an error \
or calls fail(), or if the new file fails its --check. SIGHUP reads the templates again.";

/// Write files such as proxy configurations at every change.
///
/// A command can run after each change.
#[derive(Debug, clap::Args)]
#[command(after_help = EXAMPLES)]
pub struct TemplateArgs {
    /// The template, the file to create from it, and a command to run when that file has changed; repeatable
    #[arg(value_name = "FILE:OUT[:COMMAND]", required = true, num_args = 1..=TEMPLATES_MAX)]
    templates: Vec<TemplateSpec>,

    /// Test the new content of OUT before it replaces the old; the argument {} stands for the new file; repeatable
    #[arg(long, value_name = "OUT:COMMAND")]
    check: Vec<FileCheck>,

    /// Create each file once, run the commands of the files that changed, and exit
    #[arg(long)]
    once: bool,

    /// Print the files instead of writing them, and run no command
    #[arg(long)]
    dry: bool,

    /// With --once or --dry: how long to wait until the agent's view is up to date
    #[arg(long, value_name = "TIME", default_value = "1m", value_parser = parse_span)]
    within: Duration,

    /// How long the view must not change before the files are created
    #[arg(long, value_name = "TIME", default_value = "100ms", value_parser = parse_span)]
    settle: Duration,

    /// The longest time for which further changes can delay the creation of the files
    #[arg(long, value_name = "TIME", default_value = "2s", value_parser = parse_span)]
    settle_max: Duration,

    /// How long a command or a check may run; after that it is killed with its child processes, and has failed
    #[arg(long, value_name = "TIME", default_value = "30s", value_parser = parse_span)]
    command_timeout: Duration,

    // This must be the last field: options after it would appear under its heading in the help.
    #[command(flatten)]
    api: ApiArgs,
}

/// A template file, the file that is created from it, and the command to run after a change.
#[derive(Clone, PartialEq, Eq, Debug)]
struct TemplateSpec {
    file: PathBuf,
    out: PathBuf,
    /// The program and its arguments. Empty if there is no command.
    command: Vec<String>,
}

impl std::str::FromStr for TemplateSpec {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let mut parts = text.splitn(3, ':');
        let (file, out, command) = (parts.next(), parts.next(), parts.next());
        let (Some(file), Some(out)) = (file.filter(|file| !file.is_empty()), out.filter(|out| !out.is_empty())) else {
            return Err("must be FILE:OUT or FILE:OUT:COMMAND".to_owned());
        };
        if file == out {
            return Err("FILE and OUT must be different files".to_owned());
        }
        let command = command.map(command::split).transpose()?.unwrap_or_default();
        Ok(Self { file: file.into(), out: out.into(), command })
    }
}

/// Pauses between attempts. Each is twice as long as the one before, up to `last`.
#[derive(Clone, Copy, Debug)]
struct Pause {
    first: Duration,
    last: Duration,
}

impl Pause {
    /// Returns the pause after this many failures in a row. `failures` is at least 1.
    fn after(self, failures: u32) -> Duration {
        self.first.saturating_mul(2_u32.saturating_pow(failures.saturating_sub(1))).min(self.last)
    }
}

/// A template with the state of its file and its command.
#[derive(Debug)]
struct Job {
    spec: TemplateSpec,
    /// Whether the command must still run: the file has changed since the command last succeeded.
    is_due: bool,
    /// How often in a row the file could not be written or the command failed. `again` is the time of the next attempt.
    failures: u32,
    again: Option<Instant>,
    /// The last error that was logged. The same error is not logged again.
    error: Option<String>,
    /// Why the last view gave no file: an error in the template, or a failed check.
    rejection: Option<String>,
}

impl Job {
    fn new(spec: TemplateSpec) -> Self {
        // The command may have failed or been interrupted before a restart. Then it runs now.
        let is_due = !spec.command.is_empty() && atomic_file::is_due(&spec.out);
        Self { spec, is_due, failures: 0, again: None, error: None, rejection: None }
    }

    fn failed(&mut self, trouble: String) {
        self.failures = self.failures.saturating_add(1);
        let pause = RETRY_PAUSE.after(self.failures);
        self.again = Some(Instant::now() + pause);
        tracing::warn!(target: LOG, "{trouble}; next try in {pause:?}");
        self.error = Some(trouble);
    }

    /// A new view or a new template can correct this error. Both cause another run, so no retry is needed.
    fn reject(&mut self, trouble: String) {
        if self.rejection.as_ref() != Some(&trouble) {
            tracing::warn!(target: LOG, "{trouble}; {} stays as it is", self.spec.out.display());
        }
        self.rejection = Some(trouble);
        if !self.is_due {
            self.again = None;
        }
    }

    /// Replaces the file if its content differs and passes its checks. Returns the size of the new file.
    async fn update(
        &self,
        args: &TemplateArgs,
        view: &AgentView,
        renderer: &mut TemplateRenderer,
    ) -> Result<Option<usize>, UpdateError> {
        let rendered = renderer.render(&self.spec.file, view).await;
        let rendered = rendered.map_err(|error| match error {
            RenderError::NeedsServices => UpdateError::NeedsServices,
            error => UpdateError::Rejected(error.to_string()),
        })?;
        let staged = atomic_file::stage_if_changed(&self.spec.out, &rendered).map_err(UpdateError::Io)?;
        let Some(staged) = staged else { return Ok(None) };
        for check in args.check.iter().filter(|check| check.out == self.spec.out) {
            check.run(staged.path(), args.command_timeout).await.map_err(UpdateError::Rejected)?;
        }
        staged.replace(!self.spec.command.is_empty()).map_err(UpdateError::Io)?;
        Ok(Some(rendered.len()))
    }

    fn succeeded(&mut self) {
        if self.error.take().is_some() && self.rejection.is_none() {
            tracing::info!(target: LOG, "{} is up to date again", self.spec.out.display());
        }
        (self.failures, self.again) = (0, None);
    }
}

/// Why a file was not brought up to date.
enum UpdateError {
    /// The template has an error, or the new file has failed a check.
    Rejected(String),
    Io(std::io::Error),
    /// The template reads more services than at its last run.
    NeedsServices,
}

pub(super) async fn run(args: TemplateArgs, output: &Output) -> Result<(), CliFailure> {
    check(&args).await?;
    let signals = Signals::install();
    let signals =
        signals.map_err(|error| CliFailure::new(Exit::Failed, format!("signals cannot be caught: {error}")))?;
    let hangup = Hangup::install();
    let hangup = hangup.map_err(|error| CliFailure::new(Exit::Failed, format!("signals cannot be caught: {error}")))?;
    let news = watch::Sender::new(0);
    let api = AgentClient::of(&args.api)?;
    let jobs = args.templates.iter().cloned();
    let jobs = jobs.map(Job::new).collect();
    let ending = ending(signals);
    let mut desk = TemplateRunner {
        output,
        jobs,
        changes: news.subscribe(),
        news: news.clone(),
        read: ServicesRead::All,
        following: None,
        lacks_services: false,
        renderer: TemplateRenderer::new(ending.clone()),
        ending,
        is_first: true,
        api: args.api.clone(),
    };
    if args.once || args.dry {
        return desk.once(&args, &api).await;
    }
    let _listening = Task(tokio::spawn(tell_of_hangups(hangup, news)));
    desk.run_until_signal(&args, api).await
}

/// Refuses errors that a retry cannot correct: wrong options, an output file of two templates, and syntax errors in
/// templates.
async fn check(args: &TemplateArgs) -> Result<(), CliFailure> {
    if args.settle_max < args.settle {
        return Err(CliFailure::new(Exit::Usage, "--settle-max is shorter than --settle"));
    }
    let mut outs = BTreeMap::new();
    for spec in &args.templates {
        if let Some(other) = outs.insert(&spec.out, &spec.file) {
            let (out, file) = (spec.out.display(), spec.file.display());
            return Err(CliFailure::new(Exit::Usage, format!("{out} would be made of {} and {file}", other.display())));
        }
        renderer::check(&spec.file).await.map_err(|error| CliFailure::new(Exit::Usage, error.to_string()))?;
    }
    if let Some(check) = args.check.iter().find(|check| !outs.contains_key(&check.out)) {
        let text = format!("--check names {}, which is not the OUT of a template", check.out.display());
        return Err(CliFailure::new(Exit::Usage, text));
    }
    Ok(())
}

/// Returns a value that becomes true after the first signal to end. A second signal ends the process at once.
fn ending(mut signals: Signals) -> watch::Receiver<bool> {
    let (tell, told) = watch::channel(false);
    tokio::spawn(async move {
        signals.next().await;
        tell.send_replace(true);
        signals.exit_at_next();
    });
    told
}

/// A task that is aborted when this is dropped.
struct Task(tokio::task::JoinHandle<()>);

impl Drop for Task {
    fn drop(&mut self) {
        self.0.abort();
    }
}

/// Increases the counter in `news` after each SIGHUP.
async fn tell_of_hangups(mut hangup: Hangup, news: watch::Sender<u64>) {
    loop {
        hangup.next().await;
        news.send_modify(|count| *count += 1);
    }
}

/// Creates the files and runs the commands.
struct TemplateRunner<'a> {
    output: &'a Output,
    api: ApiArgs,
    jobs: Vec<Job>,
    changes: watch::Receiver<u64>,
    news: watch::Sender<u64>,
    /// The services that the next run fetches: those that the last one has read.
    read: ServicesRead,
    /// The task that waits for the changes of some services.
    following: Option<(ServicesRead, Task)>,
    /// Whether the last run has left a file out, because its template has read services that were not fetched.
    lacks_services: bool,
    ending: watch::Receiver<bool>,
    is_first: bool,
    renderer: TemplateRenderer,
}

impl TemplateRunner<'_> {
    async fn once(&mut self, args: &TemplateArgs, api: &AgentClient) -> Result<(), CliFailure> {
        let deadline = Instant::now() + args.within;
        if args.dry {
            let Some(scene) = self.fetch(args, api, deadline).await? else { return Ok(()) };
            return self.show(&scene).await;
        }
        // A run without services shows which ones the templates read. They may read even more once they have those.
        self.read = ServicesRead::default();
        let Some(empty) = self.fetch(args, api, deadline).await? else { return Ok(()) };
        for job in &self.jobs {
            let _ = self.renderer.render(&job.spec.file, &empty).await;
        }
        for read in [self.renderer.take_read(), ServicesRead::All] {
            self.read = read;
            let Some(scene) = self.fetch(args, api, deadline).await? else { return Ok(()) };
            self.make(args, &scene).await;
            if scene.services.covers(&self.renderer.take_read()) {
                break;
            }
        }
        self.run_due(args).await;
        match self.jobs.iter().find_map(|job| job.rejection.clone().or_else(|| job.error.clone())) {
            None => Ok(()),
            Some(trouble) => Err(CliFailure::new(Exit::Failed, trouble)),
        }
    }

    /// Reads a view that is up to date, and retries until the deadline. `None` after a signal.
    async fn fetch(
        &mut self,
        args: &TemplateArgs,
        api: &AgentClient,
        deadline: Instant,
    ) -> Result<Option<AgentView>, CliFailure> {
        let mut failures = 0;
        loop {
            let last = match read_view(api, &self.read).await {
                Ok(scene) => return Ok(Some(scene)),
                Err(ViewError::Failed(failure))
                    if failure.exit != Exit::Unreachable && failure.exit != Exit::Timeout =>
                {
                    return Err(failure);
                }
                Err(ViewError::Failed(failure)) => failure,
                Err(ViewError::Stale) => {
                    let text = format!(
                        "the view of the agent may still be out of date after {:?}: it has not joined, is isolated or \
                         has stopped; nothing was written; run tidings doctor",
                        args.within
                    );
                    CliFailure::new(Exit::Timeout, text)
                }
            };
            failures += 1;
            let again = Instant::now() + AGENT_PAUSE.after(failures);
            if again >= deadline {
                return Err(last);
            }
            tokio::select! {
                () = sleep_until(again) => {}
                _ = self.ending.wait_for(|is_ending| *is_ending) => return Ok(None),
            }
        }
    }

    async fn show(&mut self, scene: &AgentView) -> Result<(), CliFailure> {
        for job in &self.jobs {
            let TemplateSpec { file, out, .. } = &job.spec;
            let rendered = self.renderer.render(file, scene).await;
            let rendered = rendered.map_err(|error| CliFailure::new(Exit::Failed, error.to_string()))?;
            if self.jobs.len() > 1 {
                // The name of the file goes to standard error, because standard output may be redirected to a file.
                eprintln!("# {}", out.display());
            }
            let text = String::from_utf8_lossy(&rendered).into_owned();
            if self.output.text(text).await.is_err() {
                return Ok(());
            }
        }
        Ok(())
    }

    /// Creates the files again after every change, until a signal ends the process.
    async fn run_until_signal(&mut self, args: &TemplateArgs, mut api: AgentClient) -> Result<(), CliFailure> {
        let mut failures = 0;
        let mut trouble = None;
        // The first run starts at once. Later runs wait for a change.
        let mut next = Some(Instant::now());
        loop {
            if !self.wait(args, next).await {
                return Ok(());
            }
            // Changes from here on may be missing in the view that is read next, so they must start another run.
            self.changes.mark_unchanged();
            let looked = tokio::select! {
                looked = read_view(&api, &self.read) => looked,
                _ = self.ending.wait_for(|is_ending| *is_ending) => return Ok(()),
            };
            let now = Instant::now();
            next = match looked {
                Ok(scene) => {
                    if trouble.take().is_some() {
                        tracing::info!(target: LOG, "the view of the agent is up to date again");
                    }
                    failures = 0;
                    self.make(args, &scene).await;
                    let mut read = self.renderer.take_read();
                    self.lacks_services = !scene.services.covers(&read);
                    if !self.lacks_services {
                        // A template with an error may have ended before it read its services.
                        if self.jobs.iter().any(|job| job.rejection.is_some()) {
                            self.following.iter().for_each(|(followed, _)| read.add_all_of(followed));
                        }
                        self.follow(read);
                        self.run_due(args).await;
                        self.notify_ready();
                        Some(Instant::now() + READ_EVERY)
                    } else {
                        // The template may read even more once it has these. Commands wait until all files are made.
                        self.read = ServicesRead::All;
                        Some(now)
                    }
                }
                Err(ViewError::Stale) => {
                    self.run_due_without_view(args).await;
                    self.log_once(&mut trouble, "the agent has not joined yet, is isolated or has stopped");
                    Some(now + STALE_PAUSE)
                }
                // At the first run, an error such as a wrong token ends the command, because a retry would fail again.
                Err(ViewError::Failed(failure)) if self.is_first && is_final(failure.exit) => return Err(failure),
                Err(ViewError::Failed(failure)) => {
                    failures += 1;
                    self.run_due_without_view(args).await;
                    self.log_once(&mut trouble, &failure.to_string());
                    api = AgentClient::of(&self.api).unwrap_or(api);
                    Some(now + AGENT_PAUSE.after(failures))
                }
            };
        }
    }

    /// From now on, changes of these services start a run.
    fn follow(&mut self, read: ServicesRead) {
        if self.following.as_ref().is_none_or(|(followed, _)| *followed != read) {
            let task = tokio::spawn(tell_of_changes(self.api.clone(), read.clone(), self.news.clone()));
            self.following = Some((read.clone(), Task(task)));
        }
        self.read = read;
    }

    fn log_once(&self, said: &mut Option<String>, text: &str) {
        if said.as_deref() != Some(text) {
            tracing::warn!(target: LOG, "{text}; the files stay as they are");
            *said = Some(text.to_owned());
        }
    }

    /// Waits until the view should be read again: after a change has settled, or at the time `next`. Returns false if
    /// the process should end.
    async fn wait(&mut self, args: &TemplateArgs, next: Option<Instant>) -> bool {
        let again = self.jobs.iter().filter_map(|job| job.again).chain(next).min();
        let again = again.unwrap_or_else(|| Instant::now() + READ_EVERY);
        tokio::select! {
            biased;
            _ = self.ending.wait_for(|is_ending| *is_ending) => return false,
            // If the task that reports changes has ended, this branch is disabled, and the wait ends at the time
            // `again`.
            Ok(()) = self.changes.changed() => {}
            () = sleep_until(again) => return true,
        }
        tokio::select! {
            _ = self.ending.wait_for(|is_ending| *is_ending) => false,
            () = settle(&mut self.changes, args.settle, args.settle_max) => true,
        }
    }

    /// Creates each file from its template, and writes those that changed.
    async fn make(&mut self, args: &TemplateArgs, scene: &AgentView) {
        for job in &mut self.jobs {
            if args.once && job.rejection.is_some() {
                continue;
            }
            let updated = job.update(args, scene, &mut self.renderer).await;
            if updated.is_ok() {
                // The log then says that the file is up to date again.
                job.error = job.rejection.take().or(job.error.take());
            }
            match updated {
                Ok(None) if job.is_due => {}
                Ok(None) => job.succeeded(),
                Ok(Some(bytes)) => {
                    job.is_due = !job.spec.command.is_empty();
                    job.succeeded();
                    let text = format!("{} wrote {}, {bytes} bytes", jsonl::now(), job.spec.out.display());
                    // If the reader of standard output has gone, the message is not needed.
                    let _ = self.output.line(text).await;
                }
                Err(UpdateError::Rejected(trouble)) => job.reject(trouble),
                Err(UpdateError::NeedsServices) => {}
                Err(UpdateError::Io(error)) => {
                    if job.again.is_none_or(|again| again <= Instant::now()) {
                        job.failed(format!("{}: {error}", job.spec.out.display()));
                    }
                }
            }
        }
    }

    /// Runs the commands that are due. If several templates have the same command, it runs only once.
    async fn run_due(&mut self, args: &TemplateArgs) {
        if self.renderer.was_interrupted() || self.lacks_services {
            // A proxy must not load only some of its new files. The commands stay due for the next run or start.
            return;
        }
        let now = Instant::now();
        let is_due = |job: &&Job| job.is_due && job.again.is_none_or(|again| again <= now);
        let mut due = Vec::<Vec<String>>::new();
        for job in self.jobs.iter().filter(is_due) {
            if !due.contains(&job.spec.command) {
                due.push(job.spec.command.clone());
            }
        }
        for command in due {
            let line = shell_words::join(&command);
            let began = Instant::now();
            let ended = command::run(&command, args.command_timeout).await;
            let took = began.elapsed().as_millis();
            if ended.is_ok() {
                let _ = self.output.line(format!("{} ran {line} in {took} ms", jsonl::now())).await;
            }
            for job in self.jobs.iter_mut().filter(|job| job.is_due && job.spec.command == command) {
                match &ended {
                    Ok(()) => {
                        job.is_due = false;
                        job.succeeded();
                        if let Err(error) = atomic_file::clear_due(&job.spec.out) {
                            let out = job.spec.out.display();
                            tracing::warn!(target: LOG, "{out}: {error}; a restart runs its command once more");
                        }
                    }
                    Err(why) => job.failed(format!("{line}: {why}")),
                }
            }
            if *self.ending.borrow() {
                return;
            }
        }
    }

    /// Runs commands that are still due from earlier changes. Used while the agent's view is not available.
    async fn run_due_without_view(&mut self, args: &TemplateArgs) {
        self.run_due(args).await;
        let now = Instant::now();
        for job in self.jobs.iter_mut().filter(|job| job.again.is_some_and(|again| again <= now)) {
            // The file is written with the next view that is available.
            job.again = None;
        }
    }

    /// Tells the service manager, if there is one, that the process is ready. This happens after the first run.
    fn notify_ready(&mut self) {
        if std::mem::take(&mut self.is_first) && std::env::var_os("NOTIFY_SOCKET").is_some() {
            let status = format!("{} files", self.jobs.len());
            if let Err(error) = sd_notify::notify(&[NotifyState::Ready, NotifyState::Status(&status)]) {
                tracing::warn!(target: LOG, "cannot notify the service manager: {error}");
            }
        }
    }
}

/// Whether a request that failed with this exit code would fail again, so that a retry is useless.
fn is_final(exit: Exit) -> bool {
    matches!(exit, Exit::Usage | Exit::Refused | Exit::NotFound)
}

/// Waits until there was no change for the time `quiet`, but at most for the time `longest`.
async fn settle(news: &mut watch::Receiver<u64>, quiet: Duration, longest: Duration) {
    let deadline = Instant::now() + longest;
    loop {
        let calm = (Instant::now() + quiet).min(deadline);
        tokio::select! {
            biased;
            () = sleep_until(calm) => return,
            changed = news.changed() => if changed.is_err() {
                return sleep_until(calm).await;
            },
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_template_names_its_file_and_perhaps_a_command() {
        let spec = |text: &str| text.parse::<TemplateSpec>();
        let whole = spec("a.j2:/etc/x.conf:sh -c 'a:b; c'").expect("it is whole");
        assert_eq!((whole.file, whole.out), ("a.j2".into(), "/etc/x.conf".into()));
        assert_eq!(whole.command, ["sh", "-c", "a:b; c"]);
        assert!(spec("a.j2:x").expect("a command need not be").command.is_empty());
        for wrong in ["", "a.j2", "a.j2:", ":x", "x:x", "a:b:", "a:b:'open"] {
            assert!(spec(wrong).is_err(), "{wrong}");
        }
    }

    #[test]
    fn pauses_grow_up_to_the_last() {
        let pauses = [1, 2, 3, 6, 7, 400].map(|failures| RETRY_PAUSE.after(failures).as_secs());
        assert_eq!(pauses, [1, 2, 4, 32, 60, 60]);
    }

    #[tokio::test(start_paused = true)]
    async fn changes_in_a_row_are_combined_for_a_limited_time() {
        let (quiet, longest) = (Duration::from_millis(100), Duration::from_secs(2));
        let took = async |every: Duration, times: u32| {
            let (tell, mut told) = watch::channel(0_u64);
            let began = Instant::now();
            let telling = tokio::spawn(async move {
                let mut ticks = tokio::time::interval(every);
                for _ in 0..times {
                    ticks.tick().await;
                    tell.send_modify(|count| *count += 1);
                }
                std::future::pending::<()>().await;
            });
            settle(&mut told, quiet, longest).await;
            telling.abort();
            began.elapsed()
        };
        let none = took(Duration::from_millis(1), 0).await;
        assert!((100..110).contains(&none.as_millis()), "nothing more happens: {none:?}");
        let five = took(Duration::from_millis(50), 5).await;
        assert!((300..310).contains(&five.as_millis()), "the last of five after 200 ms, and quiet: {five:?}");
        let many = took(Duration::from_millis(50), 1_000).await;
        assert!((2_000..2_010).contains(&many.as_millis()), "it does not end by itself: {many:?}");
    }

    #[test]
    fn a_template_that_cannot_be_read_ends_it_before_anything_is_made() {
        let dir = tempfile::tempdir().expect("a temporary directory");
        let file = dir.path().join("x.j2");
        std::fs::write(&file, "one\n{% for x in %}\n").expect("it can be written");
        let check = |file| render::check(file, render::read_source(file)?);
        let error = check(&file).expect_err("it is wrong").to_string();
        assert!(error.contains("x.j2:2"), "{error}");
        assert!(render::read_source(&dir.path().join("none.j2")).is_err());
    }
}
