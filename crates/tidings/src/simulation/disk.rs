//! The disk of a simulated host: a real folder that ends with the simulation.

use std::collections::BTreeMap;
use std::path::{Component, Path, PathBuf};
use std::{fs, io};

use tempfile::TempDir;
use walkdir::WalkDir;

/// It has no folder until it is used.
#[derive(Default)]
pub(super) struct Disk(Option<TempDir>);

impl Disk {
    pub(super) fn path(&mut self) -> &Path {
        let new = || TempDir::with_prefix("tidings-disk-").expect("a simulated disk needs a writable TMPDIR");
        self.0.get_or_insert_with(new).path()
    }

    /// Where a path of the host lies. One outside the disk is taken as if the disk were the root.
    pub(super) fn place_of(&mut self, path: &Path) -> PathBuf {
        let disk = self.path();
        let parts = path.strip_prefix(disk).unwrap_or(path).components();
        disk.join(parts.filter(|part| matches!(part, Component::Normal(_))).collect::<PathBuf>())
    }

    pub(super) fn contents(&self) -> Contents {
        let entries = self.entries().map(|entry| {
            let content = Content::of(&entry).unwrap_or_else(|error| panic!("cannot read {entry:?}: {error}"));
            (entry, content)
        });
        Contents(entries.collect())
    }

    /// Undoes all changes since `wanted` was read. Files that are unchanged stay untouched.
    pub(super) fn restore(&self, wanted: &Contents) {
        self.try_restore(wanted).unwrap_or_else(|error| panic!("cannot restore a simulated disk: {error}"));
    }

    fn try_restore(&self, wanted: &Contents) -> io::Result<()> {
        let Contents(mut present) = self.contents();
        // In reverse order, a folder comes after all that is in it.
        for (path, content) in present.iter().rev().filter(|(path, content)| wanted.0.get(*path) != Some(content)) {
            if *content == Content::Folder { fs::remove_dir(path) } else { fs::remove_file(path) }?;
        }
        for (path, content) in &wanted.0 {
            match content {
                _ if present.remove(path).as_ref() == Some(content) => {}
                Content::Folder => fs::create_dir(path)?,
                Content::File(bytes, permissions) => {
                    fs::write(path, bytes)?;
                    fs::set_permissions(path, permissions.clone())?;
                }
                #[cfg(unix)]
                Content::Link(target) => std::os::unix::fs::symlink(target, path)?,
                Content::Other => {}
            }
        }
        Ok(())
    }

    fn entries(&self) -> impl Iterator<Item = PathBuf> {
        let entries = self.0.iter().flat_map(|folder| WalkDir::new(folder).min_depth(1));
        entries.map(|entry| entry.unwrap_or_else(|error| panic!("cannot list a simulated disk: {error}")).into_path())
    }
}

/// All that is on a disk at one moment. The default is an empty disk.
#[derive(Default)]
pub(super) struct Contents(BTreeMap<PathBuf, Content>);

#[derive(PartialEq, Eq)]
enum Content {
    Folder,
    File(Vec<u8>, fs::Permissions),
    #[cfg(unix)]
    Link(PathBuf),
    /// A socket or a pipe.
    Other,
}

impl Content {
    fn of(path: &Path) -> io::Result<Self> {
        Ok(match fs::symlink_metadata(path)? {
            metadata if metadata.is_dir() => Self::Folder,
            metadata if metadata.is_file() => Self::File(fs::read(path)?, metadata.permissions()),
            #[cfg(unix)]
            metadata if metadata.is_symlink() => Self::Link(fs::read_link(path)?),
            _ => Self::Other,
        })
    }
}
