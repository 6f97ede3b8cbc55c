//! Chooses the format of `/metrics` for a client.

use tidings::internal::metrics::MetricsFormat;
use tidings_agent_runtime::http::content_negotiation;

/// The format for a client with this `Accept` header: OpenMetrics if the client wants it at least as much as text.
pub(super) fn accepted(header: Option<&str>) -> MetricsFormat {
    let header = header.unwrap_or_default();
    let is_open =
        |range: &content_negotiation::MediaRange<'_>| range.kind.eq_ignore_ascii_case("application/openmetrics-text");
    let is_spoken = |range: &content_negotiation::MediaRange<'_>| {
        range.quality > 0 && matches!(range.param("version"), None | Some("1.0.0" | "0.0.1"))
    };
    let open = content_negotiation::ranges(header).filter(is_open).filter(is_spoken).map(|range| range.quality).max();
    match open {
        Some(quality) if quality >= content_negotiation::quality(header, "text/plain") => MetricsFormat::OpenMetrics,
        _ => MetricsFormat::Text,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn openmetrics_is_for_those_who_ask_for_it() {
        let prometheus = "application/openmetrics-text;version=1.0.0,application/openmetrics-text;version=0.0.1;q=0.75,\
                          text/plain;version=0.0.4;q=0.5,*/*;q=0.1";
        for header in [prometheus, "application/openmetrics-text", "application/openmetrics-text; version=1.0.0;q=0.2"]
        {
            assert_eq!(accepted(Some(header)), MetricsFormat::OpenMetrics, "{header}");
        }
        for header in [
            "",
            "*/*",
            "text/plain",
            "application/openmetrics-text;version=2.0.0",
            "application/openmetrics-text;q=0",
            "application/openmetrics-text;q=0.3,text/plain",
        ] {
            assert_eq!(accepted(Some(header)), MetricsFormat::Text, "{header}");
        }
        assert_eq!(accepted(None), MetricsFormat::Text);
    }
}
