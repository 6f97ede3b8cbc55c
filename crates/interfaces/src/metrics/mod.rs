//! `/metrics`: all metrics, for Prometheus. Reads the counters of the other modules at each scrape, and counts nothing
//! itself. `docs/reference/metrics.md` lists all families; a test compares that list with the output of `/metrics`.

mod format;
mod process;
mod sources;

use std::sync::Arc;
use std::sync::atomic::Ordering;

use axum::Router;
use axum::extract::State;
use axum::http::{HeaderMap, HeaderValue, StatusCode, header};
use axum::response::Response;
use axum::routing::get;

use super::operations;
use super::state::HttpState;
use tidings::internal::metrics::{AddedSeries, MetricFamily, MetricKind, MetricsPage, write_member};
use tidings::internal::{MemberStats, unix_ms};
use tidings_agent_runtime::http::error_response::{ErrorResponse, with_type};

pub use tidings::internal::metrics::{SELECTIONS_SHOWN_MAX, SERVICES_SHOWN_MAX};

pub(super) fn router() -> Router<Arc<HttpState>> {
    Router::new().route("/metrics", get(metrics))
}

async fn metrics(State(http): State<Arc<HttpState>>, headers: HeaderMap) -> Result<Response, ErrorResponse> {
    page(&http, &headers).await
}

/// The page of all metrics, in the format that the client accepts.
pub(super) async fn page(http: &HttpState, headers: &HeaderMap) -> Result<Response, ErrorResponse> {
    // Several `Accept` headers count as one list.
    let accepted: Vec<_> = headers.get_all(header::ACCEPT).iter().filter_map(|value| value.to_str().ok()).collect();
    let format = format::accepted(Some(&accepted.join(",")));
    let stats = http.registry.seam().member_stats().await?;
    let mut page = MetricsPage::new(format);
    whole(&mut page, http, &stats);
    let mut response = with_type(StatusCode::OK, format.content_type(), page.finish());
    response.headers_mut().insert(header::VARY, HeaderValue::from_static("accept"));
    Ok(response)
}

const START: MetricFamily = MetricFamily::new(
    MetricKind::Gauge,
    "tidings_start_time_seconds",
    "When the HTTP server started, since the Unix epoch.",
);
const REQUESTS: MetricFamily =
    MetricFamily::new(MetricKind::Counter, "tidings_http_requests", "HTTP requests by route and status code.");
const UNKNOWN: MetricFamily = MetricFamily::new(
    MetricKind::Counter,
    "tidings_discoveries_unknown",
    "HTTP requests for the instances of an unknown service.",
);
const DISCOVERIES: MetricFamily = MetricFamily::new(
    MetricKind::Counter,
    "service_discoveries",
    "HTTP requests for the instances of a known service.",
);
const CHECKS: MetricFamily = MetricFamily::new(
    MetricKind::Counter,
    "health_checks",
    "Results of this agent's health checks, by service; checks of the member itself have none.",
);

fn whole(page: &mut MetricsPage, http: &HttpState, stats: &MemberStats) {
    let counters: Vec<_> = operations::agent_counters(http).collect();
    let tallies = http.registry.seam().service_counters();
    let (results, results_left_out) = http.services.results();
    let left_out = [
        ("service_discoveries_total", tallies.discoveries.left_out()),
        ("health_checks_total", results_left_out),
        ("tidings_http_requests_total", http.counters.by_route.left_out()),
    ];
    let outages = if http.knows_nothing() { Vec::new() } else { http.outages.gone(&http.reader) };
    let gone: Vec<_> = outages.iter().map(|outage| outage.name.parts()).collect();
    let added = AddedSeries { left_out: &left_out, counters: &counters, gone_services: &gone };
    write_member(page, &http.registry, &http.cluster, stats, added);
    page.family(START);
    let up = u64::try_from(http.started_at.elapsed().as_millis()).unwrap_or(u64::MAX);
    page.series(&[], unix_ms().saturating_sub(up) as f64 / 1e3);
    page.family(DISCOVERIES);
    for (service, (), count) in tallies.discoveries.each() {
        page.series(&[("service_name", &service)], count as f64);
    }
    page.family(CHECKS);
    for (service, status, count) in results {
        page.series(&[("service_name", &service), ("status", status)], count as f64);
    }
    page.family(REQUESTS);
    for (route, code, count) in http.counters.by_route.each() {
        page.series(&[("route", &route), ("code", &code.to_string())], count as f64);
    }
    page.family(UNKNOWN);
    page.series(&[], tallies.discoveries_unknown.load(Ordering::Relaxed) as f64);
    sources::write(page, http);
    process::write(page);
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use tidings_agent_runtime::dns::DnsStats;
    use tidings_agent_runtime::http::counters::HttpStats;
    use tidings_agent_runtime::services::LocalServiceStats;
    use tidings_core::declared_counter::ShownAs;

    use super::*;

    /// Checks names by the rules of Prometheus, as `promtool check metrics` does.
    #[test]
    fn each_counter_has_a_name_and_a_series_of_its_own_as_prometheus_wants_them() {
        let units = ["s", "ms", "us", "ns", "sec", "b", "kb", "mb", "gb", "tb", "pb", "m", "h", "d"];
        let member = MemberStats::default();
        let of_servers = HttpStats::default().declared().chain(DnsStats::default().declared());
        let (mut names, mut series) = (BTreeSet::new(), BTreeSet::new());
        for (counter, _) in member.declared().chain(LocalServiceStats::default().declared()).chain(of_servers) {
            assert!(names.insert(counter.name), "{} twice", counter.name);
            let (name, help, label) = match counter.shown {
                ShownAs::Counter | ShownAs::Gauge => (counter.metric, counter.help, ""),
                ShownAs::Converted(name, _) => (name, counter.help, ""),
                ShownAs::Series(family, label) => (family.name, family.help, label),
                ShownAs::Limit(limit, _) => ("tidings_limits_hit", counter.help, limit),
                ShownAs::Hidden => continue,
            };
            assert!(series.insert((name, label)), "{name} {label} twice");
            assert!(name.bytes().all(|b| b.is_ascii_lowercase() || b.is_ascii_digit() || b == b'_'), "{name}");
            assert!(!name.split('_').any(|part| units.contains(&part)), "{name}: a unit is spelled out");
            assert!(["_total", "_count", "_sum", "_bucket", "_info"].iter().all(|end| !name.ends_with(end)), "{name}");
            assert!(help.ends_with('.') && help.len() > 10, "{name}: {help}");
        }
    }
}
