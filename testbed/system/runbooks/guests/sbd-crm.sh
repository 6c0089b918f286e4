# shellcheck shell=bash
# Sets up shared disks with crmsh, and loses a machine that also has a file system on LVM.
. testbed/system/lib/resets.sh

machines=(n1 n2)
boot_machines
# Debian's crmsh looks for the template in SUSE's place.
on n1 install -D /etc/default/sbd /usr/share/fillup-templates/sysconfig.sbd
on n1 crm cluster init -y -i eth0 -n shop -s /dev/disk/by-id/shared-1
on n1 crm corosync set totem.transport udpu
on n2 crm cluster join -y -i eth0 -c n1
await is_whole

for machine in "${machines[@]}"; do on "$machine" sed -i 's/# system_id_source = "none"/system_id_source = "uname"/' /etc/lvm/lvm.conf; done
on n1 sh -ec 'vgcreate --setautoactivation n shop /dev/disk/by-id/shared-2; lvcreate --name files --extents 1 shop
    mkfs.ext4 -q /dev/shop/files; vgchange --activate n shop'
on n1 lockstep resource create volume ocf:heartbeat:LVM-activate vgname=shop vg_access_mode=system_id --group web
on n1 lockstep resource create files ocf:heartbeat:Filesystem device=/dev/shop/files directory=/srv fstype=ext4 --group web
add_named_site
host=$(await site)
on "$host" sh -c 'echo order >/srv/orders; sync'
try kernel_panic "$host"
says "$(await site)" order cat /srv/orders || fail "the file is lost"
