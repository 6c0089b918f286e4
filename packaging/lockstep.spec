# packaging/build has put everything into a tree, and says where it is and which version.
%global debug_package %{nil}
%global __os_install_post %{nil}
# Two builds give the same bytes.
%global _buildhost reproducible
%global use_source_date_epoch_as_buildtime 1
%global clamp_mtime_to_source_date_epoch 1

Name:           lockstep
Version:        %{version}
Release:        %{release}
Summary:        High-availability cluster manager that reads Pacemaker's configuration
# The program as a whole. NOTICES.txt has the licences of its parts.
License:        GPL-3.0-or-later
Packager:       %{maintainer}
%{?repository:URL: %{repository}}
Recommends:     fence-agents-all, resource-agents
Suggests:       lockstep-tools

%description
Keeps services running on a cluster of machines: starts them where they may
run, moves them when a machine fails, and has failed machines switched off.

Installing starts nothing: "lockstep cluster init" makes a cluster.

%package tools
Summary:        Pacemaker's command-line tools for a cluster that Lockstep manages
Requires:       lockstep = %{version}-%{release}
# crmsh and pcs read them.
Recommends:     pacemaker-schemas
# It reads the key of a quorum device.
Recommends:     openssl
# What needs Corosync's daemon, and not only its tools, would be installed in vain.
Provides:       corosync = %{corosync}, pacemaker = %{pacemaker}, pacemaker-cli = %{pacemaker}, pacemaker-cli-utils = %{pacemaker}
# pcs asks for this name. That of RHEL 9 also refuses Pacemaker 3.
Provides:       pcmk-cluster-manager = %{pacemaker}, pcmk-cluster-manager = 2.1.9, pacemaker-cli = 2.1.9
# The empty packages below have the version 0.
Conflicts:      corosync >= 1, dlm, pacemaker >= 1, pacemaker-cli, pacemaker-cli-utils
Requires(pre):  /usr/sbin/groupadd, /usr/sbin/useradd

%description tools
crm_mon, crm_resource, cibadmin and the others by their names, for crmsh, pcs,
monitoring and scripts that call them. They are links to lockstep.

# crmsh 4.6.2 and newer ask rpm for these two names, and accept no package that only provides them. With the version 0,
# an upgrade never puts an empty package in the place of a real one.
%package -n corosync
Version:        0
Summary:        Empty package that lets crmsh set up a Lockstep cluster
Requires:       lockstep-tools

%description -n corosync
"crm cluster init" and "crm cluster join" need a package with this name.

%package -n pacemaker
Version:        0
Summary:        Empty package that lets crmsh set up a Lockstep cluster
Requires:       lockstep-tools

%description -n pacemaker
"crm cluster init" and "crm cluster join" need a package with this name.

%install
mkdir -p %{buildroot}%{_docdir}/lockstep %{buildroot}%{_datadir}/licenses/lockstep
cp -r %{tree}/usr %{buildroot}/
# Where programs look for daemons on these distributions.
mkdir -p %{buildroot}/usr/libexec
mv %{buildroot}/usr/lib/pacemaker %{buildroot}/usr/libexec/
mkdir -p %{buildroot}/usr/lib/ocf/resource.d %{buildroot}/usr/share/pacemaker
cp -r %{tree}/agents %{buildroot}/usr/lib/ocf/resource.d/pacemaker
cp -r %{tree}/alerts %{buildroot}/usr/share/pacemaker/alerts
cp -r %{tree}/doc/README.md %{tree}/doc/CHANGELOG.md %{tree}/doc/SECURITY.md %{tree}/doc/docs %{tree}/doc/packaging %{buildroot}%{_docdir}/lockstep/
cp %{tree}/doc/LICENSE %{tree}/licences/* %{buildroot}%{_datadir}/licenses/lockstep/

%post
systemctl daemon-reload >/dev/null 2>&1 || :

%triggerun -- lockstep < 0.2
cat <<'END'
Lockstep 0.1 keeps running, and 0.2 does not run beside it. Install this package on all machines, and then type
"lockstep option set maintenance-mode=true --wait" once, and "systemctl restart lockstep" on each (workers: lockstep-executor).
After "lockstep resource wait", when "lockstep status" shows all nodes: "lockstep option set maintenance-mode=false".
END

%preun
# $1 is 0 when it is removed, 1 when it is upgraded: what runs goes on then.
if [ "$1" = 0 ] && [ -d /run/systemd/system ]; then
    # Its services move to other machines first.
    systemctl disable --now lockstep lockstep-executor || :
fi

%postun
[ "$1" != 0 ] || rm -f /etc/systemd/system-generators/lockstep
systemctl daemon-reload >/dev/null 2>&1 || :

%pre tools
# Programs such as crmsh give files to this user and group, which Pacemaker's packages create.
getent group haclient >/dev/null || groupadd --system haclient
getent passwd hacluster >/dev/null ||
    useradd --system --gid haclient --home-dir /var/lib/pacemaker --no-create-home \
        --shell /sbin/nologin --comment "cluster user" hacluster

%post tools
# pcs and crmsh put files there before a cluster begins.
install -d /etc/corosync /etc/corosync/uidgid.d
install -d --owner hacluster --group haclient --mode 750 /var/lib/pacemaker /var/lib/pacemaker/cib /var/lib/pacemaker/pengine
# Earlier versions of the unit made these links when it was enabled. `systemctl enable pacemaker` refuses them.
for unit in corosync pacemaker; do
    link=/etc/systemd/system/$unit.service
    if [ "$(basename "$(readlink "$link" || :)")" = lockstep.service ]; then
        rm "$link"
    fi
done
# Pacemaker's packages are erased after this one is installed, and then stop and disable the units of their names.
if [ "$1" = 1 ]; then
    /usr/lib/lockstep/unit-names detach || :
fi

%posttrans tools
/usr/lib/lockstep/unit-names attach || :

%preun tools
if [ "$1" = 0 ]; then
    /usr/lib/lockstep/unit-names detach || :
    lockstep tools remove || :
fi

%postun tools
if [ "$1" = 0 ]; then
    /usr/lib/lockstep/unit-names attach || :
fi

%files
%license %{_datadir}/licenses/lockstep
%doc %{_docdir}/lockstep
/usr/bin/lockstep
/usr/bin/lockstep-postgresql
/usr/lib/firewalld/services/lockstep.xml
/usr/lib/lockstep
/usr/lib/systemd/system/corosync.service.d
/usr/lib/systemd/system/pacemaker.service.d
/usr/lib/systemd/system/lockstep.service
/usr/lib/systemd/system/lockstep-executor.service
/usr/share/bash-completion/completions/lockstep
/usr/share/fish/vendor_completions.d/lockstep.fish
/usr/share/man/man1/*
/usr/share/zsh/site-functions/_lockstep

%files tools
/usr/lib/ocf/resource.d/pacemaker
/usr/share/pacemaker/alerts
/usr/lib/systemd/system/corosync.service
/usr/lib/systemd/system/corosync-qdevice.service.d
/usr/lib/systemd/system/corosync-qnetd.service.d
/usr/lib/systemd/system/lockstep.service.d
/usr/lib/systemd/system/pacemaker.service
/usr/lib/systemd/system/sbd.service.d
/usr/libexec/pacemaker
/usr/sbin/*

%files -n corosync

%files -n pacemaker
