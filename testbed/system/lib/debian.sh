# shellcheck shell=bash
# Installs Debian's packages on this machine.

# install_packages PACKAGE...: installs those that are missing, through sudo unless this is root. Starts no service.
install_packages() {
    local missing as_root=() policy=/usr/sbin/policy-rc.d status=0 is_own_policy=
    # It fails if it knows nothing of a package, and answers for the others.
    mapfile -t missing < <(dpkg-query --show --showformat '${db:Status-Status} ${Package}\n' "$@" 2>&1 |
        sed -n 's/^\(not-installed\|config-files\) //p; s/.*no packages found matching //p' || true)
    [ ${#missing[@]} != 0 ] || return 0
    [ "$(id -u)" = 0 ] || as_root=(sudo)
    "${as_root[@]}" apt-get update -qq
    if [ ! -e $policy ]; then
        printf '#!/bin/sh\nexit 101\n' | "${as_root[@]}" install -m 755 /dev/stdin $policy
        is_own_policy=yes
    fi
    "${as_root[@]}" env DEBIAN_FRONTEND=noninteractive \
        apt-get install -qqy --no-install-recommends -o DPkg::Lock::Timeout=600 "${missing[@]}" >/dev/null || status=$?
    [ -z "$is_own_policy" ] || "${as_root[@]}" rm $policy
    return $status
}
