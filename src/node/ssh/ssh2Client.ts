/**
 * SSH by the `ssh2` library, for machines without an `ssh` program. Like `ssh` it runs `wn serve
 * --stdio` over there, takes keys from the agent or from `~/.ssh`, and checks the host by
 * `known_hosts`. The user's `~/.ssh/config` doesn't count, since only an `ssh` program reads that.
 */
import { existsSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import type { Duplex } from 'node:stream';
import type { AnyAuthMethod, Client, ClientChannel, ServerHostKeyAlgorithm } from 'ssh2';
import { WnError, safeAndNext } from '../../core/errors.js';
import { CHANNEL_LINGER_MS, SSH_HANDSHAKE_TIMEOUT_MS, SSH_LOGIN_MS } from '../../core/limits.js';
import { onAbort } from '../../core/listeners.js';
import type { Environment } from '../../core/ports.js';
import { LOGIN_REFUSED_REASON, waitAtMost } from '../../core/retry.js';
import type { UserText } from '../../core/phrase.js';
import { nodeClock } from '../clock.js';
import { FramedChannel } from '../net/framing.js';
import { userHomeFolder } from '../home.js';
import { userAccount } from '../userAccount.js';
import {
  addKnownHost,
  fingerprint,
  knownHostsName,
  checkHostKey,
  knownHostLine,
  knownKeyTypes,
  readKnownHosts,
  typeOfKey,
} from './knownHosts.js';
import type { Connection } from '../net/connection.js';
import {
  collectOutput,
  stderrSuffix,
  serveCommandLine,
  StderrTail,
  noWnAnswerError,
  type RemoteOutput,
  type RemoteServeCommand,
} from './remoteCommand.js';
import type { SshTarget } from './sshArguments.js';
import { dialTcp, type DialOptions } from '../net/tcp.js';
import { SSH_ALGORITHMS } from './secureSsh.js';
import { startAnswerTimer } from '../net/answerTimer.js';

const SSH_KEY_FILE_BYTES_MAX = 64 * 1024;

/** Questions for the user. */
export interface SshPrompts {
  passphrase(keyFile: string): Promise<string>;
  trust(host: string, fingerprint: string): Promise<boolean>;
}

export interface Ssh2Options {
  readonly env: Environment;
  readonly prompts: SshPrompts | null;
  readonly dialOptions?: DialOptions | undefined;
}

const NO_CONFIG = 'Names and jump hosts in ~/.ssh/config need the program ssh: install OpenSSH';

const SSH_PORT = 22;
/** In the order in which the files are tried. */
const KEY_FILES = ['id_ed25519', 'id_ecdsa', 'id_rsa'];
const HOST_KEYS: readonly ServerHostKeyAlgorithm[] = [
  'ssh-ed25519',
  'ecdsa-sha2-nistp256',
  'ecdsa-sha2-nistp384',
  'ecdsa-sha2-nistp521',
  'rsa-sha2-512',
  'rsa-sha2-256',
];

/** Throws `unreachable`, with `details.reason` `host_key` if the host's key isn't accepted. */
export async function openSsh2(
  target: SshTarget,
  remote: RemoteServeCommand,
  options: Ssh2Options,
): Promise<Connection> {
  const { client, stream, socket } = await startCommand(target, serveCommandLine(remote), options);
  const stderr = new StderrTail(stream.stderr);
  const ended = endOf(stream, socket);
  // Hangs up when the program over there has ended, or after a while.
  const dispose = async (broken: boolean): Promise<void> => {
    const lingerMs = broken ? 0 : CHANNEL_LINGER_MS;
    void waitAtMost(nodeClock, lingerMs, ended).then(() => hangUp(client, socket));
  };
  const channel = new FramedChannel(
    { readable: stream, writable: stream },
    { peer: null, skipsLeadingText: true, buffered: socket, dispose },
  );
  return {
    channel,
    gone: () => ended,
    async fault() {
      await ended;
      return channel.opened ? null : noWnAnswerError(target.host, remote, stderr.text);
    },
  };
}

/** Runs a command on a host, until it ends or `signal` aborts. Throws as `openSsh2`. */
export async function runBySsh2(
  target: SshTarget,
  remoteLine: string,
  options: Ssh2Options,
  signal: AbortSignal,
  input?: string,
): Promise<RemoteOutput> {
  const { client, stream, socket } = await startCommand(target, remoteLine, options);
  const forget = onAbort(signal, () => hangUp(client, socket));
  if (input !== undefined) stream.write(input);
  stream.end();
  const ended = endOf(stream, socket);
  const output = await collectOutput({ stdout: stream, stderr: stream.stderr }, ended);
  forget();
  hangUp(client, socket);
  return output;
}

function hangUp(client: Client, socket: Duplex): void {
  client.end();
  socket.destroy();
}

function endOf(stream: ClientChannel, socket: Duplex): Promise<void> {
  return new Promise((resolve) => {
    stream.once('close', () => resolve());
    socket.once('close', () => resolve());
  });
}

function ownUserName(host: string, { USER, LOGNAME }: Ssh2Options['env']): string {
  const name = userAccount()?.username ?? (USER || LOGNAME);
  if (name) return name;
  throw new WnError('unreachable', `this user has no name with which to log in at ${host}`, {
    safe: 'nothing was exchanged',
    hint: `put the name into the address, as in USER@${host}, or set USER`,
  });
}

/** Logs in and starts a command, or the subsystem of that name. Throws as `openSsh2`. */
export async function startCommand(
  target: SshTarget,
  remoteLine: string,
  options: Ssh2Options,
  isSubsystem = false,
): Promise<{ readonly client: Client; readonly stream: ClientChannel; readonly socket: Duplex }> {
  const { host } = target;
  const place = { host, port: target.port ?? SSH_PORT };
  const username = target.user ?? ownUserName(host, options.env);
  const home = userHomeFolder(options.env);
  const verifier = new HostVerifier(knownHostsName(host, place.port), home, options.prompts);
  const [{ default: ssh2 }, socket] = await Promise.all([
    import('ssh2'),
    dialTcp(
      place,
      options.dialOptions,
      safeAndNext('nothing was exchanged', `does sshd run there? ${NO_CONFIG}`),
    ),
  ]);
  const { kex, cipher, compress } = SSH_ALGORITHMS;
  const client = new ssh2.Client();
  const methods = authMethods(username, home, options, ssh2.utils.parseKey);
  // Without prompts, the handshake has a short timeout. Authentication may still take longer.
  const { connectMs = SSH_HANDSHAKE_TIMEOUT_MS } = options.dialOptions ?? {};
  const silent = (): unknown => socket.destroy(new Error('no answer in time'));
  const stopTimer = options.prompts === null ? startAnswerTimer(connectMs, silent) : undefined;
  client.once('handshake', () => stopTimer?.());
  const opened = new Promise<ClientChannel>((resolve, reject) => {
    client.on('error', (error) => reject(verifier.refusal ?? loginFailed(username, host, error)));
    client.on('close', () => reject(verifier.refusal ?? unreachable(host, 'it hung up')));
    client.on('ready', () => {
      client[isSubsystem ? 'subsys' : 'exec'](remoteLine, (error, stream) => {
        if (error === undefined) resolve(stream);
        else reject(unreachable(host, error.message));
      });
    });
    client.connect({
      sock: socket,
      username,
      readyTimeout: SSH_LOGIN_MS,
      algorithms: { kex, cipher, compress, serverHostKey: verifier.algorithms() },
      hostVerifier: (key: Buffer, answer: (valid: boolean) => void) => {
        void verifier.verify(key).then(answer, () => answer(false));
      },
      authHandler: (_left, _partial, next) => {
        void methods.next().then(
          ({ done, value }) => next(done === true ? (false as never) : value),
          () => next(false as never),
        );
      },
    });
  });
  try {
    return { client, stream: await opened, socket };
  } catch (error) {
    stopTimer?.();
    client.destroy();
    socket.destroy();
    throw error;
  }
}

/** Judges the host's key once; `refusal` is the reason if it was turned down. */
class HostVerifier {
  refusal: WnError | null = null;
  private readonly known;

  constructor(
    private readonly name: string,
    private readonly home: string,
    private readonly prompts: SshPrompts | null,
  ) {
    this.known = readKnownHosts(home);
  }

  /** Types of key that are known for the host come first, since it may have several. */
  algorithms(): ServerHostKeyAlgorithm[] {
    const known = knownKeyTypes(this.known, this.name);
    const isKnown = (algorithm: string): boolean =>
      known.includes(algorithm.startsWith('rsa-') ? 'ssh-rsa' : algorithm);
    return [...HOST_KEYS.filter(isKnown), ...HOST_KEYS.filter((each) => !isKnown(each))];
  }

  async verify(key: Buffer): Promise<boolean> {
    const { name, home } = this;
    const verdict = checkHostKey(this.known, name, key);
    if (verdict === 'known') return true;
    const keyText = `${typeOfKey(key)} ${fingerprint(key)}`;
    if (verdict === 'unknown') {
      if (this.prompts !== null && (await this.prompts.trust(name, keyText))) {
        addKnownHost(home, name, key);
        return true;
      }
      this.refusal = hostRefused(
        `the host ${name} is not known here; its key is ${keyText}`,
        `if that is its key, add to ~/.ssh/known_hosts: ${knownHostLine(name, key)}`,
      );
    } else if (verdict === 'changed') {
      this.refusal = hostRefused(
        `the key of the host ${name} has changed: it is ${keyText} now. Somebody may be intercepting the connection`,
        `if its owner changed it, remove the old one from ~/.ssh/known_hosts`,
      );
    } else {
      this.refusal = hostRefused(
        `the key of the host ${name} is revoked: ${keyText}`,
        'ask its owner',
      );
    }
    return false;
  }
}

const PASSPHRASE_TRIES_MAX = 3;
/** By key file. Each connection is a login of its own, and a command asks only once. */
const passphrases = new Map<string, string>();

/** Ways to log in. The next one is made when the one before has failed. */
async function* authMethods(
  username: string,
  home: string,
  { env, prompts }: Ssh2Options,
  parseKey: (text: Buffer, passphrase?: string) => unknown,
): AsyncGenerator<AnyAuthMethod> {
  const agent = env['SSH_AUTH_SOCK'];
  if (agent !== undefined && agent !== '' && existsSync(agent)) {
    yield { type: 'agent', username, agent };
  }
  for (const name of KEY_FILES) {
    const file = join(home, '.ssh', name);
    const size = statSync(file, { throwIfNoEntry: false })?.size ?? Infinity;
    if (size > SSH_KEY_FILE_BYTES_MAX) continue;
    const key = readFileSync(file);
    if (!(parseKey(key) instanceof Error)) {
      yield { type: 'publickey', username, key };
      continue;
    }
    const opens = (passphrase?: string): boolean => !(parseKey(key, passphrase) instanceof Error);
    for (let tries = 0; tries < PASSPHRASE_TRIES_MAX && !opens(passphrases.get(file)); tries++) {
      if (prompts !== null) passphrases.set(file, await prompts.passphrase(file));
      if (!passphrases.get(file)) break;
    }
    const passphrase = passphrases.get(file);
    if (passphrase && opens(passphrase)) yield { type: 'publickey', username, key, passphrase };
  }
}

function unreachable(host: string, why: string): WnError {
  return new WnError('unreachable', `can’t reach ${host}${stderrSuffix(why)}`, {
    safe: 'nothing was exchanged',
    hint: 'run it again, or install OpenSSH, which knows more ways',
    details: { host, reason: 'no_connection' },
  });
}

function loginFailed(user: string, host: string, error: Error & { level?: string }): WnError {
  if (error.level !== 'client-authentication') return unreachable(host, error.message);
  return new WnError(
    'unreachable',
    `${host} refuses the user ${user} with the keys on this machine`,
    {
      safe: 'nothing was exchanged',
      hint: 'start an ssh-agent with the key, or put it into ~/.ssh/id_ed25519',
      details: { host, reason: LOGIN_REFUSED_REASON },
    },
  );
}

function hostRefused(message: string, hint: UserText): WnError {
  return new WnError('unreachable', message, {
    safe: 'nothing was exchanged',
    hint,
    details: { reason: 'host_key', stderr: message },
  });
}
