/** The host's side of `wn clone . HOST:DIR`. The history itself arrives by an ordinary sync. */
import { encodeCapRequest } from '../../../caps/request.js';
import { toHex } from '../../../core/bytes.js';
import { WnError } from '../../../core/errors.js';
import { wn } from '../../../core/hints/commandLine.js';
import type { WorkspaceId } from '../../../core/model/ids.js';
import { say } from '../../../core/phrase.js';
import { pathInside, resolveTyped } from '../../../node/disk/nativePaths.js';
import { deviceHomeFolder, userHomeFolder } from '../../../node/home.js';
import { settingOf } from '../../../repo/config/api.js';
import { createEmptyReplica } from '../../../repo/create.js';
import { beginReconcilingFiles, endReconcilingFiles } from '../../../tree/commit/adoptFiles.js';
import { tryIntroduceDevice } from '../../remotes/exchangeAll.js';
import { adoptedFilesResult } from '../../results/adoptedFiles.js';
import type { Context } from '../../workspace/context.js';
import { repositoryLocationAt, type RepositoryLocation } from '../../workspace/location.js';
import { deviceKey, withRepositoryAt, type Repository } from '../../workspace/repository.js';
import { isNonEmptyFolder, prepareLocation } from '../create.js';
import type { JoinResult } from '../renewal.js';

export interface ReceivedCopy extends Pick<JoinResult, 'path' | 'folder' | 'unwritten'> {
  /** The line of `wn request` for the copy's device. */
  readonly request: string;
}

interface ReceiveOptions {
  readonly workspace: WorkspaceId;
  readonly name: string;
  /** True once the history has arrived. */
  readonly finish: boolean;
}

/** Makes an empty copy in `dir`, unless the workspace is there already. Throws `exists` for another one. */
export async function receiveCopy(
  context: Context,
  dir: string,
  options: ReceiveOptions,
): Promise<ReceivedCopy> {
  const root = resolveTyped(context.cwd, dir);
  const location = repositoryLocationAt(root) ?? (await createEmptyCopy(context, root, options));
  return withRepositoryAt(context, location, async (repository) => {
    const { ws, device } = repository.replica;
    if (ws !== options.workspace) {
      throw new WnError('exists', `${root} holds another workspace`, {
        safe: 'nothing was changed',
        hint: say`name another folder, or merge your files into that workspace: ${wn('clone', ['HOST:DIR', '.'], { grant: true, fresh: true })}`,
      });
    }
    const request = encodeCapRequest({ device, name: (await deviceKey(context, location)).name });
    return { path: root, request, ...(options.finish && (await finishCopy(context, repository))) };
  });
}

/** The copy keeps all old versions, because it has no remote to fetch them from. */
async function createEmptyCopy(
  context: Context,
  root: string,
  { workspace, name }: ReceiveOptions,
): Promise<RepositoryLocation> {
  const homes = [userHomeFolder(context.env), deviceHomeFolder(context.env)];
  if (homes.some((home) => pathInside(root, home) !== null)) {
    throw new WnError('usage', `a workspace in ${root} would include the account’s keys`, {
      safe: 'nothing was changed',
      hint: 'name a folder for the workspace alone, as in HOST:notes',
    });
  }
  const hasFiles = isNonEmptyFolder(root);
  const { publicKey, name: deviceName } = await deviceKey(context, null);
  const location = await prepareLocation(context, root, hasFiles);
  try {
    const ports = await location.openPorts();
    if (hasFiles) await beginReconcilingFiles(ports.storage, deviceName);
    const config = { workspace, name, device: toHex(publicKey), remotes: [], settings: {} };
    await (await createEmptyReplica(ports, config, { deviceName, caps: [] })).close();
    return location;
  } catch (error) {
    location.discard();
    throw error;
  }
}

/** Commits the device's name, and reports on the files. */
async function finishCopy(
  context: Context,
  repository: Repository,
): Promise<Pick<ReceivedCopy, 'folder' | 'unwritten'>> {
  const { replica, work } = repository;
  await tryIntroduceDevice(context, repository);
  if (!settingOf(replica.config, 'receive.materialise')) return {};
  const { unwritten } = await work.updateFiles();
  const reconciled = await endReconcilingFiles(replica.ports.storage);
  return {
    ...(reconciled && { folder: await adoptedFilesResult(work, reconciled) }),
    ...(unwritten.length > 0 && { unwritten }),
  };
}
