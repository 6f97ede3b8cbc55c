//! Marks the texts in a template's expressions as its own, so that they are never [encoded](super::foreign_text).

use std::sync::{Mutex, PoisonError};

use minijinja::machinery::{Token, tokenize};
use minijinja::syntax::SyntaxConfig;
use minijinja::{Environment, Error, ErrorKind, Value, filters};

use super::foreign_text::is_special;

/// The source with `safe` on the literals that need it, and with calls that keep that mark. Lines stay as they are.
pub(super) fn with_own_text_marked(mut source: String, syntax: &SyntaxConfig) -> Result<String, Error> {
    // The engine reports a syntax error itself.
    let tokens: Vec<_> = tokenize(&source, false, syntax.clone()).map_while(Result::ok).collect();
    let mut insertions = Vec::new();
    // The start of each open bracket, and whether it is that of a slice.
    let mut open: Vec<(u32, bool)> = Vec::new();
    // Literals that follow each other are one text.
    for run in tokens.chunk_by(|one, next| literal(&one.0).and(literal(&next.0)).is_some()) {
        let (token, span) = &run[0];
        match token {
            _ if run.iter().filter_map(|one| literal(&one.0)).any(|text| text.contains(is_special)) => {
                insertions.extend([(span.start_offset, "("), (run[run.len() - 1].1.end_offset, "|safe)")]);
            }
            Token::BracketOpen | Token::BraceOpen => open.push((span.start_offset, false)),
            Token::Colon => open.last_mut().into_iter().for_each(|(_, is_slice)| *is_slice = true),
            Token::BracketClose if let Some((start, true)) = open.last().copied() => {
                insertions.extend([(start, ".before_slice()"), (span.end_offset, ".after_slice()")]);
            }
            _ => {}
        }
        if matches!(token, Token::BracketClose | Token::BraceClose) {
            open.pop();
        }
    }
    let is_autoescape = |pair: &&[_; 2]| matches!(pair, [(Token::BlockStart, _), (Token::Ident("autoescape"), _)]);
    if let Some([(_, span), _]) = tokens.array_windows().find(is_autoescape) {
        let text = format!("line {} has autoescape; use the filter e or raw in its place", span.start_line);
        return Err(Error::new(ErrorKind::SyntaxError, text));
    }
    insertions.sort_by_key(|(at, _)| *at);
    let mut marked = String::new();
    let mut copied = 0;
    for (at, text) in insertions {
        marked.extend([&source[copied..at as usize], text]);
        copied = at as usize;
    }
    source.replace_range(..copied, &marked);
    Ok(source)
}

/// A text without special characters needs no mark, and leaves a member's text real when it is joined with that.
pub(super) fn own_text(text: String) -> Value {
    if text.contains(is_special) { filters::safe(text) } else { text.into() }
}

/// The engine forgets that a text is safe when it takes a slice of it.
pub(super) fn keep_own_text_in_slices(environment: &mut Environment<'static>) {
    let were_safe = Mutex::new(Vec::new());
    environment.set_unknown_method_callback(move |_, value: &Value, method, _| {
        let mut were_safe = were_safe.lock().unwrap_or_else(PoisonError::into_inner);
        match method {
            "before_slice" => were_safe.push(value.is_safe()),
            "after_slice" if were_safe.pop() == Some(true) => return Ok(filters::safe(value.to_string())),
            "after_slice" => {}
            _ => return Err(ErrorKind::UnknownMethod.into()),
        }
        Ok(value.clone())
    });
}

fn literal<'a>(token: &'a Token<'_>) -> Option<&'a str> {
    match token {
        Token::Str(text) => Some(text),
        Token::String(text) => Some(text),
        _ => None,
    }
}
