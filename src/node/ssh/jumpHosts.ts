/**
 * Writes the route of `ProxyJump` as a `ProxyCommand`. OpenSSH passes no option of its command line on
 * to the `ssh` that it starts for a jump host, so a schedule's key would miss it.
 */
import { shellQuoteIfNeeded } from '../../core/text/shellQuote.js';
import { readHostSettings, type HostSettings } from './hostSettings.js';
import { keyFilesAmong, keyToJump } from './ownKeys.js';
import {
  NOT_INTO_AGENT,
  sshOptions,
  sshWords,
  UNSHARED,
  type SshTarget,
  type SystemSshSettings,
} from './sshArguments.js';
import { parseSshLocation } from './sshLocation.js';

/** Ends the search if the settings lead in a circle. */
const JUMP_HOSTS_MAX = 8;

export interface JumpHost {
  readonly target: SshTarget;
  readonly host: HostSettings;
  /** For a login at this host itself. */
  readonly settings: SystemSshSettings;
}

/** The jump hosts on the way to a host, the nearest first. Empty if one of them can't be read. */
export async function jumpHostsOf(
  settings: SystemSshSettings,
  last: HostSettings | null,
): Promise<readonly JumpHost[]> {
  const hops: JumpHost[] = [];
  for (let route = last?.get('proxyjump'); route !== undefined;) {
    const names = route.split(',');
    const target = parseSshLocation(`ssh://${names.pop()!.replace(/^ssh:\/\//, '')}/`);
    const earlier = names.length === 0 ? [] : ['-J', names.join(',')];
    const own = forJumpHost(settings, earlier);
    const host = target && (await readHostSettings(own, target));
    if (host === null || hops.length === JUMP_HOSTS_MAX) return [];
    hops.unshift({ target: target!, host, settings: own });
    route = host.get('proxyjump');
  }
  return hops;
}

/** The value of `ProxyCommand` that leads through `hops` to `last`. Each hop's command gets `prefix`. */
export function jumpCommandOf(
  settings: SystemSshSettings,
  hops: readonly JumpHost[],
  last: HostSettings,
  prefix: string,
): string {
  const { ownKeys, isFresh = false } = settings;
  return hops.reduce((earlier, { target, host }, at) => {
    const next = hops[at + 1]?.host ?? last;
    const files = keyFilesAmong(ownKeys, (keys) => keyToJump(keys, target, next));
    const words = sshWords(forJumpHost(settings), target, [
      ...host.keyOptions(files),
      ...(files.length > 0 ? NOT_INTO_AGENT : []),
      ...(isFresh || files.length > 0 ? UNSHARED : []),
      ...sshOptions(earlier === '' ? {} : { ProxyCommand: earlier }),
      ...host.overrides,
      ...['-W', `[${next.get('hostname')}]:${next.get('port')}`],
    ]);
    return prefix + proxyLine(words);
  }, '');
}

/** `ssh` replaces the tokens that begin with `%`, and gives the line to a shell. */
export function proxyLine(words: readonly string[]): string {
  return words.map(shellQuoteIfNeeded).join(' ').replaceAll('%', '%%');
}

/** Of the user's own options, a jump host gets only the file of settings, as in OpenSSH. */
function forJumpHost(
  settings: SystemSshSettings,
  options: readonly string[] = [],
): SystemSshSettings {
  const [program = 'ssh', ...given] = settings.words;
  const file = given.filter((word, at) => word.startsWith('-F') || given[at - 1] === '-F');
  return { ...settings, words: [program, ...file, ...options] };
}
