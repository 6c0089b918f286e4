//! Makes hosts as the guides expect them: with names, SSH, units, management boards and containers.

use std::io;
use std::os::unix::fs::PermissionsExt;
use std::path::Path;

use crate::live::hosts::Machines;
use crate::live::hosts::host::{Inside, Unit};
use crate::live::hosts::system;

/// Stands for the management boards: the address tells which machine is meant.
const BOARD: &str = r#"#!/bin/sh
asked=$(sed 's/^ip=10\.77\.1\./plug=n/')
case "$asked" in
*action=metadata*)
    echo '<resource-agent name="fence_ipmilan"><parameters>'
    for name in ip username password lanplus disable_timeout; do echo "<parameter name=\"$name\"/>"; done
    echo '</parameters><actions><action name="monitor"/><action name="reboot"/></actions></resource-agent>'
    ;;
*) echo "$asked" | /testbed/bin/lockstep-testbed power-agent ;;
esac
"#;

/// Podman on a disk that is an overlay itself, without systemd: it needs the kernel's control
/// groups.
const CONTAINERS: &str = r#"
groups=$(awk '$2 + 0 > 0 { print $1 }' /proc/cgroups)
if [ -n "$groups" ]; then
    mount -t tmpfs groups /sys/fs/cgroup
    for group in $groups; do
        mkdir "/sys/fs/cgroup/$group"
        mount -t cgroup -o "$group" "$group" "/sys/fs/cgroup/$group"
    done
    mkdir /sys/fs/cgroup/systemd
    mount -t cgroup -o none,name=systemd systemd /sys/fs/cgroup/systemd
else
    mount -t cgroup2 groups /sys/fs/cgroup
fi
mkdir -p /etc/containers
printf '[engine]\ncgroup_manager = "cgroupfs"\nevents_logger = "file"\n[containers]\nlog_driver = "k8s-file"\n' \
    >/etc/containers/containers.conf
printf '[storage]\ndriver = "vfs"\nrunroot = "/run/containers"\ngraphroot = "/var/lib/containers"\n' \
    >/etc/containers/storage.conf
"#;

/// Names of the hosts, and SSH between them. Programs that are called over SSH are found in `/usr/local/bin`.
const NETWORK: &str = r"
echo '127.0.0.1 localhost' >/etc/hosts
for number in $(seq $1); do echo 10.77.0.$number n$number; done >>/etc/hosts
ln -sf /testbed/bin/lockstep /testbed/bin/systemctl /usr/local/bin
mkdir -p /etc/ssh/ssh_config.d
cat >/etc/ssh/ssh_config.d/testbed.conf <<'END'
IdentityFile /testbed/ssh/id
IdentitiesOnly yes
StrictHostKeyChecking no
UserKnownHostsFile /dev/null
LogLevel ERROR
END
";

/// Puts the files where all hosts find them.
pub(super) fn share(shared: &Path) -> io::Result<()> {
    for (name, script) in [
        ("systemctl", include_str!("systemctl")),
        ("lockstep-postgresql", include_str!("../../../../packaging/lockstep-postgresql")),
    ] {
        let path = shared.join("bin").join(name);
        std::fs::write(&path, script)?;
        std::fs::set_permissions(&path, std::fs::Permissions::from_mode(0o755))?;
    }
    if system::find("sshd").is_none() {
        // No page needs it then.
        return Ok(());
    }
    let keys = shared.join("ssh");
    std::fs::create_dir_all(&keys)?;
    for name in ["host", "id"] {
        let key = keys.join(name).display().to_string();
        system::run(&["ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", &key])?;
    }
    Ok(())
}

/// Boots a host, and prepares it. What was enabled there starts again at each boot.
pub(super) fn boot(machines: &Machines, number: usize, has_containers: bool) -> io::Result<Inside> {
    let mut host = machines.host(number);
    let command = ["/testbed/bin/systemctl", "boot"].map(str::to_owned).to_vec();
    host.units.push(Unit { name: "boot".into(), command });
    host.boot()?;
    let inside = host.inside()?;
    let agent = "/usr/sbin/fence_ipmilan";
    let put = format!("cat >{agent} <<'BOARD'\n{BOARD}BOARD\nchmod 755 {agent}");
    inside.run(&["sh", "-c", &put])?;
    let count = machines.count().to_string();
    inside.run(&["sh", "-e", "-c", NETWORK, "sh", &count])?;
    if has_containers {
        inside.run(&["sh", "-e", "-c", CONTAINERS])?;
    }
    Ok(inside)
}
