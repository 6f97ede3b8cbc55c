//! Error codes that tell the peer why a stream or connection was ended.

use quinn::VarInt;

pub(super) const REFUSED: VarInt = VarInt::from_u32(1);
pub(super) const TOO_LONG: VarInt = VarInt::from_u32(2);
pub(super) const TIMEOUT: VarInt = VarInt::from_u32(3);
pub(super) const CANCELLED: VarInt = VarInt::from_u32(4);
pub(super) const EVICTED: VarInt = VarInt::from_u32(5);
pub(super) const TAKEN_FOR_DEAD: VarInt = VarInt::from_u32(6);
pub(super) const RENEWED: VarInt = VarInt::from_u32(7);
pub(super) const REVOKED: VarInt = VarInt::from_u32(8);
