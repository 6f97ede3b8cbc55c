//! Checks the files that a command is to write, before its work and not after it.

use std::path::{Path, PathBuf};
use std::{fs, io};

use crate::CommandFailure;

/// Refuses a path that cannot be written, or that is an input or another output. Changes no file.
pub(crate) fn check<'a>(
    outputs: impl IntoIterator<Item = &'a PathBuf>,
    inputs: impl IntoIterator<Item = &'a Path>,
) -> Result<(), CommandFailure> {
    let mut taken: Vec<_> = inputs.into_iter().filter_map(|path| path.canonicalize().ok()).collect();
    for path in outputs {
        let is_new = path.symlink_metadata().is_err();
        let opened = fs::OpenOptions::new().create(true).append(true).open(path);
        opened.map_err(|error| io::Error::other(format!("{} cannot be written: {error}", path.display())))?;
        // A pipe or a device holds nothing that could be lost.
        let file = path.canonicalize().ok().filter(|file| file.is_file());
        if is_new {
            fs::remove_file(path)?;
        }
        if file.as_ref().is_some_and(|file| taken.contains(file)) {
            let text = format!("{} is named twice, and would be overwritten; name another file", path.display());
            return Err(CommandFailure::Wrong(text));
        }
        taken.extend(file);
    }
    Ok(())
}
