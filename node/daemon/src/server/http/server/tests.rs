use lockstep_model::cluster::event::What;
use tokio::sync::mpsc;

use super::*;
use crate::api::types::{AttributeRequest, LifetimeText};
use crate::host::fabric::Asked;
use crate::server::driver::SubmitError;
use crate::server::driver::handle::Message;
use crate::server::http::answer;

/// Events: for each index, this many.
fn events(counts: &[(u64, usize)]) -> Vec<Event> {
    let at = |&(index, count): &(u64, usize)| {
        let node = "n1".to_owned();
        let what = What::NodeUp { node };
        std::iter::repeat_n(Event { index, at: 0, what }, count)
    };
    counts.iter().flat_map(at).collect()
}

/// Asks until nothing is left: how many events came with each answer, and where the next began.
fn pages(events: &[Event], upto: u64) -> Vec<(usize, u64)> {
    let mut pages = Vec::new();
    let mut after = 0;
    while after < upto {
        let rest = events.partition_point(|event| event.index <= after);
        let page = page(&events[rest..], upto);
        assert!(page.next > after, "it goes on");
        after = page.next;
        pages.push((page.events.len(), page.next));
    }
    pages
}

#[test]
fn events_of_one_index_are_told_together_however_many() {
    assert_eq!(pages(&events(&[(3, 2), (5, 1)]), 9), [(3, 9)]);
    assert_eq!(pages(&events(&[(3, 600), (5, 600), (6, 1)]), 9), [(600, 4), (601, 9)]);
    let many = events(&[(3, 1), (5, 2_500), (6, 1_000), (7, 1)]);
    assert_eq!(pages(&many, 7), [(1, 4), (2_500, 5), (1_000, 6), (1, 7)]);
}

/// Else it would take effect later, maybe after what the agent wants by then.
#[tokio::test]
async fn what_an_agent_changes_does_not_wait_for_a_leader() {
    let (inbox, mut messages) = mpsc::channel(8);
    let request = AttributeRequest {
        node: "n1".into(),
        name: "rack".into(),
        value: None,
        lifetime: LifetimeText::Reboot,
    };
    let asked = Asked {
        change: true,
        path: "/v1/attribute".into(),
        body: serde_json::to_vec(&request).expect("it is text"),
    };
    let without_leader = async {
        // The question about the quorum stays without an answer.
        drop(messages.recv().await);
        let Some(Message::Submit(.., reply)) = messages.recv().await else {
            panic!("it is submitted");
        };
        let _ = reply.send(Err(SubmitError::NotProposed("there is no leader".into())));
        messages.recv().await.is_none()
    };
    let (answer, is_all) = tokio::join!(answer(CoreHandle::played(inbox), asked), without_leader);
    assert_eq!((answer.code, is_all), (503, true));
}
