# shellcheck shell=bash
# Moves a ticket between two sites with booth.
runs_db() { on "$1" test -e /run/resource-agents/Dummy-db.state; }
for machine in "${machines[@]}"; do
    cc -shared -fPIC -o "$work/$machine/root/usr/lib/booth-netlink.so" testbed/system/runbooks/booth-netlink.c
    echo /usr/lib/booth-netlink.so >"$work/$machine/root/etc/ld.so.preload"
done
await_pcsd
type_page docs/pacemaker/booth.md
await runs_db n1
! runs_db n2 || fail "db runs without a ticket"
say "the site with the ticket is cut off: the other one takes over"
ip link set vb-n1 nomaster
await runs_db n2
! runs_db n1 || fail "db runs at both sites"
say "an operator moves the ticket back"
ip link set vb-n1 master switch
await says n1 'leader: 10.77.0.102' booth list
on n2 booth revoke -w shop
await says n2 'db.*Stopped' crm_mon -1r
# booth refuses while the election lasts that it began when it was alone.
await on n1 booth grant -w shop
await runs_db n1
