/**
 * Shell scripts that stand in for the programs which a page's lines call, where the real ones need
 * a registry, a login or a service manager. `$TOP` is the session's scratch folder.
 */
import { join } from 'node:path';

/** `.ci/install` names the program that it has installed. */
export const WN: string =
  process.env['INSTALLED_WN'] ?? join(import.meta.dirname, '../../bin/wn.js');

export const STAND_INS: Readonly<Record<string, string>> = {
  // `.ci/install` runs the real one. This one only puts the program where the line asks for it.
  npm: `case "$1 $3" in
  pack*) touch wn-sync-wn-0.tgz ;;
  'install --prefix') test -e "$5" && mkdir -p "$4/bin" && ln -s '${WN}' "$4/bin/wn" ;;
esac`,
  // A job with `--ticket` has a temporary WN_HOME, which a real login doesn't pass on.
  ssh: `host=\${1#*@}; shift; unset WN_HOME; export HOME="$TOP/home/$host"
exec $(cat "$TOP/launcher-$host") sh -c "cd && $*"`,
  // `wn` calls `login -T HOST …`.
  login: 'shift; exec ssh "$@"',
  scp: `path() { case $1 in *:*) host=\${1%%:*}; echo "$TOP/home/\${host#*@}/\${1#*:}" ;; *) echo "$1" ;; esac; }
exec cp "$(path "$1")" "$(path "$2")"`,
  // Runs the unit of `wn up` in the background, and accepts all else.
  systemctl: `case "$*" in *start\\ wn-up*) ;; *) exit 0 ;; esac
setsid wn up --service < /dev/null > /dev/null 2>&1 &`,
  // Keeps the table in the device's home. Nothing runs it.
  crontab: `touch "$HOME/.crontab"
if [ "$1" = -l ]; then cat "$HOME/.crontab"; else cat > "$HOME/.crontab"; fi`,
  // All lines run as root.
  sudo: '[ "$1" != -u ] || shift 2; exec env "$@"',
};
