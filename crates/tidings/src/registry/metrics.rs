//! The metrics of a member, for a program that serves them itself.

use super::Registry;
use crate::metrics::{AddedSeries, MetricsFormat, MetricsPage, write_member};
use tidings_core::view::StopReason;

/// # For operators: metrics
impl Registry {
    /// All metrics of this member in Prometheus's text format 0.0.4: its [`stats`](Self::stats), its view, and the
    /// picks, retries and ejections of its clients and pickers, by service. They have the same names as on `/metrics`
    /// of an agent. Serve the text as `text/plain`, alone or after the program's own metrics.
    ///
    /// ```
    /// # #[tokio::main(flavor = "current_thread")]
    /// # async fn main() -> Result<(), Box<dyn std::error::Error>> {
    /// # let cluster = tidings::test_cluster::TestCluster::start(["shop"]).await?;
    /// # let registry = cluster.member("shop").clone();
    /// use axum::http::StatusCode;
    ///
    /// # registry.register(tidings::Instance::on_port("payments", 8080)?).await?.keep();
    /// let metrics = async move || registry.metrics().await.map_err(|_| StatusCode::SERVICE_UNAVAILABLE);
    /// let app = axum::Router::<()>::new().route("/metrics", axum::routing::get(metrics));
    /// # let request = axum::http::Request::get("/metrics").body(String::new())?;
    /// # let response = tower::ServiceExt::oneshot(app, request).await?;
    /// # assert!(response.headers()["content-type"].to_str()?.starts_with("text/plain"));
    /// # let text = axum::body::to_bytes(response.into_body(), usize::MAX).await?;
    /// # assert!(str::from_utf8(&text)?.contains(r#"service_name="payments""#));
    /// # Ok(())
    /// # }
    /// ```
    ///
    /// # Errors
    /// The member stopped.
    pub async fn metrics(&self) -> Result<String, StopReason> {
        let stats = self.seam().member_stats().await?;
        let mut page = MetricsPage::new(MetricsFormat::Text);
        write_member(&mut page, self, &self.driver().shared().cluster, &stats, AddedSeries::default());
        Ok(page.finish())
    }
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::{AtomicBool, Ordering};

    use crate::registry::fixture::{cluster, member, soon, web};
    use crate::select::{Call, Failure};

    #[tokio::test]
    async fn metrics_show_the_member_and_keep_its_picks_retries_and_ejections() {
        let a = member("a", &[]).await;
        for port in 80..84 {
            soon(a.register(web(port))).await.unwrap().keep();
        }
        let client = crate::select::ServiceClient::new(crate::select::Picker::new(a.reader(), "web"));
        let is_first = AtomicBool::new(true);
        let refuse_once =
            async |_| if is_first.swap(false, Ordering::Relaxed) { Err(Failure::Refused(())) } else { Ok(()) };
        soon(client.call(Call::new(), refuse_once)).await.unwrap();
        drop(client);

        let text = soon(a.metrics()).await.unwrap();
        for line in [
            "tidings_ready 1",
            "tidings_view_instances 4",
            r#"tidings_limits_hit_total{limit="records"} 0"#,
            r#"service_instances{service_name="web",status="passing"} 4"#,
            r#"load_balancer_retries_total{service_name="web",kind="retry"} 1"#,
            r#"load_balancer_failures_total{service_name="web",kind="refused"} 1"#,
            r#"load_balancer_ejections_total{service_name="web",cause="refused"} 1"#,
        ] {
            assert!(text.lines().any(|other| other == line), "{line}\n{text}");
        }
        assert_eq!(text.lines().filter(|line| line.starts_with("load_balancer_selections_total{")).count(), 2);
        assert!(text.contains(&format!("cluster=\"{}\"", cluster())) && !text.contains("tidings_http_"));
        soon(a.leave()).await.unwrap();
        assert!(a.metrics().await.is_err());
    }
}
