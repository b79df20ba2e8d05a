/**
 * Keeps an `ssh` without a terminal from sending passwords that nobody has typed. If it can't ask, or
 * its askpass program fails, OpenSSH sends an empty password three times, and fail2ban bans the machine
 * for that. `BatchMode` prevents it, but also rules out askpass, and doesn't reach a proxy's `ssh`.
 */
import { accessSync, constants, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { tryOr } from '../../core/errors.js';
import type { Environment } from '../../core/ports.js';
import { socketFolder } from '../disk/socketFolder.js';
import { SYSTEM } from '../system/current.js';
import type { HostSettings } from './hostSettings.js';

/** Asks through the user's program, if there is one. Ends `ssh` if an answer for the server is missing. */
const GUARD_SCRIPT = `#!/bin/sh
case $SSH_ASKPASS_PROMPT:$1 in
  confirm:* | none:* | ":Enter passphrase"* | ":Enter PIN"* | *"(yes/no"*) exec "$WN_ASKPASS" "$@" ;;
esac
"$WN_ASKPASS" "$@" && exit
echo "Permission denied (nobody has typed a password)." >&2
kill $PPID
`;

/** Whether OpenSSH would start the user's askpass program, by the rule in its `readpass.c`. */
export function startsAskpass(env: Environment): boolean {
  const required = env['SSH_ASKPASS_REQUIRE']?.toLowerCase();
  const hasDisplay = Boolean(env['DISPLAY'] || env['WAYLAND_DISPLAY']);
  return (
    Boolean(env['SSH_ASKPASS']) && (required === 'force' || (hasDisplay && required !== 'never'))
  );
}

/** The variables for an OpenSSH that has no terminal. */
export function withAskpassGuard(env: Environment, host: HostSettings | null): Environment {
  const isAsking = startsAskpass(env);
  // `sshpass` answers at a terminal of its own, which a forced askpass program would bypass.
  const mayProxyAsk = host?.isProxied === true && !host.get('proxycommand')?.includes('sshpass');
  const guard = isAsking || mayProxyAsk ? guardFile(env) : null;
  if (guard === null) return env;
  const program = isAsking ? env['SSH_ASKPASS'] : 'false';
  return { ...env, WN_ASKPASS: program, SSH_ASKPASS: guard, SSH_ASKPASS_REQUIRE: 'force' };
}

/** Null if there is no private folder from which a script can run. */
function guardFile(env: Environment): string | null {
  const folder = SYSTEM.programs.sharesSshLogins ? socketFolder(env) : null;
  if (folder === null) return null;
  const file = join(folder, 'askpass');
  return tryOr(null, () => {
    if (tryOr('', () => readFileSync(file, 'utf8')) !== GUARD_SCRIPT) {
      writeFileSync(`${file}.${process.pid}`, GUARD_SCRIPT, { mode: 0o700 });
      renameSync(`${file}.${process.pid}`, file);
    }
    accessSync(file, constants.X_OK);
    return file;
  });
}
