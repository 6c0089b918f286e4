//! Uses each item that `docs/engine/rust.md` promises, as another program would.

use std::collections::BTreeMap;
use std::error::Error;
use std::sync::Arc;

use lockstep_consensus::runtime::{self, Event, Handle, RuntimeConfig};
use lockstep_consensus::tls::{Authority, Credentials, KeyPair, Validity, member_name};

#[tokio::test]
async fn a_single_member_commits_a_command() -> Result<(), Box<dyn Error>> {
    let validity = Validity { from: 0, until: 1 << 33 };
    let authority = Authority::create("shop", validity)?;
    let key = KeyPair::generate()?;
    let own = authority.certify(&key.public(), &[member_name(1)], validity)?;
    let credentials = Credentials::from_pem(authority.certificate_pem(), &own, &key.to_pem())?;

    let folder = tempfile::tempdir()?;
    let listen = "127.0.0.1:0".parse()?;
    let peers = BTreeMap::from([(1, listen)]);
    let config = RuntimeConfig::new("shop", 1, listen, peers, folder.path(), Arc::new(credentials));
    let (handle, mut events): (Handle, _) = runtime::start(config).await?;

    // A member refuses commands until it leads, and each change of its role is an event.
    let index: u64 = loop {
        match handle.propose(b"command".to_vec()).await {
            Ok(index) => break index,
            Err(error) => drop(events.recv().await.ok_or(error)?),
        }
    };
    loop {
        match events.recv().await.ok_or("the member has stopped")? {
            Event::Committed(committed) if committed.index == index => {
                assert_eq!(&committed.data[..], b"command");
                break;
            }
            Event::Restore { index, data, .. } => panic!("a new folder has {data:?} at {index}"),
            _ => {}
        }
    }
    assert!(handle.read_index().await? >= index);
    handle.offer_snapshot(index, b"state".to_vec()).await?;
    handle.shutdown().await;
    Ok(())
}
