//! The topics that a member or a token may use.

use std::sync::Arc;

use crate::identity::matches_pattern;

/// The topics that one identity may use.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum TopicRights {
    /// Every topic.
    All,
    /// The topics that one of these patterns [covers](covers_topic).
    Only(Arc<[String]>),
}

impl TopicRights {
    /// Whether the topic may be used.
    pub fn allows(&self, topic: &str) -> bool {
        match self {
            Self::All => true,
            Self::Only(patterns) => patterns.iter().any(|pattern| covers_topic(pattern, topic)),
        }
    }
}

/// Whether a [pattern](matches_pattern) matches a topic, or its part before a `/`. So `cache` covers `cache/users`.
pub fn covers_topic(pattern: &str, topic: &str) -> bool {
    let ends = topic.match_indices('/').map(|(at, _)| at).chain([topic.len()]);
    !pattern.is_empty() && ends.into_iter().any(|end| matches_pattern(pattern, &topic[..end]))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_pattern_covers_the_topics_below_it_and_no_others() {
        for (pattern, topic) in
            [("web", "web"), ("web", "web/a/b"), ("web-*", "web-1/a"), ("*", "a/b"), ("a/*", "a/b/c")]
        {
            assert!(covers_topic(pattern, topic), "{pattern} {topic}");
        }
        for (pattern, topic) in [("web", "webs"), ("web", "a/web"), ("web/a", "web"), ("web-*", "web-1.x"), ("", "/a")]
        {
            assert!(!covers_topic(pattern, topic), "{pattern} {topic}");
        }
    }
}
