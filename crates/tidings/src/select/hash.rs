//! Hashes that are the same at every member, on every platform and in every version, because they decide which instance
//! owns a key. They depend on no clock, no random seed and no memory address.

use xxhash_rust::xxh3::{xxh3_64, xxh3_64_with_seed};

/// The hash of a caller's key: XXH3 with 64 bits and no seed.
///
/// ```
/// // The published test vector of XXH3 for an empty input.
/// assert_eq!(tidings::select::key_hash(b""), 0x2d06_8005_38d3_94c2);
/// ```
pub fn key_hash(key: &[u8]) -> u64 {
    xxh3_64(key)
}

/// The hash of an instance, from its id and the name of its member. Both stay the same after a restart, so the instance
/// keeps its keys.
pub(super) fn instance_hash(member: &str, id: &str) -> u64 {
    xxh3_64_with_seed(id.as_bytes(), xxh3_64(member.as_bytes()))
}

/// Combines two hashes into one.
#[inline]
pub(super) fn pair_hash(a: u64, b: u64) -> u64 {
    let mut bytes = [0; 16];
    bytes[..8].copy_from_slice(&a.to_le_bytes());
    bytes[8..].copy_from_slice(&b.to_le_bytes());
    xxh3_64(&bytes)
}

/// The bid of an instance for a key. The instance with the lowest bid gets the key. This is weighted rendezvous
/// hashing: bids are exponentially distributed with the weight as their rate, so each instance gets a share of the keys
/// that matches its weight (Schindelhauer and Schomaker, "Weighted distributed hash tables", 2005). An instance with
/// weight 0 gets no key.
pub(super) fn bid(key: u64, place: u64, weight: f64) -> f64 {
    bid_below(f64::INFINITY, key, place, weight).unwrap_or(f64::INFINITY)
}

/// The [`bid`], if it is below `limit`. Most bids are not, and need no logarithm to show it.
#[inline]
pub(super) fn bid_below(limit: f64, key: u64, place: u64, weight: f64) -> Option<f64> {
    // The middle of one of 2^53 equal parts of the interval from 0 to 1, so the value is never 0 or 1.
    let unit = ((pair_hash(key, place) >> 11) as i64 as f64 + 0.5) / (1_u64 << 53) as f64;
    // -ln(x) is at least 1 - x. The factor leaves room for rounding.
    let may_be_below = weight > 0.0 && (1.0 - unit) * 0.999 < limit * weight;
    may_be_below.then(|| -ln(unit) / weight).filter(|bid| *bid < limit)
}

/// The natural logarithm of a normal number. It only uses additions, multiplications and divisions, whose results are
/// the same to the last bit on every platform. The logarithms of platform libraries differ.
fn ln(x: f64) -> f64 {
    const MANTISSA: u64 = (1 << 52) - 1;
    const ONE: u64 = 1023 << 52;
    let bits = x.to_bits();
    let mut exponent = ((bits >> 52) & 0x7ff) as f64 - 1023.0;
    let mut m = f64::from_bits((bits & MANTISSA) | ONE);
    if m > std::f64::consts::SQRT_2 {
        m *= 0.5;
        exponent += 1.0;
    }
    // ln m = 2 artanh(s), |s| < 0.1716: the eleventh term is below 2^-53 of the first.
    let s = (m - 1.0) / (m + 1.0);
    let square = s * s;
    let mut sum = 0.0;
    for odd in (0..=10).rev() {
        sum = sum * square + 1.0 / f64::from(2 * odd + 1);
    }
    2.0 * s * sum + exponent * std::f64::consts::LN_2
}

/// `e^-x` for `x >= 0`, correct to about 3 %. One division is faster than a call of the platform's library.
pub(super) fn decay(x: f64) -> f64 {
    1.0 / (1.0 + x * (1.0 + x * (0.5 + x * (1.0 / 6.0 + x * (1.0 / 24.0)))))
}

/// Turns a counter into a number without a visible pattern: splitmix64 (Steele, Lea and Flood, 2014).
pub(super) fn scramble(counter: u64) -> u64 {
    let mut z = counter;
    z = (z ^ (z >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
    z = (z ^ (z >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
    z ^ (z >> 31)
}

/// The step by which the counter for [`scramble`] grows.
pub(super) const SCRAMBLE_STEP: u64 = 0x9e37_79b9_7f4a_7c15;

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn hashes_are_what_they_were_when_members_first_agreed_on_them() {
        // Some of these values are published test vectors of XXH3. The others were computed once, and must never
        // change.
        assert_eq!(key_hash(b""), 0x2d06_8005_38d3_94c2);
        assert_eq!(key_hash(b"a"), 0xe6c6_32b6_1e96_4e1f);
        assert_eq!(key_hash(b"abc"), 0x78af_5f94_892f_3950);
        assert_eq!(instance_hash("node-1", "web@node-1:80"), xxh3_64_with_seed(b"web@node-1:80", key_hash(b"node-1")));
        // Splitmix64 with seed 0: the published first value.
        assert_eq!(scramble(SCRAMBLE_STEP), 0xe220_a839_7b1d_cdaf);
    }

    #[test]
    fn our_logarithm_is_the_logarithm() {
        let mut x = f64::from_bits(0x3c90_0000_0000_0000);
        while x < 1.0 {
            let (ours, std) = (ln(x), x.ln());
            assert!((ours - std).abs() <= 1e-14 * std.abs().max(1e-2), "ln({x}) = {ours}, not {std}");
            x *= 1.0173;
        }
        assert_eq!(ln(1.0), 0.0);
    }

    #[test]
    fn decay_falls_from_one_to_nothing_and_stays_near_the_exponential() {
        assert_eq!(decay(0.0), 1.0);
        let mut before = 1.0;
        for step in 1..400 {
            let x = f64::from(step) * 0.05;
            let now = decay(x);
            assert!(now < before && (now - (-x).exp()).abs() < 0.03, "decay({x}) = {now}");
            before = now;
        }
    }

    #[test]
    fn two_names_that_join_alike_stand_in_different_places() {
        assert_ne!(instance_hash("ab", "c"), instance_hash("a", "bc"));
    }
}
