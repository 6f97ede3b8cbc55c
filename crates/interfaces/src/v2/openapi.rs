//! Generates `/v2/openapi.json` from the table of operations and the types.

use std::collections::BTreeSet;
use std::sync::LazyLock;

use axum::http::StatusCode;
use axum::response::Response;
use schemars::generate::SchemaSettings;
use schemars::transform::RecursiveTransform;
use schemars::{Schema, SchemaGenerator};
use serde_json::{Map, Value, json};

use super::operation::{Operation, RawAnswer, SchemaOf};
use super::parameters::INDEX;
use super::routes::GROUPS;
use super::types::{ErrorJson, EventJson};
use tidings_agent_runtime::http::error_response::{SCHEMA_VERSION, with_type};

const DESCRIPTION: &str = "\
    JSON in UTF-8. Times are in milliseconds, unless the name says otherwise.\n\n\
    Lists of members, instances and values come from the agent's own view, without asking other members. While the \
    agent has not joined or is isolated, they have `stale: true`.\n\n\
    If the agent was given tokens, every request but `/livez` and `/readyz` needs one: `Authorization: Bearer \
    TOKEN`, `X-Consul-Token: TOKEN` or `?token=TOKEN`. `GET` needs the scope `read`, except for `/v2/keys`. The \
    other operations need `write`. A token with the scope `register` is enough to change the instances of its \
    services, and to use its topics. A token file can also allow requests without a token.\n\n\
    Clients of Consul can use `/v1` instead.";

/// The statuses whose responses have an `Error` as their body.
const ERRORS: &[(u16, &str)] = &[
    (400, "A parameter or the body is invalid; `message` says why."),
    (401, "The request has no token, or an unknown one."),
    (
        403,
        "The token or the policy does not allow this (`forbidden`), or the other member refuses (`owner_refused`). Or \
         a request without a token names a host that is not this agent (`wrong_host`), or comes from a foreign web \
         page (`wrong_origin`). Or the agent has no tokens, and only root and its own user may do this \
         (`not_operator`).",
    ),
    (404, "The requested object does not exist."),
    (405, "The path does not support this method."),
    (408, "The request body took too long to arrive."),
    (409, "The current state does not allow this; `message` says why."),
    (413, "The request body, or the data in it, is larger than the limit."),
    (429, "The agent is at a limit of its rate; try again later."),
    (
        500,
        "An internal error, such as a bug or a full disk. Or the agent cannot tell, because it has reached no other \
         member or does not know the region. `message` says which.",
    ),
    (503, "The member is joining, leaving or stopped, another member does not answer, or a limit is reached."),
];

/// The errors of every operation that needs a token.
const COMMON_ERRORS: &[u16] = &[400, 401, 403, 503];

/// The errors of every operation that takes a body.
const BODY_ERRORS: &[u16] = &[408, 413];

pub(super) async fn document() -> Response {
    static TEXT: LazyLock<String> = LazyLock::new(|| format!("{:#}\n", DocumentWriter::new().document()));
    with_type(StatusCode::OK, "application/json", TEXT.as_str())
}

struct DocumentWriter {
    generator: SchemaGenerator,
    /// The names of the schemas that are whole responses, and so have `schema_version`.
    versioned: BTreeSet<String>,
}

impl DocumentWriter {
    fn new() -> Self {
        // A key is required if it is always written, even if a reader can do without it.
        let settings = SchemaSettings::draft2020_12().for_serialize().with_transform(RecursiveTransform(simplify));
        let settings = settings.with(|settings| settings.definitions_path = "/components/schemas".into());
        Self { generator: settings.into_generator(), versioned: BTreeSet::new() }
    }

    fn document(mut self) -> Value {
        let mut paths = json!({});
        for group in GROUPS.iter() {
            for operation in &group.operations {
                paths[operation.path][operation.method.as_str().to_lowercase()] = self.operation(operation, group.tag);
            }
        }
        let tags: Vec<_> =
            GROUPS.iter().map(|group| json!({ "name": group.tag, "description": group.description })).collect();
        let responses = self.errors();
        json!({
            "openapi": "3.1.0",
            "info": {
                "title": "tidings agent",
                "version": "2.0.0",
                "summary": "The native HTTP API of a tidings agent.",
                "license": { "name": "MIT OR Apache-2.0" },
                "description": DESCRIPTION,
            },
            "servers": [{ "url": "http://127.0.0.1:8500" }],
            "security": [{ "bearer": [] }, {}],
            "tags": tags,
            "paths": paths,
            "components": {
                "securitySchemes": { "bearer": { "type": "http", "scheme": "bearer" } },
                "responses": responses,
                "schemas": self.schemas(),
            },
        })
    }

    fn operation(&mut self, operation: &Operation, tag: &str) -> Value {
        let mut described = json!({
            "operationId": operation.id,
            "tags": [tag],
            "summary": operation.summary,
            "responses": self.responses(operation),
        });
        if let Some(details) = operation.details {
            described["description"] = json!(details);
        }
        if !operation.parameters.is_empty() {
            described["parameters"] = parameters(operation);
        }
        if !operation.requests.is_empty() {
            let content = json_content(operation.requests.iter().map(|request| self.schema(*request)).collect());
            described["requestBody"] = json!({ "required": operation.needs_body, "content": content });
        }
        if !operation.needs_token {
            described["security"] = json!([]);
        }
        described
    }

    fn responses(&mut self, operation: &Operation) -> Value {
        let mut responses = json!({});
        let common = if operation.needs_token { COMMON_ERRORS } else { &[] };
        let of_body = if operation.requests.is_empty() { &[] } else { BODY_ERRORS };
        for status in [common, of_body, operation.errors].concat() {
            responses[status.to_string()] = json!({ "$ref": format!("#/components/responses/{status}") });
        }
        for raw in &operation.raw_answers {
            responses[raw.status.to_string()] = self.raw_answer(raw);
        }
        if !operation.answers.is_empty() {
            responses["200"] = json!({ "description": "Success.", "content": self.answer_content(&operation.answers) });
        }
        if operation.query_names().any(|name| name == INDEX.name) {
            responses["200"]["headers"]["X-Tidings-Index"] = json!({
                "description": "The value for `index` in the next request.",
                "schema": { "type": "integer", "minimum": 1 },
            });
        }
        responses
    }

    fn raw_answer(&mut self, raw: &RawAnswer) -> Value {
        let mut content = json!({});
        for &media_type in raw.media_types {
            let kind = if media_type == "application/json" { "object" } else { "string" };
            content[media_type] = json!({ "schema": { "type": kind } });
            if media_type == "text/event-stream" {
                content[media_type]["x-data-schema"] = self.schema(SchemaGenerator::subschema_for::<EventJson>);
            }
        }
        json!({ "description": raw.description, "content": content })
    }

    fn errors(&mut self) -> Value {
        let content = self.answer_content(&[SchemaGenerator::subschema_for::<ErrorJson>]);
        let mut errors = json!({ "431": { "description": "The head of the request has more than 16 KiB." } });
        for (status, description) in ERRORS {
            errors[status.to_string()] = json!({ "description": description, "content": content });
        }
        errors
    }

    fn answer_content(&mut self, answers: &[SchemaOf]) -> Value {
        let schemas: Vec<Value> = answers.iter().map(|answer| self.schema(*answer)).collect();
        let names = schemas.iter().filter_map(|schema| schema["$ref"].as_str()?.rsplit('/').next());
        self.versioned.extend(names.map(str::to_owned));
        json_content(schemas)
    }

    fn schema(&mut self, of: SchemaOf) -> Value {
        let mut schema = of(&mut self.generator);
        self.generator.transforms_mut().for_each(|transform| transform.transform(&mut schema));
        schema.into()
    }

    /// The schemas of all types that the operations have named.
    fn schemas(mut self) -> Map<String, Value> {
        let all = self.generator.take_definitions(true).into_iter();
        let mut schemas: Map<_, _> = all.map(|(name, schema)| (public_name(&name).to_owned(), schema)).collect();
        for (_, schema) in schemas.iter_mut().filter(|(name, _)| self.versioned.contains(*name)) {
            schema["properties"]["schema_version"] = json!({ "$ref": "#/components/schemas/SchemaVersion" });
            if let Some(required) = schema["required"].as_array_mut() {
                required.push(json!("schema_version"));
            }
        }
        let description = "Incremented when a field that is not deprecated is removed or changes its meaning, but not \
            for new fields: ignore fields that you do not know.";
        let version = json!({ "type": "integer", "const": SCHEMA_VERSION, "description": description });
        schemas.insert("SchemaVersion".to_owned(), version);
        schemas
    }
}

fn parameters(operation: &Operation) -> Value {
    let described = operation.parameters.iter().map(|parameter| {
        let is_in_path = operation.has_in_path(parameter);
        json!({
            "name": parameter.name,
            "in": if is_in_path { "path" } else { "query" },
            "required": is_in_path,
            "description": parameter.description,
            "schema": (parameter.schema)(),
        })
    });
    described.collect()
}

/// A body that has one of these schemas.
fn json_content(schemas: Vec<Value>) -> Value {
    match &schemas[..] {
        [schema] => json!({ "application/json": { "schema": schema } }),
        _ => json!({ "application/json": { "schema": { "anyOf": schemas } } }),
    }
}

/// The name of a schema, or a reference to it, without the suffix of its type.
fn public_name(name: &str) -> &str {
    name.strip_suffix("Json").unwrap_or(name)
}

/// Removes from a schema what only concerns Rust.
fn simplify(schema: &mut Schema) {
    let Some(keywords) = schema.as_object_mut() else { return };
    keywords.remove("format");
    keywords.remove("default");
    if let Some(Value::String(reference)) = keywords.get_mut("$ref") {
        reference.truncate(public_name(reference).len());
    }
    if let Some(Value::String(description)) = keywords.get_mut("description") {
        *description = description.replace('\n', " ");
    }
    let required = keywords.get("required").and_then(Value::as_array).cloned().unwrap_or_default();
    let properties = keywords.get_mut("properties").and_then(Value::as_object_mut).into_iter().flatten();
    let optional = properties.filter(|(name, _)| !required.iter().any(|required| required == *name));
    optional.filter_map(|(_, property)| property.as_object_mut()).for_each(forbid_null);
}

/// An optional key is left out. It is never null, as an `Option` could be.
fn forbid_null(property: &mut Map<String, Value>) {
    if let Some(Value::Array(values)) = property.get_mut("enum") {
        values.retain(|value| !value.is_null());
    }
    if let Some(kinds) = property.get_mut("type").filter(|kinds| kinds[1] == "null") {
        *kinds = kinds[0].take();
    }
    if let Some(choices) = property.get_mut("anyOf").filter(|choices| choices[1]["type"] == "null")
        && let Value::Object(present) = choices[0].take()
    {
        property.remove("anyOf");
        property.extend(present);
    }
}
