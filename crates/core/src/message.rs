//! Lets an error read well when `main` returns it.

/// Implements `Debug` for error types so that it prints their message. Rust prints the `Debug` form of an error that
/// `main` returns, and of one that `unwrap` meets.
#[macro_export]
macro_rules! debug_as_message {
    ($($error:ty),+) => {$(
        impl ::std::fmt::Debug for $error {
            fn fmt(&self, f: &mut ::std::fmt::Formatter<'_>) -> ::std::fmt::Result {
                ::std::fmt::Display::fmt(self, f)
            }
        }
    )+};
}
