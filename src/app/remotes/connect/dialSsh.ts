/** Starts `wn` on another machine by SSH, and connects to it. */
import { WnError } from '../../../core/errors.js';
import { canAskNow } from '../../../core/terminal.js';
import type { Connection } from '../../../node/net/connection.js';
import type { Ssh2Options, SshPrompts } from '../../../node/ssh/ssh2Client.js';
import type { SystemSshSettings } from '../../../node/ssh/sshArguments.js';
import type { DialOptions } from '../../../node/net/tcp.js';
import { SETTINGS, type Config, type Remote } from '../../../repo/config/api.js';
import { hasControlCharacters } from '../../../node/ssh/sshLocation.js';
import type { SshAddress } from './address.js';
import type { Context } from '../../workspace/context.js';
import { splitWords } from '../../../core/text/shellWords.js';
import { noteNeedsLauncher } from '../../../node/ssh/launchedHosts.js';
import type { RemoteServeCommand } from '../../../node/ssh/remoteCommand.js';
import { ConnectionWithSecondAttempt } from './secondAttempt.js';
import { sshAndRemoteCommands } from './sshCall.js';

/** Throws `unreachable`. Most failures appear later, in `Connection.fault`. */
export async function dialSsh(
  context: Context,
  config: Config | null,
  served: Partial<Pick<Remote, 'servePath' | 'url'>>,
  address: SshAddress,
  dialOptions?: DialOptions,
): Promise<Connection> {
  const { command, remote } = sshAndRemoteCommands(context, config, served, address, dialOptions);
  const { network, earlyLogin, env } = context;
  const dial = async (call: RemoteServeCommand): Promise<Connection> =>
    (await network.dialSystemSsh(command, address, call, earlyLogin)) ??
    network.dialSsh2(address, call, builtInSshOptions(context, command, dialOptions));
  const isLaunched = remote.isLaunched !== true;
  return new ConnectionWithSecondAttempt(await dial(remote), {
    tried: remote,
    dial: () => dial({ ...remote, isLaunched }),
    onAnswer: () => noteNeedsLauncher(env, address, remote.words, isLaunched),
  });
}

/**
 * The options for the `ssh2` package, which replaces a missing `ssh` program. Throws `unreachable` if
 * the missing program is one that the user has named.
 */
export function builtInSshOptions(
  context: Context,
  missing: SystemSshSettings,
  dialOptions?: DialOptions,
): Ssh2Options {
  const [program = '', ...given] = missing.words;
  if (program !== SETTINGS['core.sshCommand'].default || given.length > 0) {
    throw new WnError(
      'unreachable',
      `wn can’t find the program ${program}, which it needs to reach a host`,
      {
        safe: 'nothing was exchanged',
        hint: 'install OpenSSH, or name another program in WN_SSH_COMMAND',
      },
    );
  }
  const asking: SshPrompts = {
    passphrase: (file) => context.prompter.secret(context, `Passphrase for ${file}:`),
    trust: async (host, key) =>
      context.interactive &&
      context.prompter.confirm(context, {
        text: `${host} is not known here. Its key is ${key}. Trust it`,
        flag: 'its line in ~/.ssh/known_hosts',
      }),
  };
  return { env: context.env, prompts: canAskNow(context) ? asking : null, dialOptions };
}

/** Checks the value of `--serve-command`. Throws `usage`. */
export function checkServeCommand(
  given: string | undefined,
  url: string,
): Pick<Remote, 'servePath'> {
  if (given === undefined) return {};
  const words = splitWords(given);
  const bad = words.length === 0 || given.startsWith('-') || hasControlCharacters(given);
  if (bad || !/:/.test(url)) {
    throw new WnError('usage', `not a command that could serve ${url}: ${given}`, {
      hint: 'it names a program on a host that ssh reaches: --serve-command /path/to/wn',
    });
  }
  return { servePath: given };
}
