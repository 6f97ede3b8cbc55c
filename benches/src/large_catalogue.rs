//! The instances of a large catalogue, and the memory that a process needs for them. Linux only.

use std::error::Error;
use std::net::SocketAddr;

use tidings::Instance;

/// How many instances a usual service has.
pub const PER_SERVICE: usize = 50;
/// The first instances belong to one large service.
pub const LARGE: (&str, usize) = ("large", 10_000);

/// The result of a step of a benchmark.
pub type Outcome<T> = Result<T, Box<dyn Error>>;

/// The instance with this number.
pub fn instance(number: usize) -> Outcome<Instance> {
    let service = if number < LARGE.1 { LARGE.0.to_owned() } else { service_name(number / PER_SERVICE) };
    let address = SocketAddr::from(([127, 1, (number / 250 % 250) as u8, (number % 250 + 1) as u8], 8080));
    Ok(Instance::new(service, address)?
        .with_id(&format!("i{number}"))
        .with_version("1.4.2")
        .with_tag("http")
        .with_tag("prod")
        .with_meta("team", format!("team-{}", number / PER_SERVICE % 40))
        .with_meta("pod", format!("pod-{number:08x}")))
}

/// The name of a usual service.
pub fn service_name(number: usize) -> String {
    format!("service-{number}")
}

/// The resident memory of this process that no file backs.
pub fn heap_bytes() -> Outcome<usize> {
    let status = std::fs::read_to_string("/proc/self/status")?;
    let kib = status.lines().find_map(|line| line.strip_prefix("RssAnon:")?.split_whitespace().next());
    Ok(kib.ok_or("no RssAnon")?.parse::<usize>()? * 1024)
}
