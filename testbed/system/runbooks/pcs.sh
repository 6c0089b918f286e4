# shellcheck shell=bash
# Founds a cluster with pcs, as the manual says, and loses the machine with the web site.
await_pcsd
type_page docs/pacemaker/pcs.md
site_survives
