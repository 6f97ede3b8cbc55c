//! Rust names of release 0.1.0 on types that the crate `tidings` re-exports, and the macros that declare old names.

use std::sync::Arc;
use std::time::Duration;

use crate::detector::Rtt;
use crate::effect::{ForgetRefusal, Partition};
use crate::membership::Generation;
use crate::node::Tuning;
use crate::settings::profile::Profile;
use crate::settings::{Setting, SettingError, SettingValue};
use crate::view::{Service, ServiceInstance, UnhealthyReason, ViewReader};

/// Declares deprecated names for types: `Old = New;`. Rust ignores `#[deprecated]` on a `use`, so these are aliases. An
/// alias cannot stand for a trait, import variants or construct a tuple struct; such types need a `pub use`.
#[doc(hidden)]
#[macro_export]
macro_rules! renamed_types {
    ($($old:ident $(<$($parameter:tt),*>)? = $new:ty;)*) => {$(
        #[deprecated = concat!("use `", stringify!($new), "`")]
        pub type $old $(<$($parameter),*>)? = $new;
    )*};
}

/// Declares deprecated names for constants, or for variants without fields: `OLD: Type = NEW;`.
#[doc(hidden)]
#[macro_export]
macro_rules! renamed_constants {
    ($($old:ident: $type:ty = $new:path;)*) => {$(
        #[doc(hidden)]
        #[deprecated = concat!("use `", stringify!($new), "`")]
        #[allow(non_upper_case_globals)]
        pub const $old: $type = $new;
    )*};
}

/// Declares deprecated names for functions and methods: `fn old(self: &Self, argument: Type) -> Type = Self::new;`.
#[doc(hidden)]
#[macro_export]
macro_rules! renamed_functions {
    () => {};
    (fn $($rest:tt)*) => { $crate::renamed_functions!([] $($rest)*); };
    (const fn $($rest:tt)*) => { $crate::renamed_functions!([const] $($rest)*); };
    ([$($const:tt)?] $old:ident($($argument:ident: $type:ty),*) $(-> $result:ty)? = $new:path; $($rest:tt)*) => {
        #[doc(hidden)]
        #[deprecated = concat!("use `", stringify!($new), "`")]
        pub $($const)? fn $old($($argument: $type),*) $(-> $result)? {
            $new($($argument),*)
        }
        $crate::renamed_functions!($($rest)*);
    };
}

impl ForgetRefusal {
    renamed_constants! { Ourselves: Self = Self::ThisMember; }
}

impl Generation {
    renamed_functions! { const fn bump(self: Self) -> u16 = Self::renewals; }
}

impl Profile {
    #[doc(hidden)]
    #[deprecated = "use `Self::settings`"]
    pub fn settle<'k>(
        self,
        detect_within: Option<Duration>,
        explicit: impl IntoIterator<Item = &'k (&'static Setting, SettingValue)>,
    ) -> Result<Tuning, SettingError> {
        self.settings(detect_within, explicit)
    }
}

impl Rtt {
    renamed_functions! { const fn first(sample: Duration) -> Self = Self::from_sample; }
}

impl Service {
    #[doc(hidden)]
    #[deprecated = "use `ServiceInstance::is_kept`"]
    pub fn keeps(&self, instance: &ServiceInstance) -> bool {
        instance.is_kept()
    }
}

impl ServiceInstance {
    renamed_functions! {
        fn is_silent(self: &Self) -> bool = Self::is_last_known_good;
        fn why_out(self: &Self) -> Option<UnhealthyReason> = Self::unhealthy_reason;
    }
}

impl ViewReader {
    renamed_functions! { fn split(self: &Self) -> Option<Arc<Partition>> = Self::partition; }
}
