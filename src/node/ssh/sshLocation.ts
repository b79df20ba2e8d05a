/**
 * Addresses for `ssh`. Refuses all that `ssh` or the program behind it could take for an option
 * (CVE-2017-1000117), or that a `ProxyCommand` could hand to a shell.
 */
import type { SshLocation } from './sshArguments.js';

/** Users of a directory service have names such as `DOMAIN\ann` and `ann@example.com`. */
const USER = /^[A-Za-z0-9_][A-Za-z0-9_.+$\\@-]*$/;
const HOST = /^[A-Za-z0-9_]([A-Za-z0-9_.-]*[A-Za-z0-9_])?\.?$/;
const IP6 = /^[0-9A-Fa-f:.]+(%[A-Za-z0-9_.-]+)?$/;
const SSH_URL =
  /^(?:ssh|git\+ssh|ssh\+git):\/\/(?:([^/]*)@)?(\[[^\]/]*\]|[^:/[\]]*)(?::(\d{1,5}))?(\/.*)$/i;
const SCP_LIKE = /^(?:([^/:]*)@)?(\[[^\]/]*\]|[^:/[\]]*):(.+)$/;

/** Parses `ssh://user@host:port/path` and `user@host:path`. Null for other or unsafe addresses. */
export function parseSshLocation(text: string): SshLocation | null {
  const url = SSH_URL.exec(text);
  if (url === null) {
    // Another scheme, or one of Git's remote helpers.
    if (/^[a-z][a-z0-9+.-]*:(\/\/|:)/i.test(text)) return null;
    const [, user, host, path] = SCP_LIKE.exec(text) ?? [];
    return host === undefined ? null : checkSshLocation(user, host, undefined, path!);
  }
  const [, user, host, port, path] = url;
  try {
    // `ssh://host/~/notes` is in the home folder there, as in Git.
    const plain = decodeURIComponent(path!).replace(/^\/(?=~)/, '');
    return checkSshLocation(user && decodeURIComponent(user), host!, port, plain);
  } catch {
    return null; // a `%` without two digits
  }
}

/** Null unless all parts are safe. `host` has brackets if it is an IPv6 address. */
export function checkSshLocation(
  user: string | undefined,
  host: string,
  port: string | undefined,
  path: string,
): SshLocation | null {
  const inBrackets = host.startsWith('[');
  const name = inBrackets ? host.slice(1, -1) : host;
  const isGood =
    (user === undefined || USER.test(user)) &&
    (inBrackets ? IP6.test(name) : HOST.test(name)) &&
    (port === undefined || (Number(port) > 0 && Number(port) < 65_536)) &&
    !path.startsWith('-') &&
    !hasControlCharacters(path);
  if (!isGood) return null;
  return { user: user ?? null, host: name, port: port === undefined ? null : Number(port), path };
}

/**
 * The pattern spells out the ranges, because `\p{Cc}` makes V8 load Unicode's tables, which takes
 * milliseconds.
 */
export function hasControlCharacters(text: string): boolean {
  // eslint-disable-next-line no-control-regex -- control characters are what it looks for
  return /[\u0000-\u001f\u007f-\u009f]/.test(text);
}
