# shellcheck shell=bash
# Types the guide for shared disks with real watchdogs, and resets machines: of two, and then of three.
. testbed/system/lib/resets.sh
scenarios=(pill kernel_panic stopped_controller cluster_stop orderly_reboot)

boot_machines
machines=(n1 n2)
type_page docs/operate/sbd.md
add_named_site
for scenario in "${scenarios[@]}"; do try "$scenario" "$(await site)"; done

say "n3 joins. Its watchdog is ipmi_watchdog"
machines=(n1 n2 n3)
on n3 test ! -e /sys/class/watchdog/watchdog0
on n3 lockstep cluster join "$(on n1 lockstep cluster token)" --address 10.77.0.3
on n3 sh -ec 'hostname >/var/www/html/index.html; systemctl enable --now lockstep; sync'
for scenario in "${scenarios[@]}"; do try "$scenario" n3; done
