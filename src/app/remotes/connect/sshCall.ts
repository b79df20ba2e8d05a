/** Builds the `ssh` command for a remote, and the command to run there. */
import { needsLauncher } from '../../../node/ssh/launchedHosts.js';
import { keyFilesAmong, keyToServe } from '../../../node/ssh/ownKeys.js';
import type { RemoteServeCommand } from '../../../node/ssh/remoteCommand.js';
import type { LoginUser, SystemSshSettings } from '../../../node/ssh/sshArguments.js';
import type { DialOptions } from '../../../node/net/tcp.js';
import { settingOf, type Config, type Remote } from '../../../repo/config/api.js';
import type { Context } from '../../workspace/context.js';
import { splitWords } from '../../../core/text/shellWords.js';
import type { SshAddress } from './address.js';
import { SYSTEM } from '../../../node/system/current.js';

type SshCaller = Pick<Context, 'env' | 'sshLogin'> & LoginUser;

/**
 * Throws `usage` for commands with an open quote. `config` is null if there is no repository yet.
 */
export function sshAndRemoteCommands(
  context: SshCaller,
  config: Config | null,
  { servePath = 'wn', url }: Partial<Pick<Remote, 'servePath' | 'url'>>,
  address: SshAddress,
  dialOptions?: DialOptions,
): { readonly command: SystemSshSettings; readonly remote: RemoteServeCommand } {
  const command = sshCommand(context, config, dialOptions);
  const words = splitWords(servePath);
  const isLaunched = needsLauncher(context.env, address, words);
  const remote = { words, isLaunched, path: address.path, ...(url && { url }) };
  const keyFiles = keyFilesAmong(command.ownKeys, (keys) => keyToServe(keys, address, remote));
  return { command: { ...command, keyFiles }, remote };
}

/**
 * The `ssh` command and its options, from the user's environment and settings. Throws as `sshAndRemoteCommands`
 * does.
 */
export function sshCommand(
  context: SshCaller,
  config: Config | null,
  dialOptions?: DialOptions,
): SystemSshSettings {
  const { env, sshLogin } = context;
  const set = config ?? { settings: {} };
  const line = env['WN_SSH_COMMAND'] || settingOf(set, 'core.sshCommand');
  return {
    words: SYSTEM.programs.splitCommand(line),
    isDefault: !env['WN_SSH_COMMAND'] && !('core.sshCommand' in set.settings),
    user: context,
    env,
    connectMs: dialOptions?.connectMs,
    signal: dialOptions?.signal,
    keepSeconds: settingOf(set, 'core.sshPersist'),
    ...sshLogin,
    keyFiles: keyFilesAmong(sshLogin?.ownKeys),
  };
}
