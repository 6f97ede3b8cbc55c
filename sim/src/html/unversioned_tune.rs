//! Reads the results of `tune` that have no format number: those of 0.1.0 and 0.1.1.

use serde::Deserialize;
use serde_json::Value;

use crate::tune::TuneRequirements;

/// The result of a search.
#[derive(Debug, Deserialize)]
pub struct TuneFile {
    /// The requirements for the cluster.
    pub wishes: TuneRequirements,
    /// The settings that were tried.
    pub candidates: Vec<TuneRow>,
}

/// Settings that were tried and their measurements.
#[derive(Debug, Deserialize)]
pub struct TuneRow {
    /// The settings, as text.
    pub settings: String,
    /// Time within which 99 of 100 crashes were known to all members, in milliseconds. `None` if one was never known to
    /// all.
    pub detect_p99_ms: Option<f64>,
    /// Number of healthy members per month that were wrongly reported as unreachable, as observed.
    pub false_per_month: f64,
    /// Bytes per second that a member sent, as the mean over members and seeds.
    pub bytes_per_s: f64,
    /// Whether the members use these settings today.
    pub is_in_use: bool,
    /// Whether these settings are recommended.
    pub is_chosen: bool,
}

impl TuneFile {
    /// A result of 0.1.0 lacks `is_in_use`. That release always compared with the shipped settings.
    pub(super) fn from_json(mut result: Value) -> serde_json::Result<Self> {
        let rows = result.get_mut("candidates").and_then(Value::as_array_mut).into_iter().flatten();
        for row in rows.filter_map(Value::as_object_mut) {
            if let Some(is_shipped) = row.get("is_shipped").cloned() {
                row.entry("is_in_use").or_insert(is_shipped);
            }
        }
        serde_json::from_value(result)
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn the_shipped_settings_are_in_use_if_a_file_names_no_others() {
        let row = |is_shipped: bool| {
            json!({
                "settings": "", "detect_p99_ms": null, "false_per_month": 0.0, "is_chosen": false,
                "bytes_per_s": 240.0, "is_front": true, "is_shipped": is_shipped,
            })
        };
        let wishes = json!({ "detect_p99_ms": 1e4, "false_per_month": 1.0, "bytes_per_s": 2500.0 });
        let file = TuneFile::from_json(json!({ "wishes": wishes, "candidates": [row(true), row(false)] }));
        let rows = file.expect("it has every key").candidates;
        assert_eq!(rows.iter().map(|row| row.is_in_use).collect::<Vec<_>>(), [true, false]);
    }
}
