//! Plain calls, without any async runtime.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::time::Duration;

use tidings::select::Call;
use tidings::{Builder, Failure, Instance, Registry, blocking};
use tidings_test_support::{PATIENCE, cluster};

fn two_members() -> [blocking::Registry; 2] {
    let a = blocking::Registry::start(Registry::builder(cluster(), "a")).unwrap();
    let b = blocking::Registry::start(Registry::builder(cluster(), "b").join([a.local_addr().to_string()])).unwrap();
    [a, b]
}

#[test]
fn a_watch_times_out_then_shows_a_change_and_ends_with_its_member() {
    let [a, b] = two_members();
    let mut watch = a.watch("web");
    assert!(watch.next_timeout(Duration::from_millis(10)).is_err());
    let web = b.register(Instance::on_port("web", 80).unwrap()).unwrap();
    assert_eq!(watch.next_timeout(PATIENCE).unwrap().unwrap().added.len(), 1);
    web.update(|instance| instance.weight = 7).unwrap();
    assert_eq!(watch.next().unwrap().changed[0].1.instance.weight, 7);
    assert!(b.drain(PATIENCE).unwrap().is_clean());
    a.leave().unwrap();
    assert!(watch.last().is_none_or(|last| last.now.healthy().is_empty()));
}

#[test]
fn a_call_waits_and_tries_the_other_instance() {
    let [a, _b] = two_members();
    let _instances = [80, 81].map(|port| a.register(Instance::on_port("web", port).unwrap()).unwrap());
    let tried = RefCell::new(Vec::new());
    let called = a.service("web").call(Call::new().idempotent(), |instance| {
        tried.borrow_mut().push(instance.address().port);
        if tried.borrow().len() == 1 { Err(Failure::Failed("broken")) } else { Ok("answer") }
    });
    assert_eq!((called, tried.into_inner().iter().sum()), (Ok("answer"), 80 + 81));
}

#[test]
fn a_thread_answers_a_query() {
    let [a, b] = two_members();
    let mut queries = a.handle_queries("echo").unwrap();
    let mut answers = b.ask(b.query("echo", "hello").to_member("a").with_timeout(PATIENCE)).unwrap();
    let query = queries.next().unwrap();
    let data = query.data.clone();
    query.answer(data).unwrap();
    assert_eq!(answers.next().unwrap().result.unwrap(), "hello");
    assert!(answers.next().is_none());
}

#[test]
fn a_given_variable_that_has_no_effect_is_refused() {
    let given = BTreeMap::from([("TIDINGS_CLUSTR".to_owned(), "shop".to_owned())]);
    let error = Builder::from_env_with(&given).unwrap_err().to_string();
    assert!(error.contains("TIDINGS_CLUSTR") && error.contains("did you mean TIDINGS_CLUSTER?"), "{error}");
}
