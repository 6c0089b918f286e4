# shellcheck shell=bash
# Machines without IPv4 become a cluster, with pcs and with `cluster create`. Then the one with the web site is lost.
site() { curl --silent --fail --max-time 1 'http://[fd77::100]/'; }
use_ipv6() {
    ip_on "$1" -4 address flush dev host0
    ip_on "$1" address add "fd77::${1#n}/64" dev host0 nodad
    on "$1" sed -i 's/^10.77.0./fd77::/' /etc/hosts
}
add_site() {
    on n1 lockstep resource create address ocf:heartbeat:IPaddr2 ip=fd77::100 cidr_netmask=64 --group web
    on n1 lockstep resource create server systemd:nginx --group web --wait
}

await_pcsd
ip address add fd77::9/64 dev switch nodad
for machine in "${machines[@]}"; do use_ipv6 "$machine"; done
on n1 pcs host auth n1 n2 n3 -u hacluster -p secret
on n1 pcs cluster setup shop n1 addr=fd77::1 n2 n3 --start --wait=60
await has_votes n1 3
on n1 corosync-cfgtool -s
on n1 pcs cluster destroy --all
for machine in "${machines[@]}"; do on "$machine" rm -rf /etc/lockstep /var/lib/lockstep; done

found_shop
on n1 lockstep cluster members
add_site
site_survives
