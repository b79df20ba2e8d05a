/**
 * Starts an SSH login before the rest of the program is loaded, because the login takes longest.
 * This only happens if there is a single remote and `ssh` reaches it. The decision is a guess from
 * the command's words. The exchange uses the login only if it would have started the same one. A
 * login that may ask the user waits for the exchange, because the commit may need the terminal first.
 */
import { existsSync, readFileSync, statSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { SYNC_ADMISSION_MS } from '../../../core/limits.js';
import { placeMark } from '../../../node/disk/copyIdentity.js';
import { checkPrivateFolder, mayBelongToOtherUser } from '../../../node/disk/trustedRoot.js';
import { serveCommandLine } from '../../../node/ssh/remoteCommand.js';
import { prestartSshSession } from '../../../node/ssh/sshLogin.js';
import type { PrestartedSsh } from '../../../node/ssh/sshProcess.js';
import { withoutUntrustedCommands } from '../../../repo/trustedCommands.js';
import { isKnownFormatLine, readConfigIfValid, type Config } from '../../../repo/config/api.js';
import { findRepositoryOrNull } from '../../workspace/location.js';
import { canAsk } from '../../../node/tty.js';
import { parseAddressOfKind } from './address.js';
import { sshAndRemoteCommands } from './sshCall.js';

/**
 * Flags that rule out an early login: they select other remotes, or select another repository in a
 * form that this file doesn't parse.
 */
const ELSEWHERE = /^(--lan$|--directory|-C.)/;
/** Flags that take a value. The value of any other flag is mistaken for a remote's name. */
const VALUED = ['-C', '-m', '--message', '--retry', '--tolerate'];

/** Null if there is no login to start. Ignores errors, because the exchange itself reports them. */
export function startEarlySshLogin(argv: readonly string[]): PrestartedSsh | null {
  if (argv.some((word) => ELSEWHERE.test(word))) return null;
  try {
    const { env } = process;
    const directories = argv.filter((_, at) => argv[at - 1] === '-C');
    const location = findRepositoryOrNull(resolve(...directories), env);
    if (location === null) return null;
    const config = configOf(location.data);
    const remotes = config?.remotes ?? [];
    const named = namesIn(argv);
    const [name, ...others] = named.length > 0 ? named : remotes.map((remote) => remote.name);
    const remote = remotes.find((each) => each.name === name);
    if (remote === undefined || others.length > 0) return null;
    const address = parseAddressOfKind('ssh', remote.url, location.root);
    if (address === null) return null;
    const context = { env, canAsk: canAsk(argv, env) };
    const { command, remote: served } = sshAndRemoteCommands(context, config, remote, address);
    const call = { line: serveCommandLine(served) };
    return prestartSshSession(command, address, call, SYNC_ADMISSION_MS / 2);
  } catch {
    return null;
  }
}

/** The remotes that the command names: all words after the command, except flags. */
function namesIn(argv: readonly string[]): readonly string[] {
  const isPlain = (word: string, at: number): boolean =>
    !word.startsWith('-') && !VALUED.includes(argv[at - 1] ?? '');
  return argv.filter(isPlain).slice(1);
}

/** Null if the configuration has another format, or if only the device mark can vouch for its commands. */
function configOf(data: string): Config | null {
  checkPrivateFolder(data);
  const format = readFileSync(join(data, 'format'), 'utf8');
  if (!isKnownFormatLine(format)) return null;
  const config = readConfigIfValid({
    readSync: (path) => (existsSync(join(data, path)) ? readFileSync(join(data, path)) : null),
    modifiedMs: (path) => statSync(join(data, path), { throwIfNoEntry: false })?.mtimeMs ?? null,
  });
  const place = {
    get placeMark() {
      return placeMark(data);
    },
    isOthers: mayBelongToOtherUser(data),
  };
  const trusted = config && withoutUntrustedCommands(config, place);
  return trusted !== config && config?.commandsDeviceMark !== undefined ? null : trusted;
}
