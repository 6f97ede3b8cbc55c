//! Encodes the requests with which a member asks another why something is in its state. They never reach the node.

use bytes::Bytes;
use serde::{Deserialize, Serialize};

use super::{WireError, put, take_all};
use crate::membership::NodeId;

/// The first byte of a request for a story. Requests for the node begin with their wire version.
const STORY_BYTE: u8 = 0x73;

/// The most bytes of a request or a response.
const STORY_BYTES_MAX: usize = 64 * 1024;

/// What a story is about.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum StorySubject {
    /// A member that the asked member has reported.
    Member(NodeId),
    /// An instance of the asked member, by its id.
    Instance(String),
}

impl StorySubject {
    /// The request for a story about this subject.
    pub fn encode(&self) -> Bytes {
        encode(self)
    }

    /// The subject of a request; `None` if the bytes are no request for a story.
    pub fn decode(bytes: &[u8]) -> Option<Self> {
        decode(bytes).ok()
    }
}

/// What one member has seen of a member or an instance. It is sent in words, so that older versions can show all of it.
#[derive(Clone, PartialEq, Eq, Default, Debug, Serialize, Deserialize)]
pub struct Story {
    /// What happened, the oldest step first.
    pub steps: Vec<StoryStep>,
    /// The names of the members that confirmed the last suspicion.
    pub confirmed_by: Vec<String>,
}

/// A step of a [`Story`].
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct StoryStep {
    /// How long ago it happened.
    pub ago_ms: u64,
    /// What happened.
    pub what: String,
}

impl Story {
    /// The response with this story. The oldest steps are left out if it is too long.
    pub fn encode(mut self) -> Bytes {
        let mut bytes = 0;
        let fits = |step: &&StoryStep| {
            bytes += size_of::<StoryStep>() + step.what.len();
            // The other half is room for the names.
            bytes <= STORY_BYTES_MAX / 2
        };
        let kept = self.steps.iter().rev().take_while(fits).count();
        self.steps.drain(..self.steps.len() - kept);
        encode(&self)
    }

    /// Decodes a response.
    ///
    /// # Errors
    /// [`WireError`] if the bytes are not a story, or too many.
    pub fn decode(bytes: &[u8]) -> Result<Self, WireError> {
        decode(bytes)
    }
}

fn encode(message: &impl Serialize) -> Bytes {
    let mut into = vec![STORY_BYTE];
    put(&mut into, message).expect("numbers and texts can be encoded");
    into.into()
}

fn decode<T: serde::de::DeserializeOwned>(bytes: &[u8]) -> Result<T, WireError> {
    match bytes.split_first() {
        Some((&STORY_BYTE, rest)) if rest.len() < STORY_BYTES_MAX => take_all(rest, "story"),
        _ => Err(WireError::Invalid("story")),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_bytes_stay_as_they_are() {
        assert_eq!(&StorySubject::Instance("a".into()).encode()[..], b"s\x01\x01a");
        let story = Story { steps: vec![StoryStep { ago_ms: 7, what: "a".into() }], confirmed_by: vec!["b".into()] };
        assert_eq!(&story.encode()[..], b"s\x01\x07\x01a\x01\x01b");
    }

    #[test]
    fn a_long_story_loses_its_oldest_steps() {
        let steps = (0..2_000).rev().map(|ago_ms| StoryStep { ago_ms, what: "x".repeat(100) }).collect();
        let story = Story::decode(&Story { steps, ..Story::default() }.encode()).unwrap();
        assert!(story.steps.len() > 100 && story.steps.last().unwrap().ago_ms == 0);
    }

    proptest::proptest! {
        #[test]
        fn any_bytes_give_a_story_or_an_error(mut bytes: Vec<u8>) {
            bytes.insert(0, STORY_BYTE);
            let _ = (Story::decode(&bytes), StorySubject::decode(&bytes));
        }
    }
}
