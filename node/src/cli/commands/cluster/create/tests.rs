use super::*;

/// A network in which this machine is n1, with 10.0.0.1.
struct Network;

impl Addresses for Network {
    fn resolve(&self, text: &str) -> Result<SocketAddr, String> {
        match text {
            "n1" => Err("'n1' is a loopback address on this machine".into()),
            "n2" => Ok(at(2)),
            "n3" => Ok(at(3)),
            _ => text.parse().map(|ip| SocketAddr::new(ip, 4748)).map_err(|_| "unknown".to_owned()),
        }
    }

    fn is_own(&self, ip: IpAddr) -> bool {
        ip == at(1).ip()
    }

    fn towards(&self, _: SocketAddr) -> Option<IpAddr> {
        Some(at(1).ip())
    }
}

fn at(number: u8) -> SocketAddr {
    SocketAddr::from(([10, 0, 0, number], 4748))
}

fn machines(names: &[&str]) -> Result<Machines, String> {
    let names: Vec<_> = names.iter().map(|&name| name.to_owned()).collect();
    Machines::of(&names, "n1.example.com", &Network)
}

#[test]
fn this_machine_is_found_among_the_others() {
    let others = vec![("n2".to_owned(), at(2)), ("n3".to_owned(), at(3))];
    for own in ["n1", "10.0.0.1"] {
        let expected = Machines { own: at(1), others: others.clone() };
        assert_eq!(machines(&["n2", own, "n3"]), Ok(expected));
    }
    for (names, reason) in [
        (&["n2", "n3"][..], "this machine is not among them"),
        (&["n1", "10.0.0.1"], "is there already"),
        (&["n1"], "name the other machines"),
        (&["n1", "n2", "10.0.0.2"], "are the same machine"),
        (&["n1", "n9"], "unknown"),
    ] {
        let error = machines(names).expect_err(reason);
        assert!(error.contains(reason), "{error}");
    }
}

#[test]
fn nothing_begins_with_machines_that_do_not_fit() {
    let found = |node: &str, version: &str, cluster: Option<&str>| Found {
        version: version.into(),
        node: node.into(),
        cluster: cluster.map(str::to_owned),
    };
    let [new, member] = [None, Some("shop")].map(|cluster| found("n1", "1.0", cluster));
    for (own, other, reason) in [
        (&new, found("n2", "1.0", None), None),
        // After a failure, it continues.
        (&member, found("n2", "1.0", None), None),
        (&member, found("n2", "1.0", Some("shop")), None),
        (&new, found("n2", "1.0", Some("shop")), Some("another cluster with the name 'shop'")),
        (&new, found("n2", "1.0", Some("old")), Some("belongs to the cluster 'old'")),
        (&new, found("n2", "1.1", None), Some("install the same version")),
        (&new, found("n1", "1.0", None), Some("hostnamectl set-hostname")),
    ] {
        match (check("shop", &[("this machine", own), ("n2", &other)]), reason) {
            (Ok(()), None) => {}
            (Err(failure), Some(reason)) => {
                assert!(failure.message.contains(reason), "{}", failure.message);
            }
            (checked, _) => panic!("{other:?}: {checked:?}"),
        }
    }
}
