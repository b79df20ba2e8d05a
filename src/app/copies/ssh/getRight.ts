/** `wn clone HOST:DIR` on a new device: gets a right through the SSH login, then makes the copy. */
import { encodeCapRequest } from '../../../caps/request.js';
import { toHex } from '../../../core/bytes.js';
import { WnError, rethrowIfBug } from '../../../core/errors.js';
import { elsewhere, wn } from '../../../core/hints/commandLine.js';
import { say } from '../../../core/phrase.js';
import { defaultFolderName, parseAddressOfKind } from '../../remotes/connect/address.js';
import { isRefusedByRemote } from '../../remotes/refusals.js';
import type { DeviceGrant, GrantResult } from '../../rights/grant.js';
import type { Context } from '../../workspace/context.js';
import { repositoryLocationAt } from '../../workspace/location.js';
import { deviceKey } from '../../workspace/repository.js';
import {
  cloneWorkspace,
  safeFolderName,
  targetFolder,
  warnIfNested,
  type JoinOrCloneOptions,
} from '../adopt.js';
import { catchUpWithAnchors } from '../catchUpWithAnchors.js';
import type { JoinResult } from '../renewal.js';
import { withDataSetAside } from '../setDataAside.js';
import { originRemote } from '../ticketSources.js';
import { runOnHost, type SshLogin } from './runOnHost.js';
import { resolveTyped } from '../../../node/disk/nativePaths.js';
import type { Config } from '../../../repo/config/api.js';

/** The values of `--act`, `--path` and `--for`. */
export interface RightLimits {
  readonly act: string | undefined;
  readonly path: string | undefined;
  readonly forMs: number | undefined;
}

export interface CloneResult extends JoinResult {
  /** Present if the new copy's device got its right by this command. */
  readonly granted?: DeviceGrant;
}

interface CloneOptions extends JoinOrCloneOptions {
  /** True to get a missing right without a question. */
  readonly grant: boolean;
  readonly limits: RightLimits;
}

/** The rights to ask for, widest first, since a host can pass on only what it has. */
const DEFAULT_ACTS = ['write,strong,delegate', 'write,delegate', 'read,delegate'];

/** Like `cloneWorkspace`, but offers to get a right if a host refuses this device. */
export async function cloneAndGetRight(
  context: Context,
  source: string,
  options: CloneOptions,
): Promise<CloneResult> {
  const { dir, isFresh = false, grant } = options;
  if (isFresh && dir === undefined) {
    throw new WnError('usage', '--fresh needs the folder whose history it replaces', {
      safe: 'nothing was changed',
      hint: 'name the folder after the address, or . for this one',
    });
  }
  const former = isFresh ? repositoryLocationAt(resolveTyped(context.cwd, dir ?? '.')) : null;
  const clone = (kept?: Config['settings']): Promise<CloneResult> =>
    cloneWithRight(context, source, { ...options, settings: { ...kept, ...options.settings } });
  const cloned = await (former === null ? clone() : withDataSetAside(context, former, clone));
  if (dir === undefined) await warnIfNested(context, cloned.path, { address: source, grant });
  return catchUpWithAnchors(context, cloned);
}

async function cloneWithRight(
  context: Context,
  source: string,
  options: CloneOptions,
): Promise<CloneResult> {
  const { dir, serveCommand, grant, limits } = options;
  const address = parseAddressOfKind('ssh', source, context.cwd);
  if (grant && address === null) {
    throw new WnError('usage', `--grant needs a copy that ssh reaches, and ${source} is none`, {
      safe: 'nothing was changed',
      hint: say`leave it out; a new device can get its right with ${elsewhere(wn('pair'))} or ${elsewhere(wn('member invite'))}`,
    });
  }
  const first = await cloneWorkspace(context, source, options).catch(rethrowIfBug);
  if (!(first instanceof WnError)) return first;
  if (address === null || !isRefusedByRemote(first)) throw first;
  // A folder that is taken must not leave an unused right behind.
  targetFolder(context, dir, safeFolderName(defaultFolderName(address)));
  const text = `This device has no right to ${source}. Get a lasting one through your login there`;
  const isWanted =
    grant ||
    (context.interactive && (await context.prompter.confirm(context, { text, flag: '--grant' })));
  if (!isWanted) {
    throw new WnError('denied', first.message, {
      safe: 'nothing was changed',
      hint: say`if the copy there is yours, add --grant to get a right through your login; otherwise ask a member: ${wn('request')}`,
      details: first.details,
    });
  }
  const remote = originRemote(context, source, serveCommand);
  const granted = await requestRight(context, { address, remote, config: null }, limits);
  return { ...(await cloneWorkspace(context, source, options)), granted };
}

/** Runs `wn cap grant` on the host, with flags that every release knows. */
async function requestRight(
  context: Context,
  login: SshLogin,
  { act, path, forMs = 0 }: RightLimits,
): Promise<DeviceGrant> {
  const { publicKey, name } = await deviceKey(context, null);
  const request = encodeCapRequest({ device: toHex(publicKey), name });
  const args = [
    ...['-C', login.address.path, 'cap', 'grant', request, `--expires=${Math.ceil(forMs / 1000)}s`],
    // The new device fetches from that copy, so the host needn't push to its own remotes.
    '--via=.',
    ...(path === undefined ? [] : [`--path=${path}`]),
  ];
  const acts = act === undefined ? DEFAULT_ACTS : [act];
  for (let at = 0; ; at++) {
    const answer = await runOnHost<GrantResult>(context, login, [
      ...args,
      `--act=${acts[at]}`,
    ]).catch(rethrowIfBug);
    if (!(answer instanceof WnError)) {
      const { addresses: _addresses, next: _next, warnings: _warnings, ...granted } = answer;
      return granted;
    }
    const hostLacksRight =
      answer.code === 'denied' && answer.details['reason'] !== 'restricted_key';
    if (!hostLacksRight) throw answer;
    if (at + 1 < acts.length) continue;
    throw new WnError('denied', answer.message, {
      safe: 'nothing was changed',
      hint: say`that machine can’t give this right, so ask a member who may invite others: ${wn('request')}`,
      details: answer.details,
    });
  }
}
