//! Declares the counters of the agent. One entry gives a counter its field, its name in `stats`, its description and
//! its place in `/metrics`.

/// One counter, as it is declared.
#[derive(Clone, Copy, Debug)]
pub struct DeclaredCounter {
    /// The name in `stats`.
    pub name: &'static str,
    /// The name and the description of its metric, if it has one of its own.
    pub metric: &'static str,
    pub help: &'static str,
    pub shown: ShownAs,
}

/// How `/metrics` shows a counter.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum ShownAs {
    /// As a metric of its own that only grows.
    Counter,
    /// As a metric of its own that also falls.
    Gauge,
    /// As the series of a family with this value of its label.
    Series(&'static LabeledFamily, &'static str),
    /// As the series of `tidings_limits_hit` for this limit.
    Limit(&'static str),
    /// Not by itself, because another metric has the same in more detail.
    Hidden,
}

/// A family of counters that differ in one label.
#[derive(PartialEq, Eq, Debug)]
pub struct LabeledFamily {
    pub name: &'static str,
    pub label: &'static str,
    pub help: &'static str,
}

/// Declares a struct with the values of counters. With `live`, also declares the struct in which threads count.
macro_rules! counters {
    (
        $(#[$live_doc:meta])+
        live $live_vis:vis struct $live:ident($cell:ty, $read:expr) { $($further:tt)* }
        $(#[$stats_doc:meta])+
        $vis:vis struct $stats:ident { $($(#[doc = $doc:literal])+ $field:ident: $name:literal => $shown:expr,)+ }
    ) => {
        $(#[$live_doc])+
        #[derive(Default, Debug)]
        $live_vis struct $live {
            $($live_vis $field: $cell,)+
            $($further)*
        }

        impl $live {
            $live_vis fn read(&self) -> $stats {
                let read: fn(&$cell) -> u64 = $read;
                $stats { $($field: read(&self.$field),)+ }
            }
        }

        $crate::counters::counters! {
            $(#[$stats_doc])+
            $vis struct $stats { $($(#[doc = $doc])+ $field: $name => $shown,)+ }
        }
    };
    (
        $(#[$stats_doc:meta])+
        $vis:vis struct $stats:ident { $($(#[doc = $doc:literal])+ $field:ident: $name:literal => $shown:expr,)+ }
    ) => {
        $(#[$stats_doc])+
        #[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
        #[non_exhaustive]
        $vis struct $stats {
            $($(#[doc = $doc])+ $vis $field: u64,)+
        }

        impl $stats {
            #[doc(hidden)]
            $vis const DECLARED: &'static [$crate::counters::DeclaredCounter] = {
                use $crate::counters::ShownAs::*;
                &[$($crate::counters::DeclaredCounter {
                    name: $name,
                    metric: concat!("tidings_", $name),
                    help: concat!($($doc),+).trim_ascii(),
                    shown: $shown,
                },)+]
            };

            /// Every metric, as its name and value.
            $vis fn each(&self) -> impl Iterator<Item = (&'static str, u64)> + use<> {
                [$(($name, self.$field),)+].into_iter()
            }
        }
    };
}

pub(crate) use counters;
