#!/bin/bash
# Runs as root in the machine of systemd.ts, once for each STAGE. It follows docs/guide/services.md.
# The system's units run the standalone file. Ann has wn up, and Ben a schedule, from the package.
export PATH=/usr/local/bin:/usr/sbin:/usr/bin
UNITS=/etc/systemd/system
RELAY=wn+relay://127.0.0.1:5100
SERVICES='wn-anchor wn-relay wn-engine wn-worker@srv-jobs old-relay'

# A failed check doesn't end the stage, because each boot takes minutes.
check() {
  local name=$1 output
  shift
  # Within the condition of an `if`, the shell would ignore -e.
  output=$(exec 2>&1; set -e -o pipefail; shopt -s inherit_errexit; "$@")
  if [ $? = 0 ]; then
    echo "ok $name"
  else
    printf 'not ok %s\n%s\n' "$name" "$output"
    journalctl --boot --no-pager --lines 25
  fi
}

eventually() {
  local deadline=$((SECONDS + 150))
  until "$@" >/dev/null 2>&1; do
    [ $SECONDS -lt $deadline ] || { "$@"; return; }
    sleep 3
  done
}

# Runs its input in a real login, which ends with it.
login() {
  { echo 'set -e -o pipefail; PATH=~/bin:$PATH'; cat; } |
    ssh -T -o StrictHostKeyChecking=accept-new -o LogLevel=error "$1@127.0.0.1" 'bash -c "$(cat)"'
}

# Runs a command as a user without a login, which would start the user's systemd.
as() { setpriv --reuid "$1" --regid "$1" --init-groups --reset-env "${@:2}"; }
ann() { as ann /opt/wn/bin/wn.js -C /home/ann/notes "$@"; }
is_logged_out() { [ -z "$(loginctl list-sessions --no-legend)" ]; }
is_listening() { : <"/dev/tcp/127.0.0.1/$1"; }
setting() { systemctl show --value --property "$2" "$1"; }
override() { mkdir -p "$UNITS/$1.d" && printf '%s\n' "${@:2}" >"$UNITS/$1.d/override.conf"; }

start_servers() {
  install -D -m 644 /opt/units/wn.sysusers /etc/sysusers.d/wn.conf
  systemd-sysusers
  cp /opt/units/*.{service,timer} $UNITS
  install -d -o wn -g wn -m 700 /var/lib/wn-{anchor,sync} /srv/notes
  install -d -o wn-worker -g wn-worker -m 700 /var/lib/wn-worker /srv/jobs
  echo '{"address": "127.0.0.1:5000"}' | as wn tee /var/lib/wn-anchor/anchor.json
  # The relay's unit as it was copied from earlier versions, which can't list network interfaces.
  sed 's/ AF_NETLINK$//; s/:5100/:5200/; s/wn-relay$/old-relay/' \
    $UNITS/wn-relay.service >$UNITS/old-relay.service
  sed -i 's/:5100/& --dht --public-host 127.0.0.1/' $UNITS/wn-relay.service
  sed -i 's|^ExecStart=.*|& --engine /run/wn-engine/socket|' $UNITS/wn-worker@.service
  override wn-sync@.timer '[Timer]' OnCalendar= OnCalendar=minutely RandomizedDelaySec=0 AccuracySec=1s
  systemctl enable --now wn-anchor wn-relay wn-engine old-relay
  for port in 5000 5100 5200; do eventually is_listening $port; done
}

# The relay with --dht, which runs with the unit of today, shows that the hint's repair works.
old_unit_names_repair() {
  local printed
  printed=$(systemd-run --pipe --wait --quiet -p RestrictAddressFamilies='AF_INET AF_INET6' -p User=wn \
    /opt/wn/bin/wn.js relay --root /tmp/relay --listen 127.0.0.1:5300 --dht 2>&1) || true
  echo "$printed"
  grep 'add AF_NETLINK to RestrictAddressFamilies' <<<"$printed"
}

add_users() {
  ssh-keygen -q -t ed25519 -N '' -f /root/.ssh/id_ed25519
  for user in ann ben; do
    useradd --create-home --shell /bin/bash $user
    as $user mkdir /home/$user/{.ssh,bin}
    as $user ln -s /opt/wn/bin/wn.js /home/$user/bin/wn
    as $user tee /home/$user/.ssh/authorized_keys </root/.ssh/id_ed25519.pub
  done
}

ann_goes_up() {
  eventually test -s /var/lib/wn-anchor/address
  login ann <<END
mkdir notes; cd notes
echo 'export default (job) => job.write("script.txt", "written");' >script.js
printf -- '---\\ncount: 0\\n---\\n' >counter.md
wn init --no-recovery-key
wn commit -m import
wn anchors add $(cat /var/lib/wn-anchor/address)
anchor=\$(wn remote list | grep -o 'wn://[^ ]*')
for name in sync jobs ben; do wn invite --expires 52w --act write,strong,execute --via \$anchor --out ~/\$name.ticket; done
wn sync
wn config discovery.relay $RELAY
wn up
systemctl --user is-active wn-up
END
  test -e /var/lib/systemd/linger/ann
}

start_copies() {
  sudo -u wn WN_HOME=/var/lib/wn-sync wn join - /srv/notes --config receive.conflicts=hold </home/ann/sync.ticket
  sudo -u wn-worker WN_HOME=/var/lib/wn-worker wn join - /srv/jobs </home/ann/jobs.ticket
  systemctl enable --now wn-sync@srv-notes.timer wn-worker@srv-jobs
}

# Without polkit, only root can turn lingering on. So wn prints the command.
ben_schedules() {
  local printed
  systemctl mask --runtime --now polkit
  install -o ben -m 600 /home/ann/ben.ticket /home/ben/ticket
  printed=$(login ben 2>&1 <<<'wn join ticket notes; cd notes; wn schedule --every 1m --jitter 1s --commit') || [ $? = 3 ]
  echo "$printed"
  test ! -e /var/lib/systemd/linger/ben
  bash -c "$(sed -n 's/^repair: //p' <<<"$printed")"
  test -e /var/lib/systemd/linger/ben
}

log_out() {
  eventually is_logged_out
  # systemd stops the services of a user who doesn't linger after ten seconds.
  sleep 12
}

files_flow() {
  echo "$STAGE" | as ann tee "/home/ann/notes/ann-$STAGE.txt"
  echo "$STAGE" | as ben tee "/home/ben/notes/ben-$STAGE.txt"
  for file in {/srv/notes,/srv/jobs,/home/ben/notes}/"ann-$STAGE.txt" "/home/ann/notes/ben-$STAGE.txt"; do
    eventually grep -x "$STAGE" "$file"
  done
  is_logged_out
}

jobs_run() {
  ann job submit --name "command-$STAGE" -- sh -c 'id -un'
  ann job submit --name "script-$STAGE" script.js
  for name in command script; do
    eventually grep -x 'state: succeeded' "/home/ann/notes/jobs/$name-$STAGE.md"
  done
  eventually grep -x wn-worker "/home/ann/notes/jobs/command-$STAGE.1.txt"
}

plain_unit_names_sandbox_unit() {
  local unit=wn-worker@srv-jobs.service
  override $unit '[Service]' ExecStart= "$(grep ^ExecStart= $UNITS/wn-sandbox-worker@.service)" Restart=no
  systemctl daemon-reload
  systemctl restart $unit
  eventually systemctl is-failed $unit
  rm -r $UNITS/$unit.d
  systemctl daemon-reload
  journalctl --unit $unit --output cat | grep -F wn-sandbox-worker@.service
}

# The job tries the engine's socket, an agent's among the programs, and its own.
sandbox_confines() {
  local call='IO::Socket::UNIX->new(Peer => $_) and print "reached $_\n" for @ARGV'
  local listen='$own = IO::Socket::UNIX->new(Local => "/tmp/own", Listen => 1)'
  local sockets=(/run/wn-engine/socket /opt/agent/socket)
  install -d -o wn-worker /opt/agent
  systemd-run --unit agent -p User=wn-worker ssh-agent -D -a /opt/agent/socket
  eventually test -S /opt/agent/socket
  test "$(as wn-worker perl -MIO::Socket::UNIX -e "$call" "${sockets[@]}" | wc -l)" = 2
  systemctl start wn-sandbox-worker@srv-jobs
  ann job submit --name confined -- perl -MIO::Socket::UNIX \
    -e "$listen; $call; print 'key: ', </var/lib/wn-worker/*>" "${sockets[@]}" /tmp/own
  eventually grep -x 'state: succeeded' /home/ann/notes/jobs/confined.md
  eventually grep key: /home/ann/notes/jobs/confined.1.txt
  test "$(cat /home/ann/notes/jobs/confined.1.txt)" = $'reached /tmp/own\nkey: '
  systemctl stop wn-sandbox-worker@srv-jobs agent
  systemctl start wn-worker@srv-jobs
}

anchor_decides() { ann set counter.md count++ --strong; }

relay_connects() {
  local device workspace
  device=$(ann id | grep -o 'z6Mk[^ ]*')
  workspace=$(basename "$(dirname /var/lib/wn-anchor/*/.wn)")
  as ben /opt/wn/bin/wn.js -C /home/ben/notes remote add ann "$RELAY/$device/$workspace"
  as ben /opt/wn/bin/wn.js -C /home/ben/notes sync ann
}

servers_reload() {
  systemctl reload wn-anchor wn-relay
  sleep 2
}

services_are_steady() {
  for unit in $SERVICES; do
    systemctl is-active "$unit"
    test "$(setting "$unit" NRestarts)" = 0
  done
  test "$(setting wn-sync@srv-notes Result)" = success
}

up_restarts() {
  local before
  before=$(pgrep --uid ann --full 'up --service')
  kill -KILL "$before"
  echo killed | as ann tee /home/ann/notes/killed.txt
  eventually grep -x killed /srv/jobs/killed.txt
}

mount_nfs() {
  install -d -o ben /srv/export /mnt/nas
  echo '/srv/export 127.0.0.1(rw,no_subtree_check)' >/etc/exports
  printf '[nfsd]\ngrace-time=10\nlease-time=10\n' >/etc/nfs.conf
  systemctl start nfs-server
  mount -t nfs4 127.0.0.1:/srv/export /mnt/nas
}

nas() { as ben /opt/wn/bin/wn.js -C /mnt/nas "$@"; }

nfs_needs_setting() {
  local printed
  mount_nfs
  printf -- '---\ncount: 0\n---\n' | as ben tee /mnt/nas/counter.md
  printed=$(nas init --no-recovery-key 2>&1) || true
  echo "$printed"
  grep 'wn -C /mnt/nas config disk.onlyWriter /mnt/nas' <<<"$printed"
  nas config disk.onlyWriter /mnt/nas
  nas init --no-recovery-key
  nas commit -m import
  for _ in 1 2; do nas set counter.md count++ --strong --lock-timeout 2m & done
  wait
  grep -x 'count: 2' /mnt/nas/counter.md
  umount /mnt/nas
}

nfs_still_decides() {
  mount_nfs
  nas set counter.md count++ --strong
  grep -x 'count: 3' /mnt/nas/counter.md
  nas fsck
  umount /mnt/nas
}

shutdown_was_clean() {
  journalctl --boot -1 --no-pager >/tmp/journal
  grep 'Stopped wn-anchor' /tmp/journal
  # A sync that the shutdown interrupts may fail, and up_restarts has killed wn up.
  ! grep -E '(wn-(anchor|relay|engine|worker@.*)|old-relay)\.service: (Failed|.*timed out)|wn-up.service: .*timed out' /tmp/journal
}

doctors_agree() {
  local printed
  printed=$(login ann <<<'cd notes; wn doctor') || true
  echo "$printed"
  test "$(grep '^problem' <<<"$printed")" = 'problem  service   this machine has no local network to search'
  login ben <<<'cd notes; wn doctor'
}

users_remove_units() {
  login ann <<<'cd notes; wn down'
  login ben <<<'cd notes; wn schedule --remove'
  test -z "$(find /home/*/.config/systemd -name 'wn-*')"
  test -z "$(pgrep --uid ann --full 'up --service')"
}

if [ "$STAGE" = install ]; then
  check 'the anchor, two relays and the engine start' start_servers
  check 'a DHT without AF_NETLINK names the repair' old_unit_names_repair
  check 'users can log in' add_users
  check 'wn up installs its service, and turns lingering on' ann_goes_up
  check 'the timer and the worker start' start_copies
  check 'wn schedule names the repair for lingering' ben_schedules
  check 'all log out' log_out
  check 'files flow after the logout' files_flow
  check 'the worker runs a command, and a script in the engine' jobs_run
  check 'the anchor and the relay reload' servers_reload
  check 'systemd restarts a killed wn up' up_restarts
  check 'no service has failed' services_are_steady
  check 'a worker with --sandbox names the unit that it needs' plain_unit_names_sandbox_unit
  check 'under that unit, a job reaches only its own socket' sandbox_confines
  check 'on NFS, two commands write at once after the hint’s setting' nfs_needs_setting
else
  check 'the services stopped by themselves' shutdown_was_clean
  check 'files flow after the reboot, without a login' files_flow
  check 'jobs run after the reboot' jobs_run
  check 'the anchor decides after the reboot' anchor_decides
  check 'the relay connects two devices' relay_connects
  check 'no service has failed' services_are_steady
  check 'wn doctor misses only the network' doctors_agree
  check 'wn down and wn schedule --remove leave no unit' users_remove_units
  check 'the copy on NFS still decides' nfs_still_decides
fi
echo "end of $STAGE"
