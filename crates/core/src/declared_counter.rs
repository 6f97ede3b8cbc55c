//! Declares counters. One entry gives a counter its field, its name in `stats`, its description and its place
//! in `/metrics`.

/// One counter, as it is declared.
#[derive(Clone, Copy, Debug)]
pub struct DeclaredCounter {
    /// The name in `stats`.
    pub name: &'static str,
    /// The name of its metric, if it has one of its own.
    pub metric: &'static str,
    /// The description of that metric.
    pub help: &'static str,
    /// Its place in `/metrics`.
    pub shown: ShownAs,
}

/// How `/metrics` shows a counter.
#[derive(Clone, Copy, Debug)]
pub enum ShownAs {
    /// As a metric of its own that only grows.
    Counter,
    /// As a metric of its own that also falls.
    Gauge,
    /// As a gauge with this name, and multiplied by this factor to get its unit.
    Converted(&'static str, f64),
    /// As the series of a family with this value of its label.
    Series(&'static LabeledFamily, &'static str),
    /// As the series of `tidings_limits_hit` for this limit.
    Limit(&'static str, LimitConcern),
    /// Not by itself, because another metric has the same in more detail.
    Hidden,
}

/// Whether `tidings doctor` reports that a limit was reached.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum LimitConcern {
    /// It does: something that a user wanted was refused or lost.
    Reported,
    /// It does not: the work is only put off, or the request gets an error.
    Harmless,
}

/// A family of metrics that differ in one label.
#[derive(Debug)]
pub struct LabeledFamily {
    /// The name of the family.
    pub name: &'static str,
    /// The name of the label.
    pub label: &'static str,
    /// The description of the family.
    pub help: &'static str,
    /// For values that also fall, the factor that gives them the unit of the family. `None` if they only grow.
    pub gauge_factor: Option<f64>,
}

impl LabeledFamily {
    /// Values that only grow.
    pub const fn counters(name: &'static str, label: &'static str, help: &'static str) -> Self {
        Self { name, label, help, gauge_factor: None }
    }

    /// Values that also fall.
    pub const fn gauges(name: &'static str, label: &'static str, help: &'static str, factor: f64) -> Self {
        Self { name, label, help, gauge_factor: Some(factor) }
    }
}

/// Declares a struct with the values of counters. With `live`, also declares the struct in which threads count.
///
/// An entry is `field: "name" => ShownAs`. Without a name, a counter has that of its field.
#[macro_export]
macro_rules! counters {
    (@name $field:ident) => { stringify!($field) };
    (@name $field:ident $name:literal) => { $name };
    (
        $(#[$live_doc:meta])+
        live $live_vis:vis struct $live:ident($cell:ty, $read:expr) { $($further:tt)* }
        $(#[$stats_doc:meta])+
        $vis:vis struct $stats:ident($number:ty) {
            $($(#[doc = $doc:literal])+ $field:ident $(: $name:literal)? => $shown:expr,)+
        }
    ) => {
        $(#[$live_doc])+
        #[derive(Default, Debug)]
        $live_vis struct $live {
            $($live_vis $field: $cell,)+
            $($further)*
        }

        impl $live {
            $live_vis fn read(&self) -> $stats {
                let read: fn(&$cell) -> $number = $read;
                $stats { $($field: read(&self.$field),)+ }
            }
        }

        $crate::counters! {
            $(#[$stats_doc])+
            $vis struct $stats($number) { $($(#[doc = $doc])+ $field $(: $name)? => $shown,)+ }
        }
    };
    (
        $(#[$stats_doc:meta])+
        $vis:vis struct $stats:ident($number:ty) {
            $($(#[doc = $doc:literal])+ $field:ident $(: $name:literal)? => $shown:expr,)+
        }
    ) => {
        $(#[$stats_doc])+
        #[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
        $vis struct $stats {
            $($(#[doc = $doc])+ $vis $field: $number,)+
        }

        impl $stats {
            /// Every counter, as its name and value.
            $vis fn each(&self) -> impl Iterator<Item = (&'static str, u64)> + use<> {
                self.declared().map(|(counter, value)| (counter.name, value))
            }

            #[doc(hidden)]
            $vis fn declared(
                &self,
            ) -> impl Iterator<Item = (&'static $crate::declared_counter::DeclaredCounter, u64)> + use<> {
                #[allow(unused_imports, reason = "not every struct counts a limit")]
                use $crate::declared_counter::{DeclaredCounter, LimitConcern::*, ShownAs::*};
                const DECLARED: &[DeclaredCounter] = &[$(DeclaredCounter {
                    name: $crate::counters!(@name $field $($name)?),
                    metric: concat!("tidings_", $crate::counters!(@name $field $($name)?)),
                    help: concat!($($doc),+).trim_ascii(),
                    shown: $shown,
                },)+];
                DECLARED.iter().zip([$(self.$field as u64,)+])
            }

            #[doc(hidden)]
            $vis const fn add(&mut self, other: &Self) {
                $(self.$field += other.$field;)+
            }
        }
    };
}
