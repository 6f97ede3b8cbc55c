//! Generates the manual's page on `/v2` from the OpenAPI document of a running agent, and checks that it is current.

use serde_json::Value;

use crate::page::{escaped, keep, table};
use crate::support::files::root;
use crate::support::process::Process;
use crate::support::request::request;

const INTRODUCTION: &str = "\
# The HTTP API

This page has every route of an agent's own API, with its parameters and its JSON. An agent serves the same description
as `/v2/openapi.json`, from which you can generate a client. [A chapter](../guides/find.md#over-http) introduces the
API. For example, this lists the instances of `web` that get calls:

```sh
curl 'localhost:8500/v2/services/web?healthy=true'
```

<!-- Generated: UPDATE_DOCS=1 cargo test reference -->
";

#[test]
fn the_reference_has_every_route() {
    let (_agent, http) = Process::agent("a", &[]);
    let (status, text) = request(&http, "GET", "/v2/openapi.json", "", &Value::Null).expect("the agent answers");
    assert_eq!(status, 200, "{text}");
    keep(&root().join("docs/reference/http-api.md"), &page(&serde_json::from_str(&text).expect("it is JSON")));
}

fn page(document: &Value) -> String {
    let operations: Vec<(String, &Value)> = entries(&document["paths"])
        .flat_map(|(path, all)| {
            entries(all).map(move |(method, one)| (format!("{} {path}", method.to_uppercase()), one))
        })
        .collect();
    let row = |(route, operation): &(String, &Value)| {
        [link(route), text(&operation["tags"][0]).to_owned(), text(&operation["summary"]).to_owned()]
    };
    let errors = entries(&document["components"]["responses"]).map(|(status, one)| [status.clone(), description(one)]);
    [
        format!("{INTRODUCTION}{}", paragraph(&document["info"])),
        format!("\n## Routes\n{}", table(["route", "tag", "what it does"], operations.iter().map(row))),
        operations.iter().map(|(route, one)| operation(route, one)).collect(),
        format!("\n## Errors\n\nThe body of each is an {}.\n{}", link("Error"), table(["status", "meaning"], errors)),
        "\n## Types\n".to_owned(),
        entries(&document["components"]["schemas"]).map(|(name, one)| named_type(name, one)).collect(),
    ]
    .concat()
}

fn operation(route: &str, operation: &Value) -> String {
    let parameter = |one: &Value| [format!("`{}`", text(&one["name"])), type_of(&one["schema"]), description(one)];
    let parameters = table(["parameter", "type", "meaning"], items(&operation["parameters"]).map(parameter));
    let mut facts = String::new();
    if let Some(body) = content(&operation["requestBody"]) {
        facts += &format!("- The request has {body}.\n");
    }
    let (errors, own): (Vec<_>, Vec<_>) =
        entries(&operation["responses"]).partition(|(_, one)| one["$ref"].is_string());
    for (status, response) in own {
        let body = content(response).map(|body| format!(" The body is {body}.")).unwrap_or_default();
        facts += &format!("- Status {status}: {}{body}\n", escaped(&description(response)));
        for (name, header) in entries(&response["headers"]) {
            facts += &format!("  - Header `{name}`: {}\n", escaped(&description(header)));
        }
    }
    if !errors.is_empty() {
        let statuses: Vec<&str> = errors.iter().map(|(status, _)| status.as_str()).collect();
        facts += &format!("- [Errors](#errors): {}.\n", statuses.join(", "));
    }
    let summary = escaped(text(&operation["summary"]));
    format!("\n### {route}\n\n{summary}\n{}{parameters}\n{facts}", paragraph(operation))
}

/// The types of a request's or a response's body.
fn content(message: &Value) -> Option<String> {
    let one = |(media, content): (&String, &Value)| match media.as_str() {
        "application/json" => type_of(&content["schema"]),
        _ => format!("`{media}`"),
    };
    let all: Vec<String> = entries(&message["content"]).map(one).collect();
    (!all.is_empty()).then(|| all.join(" or "))
}

fn named_type(name: &str, schema: &Value) -> String {
    let rows = fields("", schema);
    let rest = match rows.is_empty() {
        true => format!("\nIts type is: {}.\n", type_of(schema)),
        false => table(["field", "type", "meaning"], rows),
    };
    format!("\n### {name}\n{}{rest}", paragraph(schema))
}

/// The fields of an object, and those of the objects within it that have no name.
fn fields(prefix: &str, schema: &Value) -> Vec<[String; 3]> {
    let mut rows = Vec::new();
    for (name, field) in entries(&schema["properties"]) {
        let presence = if items(&schema["required"]).any(|one| one == name) { "" } else { ", optional" };
        rows.push([format!("`{prefix}{name}`"), type_of(field) + presence, description(field)]);
        rows.extend(fields(&format!("{prefix}{name}."), field));
        rows.extend(fields(&format!("{prefix}{name}[]."), &field["items"]));
    }
    rows
}

fn type_of(schema: &Value) -> String {
    if let Some((_, name)) = text(&schema["$ref"]).rsplit_once('/') {
        return link(name);
    }
    let values = items(&schema["enum"]).chain(schema.get("const"));
    let values = values.map(|value| format!("`{}`", value.as_str().map_or_else(|| value.to_string(), str::to_owned)));
    let choices: Vec<String> = values.chain(items(&schema["anyOf"]).map(type_of)).collect();
    match text(&schema["type"]) {
        _ if !choices.is_empty() => choices.join(" or "),
        "array" => format!("array of {}", type_of(&schema["items"])),
        "object" if schema["additionalProperties"].is_object() => {
            format!("map of {}", type_of(&schema["additionalProperties"]))
        }
        "" if schema["type"].is_array() => items(&schema["type"]).map(text).collect::<Vec<_>>().join(" or "),
        "" => "any JSON".to_owned(),
        plain => plain.to_owned(),
    }
}

/// A link to the section with this title.
fn link(title: &str) -> String {
    format!("[{title}](#{})", super::anchor(title))
}

fn paragraph(described: &Value) -> String {
    described["description"].as_str().map(|text| format!("\n{}\n", escaped(text))).unwrap_or_default()
}

fn description(described: &Value) -> String {
    text(&described["description"]).to_owned()
}

fn text(value: &Value) -> &str {
    value.as_str().unwrap_or_default()
}

fn entries(object: &Value) -> impl Iterator<Item = (&String, &Value)> {
    object.as_object().into_iter().flatten()
}

fn items(array: &Value) -> impl Iterator<Item = &Value> {
    array.as_array().into_iter().flatten()
}
