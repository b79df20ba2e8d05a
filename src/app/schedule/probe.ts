/**
 * Tries the logins of a schedule or of `wn up`, without syncing. A login that works in the terminal proves
 * nothing about a run that has other variables, no terminal, and maybe another Node.js or `wn`. So this
 * starts the run's own program as the system would, with `wn schedule probe`.
 */
import { existsSync } from 'node:fs';
import { parseJson } from '../../core/encoding/json.js';
import type { WnError } from '../../core/errors.js';
import { REMOTES_AT_ONCE_MAX } from '../../core/limits.js';
import { mapConcurrent } from '../../core/pool.js';
import { isLastingLoginFailure, isRefusedLogin, isTransient } from '../../core/retry.js';
import { userHomeFolder } from '../../node/home.js';
import { judgeLastMessage } from '../../node/ssh/lastMessage.js';
import { collectOutput, stderrSuffix } from '../../node/ssh/remoteCommand.js';
import { spawn } from '../../node/system/childProcess.js';
import { SYSTEM } from '../../node/system/current.js';
import { decidingRemoteOf } from '../remotes/decidingStorage.js';
import { throughUpLinks } from '../remotes/linked.js';
import { probeRemote } from '../remotes/probe.js';
import type { Context } from '../workspace/context.js';
import { interruptedError } from '../workspace/failure.js';
import { openCurrentRepository } from '../workspace/repository.js';
import type { ScheduledLaunch } from './plan.js';
import { scheduledContext } from './scheduledContext.js';

export interface ScheduleProbeOptions {
  /** The names of the remotes to try. */
  readonly remotes: readonly string[];
  /** Leaves out the SSH agent, to see what happens once it has ended. */
  readonly withoutAgent: boolean;
  /** The time to wait for each anchor or device. */
  readonly timeoutMs: number;
}

export interface FailedRemote {
  readonly name: string;
  readonly message: string;
  readonly hint?: string | undefined;
  /** True if credentials are missing or refused, or the host has no `wn`, so that waiting doesn't help. */
  readonly isLogin: boolean;
  /** True if the host has refused this user, and not the other way round. */
  readonly isRefused: boolean;
  /** True only for a known failure of the network. */
  readonly isAway: boolean;
}

export type ScheduleProbe =
  | { readonly kind: 'tried'; readonly failed: readonly FailedRemote[] }
  /** The program ended before it tried any remote. */
  | { readonly kind: 'broken'; readonly message: string }
  | { readonly kind: 'late' }
  /** The user has rewritten the command. Running it might do anything. */
  | { readonly kind: 'rewritten' };

export function isLoginFailure(error: WnError): boolean {
  return error.code === 'denied' || isLastingLoginFailure(error);
}

/** Stricter than what a run tolerates: a host or proxy that hangs up may do so every time. */
function isNetworkFailure(error: WnError): boolean {
  const { host, stderr } = error.details;
  const isFromSsh = host !== undefined && typeof stderr === 'string';
  return isFromSsh ? judgeLastMessage(stderr).isNetworkFailure : isTransient(error);
}

/** How the system starts a run that nobody attends. */
export interface UnattendedStart {
  /** Null if the user has rewritten the command. */
  readonly launch: ScheduledLaunch | null;
  readonly folder: string;
  readonly variablesFile: string | null;
}

/** Ends the program after `limitMs`. Throws `interrupted`. */
export async function probeUnattended(
  context: Context,
  start: UnattendedStart,
  options: ScheduleProbeOptions & { readonly limitMs: number },
): Promise<ScheduleProbe> {
  const { launch } = start;
  if (launch === null) return { kind: 'rewritten' };
  const [node = '', script = ''] = launch.program;
  const home = userHomeFolder(launch.env);
  const late = new AbortController();
  const child = spawn(node, [script, ...probeArguments(start, options)], {
    cwd: existsSync(home) ? home : '/',
    env: launch.env,
    stdio: ['ignore', 'pipe', 'pipe'],
    // Without the terminal, at which a helper could ask for a password.
    detached: SYSTEM.programs.hasProcessGroups,
    windowsHide: true,
    signal: AbortSignal.any([late.signal, context.interruption.signal]),
  });
  const cancel = context.clock.after(options.limitMs, () => late.abort());
  const ended = new Promise<Error | null>((resolve) => {
    child.once('error', resolve).once('close', () => resolve(null));
  });
  const { stdout, stderr } = await collectOutput(child, ended).finally(cancel);
  if (context.interruption.signal.aborted) throw interruptedError();
  if (late.signal.aborted) return { kind: 'late' };
  const { result, error } = (parseJson(stdout) ?? {}) as ProbeDocument;
  if (result?.failed !== undefined) return { kind: 'tried', failed: result.failed };
  const why = (await ended)?.message ?? /^\w*Error\b.*/m.exec(stderr)?.[0] ?? stderr;
  return {
    kind: 'broken',
    message: error?.message ?? `${node} ${script} fails${stderrSuffix(why)}`,
  };
}

/** What `wn schedule probe --json` prints. */
interface ProbeDocument {
  readonly result?: { readonly failed?: readonly FailedRemote[] };
  readonly error?: Pick<WnError, 'message'>;
}

function probeArguments(
  { folder, variablesFile }: UnattendedStart,
  { remotes, withoutAgent, timeoutMs }: ScheduleProbeOptions,
): readonly string[] {
  return [
    ...['-C', folder, 'schedule', 'probe', '--json', `--timeout=${timeoutMs}ms`],
    ...(variablesFile === null ? [] : ['--variables', variablesFile]),
    ...(withoutAgent ? ['--without-agent'] : []),
    ...remotes.map((name) => `--remote=${name}`),
  ];
}

/** The work of `wn schedule probe`, in the program that `probeUnattended` has started. */
export async function tryRemotesAsScheduled(
  given: Context,
  variablesFile: string | null,
  { remotes: names, withoutAgent, timeoutMs }: ScheduleProbeOptions,
): Promise<readonly FailedRemote[]> {
  const stored = scheduledContext(given, variablesFile);
  const context: Context = {
    ...stored,
    env: withoutAgent ? { ...stored.env, SSH_AUTH_SOCK: undefined } : stored.env,
    // A login that a sync by hand has left open would hide that a new one fails.
    sshLogin: { ...stored.sshLogin, isFresh: true },
  };
  const here = await openCurrentRepository(context);
  const configured = await throughUpLinks(here, here.replica.config.remotes, false);
  const known = [...configured, decidingRemoteOf(here)];
  const remotes = names.flatMap((name) => known.find((remote) => remote?.name === name) ?? []);
  const probes = await mapConcurrent(REMOTES_AT_ONCE_MAX, remotes, (remote) =>
    probeRemote(context, here, remote, timeoutMs),
  );
  return probes.flatMap(({ name, error }) => {
    if (error === null) return [];
    const { message, hint } = error;
    return {
      name,
      message,
      hint,
      isLogin: isLoginFailure(error),
      isRefused: isRefusedLogin(error),
      isAway: isNetworkFailure(error),
    };
  });
}
