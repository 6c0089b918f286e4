//! Decides whether a worker with an expired certificate gets a new one.

use std::io::ErrorKind;
use std::sync::Arc;

use lockstep_base::clock::Clock;
use lockstep_consensus::tls::port::{Accepted, Connections};
use lockstep_consensus::transport::RejectedConnections;
use lockstep_model::cluster::nodes::removal::Recognition;
use tokio::sync::Semaphore;
use tokio::time::timeout;

use crate::analysis::assessment::Remark;
use crate::host::security::expired::{self, Claim, EXCHANGE_TIME, Verdict};
use crate::host::security::join::Doorkeeper;
use crate::server::driver::{Asker, CoreHandle};

/// Greatest number of workers that are answered at once.
const MAX_RENEWALS: usize = 16;

/// Answers workers for as long as the port is open.
pub(super) async fn serve(
    mut connections: Connections,
    doorkeeper: Doorkeeper,
    core: CoreHandle,
    rejected: Arc<RejectedConnections>,
) {
    let room = Arc::new(Semaphore::new(MAX_RENEWALS));
    while let Ok(permit) = Arc::clone(&room).acquire_owned().await {
        let Some(Accepted { mut stream, from, .. }) = connections.recv().await else {
            return;
        };
        let (doorkeeper, core, rejected) = (doorkeeper.clone(), core.clone(), rejected.clone());
        tokio::spawn(async move {
            let judge = |claim| judge(claim, &doorkeeper, &core);
            let attend = expired::attend(&mut stream, &doorkeeper.files, judge);
            let attended = timeout(EXCHANGE_TIME, attend).await;
            let refusal = match attended.unwrap_or_else(|_| Err(ErrorKind::TimedOut.into())) {
                Ok(Verdict::Renewed { .. }) => None,
                Ok(Verdict::Removed) => Some("its node was removed or replaced".to_owned()),
                Ok(Verdict::Refused(why)) => Some(why),
                Err(error) => Some(error.to_string()),
            };
            if let Some(why) = refusal {
                rejected
                    .count(&from.to_string(), &format!("its certificate is not renewed: {why}"));
            }
            drop(permit);
        });
    }
}

async fn judge(claim: Claim, doorkeeper: &Doorkeeper, core: &CoreHandle) -> Verdict {
    // An outdated state may lack a removal, or a later admission.
    if let Some(behind) = core.behind(Asker::Operator).await {
        return Verdict::Refused(behind.why);
    }
    let (node, key) = (claim.node.clone(), claim.key.0);
    let known = core.ask(move |view| {
        let cluster = view.cluster();
        (cluster.recognition(&node, key), cluster.nodes().get(&node).is_some_and(|it| it.online))
    });
    let Some((recognition, is_online)) = known.await else {
        return Verdict::Refused("the controller is stopping".into());
    };
    let now = Clock::start().unix_s();
    let verdict = match recognition {
        Recognition::Known => certify(&claim, doorkeeper, now).await,
        Recognition::Removed => Verdict::Removed,
        Recognition::Leaving => Verdict::Refused("the node is being removed".into()),
        Recognition::Unknown => Verdict::Refused("the cluster does not know this node".into()),
    };
    // A node that is online has a successor, or has got its certificate from another controller.
    let remark = remark(&claim, &verdict).filter(|_| claim.until < now && !is_online);
    core.board.send_modify(|findings| findings.turned_away.record(&claim.node, remark));
    verdict
}

async fn certify(Claim { node, key, .. }: &Claim, doorkeeper: &Doorkeeper, now: i64) -> Verdict {
    match doorkeeper.renew_worker(node, key.clone(), now).await {
        Some((certificate, until)) => Verdict::Renewed { certificate, until },
        None => Verdict::Refused("the controller cannot use its files: see its log".into()),
    }
}

fn remark(Claim { node, until, .. }: &Claim, verdict: &Verdict) -> Option<Remark> {
    let why = match verdict {
        Verdict::Renewed { .. } => return None,
        Verdict::Removed => "that machine was removed or replaced",
        Verdict::Refused(why) => why,
    };
    let headline =
        format!("The certificate of {node} {}, and is not renewed", expired::expired_on(*until));
    Some(Remark::warning(headline, why, expired::how_to_join_again(node)))
}
