//! The chart of a run: members by time, coloured by what the others believe, with the faults above them.

use std::collections::BTreeSet;
use std::fmt::Write as _;

use super::{escape, round_marks};
use crate::figures::glossary::with_unit;
use crate::run::{FAULTS_END, LostCallShares, RunFrames, kind_of_act};

/// Height of a line of text, and of the lane for one kind of fault, in CSS pixels.
const LINE: f64 = 14.0;

/// Maximum height of one row. The next constant is the maximum height of all rows together.
const ROW_MAX: f64 = 14.0;
const ROWS_HIGH_MAX: f64 = 400.0;

/// Lower rows have no line between them.
const RULED_ROW_MIN: f64 = 5.0;

/// Space between the rows of two zones.
const ZONE_GAP: f64 = 5.0;

/// The number of columns. Each shows the worst of the frames that hold during its time.
const COLUMNS: usize = 500;

/// A kind of fault that happens more often has marks in its lane only, and no lines across the rows.
const LINED_ACTS_MAX: usize = 5;

/// Maximum number of marks in a lane. Faults that are closer to each other share a mark.
const LANE_MARKS_MAX: f64 = 400.0;

/// A longer name of a zone is cut, because it would not fit beside the chart.
const ZONE_LETTERS_MAX: usize = 12;

/// The colour of a member that all others count as present.
const PRESENT: &str = "b4";

/// A chart with one row for each host. The hosts were assigned to `zones` in turn. Horizontal positions are
/// percentages, so that the text keeps its size on a narrow screen.
pub(super) fn chart(film: &RunFrames, zones: &[String]) -> String {
    let hosts = film.believed.iter().map(Vec::len).max().unwrap_or(0);
    let (Some(&first), Some(&last)) = (film.at_s.first(), film.at_s.last()) else { return String::new() };
    if hosts == 0 || last <= first {
        return String::new();
    }
    let row = (ROWS_HIGH_MAX / hosts as f64).min(ROW_MAX);
    let mut chart = TimelineChart { film, first, last, row, svg: String::new() };
    let lanes = lanes(film);
    let mut bottom = LINE * lanes.len() as f64;
    let zone_count = zones.len().clamp(1, hosts);
    for zone in 0..zone_count {
        let hosts: Vec<usize> = (zone..hosts).step_by(zone_count).collect();
        bottom = chart.draw_zone(zones.get(zone), &hosts, bottom + ZONE_GAP);
    }
    for (index, (kind, acts)) in lanes.iter().enumerate() {
        chart.draw_lane(kind, acts, LINE * index as f64, bottom);
    }
    let bottom = chart.draw_lost_calls(bottom);
    chart.draw_time_axis(bottom);
    format!(
        "<svg height=\"{:.0}\" role=\"img\" aria-label=\"members by time, coloured by what the others believe\">\n\
         {}</svg>\n",
        bottom + 2.0 * LINE,
        chart.svg
    )
}

/// What the colours mean.
pub(super) fn key() -> String {
    let keys = [
        (PRESENT, "all others count it as present"),
        ("b3", "most"),
        ("b2", "half"),
        ("b1", "few"),
        ("b0", "none"),
        ("off", "not running"),
    ];
    let key = keys.map(|(class, words)| format!("<span><i style=\"background:var(--{class})\"></i>{words}</span>"));
    format!("<figcaption class=\"key\"><span>Each row is a member:</span>{}</figcaption>\n", key.concat())
}

/// The time of a fault in seconds, and its description.
type Act = (f64, String);

/// The faults of each kind, in the order of their first appearance.
fn lanes(film: &RunFrames) -> Vec<(&str, Vec<&Act>)> {
    let mut lanes: Vec<(&str, Vec<&Act>)> = Vec::new();
    for act in &film.acts {
        let kind = kind_of_act(&act.1);
        match lanes.iter_mut().find(|(other, _)| *other == kind) {
            Some((_, acts)) => acts.push(act),
            None => lanes.push((kind, vec![act])),
        }
    }
    lanes
}

struct TimelineChart<'a> {
    film: &'a RunFrames,
    /// The times of the first and of the last frame, in seconds.
    first: f64,
    last: f64,
    /// Height of a row.
    row: f64,
    svg: String,
}

impl TimelineChart<'_> {
    fn x(&self, at_s: f64) -> f64 {
        ((at_s - self.first) / (self.last - self.first) * 100.0).clamp(0.0, 100.0)
    }

    /// Draws the rows of one zone from `top` on, and returns where they end.
    fn draw_zone(&mut self, zone: Option<&String>, hosts: &[usize], top: f64) -> f64 {
        let row = self.row;
        let high = self.row * hosts.len() as f64;
        self.draw_area(PRESENT, (0.0, 100.0), top, high);
        for (place, &host) in hosts.iter().enumerate() {
            let y = top + row * place as f64;
            self.draw_row(host, y);
            if row >= RULED_ROW_MIN {
                self.draw_area("rule", (0.0, 100.0), y + row - 1.0, 1.0);
            }
            if zone.is_none() && place % hosts.len().div_ceil(24) == 0 {
                self.draw_label("", &format!("n{host}"), y + row / 2.0);
            }
        }
        if let Some(zone) = zone {
            self.draw_label("zone", &zone.chars().take(ZONE_LETTERS_MAX).collect::<String>(), top + high / 2.0);
        }
        top + high
    }

    /// Draws the times at which not all others count the host as present. They are a pixel high at least, so that one
    /// member among thousands shows.
    fn draw_row(&mut self, host: usize, y: f64) {
        let mut worst = [i8::MAX; COLUMNS];
        let column = |at_s: f64| self.x(at_s) / 100.0 * COLUMNS as f64;
        let ends = self.film.at_s.iter().skip(1).chain([&self.last]);
        for ((from, to), hosts) in self.film.at_s.iter().zip(ends).zip(&self.film.believed) {
            let first = (column(*from) as usize).min(COLUMNS - 1);
            for cell in &mut worst[first..(column(*to).ceil() as usize).clamp(first + 1, COLUMNS)] {
                *cell = hosts.get(host).copied().unwrap_or(-1).min(*cell);
            }
        }
        let columns = worst.iter().zip(0..).map(|(worst, at)| (f64::from(at) / COLUMNS as f64 * 100.0, class(*worst)));
        let mut changes: Vec<(f64, &str)> = columns.collect();
        changes.dedup_by_key(|(_, class)| *class);
        for (index, &(from, class)) in changes.iter().enumerate().filter(|(_, (_, class))| *class != PRESENT) {
            let to = changes.get(index + 1).map_or(100.0, |(next, _)| *next);
            self.draw_area(class, (from, to), y, self.row.max(1.0));
        }
    }

    /// Draws bars for the lost calls from `top` on, if there are any, and returns where they end.
    fn draw_lost_calls(&mut self, top: f64) -> f64 {
        let Some(LostCallShares { lasts_s, shares }) = &self.film.lost_calls else { return top };
        let most = f64::from(shares.iter().copied().fold(0.0, f32::max));
        if most == 0.0 {
            return top;
        }
        let bottom = top + ZONE_GAP + 2.0 * LINE;
        self.draw_area("lane", (0.0, 100.0), bottom, 1.0);
        for (part, share) in shares.iter().enumerate().filter(|(_, share)| **share > 0.0) {
            let [from, to] = [part, part + 1].map(|at| self.x(self.first + lasts_s * at as f64 / shares.len() as f64));
            let high = (f64::from(*share) / most * 2.0 * LINE).max(1.0);
            self.draw_area("lost", (from, to), bottom - high, high);
        }
        self.draw_label("zone", "lost calls", bottom - 1.5 * LINE);
        self.draw_label("", &format!("up to {}", with_unit("_share", most)), bottom - 0.5 * LINE);
        bottom
    }

    /// Draws the faults of one kind as marks in the lane at `top`. If they are few, lines lead down to `bottom`.
    fn draw_lane(&mut self, kind: &str, acts: &[&Act], top: f64, bottom: f64) {
        self.draw_label("actname", &kind.to_lowercase(), top + LINE / 2.0);
        self.draw_area("lane", (0.0, 100.0), top + LINE / 2.0, 1.0);
        let mut taken = BTreeSet::new();
        for (at_s, what) in acts {
            let x = self.x(*at_s);
            if !taken.insert((x / 100.0 * LANE_MARKS_MAX) as u32) {
                continue;
            }
            self.draw_line("mark", x, (top + 2.0, top + LINE - 2.0), what);
            if acts.len() <= LINED_ACTS_MAX {
                self.draw_line(if kind == FAULTS_END { "mended" } else { "act" }, x, (top + LINE, bottom), what);
            }
        }
    }

    fn draw_line(&mut self, class: &str, x: f64, (top, bottom): (f64, f64), tooltip: &str) {
        let _ = writeln!(
            self.svg,
            "<line class=\"{class}\" x1=\"{x:.2}%\" y1=\"{top:.1}\" x2=\"{x:.2}%\" y2=\"{bottom:.1}\"><title>{}</title></line>",
            escape(tooltip)
        );
    }

    /// Times count from the beginning of the timeline, as in the scenario.
    fn draw_time_axis(&mut self, bottom: f64) {
        let (unit, secs) = match self.last - self.first {
            ..600.0 => ("s", 1.0),
            ..36_000.0 => ("min", 60.0),
            _ => ("h", 3_600.0),
        };
        for (value, text) in round_marks((self.last - self.first) / secs) {
            let x = self.x(self.first + value * secs);
            let y = bottom + 18.0;
            let _ = writeln!(self.svg, "<text x=\"{x:.1}%\" y=\"{y:.1}\" text-anchor=\"middle\">{text} {unit}</text>");
        }
    }

    fn draw_area(&mut self, class: &str, (from, to): (f64, f64), y: f64, high: f64) {
        let _ = writeln!(
            self.svg,
            "<rect class=\"{class}\" x=\"{from:.2}%\" y=\"{y:.1}\" width=\"{:.2}%\" height=\"{high:.1}\"/>",
            to - from
        );
    }

    /// Writes a text to the left of the chart.
    fn draw_label(&mut self, class: &str, text: &str, middle: f64) {
        let y = middle + 4.0;
        let text = escape(text);
        let _ = writeln!(self.svg, "<text class=\"{class}\" x=\"-6\" y=\"{y:.1}\" text-anchor=\"end\">{text}</text>");
    }
}

const fn class(believed: i8) -> &'static str {
    match believed {
        ..0 => "off",
        0..=4 => "b0",
        5..=39 => "b1",
        40..=69 => "b2",
        70..=99 => "b3",
        _ => PRESENT,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A run of one minute with six hosts. Hosts 0 and 3 are cut off.
    fn film(acts: Vec<Act>) -> RunFrames {
        RunFrames {
            at_s: vec![0.7161, 60.7161],
            believed: vec![vec![0, 100, 100, 0, 100, 100]; 2],
            acts,
            ..RunFrames::default()
        }
    }

    #[test]
    fn repeated_faults_draw_no_lines_across_the_rows() {
        let pauses = (0..6_000).map(|index| (f64::from(index) / 100.0, "Freeze([1])".to_owned()));
        let others = [(5.0, "Crash([2])".to_owned()), (60.0, FAULTS_END.to_owned())];
        let svg = chart(&film(pauses.chain(others).collect()), &[]);
        let count = |class: &str| svg.matches(&format!("<line class=\"{class}\"")).count();
        assert_eq!((count("act"), count("mended")), (1, 1));
        assert!((300..=403).contains(&count("mark")), "{}", count("mark"));
        assert_eq!(svg.matches(">freeze</text>").count(), 1);
    }

    #[test]
    fn the_rows_of_a_zone_are_neighbours_and_times_are_round() {
        let svg = chart(&film(Vec::new()), &["a", "b", "c"].map(str::to_owned));
        let tops = svg.lines().filter(|line| line.contains("\"b0\"")).filter_map(|line| line.split('"').nth(5));
        assert_eq!(tops.collect::<Vec<_>>(), ["5.0", "19.0"]);
        assert!([">a<", ">c<", ">0 s<", ">10 s<"].iter().all(|label| svg.contains(label)), "{svg}");
    }
}
