# shellcheck shell=bash
# Brings guests and their hypervisors into the states that the agent misjudges, and cancels a migration.
. testbed/system/lib/libvirt.sh

is_quiet_about() { ! status_says "$1"; }
monitors_on() { on "$1" pgrep -f 'VirtualDomain monitor'; }
have_ended() { ! on "$1" ps -p "$2" >/dev/null; }

type_guide
arrange dns1 n1 app n1 dns2 n2 db n3
booted

say "an operator watches a migration, and cancels it"
refused resource cancel-migration app
crawl app n2
await status_says 'app is migrating from n1 to n2: it has run for .* of at most 30 minutes, and has sent [0-9]+ %'
lockstep status
lockstep resource cancel-migration app
status_says 'app could not migrate from n1 to n2, and stays on n1: .*cancelled' || fail "status does not say so"
await is_quiet_about 'app is migrating'
lockstep resource clear app --wait
booted

say "libvirt hangs for longer than a monitor may take"
on n2 systemctl kill --signal STOP --kill-whom main libvirtd
await status_says 'The hypervisor of n2 does not answer'
lockstep status
await have_ended n2 "$(await monitors_on n2 | paste -sd,)"
lockstep resource move app --force --wait
runs_on app n3 || fail "app was sent to $(hosts_of app)"
on n3 pkill -KILL -f 'guest=db,'
await has_booted_again db
! says n2 'timed out' lockstep resource log db || fail "the recovery of db has waited for n2"
on n2 systemctl kill --signal CONT --kill-whom main libvirtd
await is_quiet_about 'hypervisor of n2'
lockstep resource clear app --wait
lockstep resource cleanup db --wait
arrange app n1
booted db

say "a host cannot read the definitions"
on n2 mount -t tmpfs tmpfs /srv/vm
await status_says 'dns2 runs on n2, but its agent does not find it'
lockstep resource refresh dns2 --wait
booted
lockstep resource disable dns2 --wait
runs_on dns2 '' || fail "dns2 has outlived its stop"
on n2 umount /srv/vm
lockstep resource enable dns2 --wait
booted dns2
arrange dns1 n3

say "a guest migrates to a host that has never had its definition"
arrange dns2 n1
on n2 mount -t tmpfs tmpfs /srv/vm
on n2 tee /srv/vm/halt.img <"$shared/halt.img" >/dev/null
on n2 tee /srv/vm/filling <"$shared/filling" >/dev/null
arrange dns2 n2
await status_says 'dns2 runs on n2, but its agent does not find it'
booted
on n2 umount --lazy /srv/vm
arrange dns1 n1

for end in n1 n2; do
    say "libvirt restarts on $end, during a migration from n1 to n2"
    crawl app n2
    on "$end" systemctl kill --signal KILL --kill-whom main libvirtd
    await status_says 'app could not migrate from n1 to n2, and stays on n1'
    lockstep resource clear app --wait
    lockstep resource cleanup --wait
    booted
done

say "I/O errors pause a guest"
printf '%s\n' '[inject-error]' 'event = "read_aio"' 'errno = "5"' 'once = "on"' >"$shared/errors"
# Without a geometry, QEMU would read the first sector itself, and use the error up.
define web 1 16 -drive if=none,id=bad,format=raw,readonly=on,rerror=stop,file=blkdebug:/srv/vm/errors:/srv/vm/halt.img \
    -device virtio-blk-pci,drive=bad,bootindex=0,addr=0x10,cyls=2,heads=16,secs=63
add_guest web
await is_in_state "$(hosts_of web)" web paused
await status_says 'web is paused on n.: .*I/O error'
on "$(hosts_of web)" virsh -q resume web
await is_quiet_about 'web is paused'
booted web
lockstep resource delete web --force
unset 'guests[-1]'

say "a guest is saved and restored while it is paused"
define shop 1 16
mkdir "$shared/saved"
add_guest shop snapshot=/srv/vm/saved force_stop=false
booted shop
on "$(hosts_of shop)" virsh -q suspend shop
lockstep resource disable shop --wait
lockstep resource enable shop --wait
await status_says 'shop is paused on n.: .*restored'
says n1 'no failures' lockstep resource log shop || fail "$(lockstep resource log shop)"
lockstep resource delete shop --force
unset 'guests[-1]'
: >"$shared/boots"

say "the target of a post-copy migration loses its guest"
define mail 1 16
# Without force_stop, the agent waits for a shutdown that a frozen guest cannot carry out.
add_guest mail force_stop=false 'migrate_options=--unsafe --postcopy --postcopy-bandwidth 1' --op stop.timeout=1h
arrange mail n1
booted mail
crawl mail n2
on n1 virsh -q migrate-postcopy mail
await is_in_state n1 mail 'paused \(post-copy'
on n2 pkill -KILL -f 'guest=mail,'
await has_booted_again mail
booted mail
lockstep resource clear mail --wait
lockstep resource cleanup --wait

say "the source of a migration dies"
arrange db n3 dns2 n2 mail n1 app n1 dns1 n1
crawl db n2
lose n3
booted db
lockstep status
say "no guest has stayed frozen, or booted except after its own or its host's death"
