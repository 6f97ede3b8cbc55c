//! The methods of a member for values, messages and queries.

use std::sync::Mutex;

use bytes::Bytes;
use tidings::Registry;
use tidings::messaging::limits::HANDLERS_AT_ONCE;
use tidings::messaging::{IncomingQuery, Query};

use crate::arguments::{Arguments, Entries};
use crate::member::task_of;
use crate::object::{Methods, no_method};
use crate::process::lock;
use crate::stream::stream;
use crate::{Error, ErrorKind, Object, Task, Value, records};

/// A query that a handler works on; `None` once it has its reply.
struct Reply(Mutex<Option<IncomingQuery>>);

pub(crate) fn call(registry: &Registry, method: &str, arguments: &mut Arguments) -> Result<Value, Error> {
    Ok(match method {
        "set_value" => {
            let (key, data): (String, Bytes) = (arguments.take("key")?, arguments.take("data")?);
            task_of(registry, async move |registry| Ok(registry.set_value(&key, data).await?))
        }
        "remove_value" => {
            let key: String = arguments.take("key")?;
            task_of(registry, async move |registry| Ok(registry.remove_value(&key).await?))
        }
        "values" => Value::list(registry.values().get(&arguments.take::<String>("key")?).map(records::value)),
        "values_with_prefix" => {
            Value::list(registry.values().with_prefix(&arguments.take::<String>("prefix")?).map(records::value))
        }
        "watch_values" => {
            let watch = registry.watch_values(&arguments.take::<String>("prefix")?);
            stream(watch, |values| Value::list(values.iter().map(records::value))).into()
        }
        "publish" => {
            let (topic, data): (String, Bytes) = (arguments.take("topic")?, arguments.take("data")?);
            task_of(registry, async move |registry| Ok(registry.publish(&topic, data).await?))
        }
        "subscribe" => stream(registry.subscribe(&arguments.take::<String>("topic")?)?, records::message).into(),
        "may_miss_messages" => registry.may_miss_messages(&arguments.take::<String>("topic")?).into(),
        "query" => {
            let query = read_query(registry, arguments)?;
            Task::new(async { Ok(stream(query.await?, records::answer)) }).into()
        }
        "handle_queries" => stream(registry.handle_queries(&arguments.take::<String>("topic")?)?, with_reply).into(),
        "handlers_at_once" => (HANDLERS_AT_ONCE as u64).into(),
        _ => return Err(no_method(method)),
    })
}

fn read_query(registry: &Registry, arguments: &mut Arguments) -> Result<Query, Error> {
    let mut query = registry.query(&arguments.take::<String>("topic")?, arguments.take::<Bytes>("data")?);
    if let Some(service) = arguments.take::<Option<String>>("service")? {
        query = query.to_service(&service);
    }
    for (key, value) in arguments.take::<Entries<String>>("tags")?.0 {
        query = query.with_tag(&key, &value);
    }
    let members: Option<Vec<String>> = arguments.take("members")?;
    if members.as_ref().is_some_and(Vec::is_empty) {
        return Err(ErrorKind::NoInstance.with("the list of members is empty; leave it out to ask all members"));
    }
    for name in members.unwrap_or_default() {
        query = query.to_member(&name);
    }
    Ok(arguments.take::<Option<_>>("timeout")?.into_iter().fold(query, Query::with_timeout))
}

fn with_reply(query: IncomingQuery) -> Value {
    Value::list([records::query(&query), Object::new(Reply(Mutex::new(Some(query)))).into()])
}

impl Methods for Reply {
    fn call(&self, method: &str, arguments: &mut Arguments) -> Result<Value, Error> {
        match method {
            "answer" => {
                let data: Option<Bytes> = arguments.take("the answer of a handler")?;
                lock(&self.0).take().map(|query| query.answer(data.unwrap_or_default())).transpose()?;
            }
            "fail" => {
                let text: String = arguments.take("text")?;
                lock(&self.0).take().into_iter().for_each(|query| query.fail(&text));
            }
            _ => return Err(no_method(method)),
        }
        Ok(Value::Null)
    }
}
