//! Reads the certificates of a quorum device from the NSS databases in which Corosync's scripts keep them.

use std::io;
use std::path::Path;
use std::process::Command;

use lockstep_consensus::tls::Credentials;

use super::QdeviceError;

/// The common name in the certificate of the device's host.
pub(super) const SERVER_NAME: &str = "Qnetd Server";

/// The certificate that all nodes of a cluster share.
pub(super) fn of_cluster() -> Result<Credentials, QdeviceError> {
    let remedy = "remove the quorum device, and add it again with TLS";
    read("/etc/corosync/qdevice/net/nssdb", "Cluster Cert", remedy)
}

/// The certificate of the device's host.
pub(super) fn of_server() -> Result<Credentials, QdeviceError> {
    read(
        "/etc/corosync/qnetd/nssdb",
        "QNetd Cert",
        "`corosync-qnetd-certutil -i` makes them, and the unit's user must be able to read them",
    )
}

fn read(
    database: &'static str,
    nickname: &str,
    remedy: &'static str,
) -> Result<Credentials, QdeviceError> {
    export(Path::new(database), nickname).map_err(|error| QdeviceError::Certificates {
        database,
        error,
        remedy,
    })
}

fn export(database: &Path, nickname: &str) -> io::Result<Credentials> {
    // pk12util opens a database for writing, which the server's user must not do.
    let copy = lockstep_base::private::folder()?;
    for file in ["cert9.db", "key4.db"] {
        std::fs::write(copy.path().join(file), std::fs::read(database.join(file))?)?;
    }
    let run = |program: &str, arguments: &[&str]| {
        let failed = |why: &str| io::Error::other(format!("{program}: {}", why.trim()));
        let output = Command::new(program).args(arguments).current_dir(&copy).output();
        let output = output.map_err(|error| failed(&error.to_string()))?;
        if !output.status.success() {
            return Err(failed(&String::from_utf8_lossy(&output.stderr)));
        }
        Ok(String::from_utf8_lossy_owned(output.stdout))
    };
    let certificate = |nickname| run("certutil", &["-d", "sql:.", "-L", "-a", "-n", nickname]);
    run("pk12util", &["-d", "sql:.", "-n", nickname, "-o", "key.p12", "-K", "", "-W", ""])?;
    let key =
        run("openssl", &["pkcs12", "-in", "key.p12", "-passin", "pass:", "-nocerts", "-nodes"])?;
    Credentials::from_pem(&certificate("QNet CA")?, &certificate(nickname)?, &key)
        .map_err(io::Error::other)
}
