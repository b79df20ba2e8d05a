/**
 * Writes and restores backups. A backup holds all commits, file contents and settings, but neither
 * uncommitted changes nor the device's key. A restored copy writes to a new log, because the
 * original copy may still exist and write to the old one.
 */
import { createReadStream, statSync } from 'node:fs';
import { basename } from 'node:path';
import { toHex } from '../../core/bytes.js';
import { WnError } from '../../core/errors.js';
import { showDevice, showId } from '../../core/model/ids.js';
import { toFileError } from '../../node/disk/faults.js';
import { createEmptyReplica } from '../../repo/create.js';
import { applyTrustedConfigChange } from '../../repo/trustedCommands.js';
import {
  checkBackup,
  openBackup,
  importBackupBundle,
  writeBackup,
  type BackupHeader,
} from '../../sync/backup.js';
import { ReplicaStore } from '../../sync/replicaStore.js';
import type { Outcome } from '../workspace/outcome.js';
import { safeFolderName } from './adopt.js';
import { checkEmpty, prepareLocation } from './create.js';
import {
  checkReplaceable,
  fileBehindLink,
  notReplacedError,
  readStartOf,
  writeStreamAtomically,
} from './bundles.js';
import type { Context } from '../workspace/context.js';
import {
  deviceKey,
  openCurrentRepository,
  repositoryFromReplica,
  type Repository,
} from '../workspace/repository.js';
import { countWithNoun } from '../results/counted.js';
import {
  checkSomethingArrived,
  refusedHere,
  withRefusedCommits,
} from '../results/refusedCommits.js';
import { pathInside, resolveTyped } from '../../node/disk/nativePaths.js';
import { writeWholeHistory } from './wholeHistory.js';
import { contentsNotHereText, type WithOldVersionsLeftOut } from '../results/oldVersions.js';
import type { JoinResult } from './renewal.js';
import { nodeDeflate } from '../../node/deflate.js';

/** The most missing chunks that a backup's result counts. */
const MISSING_COUNTED_MAX = 10_000;

export interface BackupResult extends WithOldVersionsLeftOut {
  readonly file: string;
  readonly bytes: number;
  readonly commits: number;
  /**
   * Number of file chunks that both this copy and the backup lack. Counts up to
   * `MISSING_COUNTED_MAX`.
   */
  readonly missing: number;
}

/**
 * Writes a backup to the file `name`. Throws `usage` for a file inside the workspace, `exists`
 * for one that is no backup of this workspace, and `disk_full` or another error if it can't write the file.
 */
export async function backUp(context: Context, name: string): Promise<Outcome<BackupResult>> {
  const repository = await openCurrentRepository(context);
  const { replica, location } = repository;
  const file = resolveTyped(context.cwd, name);
  if (pathInside(location.root, fileBehindLink(file)) !== null) {
    throw new WnError('usage', 'the backup would be inside the workspace', {
      safe: 'nothing was written',
      hint: 'name a file outside of it, best on another disk',
    });
  }
  checkReplaceable(file, 'backup');
  const older = (await readStartOf(file, openBackup))?.head;
  if (older !== undefined && older.config.workspace !== replica.ws)
    throw notReplacedError(`${file} is the backup of another workspace, ${older.config.name}`);
  return writeWholeHistory<BackupResult>(context, repository, file, async (chunks, to) => {
    const bytes = await writeStreamAtomically(
      to,
      writeBackup(replica, chunks.notStored({ keepsForms: true })),
    );
    const missing = Math.min(chunks.missing, MISSING_COUNTED_MAX);
    return { file: to, bytes, commits: replica.history.commitCount(), missing };
  });
}

export interface RestoreBackupResult extends JoinResult {
  /**
   * True if this device also made the backup: then it keeps its rights. Another device can only
   * read until a member invites it.
   */
  readonly sameDevice: boolean;
  /** The contents that the backup lacks, in words. Absent if it has all. */
  readonly lacks?: string;
}

/**
 * Restores a backup to a new folder: `dir`, or one with the workspace's name. First checks that the
 * backup is complete and intact. Throws `not_found`, `invalid`, `unknown_format`, `damage` or
 * `exists` before it writes anything.
 */
export async function restoreBackup(
  context: Context,
  name: string,
  dir: string | null,
): Promise<RestoreBackupResult> {
  const file = resolveTyped(context.cwd, name);
  if (statSync(file, { throwIfNoEntry: false })?.isFile() !== true) {
    throw new WnError('not_found', `no such file: ${name}`, { safe: 'nothing was written' });
  }
  try {
    const head = await checkBackup(
      createReadStream(file, { signal: context.interruption.signal }),
      nodeDeflate,
    );
    const root = resolveTyped(context.cwd, dir ?? safeFolderName(head.config.name));
    checkEmpty(root);
    return await restoreInto(context, root, file, head);
  } catch (error) {
    throw toFileError(error, file);
  }
}

async function restoreInto(
  context: Context,
  root: string,
  file: string,
  { config, joining }: BackupHeader,
): Promise<RestoreBackupResult> {
  const location = await prepareLocation(context, root, false);
  try {
    const { publicKey, name: deviceName } = await deviceKey(context, null);
    const device = toHex(publicKey);
    const sameDevice = device === config.device;
    const ports = await location.openPorts();
    // An anchor's copy has no files on disk, but the restored one should have them.
    const { 'receive.materialise': _none, ...settings } = config.settings;
    const here = applyTrustedConfigChange({ ...config, settings }, ports, (was) => ({
      ...was,
      device,
    }));
    // Only the device that made the backup can use its capabilities.
    const own = sameDevice ? joining : null;
    const replica = await createEmptyReplica(ports, here, own ?? { deviceName, caps: [] });
    const repository = repositoryFromReplica(context, location, replica);
    const filled = await fill(repository, file).finally(() => repository.close());
    return {
      workspace: showId(config.workspace),
      name: config.name,
      path: root,
      ...filled,
      device: showDevice(device),
      sameDevice,
    };
  } catch (error) {
    location.discard();
    throw error;
  }
}

async function fill(
  { replica, work }: Repository,
  file: string,
): Promise<Pick<RestoreBackupResult, 'commits' | 'unwritten' | 'refusedCommits' | 'lacks'>> {
  const { bundle } = await openBackup(createReadStream(file));
  // The old versions that the copy had skipped stay skipped.
  const { rejected } = await replica.wanted.replaying(() =>
    importBackupBundle(bundle, new ReplicaStore(replica), replica.ports.deflate),
  );
  const refused = refusedHere(replica, basename(file), rejected);
  checkSomethingArrived(replica, refused);
  const { unwritten } = await work.updateFiles();
  const missing = replica.wanted.list(Infinity).length;
  const lacks = [
    (await contentsNotHereText(replica)) ?? [],
    missing > 0 ? `${countWithNoun(missing, 'chunk')} of files` : [],
  ].flat();
  return {
    ...(lacks.length > 0 && { lacks: lacks.join(', and ') }),
    commits: replica.history.commitCount(),
    ...withRefusedCommits(refused),
    ...(unwritten.length > 0 && { unwritten }),
  };
}
