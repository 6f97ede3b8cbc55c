//! Reads when a certificate expires, and warns before it does.

use std::fmt;
use std::path::PathBuf;
use std::time::Duration;

use rcgen::date_time_ymd;
use rustls::pki_types::{CertificateDer, UnixTime};

use crate::NODE_LOG;
use tidings_core::identity::Certified;

/// Remaining validity below which a certificate from files causes a warning.
pub(crate) const EXPIRES_SOON: Duration = Duration::from_secs(7 * DAY_SECONDS);

const DAY_SECONDS: u64 = 24 * 60 * 60;

/// How often the end is compared with the clock. One long sleep would miss a new certificate, and a clock that is set.
const COMPARE_EVERY: Duration = Duration::from_secs(10);

/// The last second in which a certificate is valid.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct CertificateEnd(u64);

impl CertificateEnd {
    /// The earliest end among these certificates. `None` if none of them can be read.
    pub fn of_chain(chain: &[CertificateDer<'_>]) -> Option<Self> {
        chain.iter().filter_map(Self::of).min()
    }

    pub(crate) const fn of_identity(certified: &Certified) -> Self {
        Self(certified.not_after)
    }

    /// Reads `notAfter` (RFC 5280, section 4.1), which rustls does not give out.
    fn of(certificate: &CertificateDer<'_>) -> Option<Self> {
        const VERSION_TAG: u8 = 0xa0;
        let signed = der_values(der_values(certificate).next()?).next()?;
        // The optional version, the serial number, the algorithm and the issuer come first.
        let validity = der_values(signed).nth(3 + usize::from(signed.first() == Some(&VERSION_TAG)))?;
        parse_time(der_values(validity).nth(1)?).map(Self)
    }

    /// The end in seconds since 1970.
    pub const fn unix_seconds(self) -> u64 {
        self.0
    }

    /// Whether the certificate has expired, by the clock of this machine.
    pub fn has_passed(self) -> bool {
        self.0 < UnixTime::now().as_secs()
    }

    pub(super) fn is_near(self) -> bool {
        self.0 < UnixTime::now().as_secs() + EXPIRES_SOON.as_secs()
    }
}

impl fmt::Display for CertificateEnd {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let at = date_time_ymd(1970, 1, 1) + Duration::from_secs(self.0);
        write!(f, "{} {:02}:{:02}:{:02} UTC", at.date(), at.hour(), at.minute(), at.second())
    }
}

/// Logs once a day from `EXPIRES_SOON` before the end of the certificate in use, and when it expires. Never returns.
pub async fn warn_of_expiry(path: PathBuf, advice: &str, current_end: impl Fn() -> Option<CertificateEnd>) {
    let mut logged = None;
    loop {
        if let Some(end) = current_end().filter(|end| end.is_near()) {
            let state = (end, end.has_passed(), end.0.abs_diff(UnixTime::now().as_secs()) / DAY_SECONDS);
            if logged.replace(state) != Some(state) {
                let verb = if end.has_passed() { "expired" } else { "expires" };
                tracing::warn!(target: NODE_LOG, "the certificate from {path:?} {verb} at {end}; {advice}");
            }
        }
        tokio::time::sleep(COMPARE_EVERY).await;
    }
}

/// The contents of consecutive DER values, up to the first malformed one.
fn der_values(mut bytes: &[u8]) -> impl Iterator<Item = &[u8]> {
    std::iter::from_fn(move || {
        let (&[_tag, first], rest) = bytes.split_first_chunk()?;
        let (digits, rest) = rest.split_at_checked(first.saturating_sub(0x80).into())?;
        let long = digits.iter().try_fold(0_usize, |sum, digit| Some(sum.checked_mul(256)? + usize::from(*digit)))?;
        let (content, rest) = rest.split_at_checked(if digits.is_empty() { first.into() } else { long })?;
        bytes = rest;
        Some(content)
    })
}

/// Turns `YYMMDDHHMMSSZ` or `YYYYMMDDHHMMSSZ` into seconds since 1970. An earlier time gives 1, since metrics use 0 for
/// "no certificate".
fn parse_time(text: &[u8]) -> Option<u64> {
    let pairs = text.strip_suffix(b"Z")?.chunks(2).map(|pair| str::from_utf8(pair).ok()?.parse().ok());
    let pairs: Vec<u8> = pairs.collect::<Option<_>>()?;
    let (year, &[month @ 1..=12, day, hour, minute, second]) = pairs.split_last_chunk()? else { return None };
    let year = match *year {
        [year @ ..50] => 2000 + i32::from(year),
        [year] => 1900 + i32::from(year),
        [century, year] => i32::from(century) * 100 + i32::from(year),
        _ => return None,
    };
    let at = date_time_ymd(year, month, 1).replace_day(day).ok()?.date().with_hms(hour, minute, second).ok()?;
    Some(at.assume_utc().unix_timestamp().max(1).unsigned_abs())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_end_is_read_in_both_formats_and_damage_causes_no_panic() {
        for year in [1999, 2049, 2050, 9999] {
            let mut params = rcgen::CertificateParams::default();
            params.not_after = date_time_ymd(year, 12, 31) + Duration::from_secs(DAY_SECONDS - 1);
            let der = params.self_signed(&rcgen::KeyPair::generate().unwrap()).unwrap().der().to_vec();
            let end = |der: &[u8]| CertificateEnd::of(&der.into()).map(|end| end.to_string());
            assert_eq!(end(&der), Some(format!("{year}-12-31 23:59:59 UTC")));
            for at in 0..der.len() {
                assert_eq!(end(&der[..at]), None);
                for byte in [0, b'9', 0xff] {
                    end(&[&der[..at], &[byte], &der[at + 1..]].concat());
                }
            }
        }
    }
}
