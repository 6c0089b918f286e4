# shellcheck shell=bash
# Sets up shared disks with pcs, and loses a machine.
. testbed/system/lib/resets.sh
disk=/dev/disk/by-id/shared-1

machines=(n1 n2)
boot_machines
for machine in "${machines[@]}"; do on "$machine" systemctl start --no-block pcsd; done
await_pcsd
await on n1 pcs host auth n1 n2 -u hacluster -p secret
on n1 pcs cluster setup shop n1 n2 totem token=5000 --enable
on n1 pcs stonith sbd device setup device=$disk --force
on n1 pcs stonith sbd enable device=$disk
on n1 pcs cluster start --all
await is_whole
on n1 pcs stonith create sbd fence_sbd devices=$disk
on n1 pcs stonith sbd status
add_named_site
try kernel_panic n2
