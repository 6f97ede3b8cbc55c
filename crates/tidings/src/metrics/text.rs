//! Writes the two formats that Prometheus reads: its text format 0.0.4, and OpenMetrics 1.0.
//!
//! The crate `prometheus-client` is not used: it writes only OpenMetrics, while `promtool` and many scrapers read
//! 0.0.4. It would also have to hold the counters, while in this project each module holds its own, and this one only
//! displays them. `tests/system/servers/test_prometheus.py` checks the output with `promtool`, the reference parser of
//! OpenMetrics and Prometheus itself.

use std::fmt::{self, Write as _};

/// A text format for metrics.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum MetricsFormat {
    /// Prometheus's text format 0.0.4.
    Text,
    /// OpenMetrics 1.0.
    OpenMetrics,
}

impl MetricsFormat {
    /// The value of the header `Content-Type`.
    pub const fn content_type(self) -> &'static str {
        match self {
            Self::Text => "text/plain; version=0.0.4; charset=utf-8",
            Self::OpenMetrics => "application/openmetrics-text; version=1.0.0; charset=utf-8",
        }
    }
}

/// The type of a metric family.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum MetricKind {
    /// A value that only grows. Names of its series end in `_total`.
    Counter,
    /// A value that can grow and shrink.
    Gauge,
    /// A distribution of values over buckets.
    Histogram,
    /// Always 1, with information in its labels. Names of its series end in `_info`.
    Info,
}

impl MetricKind {
    /// The word in a line `# TYPE`.
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Counter => "counter",
            Self::Gauge => "gauge",
            Self::Histogram => "histogram",
            Self::Info => "info",
        }
    }

    /// What is appended to the family's name to name its series.
    pub const fn ending(self) -> &'static str {
        match self {
            Self::Counter => "_total",
            Self::Info => "_info",
            Self::Gauge | Self::Histogram => "",
        }
    }
}

/// A metric family: series that have one name and differ in their labels.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct MetricFamily {
    /// The name, without the ending that depends on the kind. A unit is its last word.
    pub name: &'static str,
    /// Its type.
    pub kind: MetricKind,
    /// The description of the family, as a sentence.
    pub help: &'static str,
}

impl MetricFamily {
    /// A metric of this type.
    pub const fn new(kind: MetricKind, name: &'static str, help: &'static str) -> Self {
        Self { name, kind, help }
    }

    /// The unit at the end of the name, if there is one.
    fn unit(&self) -> Option<&'static str> {
        ["seconds", "bytes", "ratio"].into_iter().find(|unit| {
            self.name.strip_suffix(unit).is_some_and(|rest| rest.ends_with('_') && self.kind != MetricKind::Info)
        })
    }
}

/// The labels of a series, as names and values.
pub type Labels<'a> = &'a [(&'a str, &'a str)];

/// The text of all metrics. It is written family by family.
#[derive(Debug)]
pub struct MetricsPage {
    format: MetricsFormat,
    text: String,
    family: Option<MetricFamily>,
}

impl MetricsPage {
    /// An empty page.
    pub fn new(format: MetricsFormat) -> Self {
        Self { format, text: String::with_capacity(64 * 1024), family: None }
    }

    /// Begins a family. The series written next belong to it.
    pub fn family(&mut self, family: MetricFamily) {
        let MetricFamily { name, kind, help } = family;
        // In the text format, a description begins with the full name of the series; in OpenMetrics, with the name of
        // the family.
        let (described, kind_told) = match (self.format, kind) {
            (MetricsFormat::Text, MetricKind::Info) => (SeriesName(name, kind.ending()), MetricKind::Gauge),
            (MetricsFormat::Text, _) => (SeriesName(name, kind.ending()), kind),
            (MetricsFormat::OpenMetrics, _) => (SeriesName(name, ""), kind),
        };
        let help = EscapedText { text: help, quotes: self.format == MetricsFormat::OpenMetrics };
        self.line(format_args!("# HELP {described} {help}"));
        self.line(format_args!("# TYPE {described} {}", kind_told.as_str()));
        if let (MetricsFormat::OpenMetrics, Some(unit)) = (self.format, family.unit()) {
            self.line(format_args!("# UNIT {described} {unit}"));
        }
        self.family = Some(family);
    }

    /// Writes a series of the current family.
    pub fn series(&mut self, labels: Labels<'_>, value: f64) {
        let Some(MetricFamily { name, kind, .. }) = self.family else { return };
        debug_assert!(kind != MetricKind::Histogram, "that has buckets");
        self.line(format_args!("{}{} {}", SeriesName(name, kind.ending()), LabelSet(labels, None), MetricValue(value)));
    }

    /// Writes a histogram of the current family. `bounds` are the upper bounds of the buckets, ascending. `counts` has
    /// the number of values in each bucket alone, and one more entry for the values above all bounds.
    pub fn histogram(&mut self, labels: Labels<'_>, bounds: &[f64], counts: &[u64], sum: f64) {
        let Some(MetricFamily { name, .. }) = self.family else { return };
        let mut seen = 0;
        let bounds = bounds.iter().copied().chain([f64::INFINITY]);
        for (bound, count) in bounds.zip(counts) {
            seen += count;
            self.line(format_args!("{name}_bucket{} {seen}", LabelSet(labels, Some(bound))));
        }
        self.line(format_args!("{name}_sum{} {}", LabelSet(labels, None), MetricValue(sum)));
        self.line(format_args!("{name}_count{} {seen}", LabelSet(labels, None)));
    }

    /// The finished text.
    pub fn finish(mut self) -> String {
        if self.format == MetricsFormat::OpenMetrics {
            self.text.push_str("# EOF\n");
        }
        self.text
    }

    fn line(&mut self, line: fmt::Arguments<'_>) {
        // Writing to a string cannot fail.
        let _ = self.text.write_fmt(line);
        self.text.push('\n');
    }
}

/// The name of a family and the ending of its series, written together.
struct SeriesName(&'static str, &'static str);

impl fmt::Display for SeriesName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}{}", self.0, self.1)
    }
}

/// Text with escaped backslashes and line ends, and with escaped quotes if `quotes` is set.
struct EscapedText<'a> {
    text: &'a str,
    quotes: bool,
}

impl fmt::Display for EscapedText<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for c in self.text.chars() {
            match c {
                '\\' => f.write_str("\\\\")?,
                '\n' => f.write_str("\\n")?,
                '"' if self.quotes => f.write_str("\\\"")?,
                c => f.write_char(c)?,
            }
        }
        Ok(())
    }
}

/// Labels in braces, with the upper bound of a histogram's bucket if there is one.
struct LabelSet<'a>(Labels<'a>, Option<f64>);

impl fmt::Display for LabelSet<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self(labels, bound) = self;
        if labels.is_empty() && bound.is_none() {
            return Ok(());
        }
        let mut mark = '{';
        for (name, text) in *labels {
            write!(f, "{mark}{name}=\"{}\"", EscapedText { text, quotes: true })?;
            mark = ',';
        }
        if let Some(bound) = bound {
            write!(f, "{mark}le=\"{}\"", BucketBound(*bound))?;
        }
        f.write_char('}')
    }
}

/// The bound of a bucket as OpenMetrics wants it: always with a decimal point, so that all exporters write the same
/// text.
struct BucketBound(f64);

impl fmt::Display for BucketBound {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.0.is_infinite() { f.write_str("+Inf") } else { write!(f, "{:?}", self.0) }
    }
}

/// The value of a series.
struct MetricValue(f64);

impl fmt::Display for MetricValue {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.0 {
            value if value.is_nan() => f.write_str("NaN"),
            value if value.is_infinite() => f.write_str(if value > 0.0 { "+Inf" } else { "-Inf" }),
            value => write!(f, "{value}"),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const SENT: MetricFamily =
        MetricFamily { name: "a_sent_bytes", kind: MetricKind::Counter, help: "Bytes \\ \"sent\"\nhere." };
    const BUILD: MetricFamily = MetricFamily { name: "a_build", kind: MetricKind::Info, help: "The build." };
    const RTT: MetricFamily = MetricFamily { name: "a_rtt_seconds", kind: MetricKind::Histogram, help: "Times." };

    fn page(format: MetricsFormat) -> String {
        let mut page = MetricsPage::new(format);
        page.family(SENT);
        page.series(&[("service", "a\"b\\c\nd{e},ü")], 7.0);
        page.series(&[], 1e15);
        page.family(BUILD);
        page.series(&[("version", "1")], 1.0);
        page.family(RTT);
        page.histogram(&[], &[0.005, 1.0], &[3, 0, 2], 4.25);
        page.finish()
    }

    #[test]
    fn the_text_format_describes_series_and_escapes_what_would_end_a_line_or_a_label() {
        let told = r#"# HELP a_sent_bytes_total Bytes \\ "sent"\nhere.
# TYPE a_sent_bytes_total counter
a_sent_bytes_total{service="a\"b\\c\nd{e},ü"} 7
a_sent_bytes_total 1000000000000000
# HELP a_build_info The build.
# TYPE a_build_info gauge
a_build_info{version="1"} 1
# HELP a_rtt_seconds Times.
# TYPE a_rtt_seconds histogram
a_rtt_seconds_bucket{le="0.005"} 3
a_rtt_seconds_bucket{le="1.0"} 3
a_rtt_seconds_bucket{le="+Inf"} 5
a_rtt_seconds_sum 4.25
a_rtt_seconds_count 5
"#;
        assert_eq!(page(MetricsFormat::Text), told);
    }

    #[test]
    fn openmetrics_describes_families_with_their_units_and_says_where_it_ends() {
        let told = page(MetricsFormat::OpenMetrics);
        for line in [
            r#"# HELP a_sent_bytes Bytes \\ \"sent\"\nhere."#,
            "# TYPE a_sent_bytes counter",
            "# UNIT a_sent_bytes bytes",
            "a_sent_bytes_total 1000000000000000",
            "# TYPE a_build info",
            r#"a_build_info{version="1"} 1"#,
            "# UNIT a_rtt_seconds seconds",
        ] {
            assert!(told.lines().any(|other| other == line), "{line}\n{told}");
        }
        assert!(told.ends_with("_count 5\n# EOF\n") && !told.contains("# UNIT a_build"));
    }
}
