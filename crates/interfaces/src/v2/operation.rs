//! What is known of one operation of `/v2`: its handler, and its description in the OpenAPI document.

use std::borrow::Cow;

use axum::handler::Handler;
use axum::http::Method;
use axum::routing::{MethodFilter, MethodRouter, on};
use schemars::{JsonSchema, Schema, SchemaGenerator};

use super::V2Api;
use super::parameters::Parameter;

/// Gives the schema of a type.
pub(super) type SchemaOf = fn(&mut SchemaGenerator) -> Schema;

pub(super) struct Operation {
    pub(super) method: Method,
    pub(super) path: &'static str,
    /// `None` if another API serves the path.
    pub(super) handler: Option<MethodRouter<V2Api>>,
    /// Generated clients name their functions after it.
    pub(super) id: &'static str,
    pub(super) summary: &'static str,
    pub(super) details: Option<&'static str>,
    pub(super) parameters: &'static [Parameter],
    /// The body of the request has one of these types.
    pub(super) requests: Vec<SchemaOf>,
    pub(super) needs_body: bool,
    /// The body of a response with the status 200 has one of these types.
    pub(super) answers: Vec<SchemaOf>,
    pub(super) raw_answers: Vec<RawAnswer>,
    /// The statuses of errors, except those that every operation with a token or a body has.
    pub(super) errors: &'static [u16],
    pub(super) needs_token: bool,
}

/// A response whose body is none of the types of `/v2`.
pub(super) struct RawAnswer {
    pub(super) status: u16,
    pub(super) media_types: &'static [&'static str],
    pub(super) description: &'static str,
}

impl Operation {
    pub(super) fn new<T: 'static>(method: Method, path: &'static str, handler: impl Handler<T, V2Api>) -> Self {
        let filter = MethodFilter::try_from(method.clone()).expect("the table has only standard methods");
        Self { handler: Some(on(filter, handler)), ..Self::served_elsewhere(method, path) }
    }

    pub(super) fn served_elsewhere(method: Method, path: &'static str) -> Self {
        Self {
            method,
            path,
            handler: None,
            id: "",
            summary: "",
            details: None,
            parameters: &[],
            requests: Vec::new(),
            needs_body: false,
            answers: Vec::new(),
            raw_answers: Vec::new(),
            errors: &[],
            needs_token: true,
        }
    }

    pub(super) fn about(self, id: &'static str, summary: &'static str) -> Self {
        Self { id, summary, ..self }
    }

    pub(super) fn details(self, details: &'static str) -> Self {
        Self { details: Some(details), ..self }
    }

    /// Sets the parameters. Those that the path does not name belong to the query.
    pub(super) fn with(self, parameters: &'static [Parameter]) -> Self {
        Self { parameters, ..self }
    }

    pub(super) fn takes<T: JsonSchema>(self) -> Self {
        Self { needs_body: true, ..self.may_take::<T>() }
    }

    pub(super) fn may_take<T: JsonSchema>(mut self) -> Self {
        self.requests.push(SchemaGenerator::subschema_for::<T>);
        self
    }

    pub(super) fn answers<T: JsonSchema>(mut self) -> Self {
        self.answers.push(SchemaGenerator::subschema_for::<T>);
        self
    }

    pub(super) fn answers_raw(
        mut self,
        status: u16,
        media_types: &'static [&'static str],
        description: &'static str,
    ) -> Self {
        self.raw_answers.push(RawAnswer { status, media_types, description });
        self
    }

    pub(super) fn fails(self, errors: &'static [u16]) -> Self {
        Self { errors, ..self }
    }

    pub(super) fn without_token(self) -> Self {
        Self { needs_token: false, ..self }
    }

    /// The path for the router. A topic or a key at its end may contain slashes that are not escaped.
    pub(super) fn route(&self) -> Cow<'static, str> {
        match self.path.rsplit_once("/{") {
            Some((front, name @ ("topic}" | "key}"))) if !front.starts_with("/v2/keys") => {
                format!("{front}/{{*{name}").into()
            }
            _ => self.path.into(),
        }
    }

    pub(super) fn has_in_path(&self, parameter: &Parameter) -> bool {
        self.path
            .split('/')
            .any(|part| part.strip_prefix('{').and_then(|part| part.strip_suffix('}')) == Some(parameter.name))
    }

    pub(super) fn query_names(&self) -> impl Iterator<Item = &'static str> {
        self.parameters.iter().filter(|parameter| !self.has_in_path(parameter)).map(|parameter| parameter.name)
    }
}
