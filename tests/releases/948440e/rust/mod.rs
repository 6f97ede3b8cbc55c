// Written by tests/releases/rust_api.py. Do not edit.
#[path = "tidings.rs"] mod tidings_api;
#[path = "programs/axum.rs"] mod axum;
#[path = "programs/call.rs"] mod call;
#[path = "programs/embed.rs"] mod embed;
#[path = "programs/readme.rs"] mod readme;
#[path = "programs/tonic.rs"] mod tonic;
