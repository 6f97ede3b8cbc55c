//! Sets and changes the tags of a member.

use super::seam::AgentSeam;
use super::{Builder, Registry};
use crate::driver::DriverCommand;
use tidings_core::effect::InputError;
use tidings_core::records::{MemberTags, TagError};
use tidings_core::view::StopReason;

impl Builder {
    /// The tags with which the member starts; default none. Other members never see it without them.
    ///
    /// ```
    /// # #[tokio::main(flavor = "current_thread")]
    /// # async fn main() -> Result<(), Box<dyn std::error::Error>> {
    /// let registry = tidings::Registry::builder("demo", "db-1").tags("role=replica,rack=b7".parse()?).start().await?;
    /// registry.set_tag("role", "primary").await?;
    ///
    /// let members = registry.members();
    /// let primary = members.iter().find(|member| member.tags.get("role") == Some("primary"));
    /// assert_eq!(primary.map(|member| &*member.name), Some("db-1"));
    /// # Ok(())
    /// # }
    /// ```
    pub fn tags(mut self, tags: MemberTags) -> Self {
        self.plan.tags = tags;
        self
    }
}

/// # Tags of this member
impl Registry {
    /// The tags of this member; none once it has left. Those of every member are in
    /// [`Member::tags`](crate::Member::tags).
    pub fn tags(&self) -> MemberTags {
        let members = self.members();
        members.iter().find(|member| member.peer.id == self.id()).map(|own| own.tags.clone()).unwrap_or_default()
    }

    /// Adds a tag or replaces its value. See [`change_tags`](Self::change_tags).
    ///
    /// # Errors
    /// See [`MemberChangeError`].
    pub async fn set_tag(&self, key: &str, value: &str) -> Result<MemberTags, MemberChangeError> {
        self.change_tags(MemberTags::new([(key, value)])?, Vec::new()).await
    }

    /// Sets some tags and removes others in one step, and returns all tags. Tags that are not named stay, also those
    /// that another task sets at the same time. If the tags differ from the present ones, every member gets an
    /// [`Event::MemberChanged`](crate::Event::MemberChanged). Changes are not saved: a restart begins with
    /// [`Builder::tags`].
    ///
    /// # Errors
    /// See [`MemberChangeError`].
    pub async fn change_tags(&self, set: MemberTags, remove: Vec<String>) -> Result<MemberTags, MemberChangeError> {
        self.edit_tags(TagEdit::Change { set, remove }).await
    }

    async fn edit_tags(&self, edit: TagEdit) -> Result<MemberTags, MemberChangeError> {
        self.driver().request(|done| DriverCommand::Tags(edit, done)).await.map_err(MemberChangeError::Stopped)?
    }
}

impl AgentSeam<'_> {
    /// Replaces all tags of this member.
    pub async fn set_tags(self, tags: MemberTags) -> Result<(), MemberChangeError> {
        self.edit_tags(TagEdit::Replace(tags)).await.map(drop)
    }
}

/// Why the tags of this member did not change, or another member was not forgotten.
#[derive(Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum MemberChangeError {
    /// A tag breaks a rule, or all tags together would be too long.
    #[error(transparent)]
    Invalid(#[from] TagError),
    /// This member changes its records too often, is leaving, or lacks the right. Or the other member
    /// [cannot be forgotten](super::ForgetRefusal).
    #[error(transparent)]
    Refused(InputError),
    /// This member has stopped.
    #[error(transparent)]
    Stopped(StopReason),
}

tidings_core::debug_as_message!(MemberChangeError);

/// A change of the tags. The driver applies it, so that concurrent changes do not undo each other.
#[derive(Debug)]
pub(crate) enum TagEdit {
    Replace(MemberTags),
    Change { set: MemberTags, remove: Vec<String> },
}

impl TagEdit {
    pub(crate) fn apply(self, present: &MemberTags) -> Result<MemberTags, TagError> {
        match self {
            Self::Replace(tags) => Ok(tags),
            Self::Change { set, remove } => present.changed(&set, &remove),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Event;
    use crate::registry::fixture::{cluster, member, soon};

    #[tokio::test]
    async fn another_member_sees_the_first_tags_and_then_each_change() {
        let a = member("a", &[]).await;
        let mut events = a.events();
        let mut next = async || loop {
            match soon(events.next()).await.unwrap().unwrap() {
                Event::MemberUp(member) if &*member.name == "b" => return format!("up {}", member.tags),
                Event::MemberChanged(member) if &*member.name == "b" => return format!("changed {}", member.tags),
                _ => {}
            }
        };
        let builder = Registry::builder(cluster(), "b").join([a.local_addr().to_string()]);
        let b = soon(builder.tags("role=db".parse().unwrap()).start()).await.unwrap();
        assert_eq!(next().await, "up role=db");
        soon(b.set_tag("rack", "b7")).await.unwrap();
        assert_eq!(next().await, "changed rack=b7,role=db");
        soon(b.change_tags(MemberTags::default(), vec!["role".to_owned()])).await.unwrap();
        assert_eq!(next().await, "changed rack=b7");
        soon(b.seam().set_tags("x=".parse().unwrap())).await.unwrap();
        assert_eq!(next().await, "changed x=");
    }

    #[tokio::test]
    async fn concurrent_changes_all_count_and_a_refused_one_changes_nothing() {
        let a = member("a", &[]).await;
        soon(async { tokio::try_join!(a.set_tag("x", "1"), a.set_tag("y", "2")) }).await.unwrap();
        let error = soon(a.set_tag("z", &"x".repeat(MemberTags::BYTES_MAX - 2))).await.unwrap_err();
        assert_eq!(error, MemberChangeError::Invalid(TagError::TooLong { bytes: 308, limit: 300 }));
        assert_eq!(a.tags().to_string(), "x=1,y=2");
        soon(a.leave()).await.unwrap();
        assert_eq!(soon(a.set_tag("x", "y")).await, Err(MemberChangeError::Stopped(StopReason::Left)));
    }

    #[tokio::test]
    async fn a_start_that_does_not_wait_has_its_tags_and_none_of_an_earlier_start() {
        let dir = tempfile::tempdir().expect("a temporary directory");
        let builder = Registry::builder(cluster(), "a").data_dir(dir.path()).tags("role=replica".parse().unwrap());
        for _ in 0..2 {
            let a = soon(builder.clone().join_policy(crate::JoinPolicy::Background).start()).await.unwrap();
            assert_eq!(a.tags().to_string(), "role=replica");
            soon(a.set_tag("role", "primary")).await.unwrap();
            soon(a.leave()).await.unwrap();
        }
    }
}
