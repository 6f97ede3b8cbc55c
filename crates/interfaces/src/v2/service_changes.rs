//! `/v2/services/{service}/changes`: the instances of a service, and then only those that change.

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;

use axum::extract::{Path, State};
use axum::response::Response;

use super::V2Api;
use super::event_stream::{EventSource, EventStreamPlace};
use super::query::V2Query;
use super::read::{at_home_or_abroad, is_wanted, texts_without_age};
use tidings_agent_runtime::catalog::caller::{CallerMachine, caller, run_for_caller};
use tidings_agent_runtime::catalog::changes::{Subscription, Topic};
use tidings_agent_runtime::catalog::listing::listed;
use tidings_agent_runtime::http::error_response::{ErrorResponse, check_service};
use tidings_core::collect::CollectTree as _;
use tidings_core::membership::NodeId;
use tidings_core::records::Key;

/// An instance's member and id, and its JSON.
type ListedText = ((NodeId, Key), Arc<[u8]>);

/// The name of an event, and the JSON of its instance.
type Change = (&'static str, Arc<[u8]>);

pub(super) async fn changes(
    State(api): State<V2Api>,
    Path(name): Path<String>,
    query: V2Query,
) -> Result<Response, ErrorResponse> {
    check_service(&name)?;
    let place = EventStreamPlace::take(api.http.transport())?;
    api.http.note_discovery(&name, &query.scope);
    let subscription = api.http.changes.subscribe([Topic::Service(name.as_str().into())].into());
    let (caller, unsent) = (caller(), VecDeque::new());
    let mut source =
        ServiceChanges { api, name, query, caller, subscription, known: Vec::new(), unsent, is_complete: false };
    source.catch_up();
    Ok(place.respond(source))
}

struct ServiceChanges {
    api: V2Api,
    name: String,
    query: V2Query,
    caller: CallerMachine,
    subscription: Subscription,
    known: Vec<ListedText>,
    unsent: VecDeque<Change>,
    is_complete: bool,
}

impl ServiceChanges {
    fn catch_up(&mut self) {
        let can_tell = !self.api.http.knows_nothing();
        let now = self.listing();
        self.unsent = differences(&self.known, &now);
        if can_tell && !std::mem::replace(&mut self.is_complete, true) {
            self.unsent.push_back(("complete", Arc::from(*b"null")));
        }
        self.known = now;
    }

    fn listing(&self) -> Vec<ListedText> {
        let (http, query) = (&self.api.http, &self.query);
        let Some(service) = http.fallback.service(&http.within(&query.scope), &self.name) else { return Vec::new() };
        let service = at_home_or_abroad(http, service, query);
        let instances: Vec<_> = listed(&service).filter(|one| is_wanted(one, query)).collect();
        let places = instances.iter().map(|one| (one.member.peer.id, one.instance.id.clone()));
        places.zip(texts_without_age(&self.api, &service, &instances)).collect()
    }
}

impl EventSource for ServiceChanges {
    /// The changes that a slow client has missed are merged, so nothing queues up for it.
    const QUEUE_BYTES: u64 = 0;

    async fn next(&mut self) -> Option<String> {
        loop {
            // The view of a member that has stopped is empty, but the instances are not gone.
            if self.api.http.reader.is_stopped() {
                return None;
            }
            if let Some((event, instance)) = self.unsent.pop_front() {
                let instance = String::from_utf8_lossy(&instance);
                return Some(format!("event: {event}\ndata: {{\"event\":\"{event}\",\"instance\":{instance}}}\n"));
            }
            self.subscription.changed().await.ok()?;
            run_for_caller(self.caller, async { self.catch_up() }).await;
        }
    }
}

/// The removed instances, and then those that are new or changed.
fn differences(before: &[ListedText], now: &[ListedText]) -> VecDeque<Change> {
    // Most changes touch one instance, so little is left between the common start and the common end.
    let start = before.iter().zip(now).take_while(|(old, new)| old == new).count();
    let (before, now) = (&before[start..], &now[start..]);
    let end = before.iter().rev().zip(now.iter().rev()).take_while(|(old, new)| old == new).count();
    let mut gone: BTreeMap<_, _> = before[..before.len() - end].iter().cloned().collect_tree();
    let changed = now[..now.len() - end].iter().filter(|(place, text)| gone.remove(place).as_ref() != Some(text));
    let listed: Vec<_> = changed.map(|(_, text)| ("listed", Arc::clone(text))).collect();
    gone.into_values().map(|text| ("removed", text)).chain(listed).collect()
}

#[cfg(test)]
mod tests {
    use proptest::collection::btree_map;
    use proptest::prelude::*;

    use super::*;

    fn listing() -> impl Strategy<Value = Vec<ListedText>> {
        let text = |(owner, weight): (u8, u8)| ((NodeId(owner.into()), Key::from("i")), Arc::from([owner, weight]));
        btree_map(0..8_u8, 0..2_u8, 0..8).prop_map(move |all| all.into_iter().map(text).collect()).prop_shuffle()
    }

    proptest! {
        #![proptest_config(ProptestConfig { rng_seed: proptest::test_runner::RngSeed::Fixed(1), ..Default::default() })]

        #[test]
        fn the_changes_lead_to_the_new_listing_and_none_is_needless(before in listing(), now in listing()) {
            let by_owner = |all: &[ListedText]| all.iter().map(|(_, text)| (text[0], text[1])).collect();
            let mut known: BTreeMap<_, _> = by_owner(&before);
            for (event, text) in differences(&before, &now) {
                match event {
                    "removed" => prop_assert_eq!(known.remove(&text[0]), Some(text[1])),
                    _ => prop_assert_ne!(known.insert(text[0], text[1]), Some(text[1])),
                }
            }
            prop_assert_eq!(known, by_owner(&now));
        }
    }
}
