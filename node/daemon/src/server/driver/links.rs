//! Watches each link to the controllers that have several.
//!
//! An idle connection on each link carries heartbeats. So a spare link is known to be broken before it is needed, and the
//! group leaves a broken link before it would miss its leader.

use std::net::SocketAddr;
use std::sync::Arc;

use lockstep_consensus::routes::Route;
use lockstep_consensus::types::NodeId;
use tokio::sync::watch;
use tokio::task::JoinSet;

use super::handle::CoreHandle;
use super::proposer::{Dialling, RECONNECT, connect};
use crate::api::types::{ControllerLinks, LinkText};
use crate::host::fabric::Heartbeat;
use crate::host::fabric::address_book::AddressBook;
use crate::host::fabric::source::Sources;

/// The addresses of this controller and of the others.
#[derive(Clone, Debug, Default)]
pub(crate) struct Links {
    pub(crate) own: watch::Sender<Vec<SocketAddr>>,
    pub(crate) others: AddressBook,
}

impl Links {
    pub(crate) fn new(first: SocketAddr, further: &[SocketAddr], others: AddressBook) -> Self {
        let own = watch::Sender::new([&[first], further].concat());
        Self { others: others.leaving_from(Sources::new(own.clone())), own }
    }

    /// Replaces all addresses of this controller but the first.
    pub(crate) fn set_further(&self, further: &[SocketAddr]) {
        self.own.send_modify(|own| {
            own.truncate(1);
            own.extend(further);
        });
    }
}

/// Watches the links to one controller, until it is dropped.
pub(super) async fn watch_all(id: NodeId, controller: String, dialling: Arc<Dialling>) {
    let routes = &dialling.links.others.routes;
    let addresses = |routes: &[Route]| routes.iter().map(|route| route.address).collect::<Vec<_>>();
    loop {
        let watched = addresses(&routes.to(&controller));
        let watch =
            |address: &SocketAddr| watch_one(id, controller.clone(), *address, dialling.clone());
        let _watching: JoinSet<()> = watched.iter().map(watch).collect();
        routes.wait_for(&controller, |routes| addresses(routes) != watched).await;
    }
}

async fn watch_one(id: NodeId, controller: String, address: SocketAddr, dialling: Arc<Dialling>) {
    let routes = &dialling.links.others.routes;
    // Less patient than the connections in use, so that those can move before they end.
    let heartbeat = Heartbeat { silence: dialling.heartbeat.silence * 3 / 5, ..dialling.heartbeat };
    loop {
        if let Ok(mut link) = connect(id, routes.connect_at(address), heartbeat, &dialling).await {
            tracing::info!(controller = id, %address, "a link is up");
            routes.report(&controller, Route { address, is_down: false });
            while link.receive.recv().await.is_some() {}
            tracing::warn!(controller = id, %address, "a link is down");
        }
        routes.report(&controller, Route { address, is_down: true });
        tokio::time::sleep(RECONNECT).await;
    }
}

impl CoreHandle {
    pub(crate) fn links(&self) -> Links {
        self.others.get().map(|others| others.links().clone()).unwrap_or_default()
    }

    /// The links of each controller, as this one finds them.
    pub(crate) fn link_states(&self) -> Vec<ControllerLinks> {
        let (group, links, silent) = (self.group(), self.links(), self.silent());
        let text = |address: &dyn ToString, connected| LinkText {
            address: address.to_string(),
            connected,
        };
        let of_controller = |(id, address): (&NodeId, &String)| {
            let routes = links.others.routes.to(address);
            let links = if *id == group.node_id {
                links.own.borrow().iter().map(|own| text(own, None)).collect()
            } else if routes.is_empty() {
                let is_open = group.peers.iter().any(|peer| peer.id == *id && peer.connected);
                vec![text(address, Some(is_open && !silent.contains(id)))]
            } else {
                routes.iter().map(|route| text(&route.address, Some(!route.is_down))).collect()
            };
            ControllerLinks {
                node: group.members.names.get(id).cloned().unwrap_or_default(),
                links,
            }
        };
        group.members.addresses.iter().map(of_controller).collect()
    }
}
