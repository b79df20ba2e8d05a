/** The shell scripts that install a restricted key at its host, and that start `wn` for that key. */
import { shellQuote } from '../../core/text/shellQuote.js';
import { launcherScript, UPLOAD_FOLDER } from './hostLauncher.js';
import { STARTER_FILE, type RestrictedKey } from './ownKeys.js';

/** `within FILE FOLDER` succeeds if the file is below the folder, or is a link that leads through it. */
const WITHIN = `within() {
  wn_file=$1
  while :; do
    case $wn_file in /*) ;; *) wn_file=./$wn_file ;; esac
    wn_above=\${wn_file%/*}/.
    while [ -d "$wn_above" ]; do
      [ "$wn_above" -ef "$2" ] && return 0
      [ "$wn_above" -ef "$wn_above/.." ] && break
      wn_above=$wn_above/..
    done
    [ -L "$wn_file" ] && [ -e "$wn_file" ] || return 1
    wn_link=$(readlink "$wn_file") || return 0
    case $wn_link in /*) wn_file=$wn_link ;; *) wn_file=\${wn_file%/*}/$wn_link ;; esac
  done
}`;

/**
 * Runs its arguments, which come from `authorized_keys` and end with the served folder. The caller's
 * command is never run. It only shows which of its two ways to find `wn` the caller is trying, so the
 * key still works after `wn` was uploaded, or has moved with Node.js.
 */
const STARTER_SCRIPT = `# Starts wn for the keys in authorized_keys that may only sync.
${WITHIN}
for copy do :; done
# The key can write any file in $copy, so no program may come from there.
outside() { [ -d "$1" ] && ! within "$1/." "$copy"; }
trusted() {
  outside "$1" || return 1
  for tool in wn node env sed; do [ -L "$1/$tool" ] && within "$1/$tool" "$copy" && return 1; done
  return 0
}
refuse() {
  [ -f "$1" ] && within "$1" "$copy" || return 0
  echo "a key that may only sync doesn’t run $1, which is in the synced folder" >&2; exit 126
}
# The second test runs readlink, so the first must have cleaned the PATH.
for test in outside trusted; do
  kept=; IFS=:
  for d in $PATH; do case $d in /*) $test "$d" && kept=\${kept:+$kept:}$d ;; esac; done
  unset IFS; PATH=\${kept:-/dev/null}
done
for word do case $word in */*) refuse "$word" ;; esac; done
refuse "$(command -v "$1")"
refuse ~/${UPLOAD_FOLDER}/wn.cjs
# The uploaded script would search all folders.
if [ "$1" -ef ~/${UPLOAD_FOLDER}/wn ]; then shift; set -- wn "$@"
else case $SSH_ORIGINAL_COMMAND in "sh -c "*) ;; *) exec env "$@" ;; esac; fi
${launcherScript('trusted "$1"')}`;

/** What `installScript` prints at its end. */
export const INSTALLED_TEXT = 'added the key';
export const RENEWED_TEXT = 'renewed the launcher';

/** With this argument, `installScript` adds no line, so a key that the user has removed stays removed. */
export const RENEW = 'renew';

/** A script for `sh -s` at the host. Its arguments are the words of the public key. It can be repeated. */
export function installScript({ options, formerOptions, path }: RestrictedKey): string {
  const forServing = (folder: string): readonly string[] => [
    WITHIN,
    `copy=${shellQuote(folder || '.')}`,
    // Whoever can write `.profile` or `authorized_keys` can run any program.
    'if within ./. "$copy"; then fail "a key that syncs the home folder can’t be restricted"; fi',
    'if within $file "$copy" || within "$copy/." .ssh; then fail "a key that syncs files of .ssh can’t be restricted"; fi',
    `cat > ${STARTER_FILE}.$$ <<'END'\n${STARTER_SCRIPT}\nEND`,
    `mv ${STARTER_FILE}.$$ ${STARTER_FILE}`,
    `former=${shellQuote(formerOptions)}`,
    'if [ -w $file ] && grep -qF -e "$former " $file; then',
    '  while IFS= read -r line || [ -n "$line" ]; do',
    '    case $line in "$former "*) line=$options${line#"$former"} ;; esac',
    `    printf '%s\\n' "$line"`,
    '  done < $file > $file.$$',
    '  if [ -L $file ]; then cat $file.$$ > $file; rm $file.$$; else mv $file.$$ $file; fi',
    'fi',
    `[ "$1" != ${RENEW} ] || { echo ${RENEWED_TEXT}; exit; }`,
  ];
  return `${[
    'set -e; cd; umask 077; mkdir -p .ssh',
    `fail() { printf '%s\\n' "$1" >&2; exit 1; }`,
    `[ $# -ge 2 ] || [ "$1" = ${RENEW} ] || fail "the public key is missing"`,
    `options=${shellQuote(options)}; file=.ssh/authorized_keys`,
    ...(path === null ? [] : forServing(path)),
    'line="$options $*"',
    'touch $file && [ -w $file ] || fail "$file is read-only; add this line by hand: $line"',
    // An editor may have left the last line without its line break.
    '[ -z "$(tail -c 1 $file)" ] || echo >> $file',
    `grep -qxF -e "$line" $file || printf '%s\\n' "$line" >> $file`,
    `echo ${INSTALLED_TEXT}`,
  ].join('\n')}\n`;
}
