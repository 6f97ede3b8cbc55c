//! What a member writes to its disk: the data directory with its files, and recordings.

pub(crate) mod copy_check;
pub mod data_dir;
pub(crate) mod disk_watch;
pub mod journal;
mod json_files;
pub mod recorder;
#[doc(hidden)]
pub mod saved_cluster;
pub mod saved_keyring;
mod saved_owners;
mod saved_rules;
pub mod saved_view;
pub mod state_file;
mod view_file;
pub(crate) mod view_saver;
