//! Parses query strings as Consul's clients write them. Knows nothing of responses.

use std::sync::Arc;
use std::time::Duration;

use axum::extract::FromRequestParts;
use axum::http::request::Parts;

use tidings_core::grammar::parse_go_span;
use tidings_core::view::scope::LookupScope;

/// Maximum number of parameters in a query string. A request with more is refused.
pub const PARAMETERS_MAX: usize = 256;

/// Longest time for which a request waits for a change, whatever it asks for.
pub const WAIT_MAX: Duration = Duration::from_secs(10 * 60);

/// Time for which a blocking query waits for a change if it has no `wait` parameter.
pub const WAIT_DEFAULT: Duration = Duration::from_secs(5 * 60);

/// The parameters of a query string, in order. A handler takes them as an argument.
#[derive(Clone, Debug)]
pub struct QueryString {
    pairs: Arc<[(String, String)]>,
}

/// A parameter is malformed. The text says which one, and what is expected.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
#[error("{0}")]
pub struct QueryError(pub String);

impl QueryString {
    /// Parses the part of a URL after `?`. Decodes percent signs and plus signs, and replaces bytes that are not UTF-8.
    ///
    /// # Errors
    /// There are more than [`PARAMETERS_MAX`] parameters.
    pub fn parse(text: Option<&str>) -> Result<Self, QueryError> {
        let pairs = form_urlencoded::parse(text.unwrap_or_default().as_bytes()).into_owned();
        let pairs: Arc<[_]> = pairs.take(PARAMETERS_MAX + 1).collect();
        if pairs.len() > PARAMETERS_MAX {
            return Err(QueryError(format!("more than {PARAMETERS_MAX} parameters")));
        }
        Ok(Self { pairs })
    }

    /// The first value of a parameter.
    pub fn value(&self, name: &str) -> Option<&str> {
        self.pairs.iter().find(|(key, _)| key == name).map(|(_, value)| value.as_str())
    }

    /// The first value of a parameter; `None` if it is absent or empty.
    pub fn text(&self, name: &str) -> Option<&str> {
        self.value(name).filter(|value| !value.is_empty())
    }

    /// Every value of a parameter, in order.
    pub fn values(&self, name: &str) -> impl Iterator<Item = &str> {
        self.pairs.iter().filter(move |(key, _)| key == name).map(|(_, value)| value.as_str())
    }

    /// The names of the parameters, in order.
    pub fn names(&self) -> impl Iterator<Item = &str> {
        self.pairs.iter().map(|(name, _)| name.as_str())
    }

    /// Whether the query has no parameters except those in `names`.
    pub fn has_only(&self, names: &[&str]) -> bool {
        self.pairs.iter().all(|(key, _)| names.contains(&key.as_str()))
    }

    /// The value of a boolean parameter. False if it is absent, true if it is present without a value.
    ///
    /// # Errors
    /// The value is not one that Go's `ParseBool` accepts.
    pub fn flag(&self, name: &str) -> Result<bool, QueryError> {
        match self.value(name) {
            None => Ok(false),
            Some("") => Ok(true),
            Some(value) => {
                parse_bool(value).ok_or_else(|| QueryError(format!("{name} is true or false, not {value:?}")))
            }
        }
    }

    /// The scope of the requested instances. `namespace` is the name of the parameter for the namespace; that for the
    /// group is always `group`.
    pub fn scope(&self, namespace: &str) -> LookupScope {
        LookupScope::of(self.value(namespace), self.value("group"))
    }

    /// The parameters of a blocking query.
    ///
    /// # Errors
    /// `index` is not a number, or `wait` is not a duration.
    pub fn blocking(&self) -> Result<BlockingQuery, QueryError> {
        let index = match self.text("index") {
            None => 0,
            Some(text) => text.parse().map_err(|_| QueryError(format!("index is a number, not {text:?}")))?,
        };
        let wait = match self.text("wait") {
            None => WAIT_DEFAULT,
            Some(text) => parse_duration(text).ok_or_else(|| {
                QueryError(format!("wait is a span of time with a unit, such as 30s or 1m30s, not {text:?}"))
            })?,
        };
        Ok(BlockingQuery { index, wait: wait.min(WAIT_MAX) })
    }
}

impl<S: Sync> FromRequestParts<S> for QueryString {
    type Rejection = QueryError;

    /// The first call for a request parses the query string. Later calls get the same result: the middleware calls this
    /// first, and then the handler.
    async fn from_request_parts(parts: &mut Parts, _: &S) -> Result<Self, QueryError> {
        if let Some(query) = parts.extensions.get::<Self>() {
            return Ok(query.clone());
        }
        let query = Self::parse(parts.uri.query())?;
        parts.extensions.insert(query.clone());
        Ok(query)
    }
}

/// How a request waits for a change: until the change index differs from the client's, or the time is over.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct BlockingQuery {
    /// The change index that the client received last; 0 does not wait.
    pub index: u64,
    /// The longest time to wait.
    pub wait: Duration,
}

/// Parses a boolean as Go's `ParseBool` does.
pub fn parse_bool(text: &str) -> Option<bool> {
    match text {
        "1" | "t" | "T" | "TRUE" | "true" | "True" => Some(true),
        "0" | "f" | "F" | "FALSE" | "false" | "False" => Some(false),
        _ => None,
    }
}

/// Parses a duration as Go's `ParseDuration` does: numbers with units, such as `1m30s`, `1.5h` or `120000ms`; `0` needs
/// no unit. `None` for negative durations and for those above 292 years.
pub fn parse_duration(text: &str) -> Option<Duration> {
    parse_go_span(text)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn query(text: &str) -> QueryString {
        QueryString::parse(Some(text)).unwrap()
    }

    #[test]
    fn a_flag_is_true_when_it_is_there_and_empty_or_says_so_as_go_does() {
        assert!(query("passing").flag("passing").unwrap());
        assert!(query("passing=").flag("passing").unwrap());
        assert!(query("passing=T&x=1").flag("passing").unwrap());
        assert!(!query("passing=false").flag("passing").unwrap());
        assert!(!query("").flag("passing").unwrap());
        for wrong in ["passing=yes", "passing=2", "passing=tRUE"] {
            assert!(query(wrong).flag("passing").is_err(), "{wrong}");
        }
    }

    #[test]
    fn spans_are_read_as_go_reads_them() {
        let millis = |text| parse_duration(text).map(|span| span.as_millis());
        assert_eq!(millis("120000ms"), Some(120_000));
        assert_eq!(millis("1m30s"), Some(90_000));
        assert_eq!(millis("90m"), Some(5_400_000));
        assert_eq!(millis("1.5h"), Some(5_400_000));
        assert_eq!(millis("+.5s"), Some(500));
        assert_eq!(millis("1.s"), Some(1_000));
        assert_eq!(millis("0"), Some(0));
        assert_eq!(parse_duration("1us500ns"), Some(Duration::from_nanos(1_500)));
        assert_eq!(parse_duration("1µs"), Some(Duration::from_micros(1)));
        for wrong in
            ["", "30", "-1s", "1", "s", ".s", "1x", "1s 2s", "99999999h", "1d", "1.2.3s", "9".repeat(60).as_str()]
        {
            assert_eq!(parse_duration(wrong), None, "{wrong:?}");
        }
    }

    #[test]
    fn a_blocking_query_has_defaults_and_a_limit() {
        assert_eq!(
            query("wait=120000ms").blocking().unwrap(),
            BlockingQuery { index: 0, wait: Duration::from_secs(120) }
        );
        assert_eq!(query("index=7").blocking().unwrap(), BlockingQuery { index: 7, wait: WAIT_DEFAULT });
        assert_eq!(query("index=7&wait=2h").blocking().unwrap().wait, WAIT_MAX);
        assert_eq!(query("index=&wait=").blocking().unwrap(), BlockingQuery { index: 0, wait: WAIT_DEFAULT });
        assert!(query("index=7&wait=30").blocking().is_err(), "a bare number is no span of time");
        assert!(query("index=-1").blocking().is_err());
        assert!(query("index=18446744073709551616").blocking().is_err());
    }

    #[test]
    fn parameters_repeat_and_are_decoded() {
        let text = "node-meta=rack_name%3A2304&stale=&tag=a&tag=b+c";
        let query = query(text);
        assert_eq!(query.value("node-meta"), Some("rack_name:2304"));
        assert_eq!(query.values("tag").collect::<Vec<_>>(), ["a", "b c"]);
        assert_eq!((query.value("stale"), query.text("stale")), (Some(""), None));
        assert!(QueryString::parse(Some(&"a&".repeat(PARAMETERS_MAX + 1))).is_err());
    }

    proptest::proptest! {
        #[test]
        fn no_query_panics(text in ".{0,200}") {
            let query = QueryString::parse(Some(&text)).unwrap();
            let _ = (query.blocking(), query.flag("a"), parse_duration(&text), parse_bool(&text));
        }
    }
}
