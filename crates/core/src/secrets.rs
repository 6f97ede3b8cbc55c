//! Hides what may be a secret in a text that others will read: a URL, a setting, or the output of a check.

const HIDDEN: &str = "...";

/// A part of a path that is this long, and has letters and digits, may be a token.
const TOKEN_CHARS_MIN: usize = 20;

/// Replaces by three dots the user and the password of a URL, the values of its query, the parts of its path that look
/// like tokens, and the value of each `key=value`. Client libraries quote all of these in their errors.
pub fn without_secrets(text: &str) -> String {
    let mut shown = String::with_capacity(text.len());
    // In JSON, quotes are all that separates two texts.
    for piece in without_loose_values(text).split_inclusive(|c: char| c.is_whitespace() || c == '"') {
        let word = piece.trim_end_matches(|c: char| c.is_whitespace() || ",:;\"')".contains(c));
        shown += &without_values(&without_users(word));
        shown += &piece[word.len()..];
    }
    shown
}

/// Hides the values that are not in the word of their key: `key='two words'` and `key = value`.
fn without_loose_values(mut rest: &str) -> String {
    let mut shown = String::with_capacity(rest.len());
    while let Some((key, after)) = rest.split_once('=') {
        let is_spaced = key.ends_with(' ');
        let value = if is_spaced { after.trim_start_matches(' ') } else { after };
        let end = match value.chars().next() {
            Some(quote @ ('"' | '\'')) => value[1..].find(quote).map_or(value.len(), |at| at + 2),
            _ if is_spaced => value.find(char::is_whitespace).unwrap_or(value.len()),
            _ => 0,
        };
        shown.extend([key, "=", if end > 0 { HIDDEN } else { "" }]);
        rest = &value[end..];
    }
    shown + rest
}

fn without_users(word: &str) -> String {
    let mut parts = word.split("://");
    let first = parts.next().unwrap_or_default();
    // Without a scheme, only `user:password@host` counts, because the id of an instance has an `@` too.
    let first = match first.strip_prefix("//") {
        Some(url) => format!("//{}", without_user(url)),
        None if first.rsplit_once('@').is_some_and(|(user, _)| user.contains(':')) => without_user(first),
        None => first.to_owned(),
    };
    parts.fold(first, |shown, url| format!("{shown}://{}", without_tokens(&without_user(url))))
}

/// `url` begins with its authority. A password may have any character, so it ends at the last `@`.
fn without_user(url: &str) -> String {
    let authority = &url[..url.find(['/', '?', '#']).unwrap_or(url.len())];
    let searched = if authority.contains(':') { url } else { authority };
    match searched.rfind('@') {
        // What follows may be the rest of a query.
        Some(at) if url[..at].contains(['?', '=']) => HIDDEN.to_owned(),
        Some(at) => format!("{HIDDEN}{}", &url[at..]),
        None => url.to_owned(),
    }
}

fn without_tokens(url: &str) -> String {
    let (place, query) = url.split_at(url.find(['?', '#']).unwrap_or(url.len()));
    let is_token = |part: &str| {
        let longest = part.split(|c: char| !c.is_ascii_alphanumeric()).max_by_key(|run| run.len()).unwrap_or_default();
        longest.len() >= TOKEN_CHARS_MIN && longest.contains(|c: char| c.is_ascii_digit())
    };
    let shown = |(index, part)| if index > 0 && is_token(part) { HIDDEN } else { part };
    place.split('/').enumerate().map(shown).collect::<Vec<_>>().join("/") + query
}

fn without_values(word: &str) -> String {
    let (front, query) = word.split_once('?').unwrap_or((word, ""));
    // A value that is a URL has lost its secrets already.
    let is_url =
        |value: &str| value.split_once("://").is_some_and(|(scheme, _)| scheme.chars().all(char::is_alphanumeric));
    if let Some((at, _)) = front.match_indices('=').find(|(at, _)| !is_url(&front[at + 1..])) {
        return format!("{}={HIDDEN}", &front[..at]);
    }
    if query.is_empty() {
        return word.to_owned();
    }
    let hidden = |pair: &str| match pair.split_once('=') {
        // A token in Base64 may end with its padding.
        Some((name, value)) if !value.trim_matches('=').is_empty() => format!("{name}={HIDDEN}"),
        None if pair.is_empty() => String::new(),
        _ => HIDDEN.to_owned(),
    };
    let pairs = query.split('#').next().unwrap_or_default().split('&');
    format!("{front}?{}", pairs.map(hidden).collect::<Vec<_>>().join("&"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_may_be_a_secret_is_hidden_and_the_rest_stays() {
        for (text, shown) in [
            ("http://user:secret@h:80/a?b", "http://...@h:80/a?..."),
            ("https://secret@h", "https://...@h"),
            ("http://a:secret@b:secret@h/x", "http://...@h/x"),
            ("password='hunter two' or password = hunter2 at db", "password=... or password =... at db"),
            (
                r#"{"a":"b@c","url":"pg://h/db?ssl=on","db":"down"}"#,
                r#"{"a":"b@c","url":"pg://h/db?ssl=...","db":"down"}"#,
            ),
            ("http://h?to=a@b&c2VjcmV0==#x", "http://h?to=...&..."),
            ("user:secret@tcp(h)/db", "...@tcp(h)/db"),
            ("//user:secret@h", "//...@h"),
            ("http://user:sec/ret@h/", "http://...@h/"),
            ("GET http://h/x?t=secret: 500\n", "GET http://h/x?t=...: 500\n"),
            ("at\npostgres://shop:p@ss@db/orders?sslkey=k, too", "at\npostgres://...@db/orders?sslkey=..., too"),
            ("bad login: password=hunter2 at db", "bad login: password=... at db"),
            ("jdbc:sqlserver://db;user=sa;password=hunter2", "jdbc:sqlserver://db;user=..."),
            ("http://h/cb#token=t far=https://u:p@h/", "http://h/cb#token=... far=https://...@h/"),
            (r#"{"a":"http://h/x","b":"amqp://u:p@q"}"#, r#"{"a":"http://h/x","b":"amqp://...@q"}"#),
            ("https://h/hook/T0AB1CD2EF3GH4IJ5KL6MN7/ping", "https://h/hook/.../ping"),
        ] {
            assert_eq!(without_secrets(text), shown);
        }
        for text in ["http://h/a@b", "/a@b", "web@a:80 is down, why? ", "http://[::1]/health-of-the-database-v2"] {
            assert_eq!(without_secrets(text), text);
        }
    }

    proptest::proptest! {
        #![proptest_config(proptest::prelude::ProptestConfig {
            rng_seed: proptest::test_runner::RngSeed::Fixed(1),
            cases: 4_096,
            ..Default::default()
        })]

        #[test]
        fn no_password_of_a_url_is_shown(before in "[a:/=?@\" ä]{0,8}", password in "[S1][S1:/?#=@;]{0,6}") {
            proptest::prop_assume!(!password.contains("://"));
            let shown = without_secrets(&format!("{before} postgres://app:{password}@db/x"));
            proptest::prop_assert!(!shown.contains(['S', '1']), "{}", shown);
        }
    }
}
