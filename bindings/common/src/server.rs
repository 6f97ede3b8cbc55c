//! Counts a server as open work of its member, so that the member leaves after the last server.

use std::sync::Mutex;

use tidings::Registry;
use tidings::registry::Pass;

use crate::arguments::Arguments;
use crate::member::task_of;
use crate::object::{Methods, no_method};
use crate::process::lock;
use crate::{Error, Object, Value};

struct OpenServer {
    registry: Registry,
    pass: Mutex<Option<Pass>>,
}

pub(crate) fn open(registry: &Registry) -> Object {
    // If the gate is closed, the server's registration fails, and says why.
    Object::new(OpenServer { registry: registry.clone(), pass: Mutex::new(registry.gate().task().ok()) })
}

impl Methods for OpenServer {
    /// `closed` says that the server's last request is over. If the member is drained, it waits for the other servers,
    /// and lets the member leave.
    fn call(&self, method: &str, _: &mut Arguments) -> Result<Value, Error> {
        if method != "closed" {
            return Err(no_method(method));
        }
        *lock(&self.pass) = None;
        Ok(task_of(&self.registry, async |registry| {
            if registry.gate().is_closed() {
                registry.gate().idle().await;
                registry.leave().await?;
            }
            Ok(())
        }))
    }
}
