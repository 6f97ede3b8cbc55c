//! Reloads the configuration after SIGHUP. Settings that can change in a running node take effect at once, and the node
//! reports what changed. If anything in the file is wrong, only the tokens change.

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use tidings::internal::CertificateEnd;
use tidings::internal::tls::{PemError, certificates};
use tidings_agent_runtime::http::auth::Tokens;
use tidings_agent_runtime::services::{ExistingInstance, LocalServiceError, LocalServices, Origin, ServiceDefinition};
use tidings_core::collect::CollectTree as _;
use tidings_core::records::{Key, MemberTags};
use tidings_interfaces::server::HttpServer;
use tokio::sync::{Semaphore, oneshot};
use tokio::time::{Instant, timeout};

use crate::settings::config::{self, MemberSettings, Values};
use crate::settings::node_args::{NodeArgs, instance_id};
use crate::settings::validate::{check_changeable, validate};
use crate::{CLI_LOG, Cli, CliCommand, set_log_level};
use tidings_commands::exit::{CliFailure, Exit};
use tidings_commands::output::reloaded::Reloaded;
use tidings_commands::spec::tags;

/// Settings that take effect in a running node, by their names in the file. All others need a restart.
pub(crate) const CHANGEABLE: &[&str] = &["service", "service_dir", "tags", "drain_timeout", "log_level"];

/// Settings that name files whose content is read again. A reload reports a changed content under these names.
const TOKENS: &str = "http_tokens";
const CERTIFICATE: &str = "http_cert";
const MEMBER_CERTIFICATE: &str = "tls_cert";

/// Pause before the first retry after a reload that partly failed. Each further pause is twice as long.
const RETRY_AFTER: Duration = Duration::from_secs(1);

/// The maximum number of retries after a reload. They take about a minute. After that, only the next SIGHUP tries
/// again.
const RETRIES_MAX: u32 = 6;

/// How long a reload waits for its files. A pipe without a writer, or a network disk, can block forever.
const READ_WAIT_MAX: Duration = Duration::from_secs(3);

/// The maximum number of threads that wait for such files.
const READERS_MAX: usize = 16;

/// The settings that are in effect in a running node.
#[derive(Debug)]
pub(crate) struct NodeSettings {
    /// A permit for each thread that may read files.
    readers: Arc<Semaphore>,
    values: Values,
    /// The instances from the configuration that are registered, with the values in effect.
    registered: BTreeMap<Key, ServiceDefinition>,
    /// The tags of the configuration that were applied last, and those that it has now.
    applied_tags: MemberTags,
    wanted_tags: MemberTags,
    tokens: Option<Tokens>,
    /// Whether the certificate could not be read at the last reload.
    has_bad_certificate: bool,
    /// The time of the next retry, and its number.
    retry: Option<(Instant, u32)>,
}

/// The parts of a running node that a reload changes.
pub(crate) struct ReloadTarget<'a> {
    pub(crate) args: &'a mut NodeArgs,
    pub(crate) services: &'a LocalServices,
    pub(crate) http: Option<&'a HttpServer>,
}

impl NodeSettings {
    /// The settings of the start. All instances in `args` must be registered already.
    pub(crate) fn new(args: &NodeArgs, values: Values, tokens: Option<Tokens>) -> Result<Self, CliFailure> {
        let tags = tags::merged(&args.tags)?;
        Ok(Self {
            applied_tags: tags.clone(),
            wanted_tags: tags,
            readers: Arc::new(Semaphore::new(READERS_MAX)),
            values,
            registered: configured_instances(args),
            tokens,
            has_bad_certificate: false,
            retry: None,
        })
    }

    /// Reads the configuration again and applies what can change in a running node. `args` is updated to the values in
    /// effect.
    ///
    /// # Errors
    /// The settings or the token file are invalid, or cannot be read in time. Only the tokens may have changed.
    pub(crate) async fn reload(&mut self, running: ReloadTarget<'_>) -> Result<Reloaded, CliFailure> {
        let ReloadTarget { args, services, http: server } = running;
        let before = self.values.clone();
        let old_tokens = self.tokens.clone();
        let tokens_read = self.change_tokens(args, server).await;
        let has_new_tokens = self.tokens != old_tokens;
        let read = async {
            tokens_read?;
            self.read_in_time(move || load_valid(&before)).await
        };
        let (cli, MemberSettings { values, shown, .. }) = read.await.map_err(|failure| {
            let unchanged = if has_new_tokens { "only the tokens changed" } else { "nothing changed" };
            CliFailure::new(failure.exit, format!("the configuration is invalid, and {unchanged}: {failure}"))
        })?;
        let (CliCommand::Node(new) | CliCommand::Dev(new)) = cli.command else { return Ok(Reloaded::default()) };
        self.wanted_tags = tags::merged(&new.tags)?;
        let mut reloaded = Reloaded::default();
        for name in differing(&self.values, &values) {
            let list =
                if CHANGEABLE.contains(&name.as_str()) { &mut reloaded.changed } else { &mut reloaded.needs_restart };
            list.push(name);
        }
        reloaded.changed.extend(has_new_tokens.then(|| TOKENS.to_owned()));
        self.change_certificate(server, &mut reloaded).await;
        self.notice_member_certificate(services, &mut reloaded).await;
        set_log_level(cli.log_level.as_ref());
        args.drain_timeout = new.drain_timeout;
        let in_effect: Vec<_> = shown.into_iter().filter(|one| CHANGEABLE.contains(&one.key.as_str())).collect();
        services.registry().seam().operator_desk().show_settings(in_effect.iter().cloned().map(Into::into));
        if let Some(server) = server {
            server.set_drain_timeout(new.drain_timeout);
            server.set_settings(in_effect);
        }
        args.service = new.service;
        // An instance that was deregistered meanwhile is registered again, as at a restart.
        self.registered.retain(|id, _| services.instance(id).is_some());
        self.change_services(args, services, &mut reloaded).await;
        self.change_tags(services, &mut reloaded).await;
        self.plan_retry(0, &mut reloaded);
        // The other settings keep their old values here, so that every reload names them until the node is restarted.
        for (name, value) in values {
            if CHANGEABLE.contains(&name.as_str()) {
                self.values.insert(name, value);
            }
        }
        Ok(reloaded)
    }

    /// Reads the token file from the path that is in use, because a new path needs a restart. If the file is invalid,
    /// the tokens that it lacks end all the same.
    async fn change_tokens(&mut self, args: &NodeArgs, server: Option<&HttpServer>) -> Result<(), CliFailure> {
        let (Some(server), Some(old)) = (server, self.tokens.clone()) else { return Ok(()) };
        let http = args.http.clone();
        let read = move || match http.tokens() {
            Ok(tokens) => Ok((tokens, Ok(()))),
            Err(failure) => Ok((http.http_tokens.and_then(|path| old.still_in(&path)), Err(failure))),
        };
        let (tokens, result) = self.read_in_time(read).await?;
        if let Some(tokens) = tokens.filter(|tokens| self.tokens.as_ref() != Some(tokens)) {
            server.set_tokens(tokens.clone());
            self.tokens = Some(tokens);
        }
        result
    }

    /// Waits until it is time to retry what failed at the last reload. Waits forever if nothing failed.
    pub(crate) async fn wait_for_retry(&self) {
        match self.retry {
            Some((at, _)) => tokio::time::sleep_until(at).await,
            None => std::future::pending().await,
        }
    }

    /// Retries what failed at the last reload.
    pub(crate) async fn try_again(&mut self, running: ReloadTarget<'_>) -> Reloaded {
        let mut reloaded = Reloaded::default();
        let tries = self.retry.take().map_or(0, |(_, tries)| tries);
        if self.has_bad_certificate {
            self.change_certificate(running.http, &mut reloaded).await;
        }
        self.change_services(running.args, running.services, &mut reloaded).await;
        self.change_tags(running.services, &mut reloaded).await;
        self.plan_retry(tries, &mut reloaded);
        reloaded
    }

    /// Calls `read` on a thread of its own, and gives up after [`READ_WAIT_MAX`].
    async fn read_in_time<T: Send + 'static>(
        &self,
        read: impl FnOnce() -> Result<T, CliFailure> + Send + 'static,
    ) -> Result<T, CliFailure> {
        let failed = |text: String| CliFailure::new(Exit::Failed, text);
        let permit = Arc::clone(&self.readers).try_acquire_owned();
        let permit = permit.map_err(|_| failed(format!("{READERS_MAX} earlier reloads still wait for their files")))?;
        let (tell, result) = oneshot::channel();
        let thread = std::thread::Builder::new().name("tidings reload".to_owned()).spawn(move || {
            // This fails if the reload has given up.
            let _ = tell.send(read());
            drop(permit);
        });
        thread.map_err(|error| failed(format!("no thread to read the files: {error}")))?;
        match timeout(READ_WAIT_MAX, result).await {
            Ok(Ok(result)) => result,
            _ => Err(failed(format!("a file of the settings could not be read within {READ_WAIT_MAX:?}"))),
        }
    }

    fn plan_retry(&mut self, tries: u32, reloaded: &mut Reloaded) {
        let is_planned = !reloaded.failed.is_empty() && tries < RETRIES_MAX;
        reloaded.retry = is_planned.then(|| RETRY_AFTER * 2_u32.pow(tries));
        self.retry = reloaded.retry.map(|after| (Instant::now() + after, tries + 1));
    }

    /// Reads the certificate and its key again. While both files are being replaced, they may not match. Then the old
    /// certificate stays in use, and a retry follows.
    async fn change_certificate(&mut self, server: Option<&HttpServer>, reloaded: &mut Reloaded) {
        let Some(reload) = server.map(HttpServer::certificate_reloader) else { return };
        let read = self.read_in_time(|| reload().map_err(|error| CliFailure::caused(Exit::Failed, &error))).await;
        self.has_bad_certificate = read.is_err();
        match read {
            Ok(false) => {}
            Ok(true) => reloaded.changed.push(CERTIFICATE.to_owned()),
            Err(error) => reloaded.failed.push(format!("{CERTIFICATE}: {error}")),
        }
    }

    /// Reports that the member's certificate was renewed in its file, because only a restart puts it to use.
    async fn notice_member_certificate(&self, services: &LocalServices, reloaded: &mut Reloaded) {
        let name = MEMBER_CERTIFICATE.to_owned();
        let path = self.values.get(&name).and_then(|values| values.first()).map(PathBuf::from);
        let Some(path) = path.filter(|_| !reloaded.needs_restart.contains(&name)) else { return };
        let read = move || match CertificateEnd::of_chain(&certificates(&path, "certificate")?) {
            Some(end) if end.has_passed() => Err(PemError::expired(&path, end)),
            end => Ok(end),
        };
        match self.read_in_time(move || read().map_err(|error| CliFailure::caused(Exit::Failed, &error))).await {
            Ok(end) if end == services.registry().seam().certificate_end() => {}
            Ok(_) => reloaded.needs_restart.push(name),
            Err(error) => tracing::warn!(target: CLI_LOG, "a restart would fail: {error}"),
        }
    }

    /// Applies the differences between the last and the present configuration. So a tag that was changed at run time
    /// stays, unless its entry in the configuration has changed too.
    async fn change_tags(&mut self, services: &LocalServices, reloaded: &mut Reloaded) {
        let (applied, wanted) = (&self.applied_tags, &self.wanted_tags);
        if applied == wanted {
            return;
        }
        let set = MemberTags::new(wanted.iter().filter(|(key, value)| applied.get(key) != Some(value)));
        let remove = applied.iter().filter(|(key, _)| wanted.get(key).is_none()).map(|(key, _)| key.to_owned());
        match services.registry().change_tags(set.expect("a part of valid tags is valid"), remove.collect()).await {
            Ok(_) => self.applied_tags = self.wanted_tags.clone(),
            Err(error) => reloaded.failed.push(format!("tags: {error}")),
        }
    }

    /// Registers, changes and deregisters instances until they match `args`. An instance that fails keeps its old entry
    /// in `registered`, so that the next attempt tries it again.
    async fn change_services(&mut self, args: &NodeArgs, services: &LocalServices, reloaded: &mut Reloaded) {
        let wanted = configured_instances(args);
        let gone: Vec<Key> = self.registered.keys().filter(|id| !wanted.contains_key(*id)).cloned().collect();
        for id in gone {
            match services.deregister_from(&id, Origin::Program).await {
                Ok(_) | Err(LocalServiceError::NotSaved(_)) => reloaded.deregistered.push(id.to_string()),
                // The instance is gone already, or was registered again over HTTP or by a control command. Then the
                // configuration does not control it any more.
                Err(LocalServiceError::UnknownInstance { .. }) => {}
                Err(error) => {
                    reloaded.failed.push(format!("{id}: {error}"));
                    continue;
                }
            }
            self.registered.remove(&id);
        }
        for (id, definition) in wanted {
            if self.registered.get(&id) == Some(&definition) {
                continue;
            }
            match services.register(definition.clone(), ExistingInstance::KeepClientChecks).await {
                Ok(_) => {
                    reloaded.registered.push(id.to_string());
                    self.registered.insert(id, definition);
                }
                Err(error) => reloaded.failed.push(format!("{id}: {error}")),
            }
        }
    }
}

/// Reads the settings again, and validates them as a start does. If those that need a restart are as `before`, they are
/// not checked again: a key file that was removed after the start must not keep a service from being changed.
fn load_valid(before: &Values) -> Result<(Cli, MemberSettings), CliFailure> {
    let (cli, settings) = config::load_again()?;
    if let CliCommand::Node(args) | CliCommand::Dev(args) = &cli.command {
        match differing(before, &settings.values).iter().all(|name| CHANGEABLE.contains(&name.as_str())) {
            true => check_changeable(args, &settings.shown)?,
            false => drop(validate(args, &settings.shown)?),
        }
    }
    Ok((cli, settings))
}

fn differing(before: &Values, after: &Values) -> BTreeSet<String> {
    let names = before.keys().chain(after.keys());
    names.filter(|name| before.get(*name) != after.get(*name)).cloned().collect_tree()
}

fn configured_instances(args: &NodeArgs) -> BTreeMap<Key, ServiceDefinition> {
    args.service.iter().map(|definition| (instance_id(&definition.instance, &args.name), definition.clone())).collect()
}

#[cfg(test)]
mod tests {
    use clap::CommandFactory as _;

    use super::*;

    #[test]
    fn the_help_of_a_node_says_what_a_sighup_changes() {
        let mut cli = Cli::command();
        let help = cli.find_subcommand_mut("node").expect("there is one").render_long_help().to_string();
        let (_, told) = help.split_once("SIGHUP reads the configuration again:").expect("it says so");
        let (told, _) = told.split_once("needs a restart").expect("and what it cannot change");
        for name in CHANGEABLE.iter().chain(&[TOKENS, CERTIFICATE]) {
            assert!(told.contains(name), "{name}: {told}");
        }
    }
}
