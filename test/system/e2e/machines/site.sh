# A site of machines, each with its own network, host name, home, /etc/memdb and /var/lib, as the package leaves them.
# Bash reads this as the first process of new mount, network and process namespaces. It is then the operator's computer.
set -eEo pipefail
trap 'echo "failed: $BASH_COMMAND" >&2; tail -n 8 /opt/machines/*/*.log >&2' ERR
umask 022
mount --make-rprivate /
cp -a /etc etc && mount --bind etc /etc
mkdir opt && mount -t tmpfs -o mode=755 tmpfs opt && mkdir opt/{bin,memdb,machines,computer}
touch opt/bin/node && mount --bind "$NODE" opt/bin/node
# A checkout that only its owner may read is copied.
if [ -z "$(find "$REPOSITORY" "$REPOSITORY/dist" -maxdepth 0 ! -perm -o=rx)" ]; then mount --bind "$REPOSITORY" opt/memdb
else cp -a "$REPOSITORY/." opt/memdb && chmod -R a+rX opt/memdb; fi
mount --rbind opt /opt
install /opt/memdb/test/system/e2e/machines/{ssh,scp,systemctl} /opt/bin
ln -s /opt/memdb/bin/memdb.js /opt/bin/memdb
ln -s /opt/memdb/node_modules /opt/computer
export PATH=/opt/bin:/usr/sbin:/usr/bin:/sbin:/bin
id memdb >/dev/null 2>&1 || useradd --system --no-log-init memdb
mkdir -p /etc/memdb
ip link set lo up && ip link add site type bridge && ip link set site up && ip address add 10.0.0.100/24 dev site
cd /opt/computer

# eventually COMMAND...: waits until the command succeeds.
eventually() {
  local deadline=$((SECONDS + 60))
  until "$@" >/opt/attempt 2>&1; do
    if ((SECONDS > deadline)); then echo "never: $*" >&2; cat /opt/attempt >&2; return 1; fi
    sleep 0.2
  done
}

# says PATTERN COMMAND...: whether the command prints this, whatever its exit code.
says() {
  local output
  output=$("${@:2}" 2>&1) || true
  grep -qE "$1" <<<"$output" || { echo "${*:2}: expected <$1> in <$output>" >&2; return 1; }
}

# renumber OLD NEW: gives a machine another address.
renumber() {
  ssh "$1" "ip address del $1/24 dev eth0; ip address add $2/24 dev eth0"
  mv "/opt/machines/$1" "/opt/machines/$2"
}

# machine HOST ADDRESS...: boots a machine that ssh and scp know as HOST.
machine() {
  local home=/opt/machines/$1 address
  mkdir "$home"
  unshare --mount --net --uts sh -c "echo \$\$ > $home/pid; exec sleep infinity" &
  eventually test -s "$home/pid"
  ip link add "to$!" master site up type veth peer name eth0 netns $!
  ssh "$1" "echo machine$! > /proc/sys/kernel/hostname; ip link set lo up; ip link set eth0 up
    for folder in /etc/memdb /var/lib /mnt; do mount -t tmpfs -o mode=755 tmpfs \$folder; done
    cp /opt/memdb/etc/memdb/memdb.toml /etc/memdb; echo '# of the package' > /etc/memdb/keys.toml"
  for address in "${@:2}"; do ssh "$1" ip address add $address dev eth0; done
}
