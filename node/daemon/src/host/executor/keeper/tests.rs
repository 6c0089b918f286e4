//! Attributes that agents set while controllers come and go.

use lockstep_model::orders::ConnectionId;
use tokio::sync::mpsc;

use super::*;
use crate::host::fabric::ToController;

/// Configuration and status of two nodes.
const TWO_NODES: &str = r#"<cib><configuration><nodes><node id="1" uname="n1"/><node id="2" uname="n2"/></nodes>
    </configuration><status><node_state id="1" uname="n1"/><node_state id="2" uname="n2"/></status></cib>"#;

/// An executor on n1 whose agents do not wait.
fn keeper() -> Keeper {
    let keeper = Keeper { patience: Duration::ZERO, ..Keeper::new("n1", Relay::default()) };
    tokio::spawn(keeper.clone().tell());
    keeper
}

fn set(node: &str, name: &str, value: Option<&str>) -> Asked {
    setting(
        AttributeRequest {
            node: node.into(),
            name: name.into(),
            value: value.map(str::to_owned),
            lifetime: LifetimeText::Reboot,
        },
        HoldRequest::default(),
    )
}

fn asking_for_cib() -> Asked {
    Asked { change: false, path: CIB.into(), body: Vec::new() }
}

/// The next question that a controller gets.
async fn question(receive: &mut mpsc::Receiver<ToController>) -> (u64, Asked) {
    match receive.recv().await {
        Some(ToController::Ask { number, asked }) => (number, asked),
        other => panic!("no question: {other:?}"),
    }
}

/// Plays a controller that takes in the next change. Returns the change as text.
async fn takes_in(keeper: &Keeper, receive: &mut mpsc::Receiver<ToController>) -> String {
    let (number, asked) = question(receive).await;
    let request = needs_no_quorum(&asked).expect("an attribute is to be set").request;
    let body = Vec::new();
    keeper.relay.answered(number, Answer { code: 200, body });
    let value = request.value.unwrap_or_default();
    format!("{} {}={value}", request.node, request.name)
}

/// Reads the value of an attribute as an agent would.
async fn read(keeper: &Keeper, node: &str, name: &str) -> Option<String> {
    let answer = keeper.answer(asking_for_cib()).await;
    let cib = Document::parse(&answer.body, &Limits::default()).expect("a CIB");
    attributes::transient(&cib, node, name).map(str::to_owned)
}

/// An agent has seen the cluster, and then its node lost sight of it.
async fn cut_off(keeper: &Keeper) {
    let (send, mut receive) = mpsc::channel(8);
    let _way = keeper.relay.opened(ConnectionId(1), &send);
    let controller = async {
        let body = TWO_NODES.into();
        let (number, _) = question(&mut receive).await;
        keeper.relay.answered(number, Answer { code: 200, body });
    };
    let (value, ()) = tokio::join!(read(keeper, "n1", "master-db"), controller);
    assert_eq!(value, None);
}

#[tokio::test]
async fn without_a_quorum_an_agent_sets_and_finds_what_its_node_is_like() {
    let keeper = keeper();
    cut_off(&keeper).await;
    let change = async |node, name, value| keeper.answer(set(node, name, value)).await.code;
    assert_eq!(change("n1", "master-db", Some("5")).await, 200);
    assert_eq!(read(&keeper, "n1", "master-db").await.as_deref(), Some("5"));
    assert_eq!(change("n1", "rack", Some("7")).await, 200);
    assert_eq!(change("n2", "master-db", Some("9")).await, 200);
    assert_eq!(change("n1", "master-db", None).await, 200);
    assert_eq!(read(&keeper, "n1", "master-db").await, None);
    assert_eq!(read(&keeper, "n2", "master-db").await.as_deref(), Some("9"));

    // The newest value of each in its order, and of n2 nothing: that knows better.
    let (send, mut receive) = mpsc::channel(8);
    let _way = keeper.relay.opened(ConnectionId(2), &send);
    let mut told = Vec::new();
    for _ in 0..3 {
        told.push(takes_in(&keeper, &mut receive).await);
    }
    assert_eq!(told, ["n1 rack=7", "n1 #never-set=", "n1 master-db="]);
}

#[tokio::test]
async fn a_newer_value_is_told_after_the_one_that_is_under_way() {
    let keeper = keeper();
    keeper.answer(set("n1", "rack", Some("1"))).await;
    let (send, mut receive) = mpsc::channel(8);
    let _way = keeper.relay.opened(ConnectionId(1), &send);
    let (number, first) = question(&mut receive).await;
    assert_eq!(first, set("n1", "rack", Some("1")));
    // There is a quorum again, but this must not overtake the first one.
    assert_eq!(keeper.answer(set("n1", "rack", Some("2"))).await.code, 200);
    let body = Vec::new();
    keeper.relay.answered(number, Answer { code: 200, body });
    assert_eq!(takes_in(&keeper, &mut receive).await, "n1 rack=2");
    while !keeper.kept().all.is_empty() {
        tokio::task::yield_now().await;
    }
}

#[tokio::test]
async fn a_kept_attribute_stays_private_or_delayed() {
    for (private, delay_ms) in [(true, 0), (false, 5_000)] {
        let keeper = keeper();
        let request = needs_no_quorum(&set("n1", "lsn", Some("7"))).expect("it is one").request;
        let asked = setting(request, HoldRequest { private, delay_ms });
        keeper.answer(asked.clone()).await;
        let (send, mut receive) = mpsc::channel(8);
        let _way = keeper.relay.opened(ConnectionId(1), &send);
        assert_eq!(question(&mut receive).await.1, asked);
    }
}

#[tokio::test]
async fn what_is_kept_is_bounded() {
    let keeper = keeper();
    for number in 0..MOST {
        let name = number.to_string();
        assert_eq!(keeper.answer(set("n1", &name, Some("1"))).await.code, 200);
    }
    let request = |name| needs_no_quorum(&set("n1", name, Some("2"))).expect("it is one");
    assert!(!keeper.keep(request("another")), "there is no room");
    assert!(keeper.keep(request("0")), "a newer value needs none");
}

#[test]
fn only_what_a_node_says_of_itself_needs_no_quorum() {
    let lasting = |name: &str| {
        setting(
            AttributeRequest {
                node: "n1".into(),
                name: name.into(),
                value: None,
                lifetime: LifetimeText::Forever,
            },
            HoldRequest::default(),
        )
    };
    assert!(needs_no_quorum(&lasting("master-db")).is_some());
    assert!(needs_no_quorum(&lasting("standby")).is_none());
    let long = "x".repeat(LONGEST);
    for unfit in [
        set("n1", "", None),
        set("n1", "a\u{1}", None),
        set("n1", "a", Some("\u{0}")),
        set("n1", "a", Some(&long)),
        asking_for_cib(),
    ] {
        assert!(needs_no_quorum(&unfit).is_none(), "{}", unfit.path);
    }
}

#[test]
fn an_attribute_that_controllers_would_refuse_is_not_acknowledged_without_them() {
    let (long_name, long_value) = ("n".repeat(1025), "v".repeat(65 << 10));
    for (name, value) in
        [(&*long_name, "1"), ("a", &long_value), ("\u{FFFF}", "1"), ("a", "\u{FFFE}")]
    {
        assert!(needs_no_quorum(&set("n1", name, Some(value))).is_none());
    }
    assert!(needs_no_quorum(&set("n1", "a", Some("two\nlines"))).is_some());
}
