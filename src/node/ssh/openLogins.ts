/** Finds the open logins at one host, holds the one in use, and notices one that has died. */
import { existsSync, rmSync, statSync } from 'node:fs';
import { connect, type Socket } from 'node:net';
import { waitAtMost } from '../../core/retry.js';
import { nodeClock } from '../clock.js';
import { sshOptions } from './sshArguments.js';
import { deadLoginError } from './sshFailures.js';
import { SshProcess } from './sshProcess.js';
import { spawnOptionsOf, type SshRequest, type SshRoute } from './sshRoute.js';
import { ownSharedLogin, usersSharedLogin, type SharedLogin } from './sshSharing.js';

/** A session that is silent for this long makes wn check its login. */
const SUSPECT_MS = 500;
/** The time for the check, which needs two round trips. */
const CHECK_MS = 2_500;

export type SharedRoute = SshRoute & { readonly shared: SharedLogin };

export class OpenLogins {
  /** OpenSSH keeps a login open while anybody is connected to its socket. */
  private held: { readonly shared: SharedLogin; readonly connection: Socket } | null = null;
  /** Identifies the user's own login, if that has died. */
  private deadLogin: string | null = null;
  private readonly sessions = new Set<SshProcess>();

  /** The logins that may be open, best first. */
  candidates(route: SshRoute): readonly SharedRoute[] {
    const { settings, target, host } = route;
    if (host === null || settings.isFresh === true) return [];
    const own = settings.keepSeconds > 0 ? ownSharedLogin(settings, target, host) : null;
    const users = usersSharedLogin(host, settings.keyFiles);
    return [this.held?.shared ?? null, own, this.isDead(users) ? null : users].flatMap((shared) =>
      shared !== null && existsSync(shared.socket) ? { ...route, shared } : [],
    );
  }

  /** How a new login is shared. Null if it isn't. */
  toOpen({ settings, target, host }: SshRoute, mayPrompt: boolean): SharedLogin | null {
    if (host === null || settings.isFresh === true) return null;
    const users = usersSharedLogin(host, settings.keyFiles);
    const isDead = this.isDead(users);
    if (users !== null && !isDead && (users.persists || !mayPrompt)) return users;
    // A user whose settings let no login stay gets one that ends with this process.
    const keepSeconds = users === null || isDead ? settings.keepSeconds : 0;
    if (keepSeconds === 0 && !mayPrompt && !isDead) return null;
    return ownSharedLogin({ ...settings, keepSeconds }, target, host);
  }

  /** False if no login listens there. Holds the login if a new one might have to ask. */
  async attach({ shared, settings }: SharedRoute): Promise<boolean> {
    if (this.held?.shared.socket === shared.socket) return true;
    const connection = connect(shared.socket);
    const isOpen = await new Promise<boolean>((resolve) => {
      connection.once('connect', () => resolve(true)).on('error', () => resolve(false));
    });
    if (!isOpen || !settings.user.canAsk) {
      connection.destroy();
      return isOpen;
    }
    this.held?.connection.destroy();
    const held = (this.held = { shared, connection: connection.unref().resume() });
    connection.once('close', () => this.held === held && (this.held = null));
    return true;
  }

  release(): void {
    this.held?.connection.destroy();
    this.held = null;
  }

  /** Data that arrives in any session shows that the host can be reached. */
  addSession(process: SshProcess): void {
    this.sessions.add(process);
    void process.ended.then(() => this.sessions.delete(process));
  }

  /** Ends a silent session if its login has died. The caller's next attempt gets a new login. */
  async watch(process: SshProcess, route: SharedRoute): Promise<void> {
    await waitAtMost(nodeClock, SUSPECT_MS, process.answered);
    if (process.hasAnswered || process.hasEnded || !(await this.dropIfDead(route))) return;
    const { target, shared } = route;
    const isReplaced = shared.owner !== 'user' || this.toOpen(route, false) !== null;
    process.end(deadLoginError(target, shared.socket, isReplaced));
  }

  /** Asks the server for a subsystem that doesn't exist. Its refusal shows that the login works. */
  async dropIfDead(route: SharedRoute): Promise<boolean> {
    const { shared } = route;
    const id = loginId(shared);
    const before = [...this.sessions].map((each) => [each, each.receivedBytes] as const);
    if (await endsInTime(route, { flags: ['-s'], line: 'wn-login-check' })) return false;
    // The answer may be waiting for its turn after a transfer.
    if (before.some(([each, bytes]) => each.receivedBytes > bytes)) return false;
    // Another session or command has replaced it meanwhile.
    if (loginId(shared) !== id) return true;
    this.release();
    // The user's login stays, because their shells may be waiting for the network to come back.
    if (shared.owner === 'user') this.deadLogin = id;
    else await closeLogin(route);
    return true;
  }

  private isDead(shared: SharedLogin | null): boolean {
    return shared !== null && loginId(shared) === this.deadLogin;
  }
}

/** The login takes no more sessions, and ends with the last one. */
export async function closeLogin(route: SharedRoute): Promise<void> {
  const isClosed = await endsInTime(route, { flags: ['-O', 'stop'] });
  if (!isClosed) rmSync(route.shared.socket, { force: true });
}

/** Runs `ssh` through an open login. If that has gone, the proxy keeps it from making a new one. */
async function endsInTime(
  route: SharedRoute,
  { flags = [], ...request }: SshRequest,
): Promise<boolean> {
  const socket = route.shared.socket.replaceAll('%', '%%');
  const all = [...flags, '-S', socket, ...sshOptions({ ProxyCommand: 'false' })];
  const process = new SshProcess(spawnOptionsOf(route, { ...request, flags: all }));
  process.child.stdin.end();
  await waitAtMost(nodeClock, CHECK_MS, process.answered);
  // If this process was busy meanwhile, the timer runs before Node.js reports the end of `ssh`.
  await new Promise(setImmediate);
  const isInTime = process.hasEnded || process.hasAnswered;
  process.end();
  process.setKeepsAlive(false);
  return isInTime;
}

/** Differs for each login that has had this socket. */
function loginId({ socket }: SharedLogin): string {
  const stat = statSync(socket, { throwIfNoEntry: false });
  return `${stat?.ino} ${stat?.ctimeMs}`;
}
