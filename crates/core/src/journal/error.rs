//! Why a file of the data directory cannot be used.

use std::io;
use std::path::PathBuf;

/// Why a data directory cannot be used. Its content is not lost.
#[derive(Debug, thiserror::Error)]
pub enum DataDirError {
    /// The directory belongs to another cluster.
    #[error(
        "cannot use the data directory {:?}: it belongs to the cluster {saved:?}, but this member is in {wanted:?}. \
         Nothing was changed. Correct --cluster, or give --data-dir an empty directory. Only if you are renaming that \
         cluster, delete {path:?}",
        path.parent().unwrap_or(path)
    )]
    OtherCluster {
        /// The file with the name.
        path: PathBuf,
        /// The name in it.
        saved: String,
        /// The cluster of this member.
        wanted: String,
    },
    /// Another running process uses the directory.
    #[error("data directory {path:?} is in use by another process; each member needs its own name and directory")]
    InUse {
        /// The directory.
        path: PathBuf,
    },
    /// A file or directory could not be created, read or written. For example, it is read-only, or the disk is full.
    #[error("cannot {doing} {path:?}: {error}")]
    Io {
        /// The operation that failed.
        doing: &'static str,
        /// The file or directory.
        path: PathBuf,
        /// The error of the operating system.
        #[source]
        error: io::Error,
    },
    /// A newer version of the software wrote the file.
    #[error(
        "{path:?} has format {found}, which this version does not read; it was left as it is: \
         run the newer version, or move it away"
    )]
    NewerFormat {
        /// The file.
        path: PathBuf,
        /// The format of the file.
        found: u64,
    },
}
