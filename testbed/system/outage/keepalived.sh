# shellcheck shell=bash
# keepalived moves the address between machines that all run nginx. It does not fence.
units=(nginx keepalived)

set_up() {
    for machine in "${machines[@]}"; do
        cat >"$work/$machine/root/etc/keepalived/keepalived.conf" <<'END'
vrrp_script nginx {
    script "/usr/bin/pgrep --exact nginx"
}
vrrp_instance web {
    interface host0
    virtual_router_id 7
    nopreempt
    virtual_ipaddress {
        10.77.0.100/24
    }
    track_script {
        nginx
    }
}
END
    done
    tidy_up
}

tidy_up() { for machine in "${machines[@]}"; do on "$machine" systemctl start "${units[@]}"; done; }
is_ready() { site >/dev/null; }
interval() { echo 1; }
