/**
 * The one way in which wn starts a program on a host by the system's `ssh`.
 * docs/design/connections.md follows a login through its steps.
 */
import { WnError } from '../../core/errors.js';
import { ASKPASS_MS } from '../../core/limits.js';
import { isRefusedLogin, loginPauseMs, waitAtMost } from '../../core/retry.js';
import { canAskNow } from '../../core/terminal.js';
import { beforeExit } from '../beforeExit.js';
import { nodeClock } from '../clock.js';
import { SOCKET_TAKEN_TEXT, startAskingSsh } from './askingSsh.js';
import { readHostSettings, readHostSettingsSync, type HostSettings } from './hostSettings.js';
import { closeLogin, OpenLogins, type SharedRoute } from './openLogins.js';
import { withOwnProxy } from './proxyLog.js';
import type { SshTarget, SystemSshSettings } from './sshArguments.js';
import {
  cannotRunSshError,
  silentHostError,
  SSH_FAILURE_EXIT_CODE,
  sshFailedError,
  unansweredPromptError,
} from './sshFailures.js';
import { PrestartedSsh, SshProcess } from './sshProcess.js';
import { spawnOptionsOf, usesAskpass, type SshRequest, type SshRoute } from './sshRoute.js';

/** A long-running process reads the user's settings again after this time. */
const SETTINGS_MS = 10_000;

/** A program to start on the host. */
export interface RemoteCall extends Pick<SshRequest, 'flags'> {
  readonly line: string;
  /** True if it may change something before it has answered, so that it must start only once. */
  readonly actsAtOnce?: boolean;
}

/** One `ssh` process, with what its end means. */
export class SshSession {
  constructor(
    readonly process: SshProcess,
    private readonly route: SshRoute,
    /** `asking`: it may be asking the user until `process.answered`. */
    readonly login: 'open' | 'silent' | 'asking',
  ) {}

  /** Call this once the process has ended. Null if `ssh` has worked, whatever the program did. */
  failure(): WnError | null {
    const { process } = this;
    const { settings, target } = this.route;
    const { exitCode, signalCode } = process.child;
    if (process.endedFor !== null) return process.endedFor;
    if (signalCode === 'SIGINT') return new WnError('interrupted', 'interrupted');
    if (signalCode !== null && usesAskpass(settings) && !process.hasAnswered)
      return unansweredPromptError(target);
    if (signalCode === null && exitCode !== SSH_FAILURE_EXIT_CODE) return null;
    const couldAsk = this.login === 'asking';
    const { hasAnswered } = process;
    return sshFailedError(target, process.stderr.text, { ...settings, couldAsk, hasAnswered });
  }
}

/**
 * Null if the program isn't installed. Throws `unreachable` or `interrupted` for a login that has
 * failed already. Most failures appear later, in `SshSession.failure`.
 */
export function startSshSession(
  settings: SystemSshSettings,
  target: SshTarget,
  call: RemoteCall,
  early: PrestartedSsh | null = null,
): Promise<SshSession | null> {
  return loginAt(settings, target).start(settings, call, early);
}

/** Starts a session for `startSshSession` to take over. Null if its login might ask the user, or needs a proxy. */
export function prestartSshSession(
  settings: SystemSshSettings,
  target: SshTarget,
  call: RemoteCall,
  forMs: number,
): PrestartedSsh | null {
  return loginAt(settings, target).prestart(settings, call, forMs);
}

/** Whether a session would start in a login that is open and answers, and so couldn't ask the user. */
export function hasOpenLogin(settings: SystemSshSettings, target: SshTarget): Promise<boolean> {
  return loginAt(settings, target).isOpen(settings);
}

/** What is known of the logins at all hosts. Each warm command has its own, as a cold one has. */
export class SshLogins {
  private readonly byHost = new Map<string, HostLogin>();

  at(
    { words, env, cwd, keyFiles = [] }: SystemSshSettings,
    { user, host, port }: SshTarget,
  ): HostLogin {
    const key = JSON.stringify([
      words,
      cwd,
      env['HOME'],
      env['SSH_AUTH_SOCK'],
      user,
      host,
      port,
      keyFiles,
    ]);
    return this.byHost.getOrInsertComputed(key, () => new HostLogin({ user, host, port }));
  }

  /** Lets the shared logins end after their last session. */
  close(): void {
    for (const login of this.byHost.values()) login.release();
  }
}

let ofProcess: SshLogins | undefined;

function loginAt(settings: SystemSshSettings, target: SshTarget): HostLogin {
  return (settings.user.sshLogins ?? (ofProcess ??= new SshLogins())).at(settings, target);
}

interface RefusalsInARow {
  readonly count: number;
  readonly last: WnError;
  readonly lastMs: number;
  readonly couldAsk: boolean;
}

/** What this process knows of its logins at one host. */
class HostLogin {
  private readonly open = new OpenLogins();
  private read: { readonly host: HostSettings | null; readonly atMs: number } | null = null;
  /** Resolves once all attempts so far were let in or have failed. */
  private turn: Promise<unknown> = Promise.resolve();
  private refusals: RefusalsInARow | null = null;

  constructor(private readonly target: SshTarget) {}

  prestart(settings: SystemSshSettings, call: RemoteCall, forMs: number): PrestartedSsh | null {
    const host = readHostSettingsSync(settings, this.target);
    this.read = { host, atMs: nodeClock.monotonicMs() };
    const direct = { settings, target: this.target, host, shared: null };
    const [open] = this.open.candidates(direct);
    if (open === undefined && (settings.user.canAsk || host?.isProxied === true)) return null;
    const route = open ?? { ...direct, shared: this.open.toOpen(direct, false) };
    return new PrestartedSsh(spawnOptionsOf(route, call), forMs);
  }

  async isOpen(settings: SystemSshSettings): Promise<boolean> {
    for (const route of this.open.candidates(await this.routeFor(settings)))
      if ((await this.open.attach(route)) && !(await this.open.dropIfDead(route))) return true;
    return false;
  }

  release(): void {
    this.open.release();
  }

  /** Attempts take turns, so that one refusal, or one answer of the user, serves them all. */
  async start(
    settings: SystemSshSettings,
    call: RemoteCall,
    early: PrestartedSsh | null,
  ): Promise<SshSession | null> {
    const before = this.turn;
    const { promise: done, resolve: passOn } = Promise.withResolvers<unknown>();
    this.turn = before.then(() => done);
    try {
      await waitAtMost(nodeClock, Infinity, before, settings.signal);
      if (settings.signal?.aborted === true) throw silentHostError(this.target, '');
      const session = await this.startInTurn(await this.routeFor(settings), call, early);
      const { process } = session;
      const error = await process.started;
      if (error?.code === 'ENOENT' && settings.setting === undefined) return null;
      if (error !== null) throw cannotRunSshError(settings.words[0] ?? '', error, settings.setting);
      this.open.addSession(process);
      if (session.login !== 'open') passOn(process.answered.then(() => this.noteEnd(session)));
      // An early process may have failed already.
      const failure = process.hasEnded ? await process.ended.then(() => session.failure()) : null;
      if (failure !== null) throw failure;
      return session;
    } finally {
      passOn(null);
    }
  }

  private async routeFor(settings: SystemSshSettings): Promise<SshRoute> {
    const { target } = this;
    if (this.read === null || nodeClock.monotonicMs() - this.read.atMs > SETTINGS_MS)
      this.read = { host: await readHostSettings(settings, target), atMs: nodeClock.monotonicMs() };
    return { settings, target, host: this.read.host, shared: null };
  }

  private async startInTurn(
    direct: SshRoute,
    call: RemoteCall,
    early: PrestartedSsh | null,
  ): Promise<SshSession> {
    const { settings, target } = direct;
    const startSilent = (route: SshRoute): SshProcess => {
      const start = spawnOptionsOf(route, call);
      return early?.take(start) ?? new SshProcess(start);
    };
    for (const route of this.open.candidates(direct)) {
      if (!(await this.open.attach(route))) continue;
      if (call.actsAtOnce === true && (await this.open.dropIfDead(route))) continue;
      const process = startSilent(route);
      if (call.actsAtOnce !== true) void this.open.watch(process, route);
      return new SshSession(process, route, 'open');
    }
    const mayPrompt = canAskNow(settings.user);
    this.checkPause(mayPrompt);
    const shared = this.open.toOpen(direct, mayPrompt);
    if (!mayPrompt) {
      const process = startSilent(await withOwnProxy({ ...direct, shared }));
      if (usesAskpass(settings)) limitAskpass(process, direct);
      return new SshSession(process, direct, 'silent');
    }
    early?.letGo();
    if (shared !== null && (await this.logInAtTerminal({ ...direct, shared })))
      return new SshSession(startSilent({ ...direct, shared }), direct, 'open');
    // Where logins can't be shared, as on Windows, each session is a login of its own.
    const start = spawnOptionsOf(await withOwnProxy(direct), { ...call, mayPrompt });
    return new SshSession(await startAskingSsh(settings, target, start), direct, 'asking');
  }

  /** Opens a login without a session. False if `ssh` has left none to share. */
  private async logInAtTerminal(route: SharedRoute): Promise<boolean> {
    // With ControlPersist, this process ends as soon as the server has let it in.
    const start = spawnOptionsOf(await withOwnProxy(route), { flags: ['-N'], mayPrompt: true });
    const process = await startAskingSsh(route.settings, route.target, start);
    // But it would run for ever if another command has been quicker with the same socket.
    const isNeedless = (): boolean => process.stderr.text.includes(SOCKET_TAKEN_TEXT);
    process.child.stderr.on('data', () => isNeedless() && process.end());
    process.child.stdin.end();
    await process.ended;
    process.setKeepsAlive(false);
    const failure = isNeedless() ? null : this.noteEnd(new SshSession(process, route, 'asking'));
    if (failure !== null) throw failure;
    if (route.shared.owner === 'process') beforeExit(() => closeLogin(route));
    return this.open.attach(route);
  }

  /** Counts the refusals. Returns the login's failure, if it has failed. */
  private noteEnd(session: SshSession): WnError | null {
    const error = session.process.hasAnswered ? null : session.failure();
    if (error === null) this.refusals = null;
    else if (isRefusedLogin(error)) {
      const [count, couldAsk] = [(this.refusals?.count ?? 0) + 1, session.login === 'asking'];
      this.refusals = { count, last: error, lastMs: nodeClock.monotonicMs(), couldAsk };
    }
    return error;
  }

  /** Repeats a recent refusal without another login, unless the user can be asked only now. */
  private checkPause(mayPrompt: boolean): void {
    const { refusals } = this;
    if (refusals === null || (mayPrompt && !refusals.couldAsk)) return;
    const pausedMs = nodeClock.monotonicMs() - refusals.lastMs;
    if (pausedMs < loginPauseMs(refusals.count)) throw refusals.last;
  }
}

/** Nobody may be sitting in front of the askpass program's window. */
function limitAskpass(process: SshProcess, { settings, target }: SshRoute): void {
  const giveUp = (): void => process.end(unansweredPromptError(target));
  const timer = setTimeout(giveUp, settings.askpassMs ?? ASKPASS_MS).unref();
  void process.answered.then(() => clearTimeout(timer));
}
