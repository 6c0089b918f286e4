use lockstep_engine::parse::Limits;

use super::*;
use crate::edit::resource;

const CIB: &str = r#"<cib><configuration><resources><primitive id="db"><operations>
    <op id="db-start-interval-0s" name="start" interval="0s" timeout="20s"/>
    <op id="db-monitor-interval-10s" name="monitor" interval="10s" role="Master"/>
    <op id="mine" name="monitor" interval="11s" role="Unpromoted"/></operations></primitive></resources>
    </configuration></cib>"#;

/// The operations after these settings.
fn after(settings: &[&str]) -> Result<Vec<String>, BadOperation> {
    let mut cib = Document::parse(CIB.as_bytes(), &Limits::default()).expect("it is XML");
    let db = resource(&cib, "db").expect("it is there");
    for setting in settings {
        set(&mut cib, db, &setting.parse()?)?;
    }
    let ops = cib.descendants(db).filter(|e| cib.name(*e) == "op");
    let text = |op| {
        let attributes = cib.attrs(op).filter(|(name, _)| *name != "name");
        attributes.map(|(_, value)| value).collect::<Vec<_>>().join(" ")
    };
    Ok(ops.map(text).collect())
}

#[test]
fn an_operation_is_changed_or_added() {
    assert_eq!(
        after(&[
            "start.timeout=90s",
            "monitor.timeout=30s",
            "monitor:promoted.interval=5s",
            "stop.timeout=2min"
        ]),
        Ok(vec![
            "db-start-interval-0s 0s 90s".to_owned(),
            "db-monitor-interval-5s 5s Master 30s".to_owned(),
            "mine 11s Unpromoted 30s".to_owned(),
            "db-stop-interval-0s 0s 2min".to_owned(),
        ])
    );
    let reset = after(&["start.timeout=", "promote.timeout=", "monitor:Unpromoted.interval="]);
    let reset = reset.expect("they are valid");
    assert_eq!(reset[0], "db-start-interval-0s 0s");
    assert_eq!((reset.len(), &*reset[2]), (3, "mine 10s Unpromoted"));
}

#[test]
fn a_mistake_is_named_with_the_remedy() {
    for (setting, why) in [
        ("start", "'start' is not OPERATION.NAME=VALUE, for example start.timeout=90s"),
        ("start.=1", "'start.=1' is not OPERATION.NAME=VALUE, for example start.timeout=90s"),
        ("start.timout=9s", "operations have no setting 'timout': did you mean 'timeout'?"),
        ("start.timeout=soon", "'soon' is not a duration, for example 90s"),
        (
            "monitor.interval=5s",
            "there are 2 operations 'monitor', and their intervals must differ: name a role, for example \
             monitor:Promoted.interval=5s",
        ),
    ] {
        assert_eq!(after(&[setting]).map_err(|why| why.to_string()), Err(why.to_owned()));
    }
}
