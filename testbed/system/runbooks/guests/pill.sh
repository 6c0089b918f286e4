# shellcheck shell=bash
# Fences a machine through a shared disk while its watchdog can be armed, but never fires. The machine has to reset itself.
# shellcheck disable=SC2034 # boot_machines reads it
machines=(n1 n2)
boot_machines
on n2 sh -ec 'rmmod i6300esb; modprobe softdog soft_noboot=1'

quietly on n1 sh -ec 'lockstep cluster init --name shop --address 10.77.0.1; systemctl enable --now lockstep'
quietly on n2 lockstep cluster join "$(await on n1 lockstep cluster token)" --address 10.77.0.2
quietly on n2 sh -ec 'systemctl enable --now lockstep; sync'
await is_whole
quietly on n1 lockstep fence create sbd --force --wait --disk /dev/disk/by-id/shared-1

booted=$(boot_id n2)
on n1 lockstep node fence n2 --wait
# Not awaited: the fencing has succeeded, so the first answer has to come from a new boot.
[ "$(await boot_id n2)" != "$booted" ] || fail "n2 counts as fenced, and was not reset"
