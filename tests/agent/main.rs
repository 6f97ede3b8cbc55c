//! The agent and the command line from outside, with real members on loopback. One program holds all these tests, so
//! that it is linked once, and its tests run side by side.

#[path = "../support/mod.rs"]
pub mod support;

mod aliases;
mod callers;
mod checks;
mod cli;
mod client;
mod config_file;
mod connected;
mod default_check;
mod dns;
mod hanging;
mod history;
mod http;
mod identities;
mod joining;
mod key_confirmation;
mod key_owner;
mod known_deaths;
mod lone_start;
mod machine;
mod messaging;
mod old_settings;
mod other_registries;
mod outages;
mod owners;
mod pauses;
mod protections;
mod reconnecting;
mod run_ends;
mod run_program;
mod saved_health;
mod saved_services;
mod scenario;
mod scopes;
mod screens;
mod service_dir;
mod surroundings;
mod tags;
mod template;
mod view_fingerprint;
mod vital;
mod wildcards;
