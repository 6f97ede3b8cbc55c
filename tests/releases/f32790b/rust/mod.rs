// Written by tests/releases/rust_api.py. Do not edit.
#[path = "tidings.rs"] mod tidings_api;
#[path = "tidings_agent.rs"] mod tidings_agent_api;
#[path = "programs/axum.rs"] mod axum;
#[path = "programs/call.rs"] mod call;
#[path = "programs/embed.rs"] mod embed;
#[path = "programs/readme.rs"] mod readme;
const _: () = { #[path = "programs/shop.rs"] mod shop; };
#[path = "programs/tonic.rs"] mod tonic;
