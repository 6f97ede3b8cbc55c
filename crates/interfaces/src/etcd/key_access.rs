//! The keys that a token for single services may write.
//!
//! `/services/payments/web/1` is an instance of `web`, but clients that read `/services/payments/` get it too. So the
//! first name after a known prefix must be a service of the token as well.

use serde_json::{Map, Value};

use tidings_agent_runtime::formats::prefixes::PrefixTable;
use tidings_agent_runtime::services::LocalServiceError;
use tidings_agent_runtime::services::requester::{Requester, require_operator, require_service};

/// The prefixes that known clients use by default.
const USUAL_PREFIXES: [&str; 5] = ["", "/", "/services/", "/microservices/", "/micro/registry/"];

/// The service in whose folder a key lies, if the client's token is for single services and has that one.
pub(super) fn own_folder<'k>(prefixes: &PrefixTable, key: &'k str) -> Option<&'k str> {
    let client = Requester::limited()?;
    let known = prefixes.rules().iter().map(|rule| &*rule.prefix).chain(USUAL_PREFIXES);
    let rest = known.filter_map(|prefix| key.strip_prefix(prefix)).min_by_key(|rest| rest.len())?;
    Some(rest.split_once('/')?.0).filter(|folder| client.allows(folder))
}

pub(super) fn check_key(prefixes: &PrefixTable, key: &str) -> Result<(), LocalServiceError> {
    let Some(client) = Requester::limited().filter(|_| own_folder(prefixes, key).is_none()) else { return Ok(()) };
    let advice = "if the part before the service is a prefix, give it to the agent with --map-prefix";
    Err(client.refusal(&format!("put {key:?}, which may be in the folder of another service; {advice}")))
}

/// Clients of go-micro and Kratos take the service from the value, whatever its key. Go reads JSON keys in any case.
pub(super) fn check_value(value: &str) -> Result<(), LocalServiceError> {
    if Requester::limited().is_none() || !value.trim_start().starts_with('{') {
        return Ok(());
    }
    // Go reads some JSON that is refused here.
    let Ok(fields) = serde_json::from_str::<Map<String, Value>>(value) else {
        return require_operator("put a value that begins like JSON, but is none");
    };
    let named = |name: &'static str| fields.iter().filter(move |(key, _)| key.to_uppercase() == name);
    if named("NODES").chain(named("ENDPOINTS")).next().is_none() {
        return Ok(());
    }
    // go-micro writes a slash in a name as a dash in the key.
    named("NAME").filter_map(|(_, name)| name.as_str()).try_for_each(|name| require_service(&name.replace('/', "-")))
}
