#!/bin/sh
# Written by Lockstep, which also updates and removes this file. It keeps a boot from starting the cluster's units.
[ -x /usr/bin/lockstep ] || exit 0
[ -e /etc/lockstep/lockstep.toml ] || exit 0
generated=$1

# hold UNIT NAME: systemd skips the unit until a flag exists. A second unit sets that flag once the boot has skipped it.
hold() {
    flag=@FLAGS@/$2 release=lockstep-release-$2.service
    [ ! -e "$flag" ] || return 0
    mkdir -p "$generated/$1.d" "$generated/sysinit.target.wants"
    cat >"$generated/$1.d/50-lockstep-boot.conf" <<END
[Unit]
ConditionPathExists=$flag
Before=$release
END
    cat >"$generated/$release" <<END
[Unit]
Description=Allow starts of $2, which the boot leaves to Lockstep
DefaultDependencies=no

[Service]
Type=oneshot
ExecStart=/bin/mkdir -p $flag
END
    ln -sf "../$release" "$generated/sysinit.target.wants/"
}

