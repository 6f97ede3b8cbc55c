//! Classifies the events that are about the network or a whole service, and not about one member or instance.

use std::sync::Arc;

use tidings_core::effect::{Event, Partition};

/// Such an event, as the lines of a node, `/v2/events` and the history report it.
#[derive(Clone, Default, Debug)]
pub struct NetworkEvent {
    pub name: &'static str,
    pub service: Option<Arc<str>>,
    /// How many members or instances were lost, and how many are left.
    pub lost_and_kept: Option<(usize, usize)>,
    pub partition: Option<Arc<Partition>>,
    /// What follows the name in a line of `tidings node`.
    pub details: String,
    /// What the history says.
    pub sentence: String,
}

impl NetworkEvent {
    /// `None` for any other event.
    pub fn classify(event: &Event) -> Option<Self> {
        let new = |name, details: &str, sentence: &str| Self {
            name,
            details: details.to_owned(),
            sentence: sentence.to_owned(),
            ..Self::default()
        };
        Some(match event {
            Event::PartitionSuspected(sides) => Self {
                lost_and_kept: Some((sides.unreachable, sides.reachable)),
                partition: Some(Arc::clone(sides)),
                ..new("partition_suspected", &sides.to_string(), &format!("a network partition is suspected: {sides}"))
            },
            Event::PartitionOver => new("partition_over", "", "the suspected partition is over"),
            Event::CutOff(true) => {
                let details = "no member answers this one: it is cut off, or all others are gone";
                new("isolated", details, "no other member answers this agent")
            }
            Event::CutOff(false) => new("rejoined", "members answer again", "other members answer this agent again"),
            Event::MassDrop { service, lost, healthy } => {
                let details = format!("{service}: {lost} instances lost at once, {healthy} left; all are kept");
                let what = "has lost many instances at once; they are kept, and get calls while none is healthy";
                Self {
                    service: Some(Arc::clone(service)),
                    lost_and_kept: Some((*lost, *healthy)),
                    ..new("mass_drop", &details, &format!("{service} {what}"))
                }
            }
            Event::MassDropOver { service } => Self {
                service: Some(Arc::clone(service)),
                ..new("mass_drop_over", service, &format!("{service} no longer keeps lost instances"))
            },
            _ => return None,
        })
    }
}
