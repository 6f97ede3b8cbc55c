//! Metrics of this process from the operating system, named as in all of Prometheus's client libraries. Linux only.

use tidings::internal::metrics::{MetricFamily, MetricKind, MetricsPage};

pub(super) const FAMILIES: [MetricFamily; 4] = [
    MetricFamily {
        name: "process_cpu_seconds",
        kind: MetricKind::Counter,
        help: "User and system time of this process.",
    },
    MetricFamily {
        name: "process_resident_memory_bytes",
        kind: MetricKind::Gauge,
        help: "Resident memory of this process.",
    },
    MetricFamily { name: "process_open_fds", kind: MetricKind::Gauge, help: "Open file descriptors of this process." },
    MetricFamily { name: "process_threads", kind: MetricKind::Gauge, help: "Threads of this process." },
];

/// Writes the metrics that could be read, and leaves out the others.
pub(super) fn write(page: &mut MetricsPage) {
    for (family, value) in FAMILIES.into_iter().zip(read()) {
        if let Some(value) = value {
            page.family(family);
            page.series(&[], value);
        }
    }
}

#[cfg(target_os = "linux")]
fn read() -> [Option<f64>; 4] {
    let stat = std::fs::read_to_string("/proc/self/stat").ok();
    // The command's name is in parentheses and may contain any character (proc(5)), so the fields are read after it.
    let fields: Vec<&str> = stat
        .as_deref()
        .and_then(|text| text.rsplit_once(')'))
        .map_or(Vec::new(), |(_, after)| after.split_ascii_whitespace().collect());
    // `fields` starts with the third field of proc(5), the state.
    let field = |number: usize| fields.get(number - 3)?.parse::<f64>().ok();
    let ticks = rustix::param::clock_ticks_per_second() as f64;
    let cpu = field(14).zip(field(15)).map(|(user, system)| (user + system) / ticks);
    let memory = field(24).map(|pages| pages * rustix::param::page_size() as f64);
    // Reading the directory opens one more descriptor, which does not count.
    let open = std::fs::read_dir("/proc/self/fd").ok().map(|all| all.count().saturating_sub(1) as f64);
    [cpu, memory, open, field(20)]
}

#[cfg(not(target_os = "linux"))]
fn read() -> [Option<f64>; 4] {
    [None; 4]
}

#[cfg(all(test, target_os = "linux"))]
mod tests {
    use super::*;

    #[test]
    fn a_process_knows_its_memory_its_descriptors_and_its_threads() {
        let [cpu, memory, open, threads] = read().map(|value| value.expect("it can be read"));
        assert!(cpu >= 0.0 && memory > 1e6 && open >= 3.0 && threads >= 1.0, "{cpu} {memory} {open} {threads}");
    }
}
