//! Tests installing the tools into a folder.

use super::*;

#[test]
fn links_come_and_go_and_others_stay() {
    let folder = tempfile::tempdir().unwrap();
    let put = || install(Some(folder.path().to_owned()), &Target::local());
    let tool = folder.path().join("crm_mon");
    put().unwrap();
    // Again, as after an upgrade.
    put().unwrap();
    assert_eq!(fs::read_link(&tool).unwrap(), program().unwrap());
    remove(Some(folder.path().to_owned())).unwrap();
    assert_eq!(fs::read_dir(folder.path()).unwrap().count(), 0);
    fs::write(&tool, "Pacemaker's").unwrap();
    assert_eq!(put().unwrap_err().exit, Exit::Exists);
    remove(Some(folder.path().to_owned())).unwrap();
    assert_eq!(fs::read_to_string(&tool).unwrap(), "Pacemaker's");
    assert_eq!(fs::read_dir(folder.path()).unwrap().count(), 1);
}
