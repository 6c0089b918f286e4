# shellcheck shell=bash
# Removes a machine with crmsh, and makes it the quorum device.
type_page docs/pacemaker/crmsh.md
say "n3 leaves, and becomes the quorum device"
on n1 crm cluster remove -y n3
await has_votes n1 2
on n1 crm cluster init qdevice -y --qnetd-hostname n3
await has_votes n1 3
on n1 crm cluster remove -y --qdevice
await has_votes n1 2
