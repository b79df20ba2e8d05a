/** Puts together the options of one `ssh`: for the host, its jump hosts, and a shared login. */
import { startsAskpass, withAskpassGuard } from './askpass.js';
import type { HostSettings } from './hostSettings.js';
import type { ProxyLog } from './proxyLog.js';
import {
  isOpenSsh,
  NOT_INTO_AGENT,
  sshOptions,
  sshVariantOf,
  sshWords,
  UNSHARED,
  type SshTarget,
  type SystemSshSettings,
} from './sshArguments.js';
import type { SshSpawnOptions } from './sshProcess.js';
import type { SharedLogin } from './sshSharing.js';

/** `ssh` ends a connection whose network is gone after some of these intervals. */
const ALIVE_SECONDS = 15;
/** That limit also applies while a server waits for a second check, so a person gets ten minutes. */
const ALIVE_COUNTS = { unattended: 3, asking: 40 };

export interface SshRoute {
  readonly settings: SystemSshSettings;
  readonly target: SshTarget;
  /** Null for a program other than OpenSSH. */
  readonly host: HostSettings | null;
  /** Replaces the host's own proxy. */
  readonly proxy?: { readonly command: string; readonly log: ProxyLog | null };
  readonly shared: SharedLogin | null;
}

export interface SshRequest {
  /** Options that override those of the route. */
  readonly flags?: readonly string[];
  /** The command for the shell over there, or with `-s` the name of a subsystem. */
  readonly line?: string;
  readonly mayPrompt?: boolean;
}

export function spawnOptionsOf(
  route: SshRoute,
  { flags = [], line, mayPrompt = false }: SshRequest,
): SshSpawnOptions {
  const { settings, target, host, shared } = route;
  const { words, env } = settings;
  const options = [...flags, ...(isOpenSsh(settings) ? openSshOptions(route, mayPrompt) : [])];
  // A shared login outlives this process, and would keep its working directory's disk from being
  // unmounted. So it starts in `/`.
  const mayLeave = shared !== null && !needsCurrentFolder(words);
  return {
    words: [
      ...sshWords(withKeysOutOfAgent(settings), target, options, mayPrompt),
      ...(line === undefined ? [] : [line]),
    ],
    env: mayPrompt || !isOpenSsh(settings) ? env : withAskpassGuard(env, host),
    cwd: mayLeave ? '/' : settings.cwd,
    mayPrompt,
    proxyLog: route.proxy?.log,
  };
}

/** `ssh` takes the first value of an option, so this one precedes the user's, except for a wrapper. */
function withKeysOutOfAgent(settings: SystemSshSettings): SystemSshSettings {
  const { words, keyFiles = [] } = settings;
  if (keyFiles.length === 0 || !isOpenSsh(settings)) return settings;
  const [program = 'ssh', ...given] = words;
  const isWrapper = sshVariantOf(program) === null;
  return {
    ...settings,
    words: isWrapper ? [...words, ...NOT_INTO_AGENT] : [program, ...NOT_INTO_AGENT, ...given],
  };
}

/** True if the user's command for ssh may contain relative paths. */
export function needsCurrentFolder(words: readonly string[]): boolean {
  return words.length !== 1 || words[0]!.includes('/');
}

/** The user has named an askpass program, which may answer without a terminal. */
export function usesAskpass(settings: SystemSshSettings): boolean {
  return isOpenSsh(settings) && Boolean(settings.env['SSH_ASKPASS']);
}

function openSshOptions(
  { settings, host, proxy, shared }: SshRoute,
  mayPrompt: boolean,
): readonly string[] {
  const { keyFiles = [], isFresh = false, connectMs: givenMs } = settings;
  const connectMs = host === null ? givenMs : host.connectLimitMs(givenMs, mayPrompt);
  const isAliveUnset = (host?.get('serveraliveinterval') ?? '0') === '0';
  return [
    ...(host?.keyOptions(keyFiles) ?? keyFiles.flatMap((file) => ['-i', file])),
    ...(shared === null && (isFresh || keyFiles.length > 0) ? UNSHARED : []),
    ...sshOptions({
      ...(!mayPrompt && !startsAskpass(settings.env) && { BatchMode: 'yes' }),
      ...(connectMs !== undefined && { ConnectTimeout: Math.ceil(connectMs / 1000) }),
      ...(proxy && { ProxyCommand: proxy.command }),
      ...(isAliveUnset && {
        ServerAliveInterval: ALIVE_SECONDS,
        ServerAliveCountMax: mayPrompt ? ALIVE_COUNTS.asking : ALIVE_COUNTS.unattended,
      }),
    }),
    ...(host?.overrides ?? []),
    ...(shared?.options ?? []),
  ];
}
