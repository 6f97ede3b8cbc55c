//! Renders each template in a child process with limits on memory and time. The template engine cannot limit its
//! memory, and a failed allocation ends a Rust process.

use std::ffi::OsString;
use std::io::{self, Read as _, Write as _};
use std::path::{Path, PathBuf};
use std::process::Stdio;
use std::sync::{Arc, PoisonError};
use std::time::Duration;

use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};
use serde::{Deserialize, Serialize};
use tokio::io::AsyncWriteExt as _;
use tokio::process::Command;
use tokio::sync::watch;

use super::agent_view::AgentView;
use super::reads::ServicesRead;
use super::render::{self, RenderError};
use super::resolver::{HostResolver, ResolvedHosts};
use super::template_data::TemplateData;
use crate::exit::Exit;

/// The first argument of the child process. The second is the path of the template.
const CHILD_ARGUMENT: &str = "__render-template";

/// The memory of the child process with an empty view.
const MEMORY_BYTES_MAX: u64 = 256 * 1024 * 1024;

/// The further memory for each byte of the view in JSON. A template must be able to list all instances.
const MEMORY_PER_VIEW_BYTE: u64 = 16;

/// The longest time for one file. The limit on steps does not bound it, because one filter may work on a long list.
const RENDER_TIME_MAX: Duration = Duration::from_secs(60);

/// The maximum number of characters of an error. A template can give any text to `fail`.
const ERROR_CHARS_MAX: usize = 4_096;

/// The exit code of a child whose template asks for the addresses of host names that it was not given.
const EXIT_NEEDS_ADDRESSES: u8 = 3;

/// The input of the child process.
#[derive(Serialize, Deserialize)]
struct RenderRequest<V> {
    source: String,
    /// Without a view, the template is only compiled. That too computes values, such as `'x' * 1000`.
    view: Option<V>,
    resolved: Option<ResolvedHosts>,
}

/// Renders templates until the command is asked to end.
pub(super) struct TemplateRenderer {
    resolver: HostResolver,
    /// Becomes true after a signal to end.
    ending: watch::Receiver<bool>,
    was_interrupted: bool,
    /// What the templates have read since it was last taken.
    read: ServicesRead,
}

impl TemplateRenderer {
    pub(super) fn new(ending: watch::Receiver<bool>) -> Self {
        Self { resolver: HostResolver::default(), ending, was_interrupted: false, read: ServicesRead::default() }
    }

    /// The services that templates have read since the last call.
    pub(super) fn take_read(&mut self) -> ServicesRead {
        std::mem::take(&mut self.read)
    }

    /// Whether a signal has kept a template from being rendered.
    pub(super) const fn was_interrupted(&self) -> bool {
        self.was_interrupted
    }

    /// Renders the template. A signal to end does not wait for it, because a template may take a minute.
    pub(super) async fn render(&mut self, path: &Path, view: &AgentView) -> Result<Vec<u8>, RenderError> {
        tokio::select! {
            rendered = render(path, view, &mut self.resolver, &mut self.read) => rendered,
            Ok(_) = self.ending.wait_for(|is_ending| *is_ending) => {
                self.was_interrupted = true;
                Err(RenderError::at(path, "a signal arrived before the template was rendered"))
            }
        }
    }
}

/// Checks that the template can be read and has no syntax error.
pub(super) async fn check(path: &Path) -> Result<(), RenderError> {
    let request = RenderRequest { source: render::read_source(path)?, view: None, resolved: None };
    in_child(path, &request, &mut ServicesRead::default()).await.map(drop)
}

/// Host names are resolved only for a template that asks for their addresses.
async fn render(
    path: &Path,
    view: &AgentView,
    resolver: &mut HostResolver,
    read: &mut ServicesRead,
) -> Result<Vec<u8>, RenderError> {
    let mut request = RenderRequest { source: render::read_source(path)?, view: Some(view), resolved: None };
    match in_child(path, &request, read).await {
        Err(RenderError::NeedsAddresses) => {
            request.resolved = Some(resolver.resolve(&view.view).await);
            in_child(path, &request, read).await
        }
        other => other,
    }
}

/// Does the work of the child process, if these are its arguments.
pub fn run_if_child(arguments: &[OsString]) -> Option<Exit> {
    let [_, first, path] = arguments else { return None };
    (first == CHILD_ARGUMENT).then(|| match serve(Path::new(path)) {
        Ok(()) => Exit::Success,
        Err(RenderError::NeedsAddresses) => Exit::Child(EXIT_NEEDS_ADDRESSES),
        Err(error) => {
            crate::output::print_to_stderr(&error.to_string().chars().take(ERROR_CHARS_MAX).collect::<String>());
            Exit::Failed
        }
    })
}

/// Prints a line with the services that the template has read, also if it fails, and then the rendered file.
fn serve(path: &Path) -> Result<(), RenderError> {
    let failed = |error: io::Error| RenderError::at(path, error);
    let mut input = Vec::new();
    io::stdin().read_to_end(&mut input).map_err(failed)?;
    // A system that refuses a limit can still render the file.
    let _ = lower_limit(Resource::Core, 0);
    let _ = lower_limit(Resource::Data, memory_max(&input));
    let request: RenderRequest<AgentView> = serde_json::from_slice(&input).map_err(|error| failed(error.into()))?;
    drop(input);
    let Some(AgentView { agent, view, .. }) = request.view else { return render::check(path, request.source) };
    let mut data = TemplateData::of(&agent, &view);
    data.resolved = request.resolved;
    drop(view);
    let read = Arc::clone(&data.read);
    let rendered = render::render(path, request.source, &Arc::new(data));
    let read = serde_json::to_string(&*read.lock().unwrap_or_else(PoisonError::into_inner));
    let mut stdout = io::stdout();
    writeln!(stdout, "{}", read.map_err(|error| failed(error.into()))?).map_err(failed)?;
    stdout.write_all(&rendered?).and_then(|()| stdout.flush()).map_err(failed)
}

fn memory_max(input: &[u8]) -> u64 {
    MEMORY_BYTES_MAX + MEMORY_PER_VIEW_BYTE * input.len() as u64
}

fn lower_limit(resource: Resource, most: u64) -> rustix::io::Result<()> {
    let most = Some(getrlimit(resource).current.map_or(most, |current| current.min(most)));
    setrlimit(resource, Rlimit { current: most, maximum: most })
}

/// Adds the services that the template has read to `read`.
async fn in_child(
    path: &Path,
    request: &RenderRequest<&AgentView>,
    read: &mut ServicesRead,
) -> Result<Vec<u8>, RenderError> {
    let input = serde_json::to_vec(request).map_err(|error| RenderError::at(path, error))?;
    let ended = tokio::time::timeout(RENDER_TIME_MAX, run_child(path, &input)).await;
    let printed = ended.as_ref().ok().and_then(|ended| ended.as_ref().ok()).map_or(&[][..], |output| &output.stdout);
    let first_line = printed.split_inclusive(|byte| *byte == b'\n').next().unwrap_or_default();
    // A child that was killed has not said what it has read.
    let (own_read, file_start) = (serde_json::from_slice(first_line).unwrap_or(ServicesRead::All), first_line.len());
    read.add_all_of(&own_read);
    if request.view.is_some_and(|view| !view.services.covers(&own_read)) {
        return Err(RenderError::NeedsServices);
    }
    let mut output = ended
        .map_err(|_| RenderError::at(path, format!("the template takes more than {RENDER_TIME_MAX:?}")))?
        .map_err(|error| RenderError::at(path, format!("no process can be started to render it: {error}")))?;
    let said = String::from_utf8_lossy(&output.stderr);
    match output.status.code() {
        Some(0) => Ok(output.stdout.split_off(file_start)),
        Some(1) => Err(RenderError::Failed(said.into_owned())),
        Some(code) if code == i32::from(EXIT_NEEDS_ADDRESSES) => Err(RenderError::NeedsAddresses),
        // These are the last words of Rust's runtime.
        _ if said.contains("memory allocation of") || said.contains("capacity overflow") => {
            let mib = memory_max(&input) >> 20;
            let hint = "does it build a huge text or list?";
            Err(RenderError::at(path, format!("the template needs more than {mib} MiB of memory; {hint}")))
        }
        _ if said.contains("overflowed its stack") => Err(RenderError::at(path, "the template nests too deeply")),
        _ => Err(RenderError::at(path, format!("its process ended with {}: {}", output.status, said.trim()))),
    }
}

async fn run_child(path: &Path, input: &[u8]) -> io::Result<std::process::Output> {
    let mut command = Command::new(own_program()?);
    command.arg(CHILD_ARGUMENT).arg(path).env("RUST_BACKTRACE", "0");
    command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped());
    // In a group of its own, the child does not get the signals of the terminal.
    let (mut child, _awaited) = tidings::internal::command::spawn_awaited(command.process_group(0).kill_on_drop(true))?;
    if let Some(mut stdin) = child.stdin.take() {
        // If the child has ended early, its status says why.
        let _ = stdin.write_all(input).await;
    }
    child.wait_with_output().await
}

/// On Linux this is the running program even after an upgrade has replaced its file.
fn own_program() -> io::Result<PathBuf> {
    let running = Path::new("/proc/self/exe");
    if running.exists() {
        return Ok(running.to_owned());
    }
    std::env::current_exe().or_else(|error| std::env::args_os().next().map(PathBuf::from).ok_or(error))
}
