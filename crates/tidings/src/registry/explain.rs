//! Asks why a member or an instance is in its state.

use std::sync::Arc;

use super::seam::AgentSeam;
use super::{ServiceInstance, StopReason};
use crate::driver::DriverCommand;
use crate::driver::explanation::{Explanation, MissingStory};
use tidings_core::membership::NodeId;
use tidings_core::wire::{Story, StorySubject};

/// # Why a member or an instance gets no calls
impl AgentSeam<'_> {
    /// Explains the state of a member: which member suspected it, which ones confirmed that, and when. `None` if no
    /// member has this id.
    ///
    /// If another member has reported it, the story is fetched from there, which takes a second at most.
    ///
    /// # Errors
    /// The member stopped.
    pub async fn explain(self, id: NodeId) -> Result<Option<Explanation>, StopReason> {
        let Some(mut explanation) = self.explain_locally(id).await? else { return Ok(None) };
        let Some((reporter, name)) = explanation.reporter.take() else { return Ok(Some(explanation)) };
        let reporter = self.members().iter().find(|member| member.peer.id == reporter).cloned();
        let story = match reporter {
            Some(from) => {
                self.driver().request(|done| DriverCommand::Story(from, StorySubject::Member(id), done)).await?
            }
            None => Err(MissingStory::Gone(name.clone())),
        };
        match story {
            Ok(story) if story.steps.is_empty() => explanation.missing = Some(MissingStory::Unknown(name)),
            Ok(story) => explanation.take_story(story, name),
            Err(missing) => explanation.missing = Some(missing),
        }
        Ok(Some(explanation))
    }

    /// Like [`explain`](Self::explain), but asks no other member.
    ///
    /// # Errors
    /// The member stopped.
    pub async fn explain_locally(self, id: NodeId) -> Result<Option<Explanation>, StopReason> {
        self.driver().request(|done| DriverCommand::Explain(id, done)).await
    }

    /// Asks the member of an instance for the present and the latest failures of its checks, with their output. This
    /// takes a second at most.
    ///
    /// # Errors
    /// The local member stopped. The inner error says why the agent did not answer.
    pub async fn failed_checks(self, of: &ServiceInstance) -> Result<Result<Story, MissingStory>, StopReason> {
        if of.member.peer.id == self.id() {
            return Ok(Ok(self.driver().shared().stories.of_instance(of.instance.id.as_str())));
        }
        let subject = StorySubject::Instance(of.instance.id.to_string());
        self.driver().request(|done| DriverCommand::Story(Arc::clone(&of.member), subject, done)).await
    }
}
