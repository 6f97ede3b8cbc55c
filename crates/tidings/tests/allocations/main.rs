//! Guards the cost of frequent paths with an allocator that counts. A count does not depend on the machine's speed.

mod lookups;
mod member;
