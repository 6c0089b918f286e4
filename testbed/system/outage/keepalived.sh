# shellcheck shell=bash
# keepalived moves the address between machines that all run nginx. It does not fence.
units=(nginx keepalived)

set_up() {
    local scripts=('/usr/bin/pgrep --exact nginx' /bin/true) fall=1
    # Three failures in a row, at an interval of 1 s.
    ! $is_grey || scripts=('/usr/bin/curl --fail --silent --max-time 1 http://localhost/' '/usr/bin/ping -c 1 -W 1 10.77.0.9') fall=3
    for machine in "${machines[@]}"; do
        cat >"$work/$machine/root/etc/keepalived/keepalived.conf" <<END
vrrp_script nginx {
    script "${scripts[0]}"
    fall $fall
}
vrrp_script gateway {
    script "${scripts[1]}"
    fall $fall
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
        gateway
    }
}
END
    done
    tidy_up
}

tidy_up() { for machine in "${machines[@]}"; do on "$machine" systemctl start "${units[@]}"; done; }
is_ready() { site >/dev/null; }
interval() { echo 1; }
