//! The old keys in the file that `tune --out` writes.

use serde_json::{Value, json};
use tidings_core::node::Tuning;
use tidings_core::settings::SETTINGS;

use crate::tune::{AdviceRow, MemberSettings, ProbeTiming, TuneAdvice, TuneFile, TuneRow, Wish, toml_line};

/// Adds the keys that a result of 0.1.0 lacks. That release always compared with the shipped settings.
pub(crate) fn upgrade(mut result: Value) -> Value {
    let rows = result.get_mut("candidates").and_then(Value::as_array_mut).into_iter().flatten();
    for row in rows.filter_map(Value::as_object_mut) {
        if let Some(is_shipped) = row.get("is_shipped").cloned() {
            row.entry("is_in_use").or_insert(is_shipped);
        }
    }
    result
}

/// The file as JSON, with the keys that 0.1.0 wrote too.
pub fn with_old_keys(file: &TuneFile) -> Value {
    let mut result = json!(file);
    for (place, row) in file.candidates.iter().enumerate() {
        let written = &mut result["candidates"][place];
        written["is_shipped"] = json!(row.settings == MemberSettings::default().to_string());
        written["is_front"] = json!(!file.candidates.iter().any(|other| dominates(other, row)));
    }
    result
}

/// The advice as JSON, with the keys that 0.1.0 and 0.1.1 wrote too. As there, the settings in use come first, and
/// `detect_p99_ms` is the slowest crash if there were few.
pub fn advice_with_old_keys(advice: &TuneAdvice) -> Value {
    let mut advice = advice.clone();
    advice.candidates.sort_by_key(|row| !row.is_in_use);
    let shipped = Tuning::default();
    let is_tuned = |name: &str| ProbeTiming::NAMES.contains(&name) || matches!(name, "machine_pause" | "process_pause");
    let others: Vec<_> = advice.answer.iter().filter(|(name, _)| !is_tuned(name)).cloned().collect();
    let settings = |row: &AdviceRow| {
        let tuning = row.settings().tuning(&shipped);
        let named = SETTINGS.iter().filter(|setting| {
            ProbeTiming::NAMES.contains(&setting.name) || setting.value(&tuning) != setting.value(&shipped)
        });
        let tuned = named.map(|setting| (setting.name.to_owned(), setting.value(&tuning).to_string()));
        let all = tuned.chain(others.iter().cloned());
        all.map(|(name, value)| format!("tuning.{}", toml_line(&name, &value))).collect::<Vec<_>>().join(", ")
    };
    let old_row = |row: &AdviceRow| TuneRow {
        settings: settings(row),
        detect_p99_ms: row.figures.detect_p99_below_ms.or(row.figures.detect_slowest_ms),
        false_per_month: row.figures.seen(Wish::Ejections),
        bytes_per_s: row.figures.bytes_per_s,
        is_in_use: row.is_in_use,
        is_chosen: row.is_answer && advice.fits(),
    };
    let candidates = advice.candidates.iter().map(old_row).collect();
    let old = with_old_keys(&TuneFile { wishes: advice.wishes.required, candidates });
    let mut result = json!(advice);
    for (place, row) in advice.candidates.iter().enumerate() {
        let written = &mut result["candidates"][place];
        for (key, value) in old["candidates"][place].as_object().into_iter().flatten() {
            written[key] = value.clone();
        }
        written["is_shipped"] = json!(others.is_empty() && row.settings().tuning(&shipped) == shipped);
    }
    result
}

/// Whether `one` is better than `other` in some figure, and worse in none.
fn dominates(one: &TuneRow, other: &TuneRow) -> bool {
    let figures = |row: &TuneRow| [row.detect_p99_ms.unwrap_or(f64::INFINITY), row.false_per_month, row.bytes_per_s];
    let (one, other) = (figures(one), figures(other));
    one != other && one.iter().zip(other).all(|(one, other)| *one <= other)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_old_file_is_read_and_written_again_with_its_keys() {
        let row = |settings: &str, detect_p99_ms: Option<f64>, bytes_per_s: f64, is_front: bool| {
            json!({
                "settings": settings, "detect_p99_ms": detect_p99_ms, "false_per_month": 0.0, "is_chosen": false,
                "bytes_per_s": bytes_per_s, "is_front": is_front, "is_shipped": settings == "profile = \"lan\"",
            })
        };
        let wishes = json!({ "detect_p99_ms": 1e4, "false_per_month": 1.0, "bytes_per_s": 2500.0 });
        let rows = [
            row("profile = \"lan\"", Some(1500.0), 240.0, true),
            row("faster", Some(460.0), 350.0, true),
            row("worse", None, 350.0, false),
        ];
        let upgraded = upgrade(json!({ "wishes": wishes, "candidates": rows }));
        let file: TuneFile = serde_json::from_value(upgraded.clone()).expect("it has every key");
        assert_eq!(file.candidates.iter().map(|row| row.is_in_use).collect::<Vec<_>>(), [true, false, false]);
        assert_eq!(with_old_keys(&file), upgraded);
    }
}
