/**
 * For a login that may stay open, OpenSSH throws away all that its proxy prints. A jump host's refusal
 * would then look like a busy server, and its notice of a second check would never show. So the proxy
 * writes to a file, which exists until the login is complete.
 */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { tryOr } from '../../core/errors.js';
import { sleep } from '../../core/retry.js';
import { nodeClock } from '../clock.js';
import { SYSTEM } from '../system/current.js';
import { jumpCommandOf, jumpHostsOf, proxyLine } from './jumpHosts.js';
import type { SshRoute } from './sshRoute.js';

const POLL_MS = 50;
/** How often a proxy is asked to end before it is killed. */
const END_ATTEMPTS = 10;

/**
 * Runs its arguments with their errors in the file `$0`. The proxy stays in the terminal's process group,
 * so Ctrl-C would end a login that must still release a claim. It therefore ignores that key, and notes
 * its process id for `endProxies`. The login shell may be fish or csh, so the script has no backslash
 * and no single quote.
 */
const PROXY_SCRIPT = 'echo $$ >>"$0.ids" && [ -e "$0" ] && trap "" INT QUIT && exec "$@" 2>>"$0"';

export class ProxyLog {
  private readBytes = 0;

  private constructor(readonly file: string) {}

  /** Null if there is no room for one. */
  static create(): ProxyLog | null {
    return tryOr(null, () => {
      const file = join(mkdtempSync(join(tmpdir(), 'wn-proxy-')), 'log');
      writeFileSync(file, '');
      return new ProxyLog(file);
    });
  }

  /** The start of a `ProxyCommand` that writes here. */
  get prefix(): string {
    return `${proxyLine(['sh', '-c', PROXY_SCRIPT, this.file])} `;
  }

  /**
   * Gives each new piece to `take`. Returns a function that gives it the rest, and removes the file.
   * If the login has failed, that function also ends the proxies.
   */
  follow(take: (bytes: Buffer) => void): (hasFailed: boolean) => Promise<void> {
    const read = (): void => {
      const bytes = tryOr(Buffer.alloc(0), () => readFileSync(this.file)).subarray(this.readBytes);
      this.readBytes += bytes.byteLength;
      if (bytes.byteLength > 0) take(bytes);
    };
    const timer = setInterval(read, POLL_MS).unref();
    return async (hasFailed) => {
      clearInterval(timer);
      read();
      // No proxy starts without the log, so the list is complete afterwards.
      rmSync(this.file, { force: true });
      const ids = tryOr('', () => readFileSync(`${this.file}.ids`, 'utf8')).match(/\d+/g) ?? [];
      tryOr(undefined, () => rmSync(dirname(this.file), { recursive: true, force: true }));
      if (hasFailed) await endProxies(ids.map(Number));
    };
  }
}

/**
 * A proxy that is left would go on asking, and take the keys meant for the shell. `ssh` misses a signal
 * that arrives just before it reads an answer, so the signal is repeated. SIGKILL comes last, because
 * it leaves the terminal without echo.
 */
async function endProxies(ids: readonly number[]): Promise<void> {
  let left = ids;
  for (let attempt = 0; left.length > 0 && attempt <= END_ATTEMPTS; attempt++) {
    if (attempt > 0) await sleep(nodeClock, POLL_MS);
    const signal = attempt < END_ATTEMPTS ? 'SIGTERM' : 'SIGKILL';
    left = left.filter((id) => tryOr(false, () => process.kill(id, signal)));
  }
}

/** The route for a new login, with a proxy command of wn's if the host's own wouldn't do. */
export async function withOwnProxy(route: SshRoute): Promise<SshRoute> {
  const { settings, host, shared } = route;
  if (host?.isProxied !== true || !SYSTEM.programs.sharesSshLogins) return route;
  const isSilenced =
    shared !== null && (shared.owner !== 'user' || host.get('controlpersist') !== 'no');
  if (!isSilenced && settings.ownKeys === undefined && settings.isFresh !== true) return route;
  const own = host.get('proxycommand');
  const hops = own === undefined ? await jumpHostsOf(settings, host) : [];
  if (own === undefined && hops.length === 0) return route;
  const log = isSilenced ? ProxyLog.create() : null;
  const prefix = log?.prefix ?? '';
  const command = own === undefined ? jumpCommandOf(settings, hops, host, prefix) : prefix + own;
  return { ...route, proxy: { command, log } };
}
