//! The answer of `tune` as a section of a page: what it gives and costs, and plots of each figure against the
//! settings that the answer changes.

use std::fmt::Write as _;

use super::{escape, nice_step, table};
use crate::tune::{AdviceRow, TuneAdvice, TunedSetting, Wish, per_period};

/// The size of a plot, and the edges of the area in which its points lie.
const SIZE: (f64, f64) = (310.0, 200.0);
const LEFT: f64 = 40.0;
const RIGHT: f64 = 290.0;
const TOP: f64 = 22.0;
const BOTTOM: f64 = 164.0;

/// The least distance between two labels of the horizontal axis.
const LABELS_APART: f64 = 42.0;

/// The line of a wish is drawn if it is at most this many times as high as the highest point.
const WISH_SHOWN_WITHIN: f64 = 3.0;

pub(super) fn section(advice: &TuneAdvice) -> String {
    let mut html = format!("<h2>{}</h2>\n<div class=\"cards\">", escape(&advice.headline()));
    for (name, lines) in advice.figures() {
        let value = lines[0].replace("NOT MET", "<strong class=\"fail\">not met</strong>");
        let basis = lines[1..].join(";<br>");
        let _ = write!(html, "<div><h3>{name}</h3><p>{value}</p><small>{basis}</small></div>");
    }
    html += "</div>\n";
    for reason in advice.reasons() {
        let _ = writeln!(html, "<p>{}</p>", escape(&reason).replace("\n ", "<br>"));
    }
    if let Some((heads, lines)) = advice.choices().split_first() {
        html += &table(heads, lines);
    }
    html.extend(plotted_settings(advice).into_iter().map(|setting| plots(advice, setting)));
    let large = if advice.is_offered() { "the answer" } else { "in use, and there is no answer" };
    let _ = writeln!(
        html,
        "<p class=\"key\"><small>The large point is {large}. A hollow point differs in another setting too. The shaded \
         area is within the goal. A detection time is the limit for 99 of 100 crashes, or else the slowest crash; its \
         bar reaches down to the mean.</small></p>"
    );
    for (name, text) in advice.forms() {
        let _ = writeln!(html, "<h3>{name}</h3><pre tabindex=\"0\">{}</pre>", escape(&text));
    }
    let scenario = escape(advice.scenario());
    let _ = writeln!(html, "{}<details><summary>The scenario</summary><pre>{scenario}</pre></details>", tried(advice));
    html
}

fn tried(advice: &TuneAdvice) -> String {
    let lines: Vec<_> = advice.candidates.iter().map(|row| advice.cells(row)).collect();
    let table = table(&advice.columns(), &lines);
    let members = advice.members;
    let legend = advice.legend().replace("\n  ", " ").replace('\n', "<br>");
    format!("<h3>All settings that were tried, with {members} members</h3>\n{table}<p><small>{legend}</small></p>\n")
}

/// The settings in which the answer or a choice differs from those in use, or else the interval and the timeout.
fn plotted_settings(advice: &TuneAdvice) -> Vec<TunedSetting> {
    let named: Vec<_> = advice.candidates.iter().filter(|row| label(advice, row).is_some()).collect();
    let differs =
        |setting: &TunedSetting| named.iter().any(|row| setting.of(row.settings()) != setting.of(named[0].settings()));
    let changed: Vec<_> = TunedSetting::ALL.into_iter().filter(differs).collect();
    if changed.is_empty() { vec![TunedSetting::Interval, TunedSetting::Timeout] } else { changed }
}

fn label(advice: &TuneAdvice, row: &AdviceRow) -> Option<&'static str> {
    let is_choice = advice.nearest.iter().any(|choice| choice.settings == row.settings());
    [(row.is_in_use, "in use"), (row.is_answer, "answer"), (is_choice, "choice")]
        .iter()
        .find(|one| one.0)
        .map(|one| one.1)
}

/// A plot for each wish against one setting. The others have the values of the answer.
fn plots(advice: &TuneAdvice, setting: TunedSetting) -> String {
    let answer = advice.answer_row().settings();
    let is_shown = |row: &&AdviceRow| {
        (setting.is_only_difference(row.settings(), answer) || label(advice, row).is_some())
            && row.figures.broken.is_none()
    };
    let mut rows: Vec<&AdviceRow> = advice.candidates.iter().filter(is_shown).collect();
    rows.sort_by_key(|row| setting.of(row.settings()));
    let plot = |wish| TradeOffPlot::new(&rows, setting, wish, advice.wishes.limit(wish)).svg(advice);
    let plots: String = advice.wishes.stated().map(plot).collect();
    let others = TunedSetting::ALL.into_iter().filter(|other| *other != setting);
    let others: Vec<_> = others.map(|other| format!("{} {}", other.name(), other.of(answer))).collect();
    format!("<h3>By {}, with {}</h3>\n<div class=\"plots\">{plots}</div>\n", setting.name(), others.join(", "))
}

/// One figure against one setting. The horizontal axis is logarithmic except for pauses. The vertical begins at zero.
struct TradeOffPlot<'a> {
    rows: &'a [&'a AdviceRow],
    setting: TunedSetting,
    wish: Wish,
    /// The factor from the unit of the wish to that of the vertical axis, and the name of that unit.
    unit: (f64, String),
    /// The limit of the wish, in the unit of the vertical axis.
    limit: f64,
    /// The distance between two marks of the vertical axis, and the value at its top.
    step: f64,
    top: f64,
}

impl<'a> TradeOffPlot<'a> {
    fn new(rows: &'a [&'a AdviceRow], setting: TunedSetting, wish: Wish, limit: f64) -> Self {
        let unit = unit(wish, limit);
        let limit = limit * unit.0;
        let values = rows.iter().map(|row| row.figures.against_wish(wish) * unit.0);
        let highest = values.filter(|value| value.is_finite()).fold(0.0, f64::max);
        let highest = if highest == 0.0 { 1.0 } else { highest };
        let highest = if limit <= highest * WISH_SHOWN_WITHIN { highest.max(limit) } else { highest };
        let step = nice_step(highest / 4.0);
        Self { rows, setting, wish, unit, limit, step, top: (highest / step).ceil() * step }
    }

    fn x(&self, row: &AdviceRow) -> f64 {
        let is_pause = matches!(self.setting, TunedSetting::MachinePause | TunedSetting::ProcessPause);
        let place = |row: &AdviceRow| {
            let seconds = self.setting.of(row.settings()).0.as_secs_f64();
            if is_pause { seconds } else { seconds.max(1e-6).ln() }
        };
        let first = self.rows.first().map_or(0.0, |row| place(row));
        let last = self.rows.last().map_or(0.0, |row| place(row));
        let share = if last > first { (place(row) - first) / (last - first) } else { 0.5 };
        LEFT + 10.0 + share * (RIGHT - LEFT - 10.0)
    }

    /// Values above the axis, such as a crash that was never known, are drawn at its top.
    fn y(&self, value: f64) -> f64 {
        BOTTOM - (value / self.top).min(1.0) * (BOTTOM - TOP)
    }

    /// The answer is green only if every wish is proven.
    fn svg(&self, advice: &TuneAdvice) -> String {
        let is_in_line =
            |row: &AdviceRow| self.setting.is_only_difference(row.settings(), advice.answer_row().settings());
        let (name, setting, (scale, unit)) = (self.wish.name(), self.setting.name(), &self.unit);
        let wished = self.y(self.limit);
        let mut svg = format!(
            "<svg viewBox=\"0 0 {} {}\" role=\"img\" aria-label=\"{name} by {setting}\">\
             <text class=\"title\" x=\"0\" y=\"11\">{name}, {unit}</text>\
             <rect class=\"wish\" x=\"{LEFT}\" y=\"{wished:.1}\" width=\"{}\" height=\"{:.1}\"/>\n{}",
            SIZE.0,
            SIZE.1,
            RIGHT - LEFT,
            BOTTOM - wished,
            self.axes()
        );
        let points: String = self
            .rows
            .iter()
            .filter(|row| is_in_line(row))
            .map(|row| format!("{:.1},{:.1} ", self.x(row), self.y(self.value(row))))
            .collect();
        let _ = writeln!(svg, "<polyline class=\"curve\" points=\"{points}\"/>");
        let mut labelled = Vec::new();
        for row in self.rows {
            let x = self.x(row);
            let y = self.y(self.value(row));
            if self.wish == Wish::Detection {
                let mean = self.y(row.figures.detect_mean_ms.unwrap_or(f64::INFINITY) * scale);
                let _ = writeln!(svg, "<path class=\"bar\" d=\"M{x:.1} {y:.1}V{mean:.1}m-3 0h6\"/>");
            }
            let class = match is_in_line(row) {
                true if row.is_answer && advice.is_proven() => "chosen",
                true => "dot",
                false => "aside",
            };
            let radius = if row.is_answer { 6 } else { 3 };
            let title = format!("{}: {}", row.settings(), self.wish.written(row.figures.against_wish(self.wish)));
            let _ = writeln!(
                svg,
                "<circle class=\"{class}\" cx=\"{x:.1}\" cy=\"{y:.1}\" r=\"{radius}\"><title>{title}</title></circle>"
            );
            if let Some(label) = label(advice, row) {
                let is_free = |y: &f64| {
                    let covers = |other: &(f64, f64)| (other.0 - x).abs() < LABELS_APART && (other.1 - y).abs() < 11.0;
                    (TOP + 2.0..BOTTOM).contains(y) && !labelled.iter().any(covers)
                };
                let y = [-10.0, 18.0, -22.0, 30.0].map(|by| y + by).into_iter().find(is_free).unwrap_or(y - 10.0);
                labelled.push((x, y));
                let _ = writeln!(
                    svg,
                    "<text class=\"title\" x=\"{x:.1}\" y=\"{y:.1}\" text-anchor=\"middle\">{label}</text>"
                );
            }
        }
        svg + "</svg>\n"
    }

    /// The height of a point, in the unit of the vertical axis. The table judges the row by the same value.
    fn value(&self, row: &AdviceRow) -> f64 {
        self.unit.0 * row.figures.against_wish(self.wish)
    }

    fn axes(&self) -> String {
        let mut svg = String::new();
        let decimals = (-self.step.log10().floor()).clamp(0.0, 6.0) as usize;
        for mark in (0..=5).map(|index| f64::from(index) * self.step).filter(|mark| *mark <= self.top * 1.001) {
            let y = self.y(mark);
            let _ = writeln!(
                svg,
                "<line class=\"axis\" x1=\"{LEFT}\" y1=\"{y:.1}\" x2=\"{RIGHT}\" y2=\"{y:.1}\"/>\
                 <text x=\"{}\" y=\"{:.1}\" text-anchor=\"end\">{mark:.decimals$}</text>",
                LEFT - 5.0,
                y + 4.0
            );
        }
        // The answer is labelled first, and other settings where there is room.
        let mut labelled: Vec<f64> = Vec::new();
        for row in self.rows.iter().filter(|row| row.is_answer).chain(self.rows) {
            let x = self.x(row);
            if labelled.iter().all(|other| (x - other).abs() >= LABELS_APART) {
                labelled.push(x);
                let y = BOTTOM + 16.0;
                let value = self.setting.of(row.settings());
                let _ = writeln!(svg, "<text x=\"{x:.1}\" y=\"{y}\" text-anchor=\"middle\">{value}</text>");
            }
        }
        let y = BOTTOM + 31.0;
        let name = self.setting.name();
        svg + &format!("<text x=\"{RIGHT}\" y=\"{y}\" text-anchor=\"end\">{name}</text>\n")
    }
}

/// Ejections are plotted for the period of their `limit`.
fn unit(wish: Wish, limit: f64) -> (f64, String) {
    let (count, period) = per_period(limit);
    match wish {
        Wish::Detection | Wish::Partition => (1e-3, "seconds".to_owned()),
        Wish::Ejections => (if limit > 0.0 { count / limit } else { 1.0 }, format!("per {period}")),
        Wish::Traffic => (8e-3, "kbit/s".to_owned()),
    }
}
