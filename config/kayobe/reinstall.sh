#!/bin/sh
# An example for the option reinstall of reboot-hypervisors. It ERASES the hypervisor that it is given.
# It follows the documentation of Kayobe, but has never met a real one. Try it on a spare host first.
#
# It runs on Kayobe's control host, and expects Docker and no Ceph on the hypervisor. The short hostname must be the name
# in Kayobe's inventory and in Bifrost. The new system needs Nightshift's user and its sudo rules from `host configure`.
#
# Bifrost's Ironic needs force_power_state_during_sync = false in the section [conductor] of /etc/ironic/ironic.conf.
set -eu
umask 077

# This file activates Kayobe's environment and its vault password, and sets SEED to the SSH destination of the seed.
. "${KAYOBE_SETTINGS:-$HOME/kayobe-settings.sh}"
: "${SEED:?is not set}"

fail() {
  echo "$*" >&2
  exit 1
}

# Kayobe erases the whole overcloud if its limit is empty, and a pattern or a list would erase several hosts.
[ $# -eq 1 ] || fail "Give exactly one hostname."
case $1 in '' | [!a-zA-Z0-9]* | *[!a-zA-Z0-9.-]*) fail "\"$1\" is not a hostname." ;; esac
machine=$1
node=${machine%%.*}

overcloud() { kayobe overcloud "$@" --limit "$node"; }
on_host() { ssh -o BatchMode=yes "stack@$machine" "$@"; }
in_bifrost() { ssh -o BatchMode=yes "$SEED" "sudo docker exec -e OS_CLOUD=bifrost bifrost_deploy $*"; }
power_state() { in_bifrost baremetal node show "$node" -f value -c power_state; }

# The last value in the section counts. Nothing else of that file is printed, because it contains passwords.
forces_power_state() {
  in_bifrost cat /etc/ironic/ironic.conf | awk -F '[=:]' '
    /^\[/ { inside = /^\[conductor\]/ }
    inside && /^force_power_state_during_sync[ \t]*[=:]/ { value = tolower($2); gsub(/[ \t\r]/, "", value) }
    END { exit value ~ /^(false|no|off|0)$/ }'
}

refuse_if_occupied() {
  domains=$(on_host sudo docker exec nova_libvirt virsh list --all --name) ||
    fail "The domains of $machine cannot be listed, so nothing was erased."
  [ -z "$domains" ] || fail "$machine still has domains, so nothing was erased: $domains"
}

# The name of a group would pass as a limit too, but no host has it.
[ "$(on_host hostname -s)" = "$node" ] || fail "$machine does not call itself $node."
[ "$(power_state)" = "power on" ] || fail "Bifrost does not know $node as a node that is on."
! forces_power_state || fail "Ironic would switch $machine on again, so nothing was changed. In the container bifrost_deploy, \
set force_power_state_during_sync = false in the section [conductor] of /etc/ironic/ironic.conf, and restart Ironic."

# After a failure, this folder has what you need to finish the host by hand.
kept=$HOME/reinstalled/$node
mkdir -p "$kept"
on_host 'cd /etc/ssh && sudo tar -cf - ssh_host_*' >"$kept/host-keys.tar"
on_host 'sudo docker exec nova_compute cat /var/lib/nova/compute_id' >"$kept/compute_id"
mounts='{{range .Mounts}}{{if eq .Destination "/var/lib/nova"}}{{.Source}}{{end}}{{end}}'
nova_dir=$(on_host "sudo docker inspect --format '$mounts' nova_compute")
[ -s "$kept/host-keys.tar" ] && [ -s "$kept/compute_id" ] && [ -n "$nova_dir" ] ||
  fail "The identity of $machine could not be saved, so nothing was erased."

# If Bifrost has the BMC of another machine under this name, that node stays on, and nothing is erased.
refuse_if_occupied
on_host sudo systemctl poweroff || true
tries=0
until [ "$(power_state)" = "power off" ]; do
  tries=$((tries + 1))
  [ "$tries" -le 30 ] || fail "$machine was told to power off, but its node in Bifrost is not off. Nothing was erased."
  sleep 20
done

overcloud deprovision -e confirm_deprovision=yes
overcloud provision
overcloud host configure

# Like Kayobe, this one login trusts the key that the new system has made for itself. On Ubuntu, the unit is called ssh.
ssh -o BatchMode=yes -o UserKnownHostsFile=/dev/null -o StrictHostKeyChecking=no "stack@$machine" \
  'sudo tar -C /etc/ssh --no-same-owner -xf - && sudo chmod 600 /etc/ssh/ssh_host_*_key &&
    { sudo systemctl restart sshd || sudo systemctl restart ssh; }' \
  <"$kept/host-keys.tar"
overcloud host configure --tags ssh-known-host
on_host "sudo mkdir -p '$nova_dir' && sudo tee '$nova_dir/compute_id'" <"$kept/compute_id" >/dev/null

overcloud service deploy --kolla-limit "$node"
[ "$(on_host 'sudo docker exec nova_compute cat /var/lib/nova/compute_id')" = "$(cat "$kept/compute_id")" ] ||
  fail "$machine has another compute_id than before. The old one is in $kept."
rm -r "$kept"
