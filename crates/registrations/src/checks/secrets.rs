//! Removes the secrets of an HTTP check from a text in which its server repeats them.

use std::cmp::Reverse;

use percent_encoding::percent_decode_str;

use super::HttpCheck;
use super::url::CheckUrl;

/// Shorter words, such as `1` or `true`, are in any text, and are no secrets.
const WORD_CHARS_MIN: usize = 6;

/// The words in the credentials, the query values, the header values and the body of a check. A server may escape what
/// is between them, or repeat only a part.
pub struct CheckSecrets(Vec<String>);

impl CheckSecrets {
    /// The secrets of a check with this URL.
    pub fn of(http: &HttpCheck, url: &CheckUrl) -> Self {
        let mut texts: Vec<String> = http.headers.values().flatten().cloned().chain([http.body.clone()]).collect();
        for value in url.parameters().map(|pair| pair.split_once('=').map_or(pair, |(_, value)| value)) {
            texts.extend([value.to_owned(), decoded(value)]);
        }
        texts.extend(url.credentials().map(|credentials| String::from_utf8_lossy(&credentials).into_owned()));
        texts.extend(url.basic_authorization());
        let words = texts.iter().flat_map(|text| text.split(|c| !is_in_word(c)));
        let all = words.chain(texts.iter().map(String::as_str));
        let mut all: Vec<_> = all.filter(|word| word.chars().count() >= WORD_CHARS_MIN).map(str::to_owned).collect();
        all.sort_unstable_by(|a, b| (Reverse(a.len()), a).cmp(&(Reverse(b.len()), b)));
        all.dedup();
        Self(all)
    }

    /// Whether the text has a secret, also in percent-encoded form.
    pub fn are_in(&self, text: &str) -> bool {
        let decoded = decoded(text);
        self.0.iter().any(|secret| text.contains(secret) || decoded.contains(secret))
    }

    /// Replaces each secret by three dots, also one that the end of the text has cut off.
    pub fn hidden_in(&self, mut text: String) -> String {
        let front = text.trim_end_matches(is_in_word).len();
        if text.len() - front >= WORD_CHARS_MIN && self.0.iter().any(|secret| secret.starts_with(&text[front..])) {
            text.replace_range(front.., "...");
        }
        let text = self.0.iter().fold(text, |text, secret| text.replace(secret, "..."));
        let words = text.split_inclusive(char::is_whitespace);
        words.map(|word| if word.contains('%') && self.are_in(word) { "... " } else { word }).collect()
    }
}

/// Whether `path` repeats a `name=value` of the query of `url`. A value alone may be there by chance.
pub fn repeats_query(path: &str, url: &CheckUrl) -> bool {
    let path = decoded(path);
    url.parameters().any(|pair| pair.contains('=') && (path.contains(pair) || path.contains(&decoded(pair))))
}

fn decoded(text: &str) -> String {
    percent_decode_str(text).decode_utf8_lossy().into_owned()
}

fn is_in_word(c: char) -> bool {
    c.is_alphanumeric() || "-_".contains(c)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_a_server_repeats_is_hidden_and_the_rest_stays() {
        let mut http = HttpCheck::new("http://me:password@h/?full=1&token=in%2Fquery&bare-secret");
        http.headers.insert("Authorization".into(), vec!["Bearer in-header".into()]);
        http.body = r#"{"key": "in_body"}"#.into();
        let secrets = CheckSecrets::of(&http, &CheckUrl::parse(&http.url).expect("it is a URL"));
        let echo = r#"1 of 2: in/query in%2Fquery bare-secret in-header \"in_body\" password bWU6cGFzc3dvcmQ= in-head"#;
        assert_eq!(secrets.hidden_in(echo.to_owned()), r#"1 of 2: ... ... ... ... \"...\" ... ...= ..."#);
    }

    #[test]
    fn a_secret_is_found_in_an_encoded_url() {
        let http = HttpCheck::new("http://h/?token=p4ss!w0rd.x9&service=payments");
        let url = CheckUrl::parse(&http.url).expect("it is a URL");
        let secrets = CheckSecrets::of(&http, &url);
        let encoded = "%2F%3Ftoken%3Dp4ss%21w0rd.x9";
        assert!(secrets.are_in(&format!("next={encoded}")));
        assert_eq!(secrets.hidden_in(format!("no {encoded} 5%")), "no ... 5%");
        assert!(repeats_query(&format!("/login/{encoded}"), &url));
        assert!(!repeats_query("/payments/health", &url));
    }
}
