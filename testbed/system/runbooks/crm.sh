# shellcheck shell=bash
# Founds a cluster with crmsh, as the manual says, and loses the machine with the web site.
if ! says n1 '^crm 4\.4' crm --version; then
    # A newer crmsh gives Bash's arrays to /bin/sh when a machine joins.
    for machine in "${machines[@]}"; do on "$machine" ln -sf bash /bin/sh; done
fi
type_page docs/pacemaker/crmsh.md
site_survives
