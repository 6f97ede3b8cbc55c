//! What a member writes to its disk: the data directory with its files, and recordings.

pub(crate) mod aside;
pub(crate) mod copy_check;
pub(crate) mod data_dir;
pub(crate) mod disk_watch;
pub(crate) mod journal;
mod json_files;
pub(crate) mod recorder;
pub(crate) mod saved_cluster;
pub(crate) mod saved_keyring;
mod saved_owners;
mod saved_rules;
pub(crate) mod saved_view;
pub(crate) mod state_file;
mod view_file;
pub(crate) mod view_saver;
