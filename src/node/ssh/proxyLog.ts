/**
 * For a login that may stay open, OpenSSH throws away all that its proxy prints. A jump host's refusal
 * would then look like a busy server, and its notice of a second check would never show. So the proxy
 * writes to a file, which exists until the login is complete.
 */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { tryOr } from '../../core/errors.js';
import { SYSTEM } from '../system/current.js';
import { jumpCommandOf, proxyLine } from './jumpHosts.js';
import type { SshRoute } from './sshRoute.js';

const POLL_MS = 50;

/**
 * Runs its arguments with their errors in the file `$0`. The proxy stays in the terminal's process group,
 * so Ctrl-C would end a login that must still release a claim. But a shell's background command ignores
 * that key, and the script passes it on only while the file exists. The login shell may be fish or
 * csh, so the script has no backslash and no single quote.
 */
const PROXY_SCRIPT = [
  'exec 3<&0 2>>"$0"; "$@" <&3 & p=$! ; exec 3<&- <&- >&- 2>/dev/null',
  'key() { [ -e "$0" ] && kill $p; }; trap key INT QUIT; trap "kill $p" HUP TERM',
  'until wait $p; do kill -0 $p || break; done',
].join('; ');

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

  /** Gives each new piece to `take`. Returns a function that gives it the rest, and removes the file. */
  follow(take: (bytes: Buffer) => void): () => void {
    const read = (): void => {
      const bytes = tryOr(Buffer.alloc(0), () => readFileSync(this.file)).subarray(this.readBytes);
      this.readBytes += bytes.byteLength;
      if (bytes.byteLength > 0) take(bytes);
    };
    const timer = setInterval(read, POLL_MS).unref();
    return () => {
      clearInterval(timer);
      read();
      rmSync(dirname(this.file), { recursive: true, force: true });
    };
  }
}

/** The route for a new login, with a proxy command of wn's if the host's own wouldn't do. */
export async function withOwnProxy(route: SshRoute): Promise<SshRoute> {
  const { settings, host, shared } = route;
  if (host?.isProxied !== true || !SYSTEM.programs.sharesSshLogins) return route;
  const isSilenced =
    shared !== null && (shared.owner !== 'user' || host.get('controlpersist') !== 'no');
  if (!isSilenced && settings.keyFile === undefined && settings.isFresh !== true) return route;
  const command = host.get('proxycommand') ?? (await jumpCommandOf(settings, host));
  if (command === null) return route;
  const log = isSilenced ? ProxyLog.create() : null;
  const script = log === null ? '' : `${proxyLine(['sh', '-c', PROXY_SCRIPT, log.file])} `;
  return { ...route, proxy: { command: script + command, log } };
}
