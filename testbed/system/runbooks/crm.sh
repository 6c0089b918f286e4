# shellcheck shell=bash
# Founds a cluster with crmsh, as the manual says, and loses the machine with the web site.
type_page docs/crm.md
site_survives
