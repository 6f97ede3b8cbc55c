//! Reads the directory in which deployment tools put services, one file each.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};

use clap::Arg;
use tidings_agent_runtime::services::{LOCAL_INSTANCES_MAX, check_definitions};

use super::config_file::{ConfigFile, FILE_BYTES_MAX, FileError};
use super::config_location::mode_if_others_can_write;
use super::merge::{GivenValues, MergedArguments};
use super::node_args::instance_id;
use tidings_commands::exit::{CliFailure, Exit};
use tidings_commands::output::print_to_stderr;

/// Adds the services of `service_dir`, if that is set.
///
/// # Errors
/// All that is wrong with the directory and its files.
pub(super) fn add_services(merged: &mut MergedArguments, settings: &[Arg]) -> Result<(), CliFailure> {
    let Some(dir) = merged.first("service_dir").map(PathBuf::from) else { return Ok(()) };
    let paths = list(&dir).map_err(|why| CliFailure::new(Exit::Usage, format!("service_dir {dir:?}: {why}")))?;
    let mut services = DirectoryServices::beside(merged, settings, &dir);
    let mut errors = Vec::new();
    for path in &paths {
        errors.extend(services.read(path).err());
        if services.files.len() > LOCAL_INSTANCES_MAX {
            errors.push(format!("{dir:?} has more than {LOCAL_INSTANCES_MAX} services; move some to another agent"));
            break;
        }
    }
    if !errors.is_empty() {
        return Err(CliFailure::new(Exit::Usage, errors.join("\nerror: ")));
    }
    merged.add_services_of_files(services.given);
    Ok(())
}

pub(super) fn is_service_file(path: &Path) -> bool {
    !is_hidden(path) && path.extension().is_some_and(|extension| extension.eq_ignore_ascii_case("toml"))
}

/// Editors, rsync and Kubernetes keep their temporary files hidden.
fn is_hidden(path: &Path) -> bool {
    path.file_name().is_some_and(|name| name.as_encoded_bytes().starts_with(b"."))
}

/// The files with services, in the order of their names.
fn list(dir: &Path) -> Result<Vec<PathBuf>, String> {
    let unreadable = |error| format!("{error}; it must be a directory that this user can read");
    let entries = fs::read_dir(dir).map_err(unreadable)?;
    if let Some(mode) = mode_if_others_can_write(&fs::metadata(dir).map_err(unreadable)?) {
        return Err(format!("other users can write it (mode {mode:03o}) and add commands; chmod go-w it"));
    }
    let (mut paths, mut bytes) = (Vec::new(), 0);
    for entry in entries {
        let path = entry.map_err(unreadable)?.path();
        if is_service_file(&path) {
            // Reading tells what is wrong with a file that has no metadata.
            match fs::metadata(&path) {
                Ok(about) if !about.is_file() => return Err(format!("{path:?} is not a regular file; remove it")),
                about => bytes += about.map_or(0, |about| about.len()),
            }
            paths.push(path);
        } else if !is_hidden(&path) {
            print_to_stderr(&format!("warning: {path:?} is not read, because its name does not end with .toml\n"));
        }
        if paths.len() > LOCAL_INSTANCES_MAX {
            return Err(format!("it has more than {LOCAL_INSTANCES_MAX} files; move some to another agent"));
        }
    }
    if bytes > FILE_BYTES_MAX {
        return Err(format!("its files have {bytes} bytes, the limit is {FILE_BYTES_MAX}; move some to another agent"));
    }
    paths.sort();
    Ok(paths)
}

/// The services that were read so far.
struct DirectoryServices {
    member: String,
    /// The settings that a file may have.
    allowed: Vec<Arg>,
    /// The file that has each instance id.
    files: BTreeMap<String, String>,
    given: GivenValues,
}

impl DirectoryServices {
    fn beside(merged: &MergedArguments, settings: &[Arg], dir: &Path) -> Self {
        let member = merged.first("name").unwrap_or_default().to_string_lossy().into_owned();
        let mut files = BTreeMap::new();
        for source in merged.sources("service").iter().filter(|source| source.is_from_file) {
            for service in &source.services {
                files.insert(instance_id(&service.instance, &member).to_string(), source.origin.clone());
            }
        }
        let allowed = settings.iter().filter(|setting| setting.get_id() == "service").cloned().collect();
        let given = GivenValues { origin: dir.display().to_string(), is_from_file: true, ..GivenValues::default() };
        Self { member, allowed, files, given }
    }

    fn read(&mut self, path: &Path) -> Result<(), String> {
        let name = path.display();
        let mut file = ConfigFile::read(path, &self.allowed).map_err(|errors| describe(&errors[0]))?;
        let (specs, _) = file.values.remove("service").unwrap_or_default();
        if file.services.is_empty() {
            print_to_stderr(&format!("warning: {path:?} has no service\n"));
        }
        for service in &file.services {
            let id = instance_id(&service.instance, &self.member).to_string();
            if let Some(other) = self.files.insert(id.clone(), name.to_string()) {
                return Err(format!("{name}: a service in {other} has the id {id:?} too; give one of them another id"));
            }
        }
        check_definitions(&file.services, &self.member)
            .map_err(|(service, error)| format!("{name}: service {service:?}: {error}"))?;
        self.given.values.extend(specs.into_iter().map(Into::into));
        self.given.services.extend(file.services);
        Ok(())
    }
}

fn describe(error: &FileError) -> String {
    match error {
        FileError::UnknownKey { place, key, .. } => {
            format!("{place}: {key:?} is outside a table [[service]], and a file in service_dir has only those")
        }
        other => other.to_string(),
    }
}
