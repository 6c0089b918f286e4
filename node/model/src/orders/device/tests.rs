use super::*;

fn pairs(all: &[(&str, &str)]) -> Vec<(String, String)> {
    all.iter().map(|(k, v)| ((*k).to_owned(), (*v).to_owned())).collect()
}

#[test]
fn parameters_say_whom_a_device_reaches_and_how_it_is_called() {
    let all = pairs(&[("pcmk_host_map", "n1:7;n2=8 n3:"), ("pcmk_host_list", "n4, n5")]);
    let device = Device::new(&all);
    let reach = |node| device.reach(node);
    assert_eq!((reach("n1"), reach("n5"), reach("n3")), (Reach::Yes, Reach::Yes, Reach::No));
    assert_eq!([device.plug("n2"), device.plug("n4")], ["8", "n4"]);
    assert_eq!(Device::new(&[]).reach("n1"), Reach::Ask(Ask::Either));
}

#[test]
fn a_node_may_have_several_plugs() {
    let read = |map: &str, target: &str| {
        let all = pairs(&[("pcmk_host_map", map)]);
        let device = Device::new(&all);
        (device.plug(target).into_owned(), device.plugs(target).join(" "))
    };
    let said = |plug: &str, plugs: &str| (plug.to_owned(), plugs.to_owned());
    assert_eq!(read("n1:1,2;n2:3", "n1"), said("1,2", "1 2"));
    assert_eq!(read("n1:1,2;n2:3", "N2"), said("3", "3"));
    assert_eq!(read("n1=1:4,2:5 n2:3", "n1"), said("1:4,2:5", "1:4 2:5"));
    assert_eq!(read(r"n1:my\ vm\;1 n2:3", "n1").0, "my vm;1");
    assert_eq!(read(r"n1:my\ vm\;1 n2:3", "n2"), said("3", "3"));
    // Pacemaker would take the last one, and leave the node its other supply of power.
    assert_eq!(read("n1:1;n1:2;n1:1", "n1"), said("1,2", "1 2"));
    // A value for all nodes gives way to one for this.
    let all = pairs(&[("pcmk_host_map", "n1:1"), ("plug", "9"), ("port", "Dynamic")]);
    let argument = |name, target| Device::new(&all).argument(name, target).into_owned();
    assert_eq!([argument("plug", "n1"), argument("plug", "n2")], ["1", "9"]);
    assert_eq!(argument("port", "n2"), "n2");
}

#[test]
fn lists_of_nodes_have_many_forms() {
    let cases = [
        ("n1,\nn2,\n", true),
        ("1,n2\n2,n1\n", true),
        ("N2 on\n", true),
        ("n1 n2;n3", true),
        ("n1,\\nn2,\\n", true),
        ("n2=off", true),
        ("n22,\nn2x,", false),
        ("invalid option: n2\nn1,", false),
        ("", false),
    ];
    for (text, expected) in cases {
        assert_eq!(lists(text.as_bytes(), "n2"), expected, "{text:?}");
    }
    assert!(!lists(b"n1 on", "on"), "that is a state");
    assert!(lists(b"my vm,1\n", "my vm") && !lists(b"my vm 2,1\n", "my vm"));
}

#[test]
fn delays_tries_and_limits_have_bounds() {
    let all = pairs(&[
        ("pcmk_delay_base", "n1:5s;n2:10s"),
        ("pcmk_delay_max", "7s"),
        ("pcmk_off_retries", "0"),
        ("pcmk_on_retries", "99999999"),
        ("pcmk_action_limit", "-1"),
        ("pcmk_reboot_timeout", "2min"),
    ]);
    let device = Device::new(&all);
    assert_eq!(device.delay_ms("n1"), (5_000, 7_000));
    assert_eq!(device.delay_ms("n2"), (7_000, 7_000));
    assert_eq!(device.delay_ms("n3"), (0, 7_000));
    assert_eq!((device.tries("off"), device.tries("on"), device.tries("list")), (1, 100, 2));
    assert_eq!(device.action_limit(), None);
    assert_eq!(device.timeout_ms("reboot"), Some(120_000));
    assert_eq!(Device::new(&[]).action_limit(), Some(1));
}
