#!/bin/sh
# Containers with a real systemd and sshd, on a network that leads nowhere else. As root.
#   machines.sh create DIR NAME...   prepares them; the address of the nth is 198.51.100.n
#   machines.sh boot DIR NAME        runs one, also through reboots
#   machines.sh unplug DIR NAME      cuts one off from the others
#   machines.sh isolate DIR NAME     removes its network interface, so that it has only loopback
#   machines.sh remove DIR NAME...   kills them, and removes what they left outside DIR
# Each can read the folders that are listed in DIR/lent, at their own paths.
# Each has a writable overlay of this machine's /usr, and DIR/srv as /srv. Its sshd listens on /srv/NAME.ssh.
set -eu
command=$1 dir=$2
shift 2
id=${dir##*/}
cgroups=$(findmnt -nf -t cgroup2 -o TARGET)
group=$(sed -n 's/^0:://p' /proc/self/cgroup)/$id

create_files() {
    root=$dir/$1/root
    mkdir -p "$dir/$1/usr" "$dir/$1/work" "$root"
    cd "$root"
    mkdir -p usr root home boot srv var/lib var/log var/cache etc/ssh etc/systemd/system/machine.target.wants
    cp -a /bin /sbin /lib* .
    for file in passwd group nsswitch.conf ld.so.cache alternatives pam.d security login.defs os-release \
        init.d dpkg debconf.conf mysql apparmor.d logcheck logrotate.d; do
        [ ! -e "/etc/$file" ] || cp -a "/etc/$file" etc/
    done
    sed 's/:.*/:*:20000::::::/' etc/passwd >etc/shadow
    cp "$dir/hosts" etc/hosts
    echo "$1" >etc/hostname
    echo 'echo Authorised use only' >root/.bashrc
    systemd-id128 new >etc/machine-id
    cp "$dir/host_key" "$dir/id.pub" etc/ssh/
    printf 'HostKey /etc/ssh/host_key\nAuthorizedKeysFile /etc/ssh/id.pub\nPasswordAuthentication no\n' >etc/ssh/sshd_config
    cd etc/systemd/system
    printf '[Unit]\nRequires=basic.target\nWants=login.socket\n' >machine.target
    printf '[Socket]\nListenStream=/srv/%%H.ssh\nAccept=yes\nTriggerLimitBurst=0\nExecStartPre=mkdir -p /run/sshd\n' >login.socket
    printf '[Service]\nExecStart=-/usr/sbin/sshd -i\nStandardInput=socket\nKillMode=process\n' >login@.service
}

create_link() {
    ip netns add "$id-$1"
    ip -n "$id" link add name "$1" master hub up type veth peer name eth0 netns "$id-$1"
    ip -n "$id-$1" address add "$(sed -n "s/ $1\$//p" "$dir/hosts")/24" dev eth0
    ip -n "$id-$1" link set eth0 up
    ip -n "$id-$1" link set lo up
}

case $command in
create)
    mkdir "$dir/srv"
    ssh-keygen -q -t ed25519 -N '' -f "$dir/id"
    ssh-keygen -q -t ed25519 -N '' -f "$dir/host_key"
    echo "* $(cat "$dir/host_key.pub")" >"$dir/known_hosts"
    printf '%s\n' "$@" | awk 'BEGIN { print "127.0.0.1 localhost" } { print "198.51.100." NR, $0 }' >"$dir/hosts"
    ip netns add "$id"
    ip -n "$id" link add name hub up type bridge
    for name; do
        create_files "$name"
        create_link "$name"
    done
    ;;
boot)
    # systemd-nspawn exits with 133 for a reboot.
    status=133 boot=0
    while [ $status = 133 ]; do
        status=0 boot=$((boot + 1))
        unshare --mount "$0" boot-once "$dir" "$1" $boot || status=$?
    done
    ;;
boot-once)
    mkdir -p "$cgroups$group/$1.$2"
    echo $$ >"$cgroups$group/$1.$2/cgroup.procs"
    mount --bind "$cgroups" /sys/fs/cgroup
    cd "$dir/$1"
    mount -t overlay -o lowerdir=/usr,upperdir=usr,workdir=work none root/usr
    rm -f root/usr/sbin/policy-rc.d
    name=$1
    set --
    while read -r folder; do set -- "$@" --bind-ro="$folder"; done <"$dir/lent"
    SYSTEMD_NSPAWN_LOCK=0 exec systemd-nspawn "$@" --quiet --register=no --keep-unit --console=read-only --resolv-conf=off \
        --link-journal=no --machine="$id-$name" --directory=root --bind="$dir/srv:/srv" --suppress-sync=yes \
        --network-namespace-path="/run/netns/$id-$name" --boot systemd.unit=machine.target
    ;;
isolate)
    ip -n "$id" link delete dev "$1"
    ;;
unplug)
    ip -n "$id" link set dev "$1" down
    ;;
remove)
    if [ -d "$cgroups$group" ]; then
        echo 1 >"$cgroups$group/cgroup.kill"
        while grep -q 'populated 1' "$cgroups$group/cgroup.events"; do sleep 0.1; done
        find "$cgroups$group" -depth -type d -delete
    fi
    for network in "$id" $(printf "$id-%s\n" "$@"); do
        [ ! -e "/run/netns/$network" ] || ip netns delete "$network"
        rm -rf "/run/systemd/nspawn/propagate/$network"
    done
    ;;
esac
