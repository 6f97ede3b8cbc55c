//! The module `tidings.node`. It only converts between the values of JavaScript and those of `tidings-bindings`.

use napi::bindgen_prelude::{Buffer, FromNapiValue, JsObjectValue, Null, Object, ToNapiValue, Uint8Array, Unknown};
use napi::{Env, JsValue, Property, Result, ValueType};
use napi_derive::napi;
use tidings_bindings::{self as common, Error, ErrorKind, Value};

#[napi]
pub struct NativeObject(common::Object);

#[napi]
pub struct Task(common::Task);

#[napi]
pub struct Wakeups {
    wakeups: common::Wakeups,
    #[napi(readonly)]
    pub descriptor: i32,
}

#[napi]
impl NativeObject {
    #[napi(catch_unwind)]
    pub fn call<'env>(&self, env: &'env Env, method: String, arguments: Vec<Unknown>) -> Result<Unknown<'env>> {
        let arguments = arguments.into_iter().map(|one| from_js(one, 0)).collect::<Result<_>>()?;
        to_js(env, self.0.call(&method, arguments).map_err(thrown)?)
    }
}

/// Both ways to run a task return an array with its result, which is empty while there is none.
#[napi]
impl Task {
    #[napi(catch_unwind)]
    pub fn poll<'env>(&self, env: &'env Env, wakeups: &Wakeups, number: u32) -> Result<Unknown<'env>> {
        to_js(env, Value::List(self.0.poll(&wakeups.wakeups, number).map_err(thrown)?.into_iter().collect()))
    }

    #[napi(catch_unwind)]
    pub fn wait<'env>(&self, env: &'env Env, seconds: f64) -> Result<Unknown<'env>> {
        to_js(env, Value::List(self.0.wait(seconds).map_err(thrown)?.into_iter().collect()))
    }

    #[napi(catch_unwind)]
    pub fn cancel(&self) {
        self.0.cancel();
    }
}

#[napi]
impl Wakeups {
    #[napi(constructor, catch_unwind)]
    pub fn new() -> Result<Self> {
        let (wakeups, descriptor) = common::Wakeups::new().map_err(thrown)?;
        Ok(Self { wakeups, descriptor })
    }

    #[napi(catch_unwind)]
    pub fn take(&self) -> Vec<u32> {
        self.wakeups.take()
    }
}

#[napi(catch_unwind)]
pub fn root() -> NativeObject {
    NativeObject(common::root_without_forks())
}

/// `errors.ts` takes the kind out of the message.
fn thrown(error: Error) -> napi::Error {
    napi::Error::from_reason(format!("{}: {}", error.kind.as_str(), error.message))
}

fn from_js(value: Unknown, depth: usize) -> Result<Value> {
    let refused = |what: &str| {
        Err(thrown(ErrorKind::Type.with(format!("an argument is {what}; give bytes, text or a plain object"))))
    };
    Ok(match value.get_type()? {
        ValueType::Undefined | ValueType::Null => Value::Null,
        ValueType::Boolean => Value::Bool(bool::from_unknown(value)?),
        ValueType::Number => Value::Number(f64::from_unknown(value)?),
        ValueType::String => Value::Text(String::from_unknown(value)?),
        ValueType::Object if value.is_typedarray()? => Value::Bytes(Uint8Array::from_unknown(value)?.to_vec().into()),
        ValueType::Object if depth >= Value::DEPTH_MAX => return refused("nested too deeply"),
        ValueType::Object if value.is_array()? => {
            let items = Vec::<Unknown>::from_unknown(value)?.into_iter();
            Value::List(items.map(|item| from_js(item, depth + 1)).collect::<Result<_>>()?)
        }
        ValueType::Object => {
            let (object, mut entries) = (Object::from_unknown(value)?, Vec::new());
            if !is_plain(&object)? {
                return refused("an instance of a class");
            }
            for key in Object::keys(&object)? {
                // A property that is `undefined` is left out.
                if let Some(value) = object.get::<Unknown>(&key)? {
                    entries.push((key, from_js(value, depth + 1)?));
                }
            }
            Value::Map(entries)
        }
        other => return refused(&format!("a {other}")),
    })
}

/// The entries of a `Map` or a `Set` are no properties, and would be lost.
fn is_plain(object: &Object) -> Result<bool> {
    let prototype = object.get_prototype()?;
    let is_null = |value: &Unknown| Ok(value.get_type()? == ValueType::Null);
    if is_null(&prototype)? { Ok(true) } else { is_null(&Object::from_unknown(prototype)?.get_prototype()?) }
}

fn to_js(env: &Env, value: Value) -> Result<Unknown<'_>> {
    match value {
        Value::Null => Null.into_unknown(env),
        Value::Bool(is_true) => is_true.into_unknown(env),
        Value::Number(number) => number.into_unknown(env),
        Value::Text(text) => text.into_unknown(env),
        Value::Bytes(bytes) => Buffer::from(bytes.to_vec()).into_unknown(env),
        Value::Span(span) => (span.as_secs_f64() * 1_000.0).into_unknown(env),
        Value::List(items) => {
            items.into_iter().map(|item| to_js(env, item)).collect::<Result<Vec<_>>>()?.into_unknown(env)
        }
        Value::Map(entries) => object_of(env, entries),
        Value::Record(_, fields) => object_of(env, fields),
        Value::Object(object) => NativeObject(object).into_unknown(env),
        Value::Task(task) => Task(task).into_unknown(env),
    }
}

/// The properties are defined, and not assigned, so that a key such as `__proto__` stays a key.
fn object_of(env: &Env, entries: Vec<(impl AsRef<str>, Value)>) -> Result<Unknown<'_>> {
    let mut object = Object::new(env)?;
    for (key, value) in entries {
        object.define_properties(&[Property::new().with_name(env, key.as_ref())?.with_value(&to_js(env, value)?)])?;
    }
    object.into_unknown(env)
}
