# shellcheck shell=bash
# Founds a cluster with crmsh, as the manual says, and loses the machine with the web site.
type_page docs/pacemaker/crmsh.md
site_survives
