# shellcheck shell=bash
# Backs a cluster up, restores it, destroys it and founds it again, with pcs.
runs() { says n1 "^ *$1 .*n[123]" lockstep resource list; }
await_pcsd
on n1 pcs host auth n1 n2 n3 -u hacluster -p secret
on n1 pcs cluster setup shop n1 n2 n3 --start
await has_votes n1 3
await on n1 lockstep option set fencing-enabled=false
on n1 lockstep resource create good ocf:heartbeat:Dummy
await runs good
await says n1 'id="good"' cat /var/lib/pacemaker/cib/cib.xml
says n1 'has no effect' lockstep status && fail "a setting that pcs has written is reported"
on n1 pcs config backup /root/backup

say "a backup undoes a mistake, whose service is not started again"
on n1 lockstep resource create bad ocf:heartbeat:Dummy
for machine in "${machines[@]}"; do
    await says "$machine" 'id="bad"' cat /var/lib/pacemaker/cib/cib.xml
done
on n1 pcs cluster stop --all
on n1 pcs config restore /root/backup.tar.bz2
restored=$(date +%s)
on n1 pcs cluster start --all
await has_votes n1 3
await says n1 '^All is well: 1 resource on 3 nodes' lockstep status
runs good || fail "the restored service does not run"
for machine in "${machines[@]}"; do
    says "$machine" 'ordered.*bad_start' journalctl --unit lockstep --since "@$restored" && fail "the mistake was started"
done

say "a destroyed cluster does not start"
on n1 cp /etc/corosync/authkey /root/authkey
on n1 pcs cluster destroy --all
on n1 systemctl start lockstep || true
await says n1 'the cluster was destroyed' journalctl --unit lockstep

say "the next cluster has the same name and the same key, and is new"
on n1 pcs cluster setup shop n1 n2 n3
key=$(on n1 base64 /root/authkey)
for machine in "${machines[@]}"; do
    on "$machine" sh -c "echo '$key' | base64 --decode >/etc/corosync/authkey"
done
on n1 pcs cluster start --all
await has_votes n1 3
says n1 'NO resources' pcs resource status || fail "the new cluster has resources of the old one"
on n1 test -d /var/lib/lockstep.old
