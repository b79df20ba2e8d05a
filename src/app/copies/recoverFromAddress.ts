/** `wn recover ADDRESS`: fetches a copy for a device that has nothing but the recovery key. */
import { signRecoveryProof } from '../../caps/recoveryProof.js';
import { toHex } from '../../core/bytes.js';
import { assert, WnError } from '../../core/errors.js';
import { elsewhere, wn } from '../../core/hints/commandLine.js';
import { showId, type WorkspaceId } from '../../core/model/ids.js';
import { say } from '../../core/phrase.js';
import { resolveTyped } from '../../node/disk/nativePaths.js';
import { readConfig } from '../../repo/config/api.js';
import { appendWorkspaceId, withoutAnchorSecret } from '../remotes/connect/address.js';
import { endpointOf, type Endpoint } from '../remotes/endpoint.js';
import { isDeviceRefused } from '../remotes/refusals.js';
import type { Context } from '../workspace/context.js';
import { repositoryLocationAt } from '../workspace/location.js';
import { readRecoveryFile } from '../workspace/recoveryKey.js';
import { createDiskPorts, deviceKey, type Repository } from '../workspace/repository.js';
import { createCopyFrom, safeFolderName } from './adopt.js';
import { checkEmpty } from './create.js';
import { regainRightsIn, type RegainRightsResult } from './recovery.js';
import type { JoinResult } from './renewal.js';
import { originRemote } from './ticketSources.js';

export interface RecoverySource {
  readonly address: string;
  /** Default: a folder with the workspace's name. */
  readonly dir: string | undefined;
  readonly serveCommand: string | undefined;
}

export async function recoverFromAddress(
  context: Context,
  file: string,
  { address, dir, serveCommand }: RecoverySource,
): Promise<JoinResult & RegainRightsResult> {
  const recovery = readRecoveryFile(context, file);
  const { ws, name, key } = recovery;
  const origin = originRemote(context, appendWorkspaceId(address, ws), serveCommand);
  await checkSource(context, endpointOf(origin, context.cwd), ws);
  const root = resolveTyped(context.cwd, dir ?? safeFolderName(name));
  // Files in the folder would join the workspace, and the key may be one of them.
  checkEmpty(root, 'name a new folder after the address');
  const own = await deviceKey(context, null);
  const device = toHex(own.publicKey);
  const proof = signRecoveryProof(key, { ws, device, nowMs: context.clock.wallMs() });
  let rights = null as RegainRightsResult | null;
  const setup = {
    config: { workspace: ws, name, device, remotes: [], settings: {} },
    joining: { deviceName: own.name, caps: [proof] },
    confirm: async (repository: Repository): Promise<void> => {
      rights = await regainRightsIn(context, repository, recovery);
    },
  };
  const copy = await createCopyFrom(context, root, setup, origin).catch((error: unknown) => {
    throw error instanceof WnError && isDeviceRefused(error) ? refusedError(address, error) : error;
  });
  assert(rights !== null, 'the copy was made without its rights');
  return { ...copy, ...rights };
}

async function checkSource(context: Context, endpoint: Endpoint, ws: WorkspaceId): Promise<void> {
  const { storage, needsHistory, folder } = endpoint;
  if (storage !== null || needsHistory) {
    const what = storage === null ? 'find devices without a copy' : 'fetch from a storage';
    throw new WnError('usage', `the recovery key can’t ${what}`, {
      safe: 'nothing was changed',
      hint: say`name an anchor or an SSH server, or run ${elsewhere(wn('recover', { key: 'FILE' }))} in a copy that is left; to make a copy from a backup: ${wn('restore-backup', ['FILE', 'DIR'], { C: null })}`,
    });
  }
  const local = folder === null ? null : repositoryLocationAt(folder);
  const { workspace } =
    local === null ? endpoint : await readConfig(createDiskPorts(context, local).storage);
  if (workspace !== null && workspace !== ws) {
    throw new WnError('denied', 'that recovery key is of another workspace than the address', {
      safe: 'nothing was changed',
      hint: `the key is for ${showId(ws)}; use another key or address`,
    });
  }
}

/** A host gives strangers the same answer for every cause. */
function refusedError(address: string, cause: WnError): WnError {
  return new WnError('denied', `${withoutAnchorSecret(address)} refuses that recovery key`, {
    safe: 'nothing was changed',
    hint: 'if the key was replaced, use the new key; otherwise check the address and this machine’s date, and update wn on that host',
    cause,
  });
}
