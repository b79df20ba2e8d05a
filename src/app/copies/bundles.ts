/** Writes bundles to files atomically, and reads them as streams. */
import { once } from 'node:events';
import {
  createReadStream,
  createWriteStream,
  lstatSync,
  realpathSync,
  renameSync,
  rmSync,
  statSync,
} from 'node:fs';
import { dirname } from 'node:path';
import { pipeline } from 'node:stream/promises';
import { WnError, adviceText } from '../../core/errors.js';
import { joinTexts, printText, type UserText } from '../../core/phrase.js';
import { retryWhileHeld } from '../../node/disk/heldFiles.js';
import { fsyncFolderSync } from '../../node/disk/durable.js';
import { ignoringSystemErrors, toFileError } from '../../node/disk/faults.js';
import { readBytes, withOpenFile } from '../../node/disk/readFile.js';
import {
  importBundle,
  isOfKind,
  magicLineOf,
  workspaceOfBundle,
  writeBundle,
} from '../../sync/bundle.js';
import { ReplicaStore } from '../../sync/replicaStore.js';
import type { Chunk } from '../../sync/session/store.js';
import { countConflicts } from '../../tree/conflicts/conflicts.js';
import type { Context } from '../workspace/context.js';
import { loadRemoteState } from '../remotes/remotes.js';
import { openCurrentRepository, openRepositoryToHeal } from '../workspace/repository.js';
import { futureCommitWarnings, commitsWaitingForTime } from '../results/clocks.js';
import { entryWaitWarnings } from '../results/waits.js';
import { quarantineCountIfGrown } from '../results/quarantined.js';
import {
  missingContentNotes,
  partlyIfIncomplete,
  refusedHere,
  withRefusedCommits,
  type WithRefusedCommits,
} from '../results/refusedCommits.js';
import { lacksChunks } from '../../tree/write/upToDate.js';
import { TWO_HISTORIES_TEXT } from '../remotes/advice.js';
import type { Outcome } from '../workspace/outcome.js';
import { incompleteFileOf, partlyIfDamaged, writeWholeHistory } from './wholeHistory.js';
import type { WithOldVersionsLeftOut } from '../results/oldVersions.js';
import { checkBeforeSync } from '../sync/healStep.js';
import { resolveTyped } from '../../node/disk/nativePaths.js';
import type { UnwrittenPath } from '../../tree/paths/holds.js';

export interface BundleFileResult extends WithOldVersionsLeftOut {
  readonly file: string;
  readonly bytes: number;
}

/**
 * Throws `not_found` for an unknown remote, `exists` for a file that is no bundle of this workspace, and `disk_full` or
 * another error if it can't write the file.
 */
export async function writeBundleFile(
  context: Context,
  name: string,
  remote: string | null,
): Promise<Outcome<BundleFileResult>> {
  const repository = await openCurrentRepository(context);
  const { replica } = repository;
  const file = resolveTyped(context.cwd, name);
  checkReplaceable(file, 'bundle');
  const older = await readStartOf(file, workspaceOfBundle);
  if (older !== null && older !== replica.ws)
    throw notReplacedError(`${file} is the bundle of another workspace`);
  const memory = remote === null ? null : await loadRemoteState(replica.ports.storage, remote);
  if (remote !== null && memory === null) {
    throw new WnError('not_found', `this copy doesn’t know yet what ${remote} holds`, {
      hint: 'write a whole bundle, without --for',
    });
  }
  const write = async (to: string, fetched?: AsyncIterable<Chunk>): Promise<BundleFileResult> => {
    const parts = writeBundle(new ReplicaStore(replica), memory?.have ?? [], fetched);
    return { file: to, bytes: await writeStreamAtomically(to, parts) };
  };
  if (remote === null)
    return writeWholeHistory(context, repository, file, (chunks, to) =>
      write(to, chunks.notStored()),
    );
  const result = await write(file);
  return (await partlyIfDamaged(repository, result)) ?? partlyIfIncomplete(replica, result);
}

/**
 * Throws `exists` if writing to `file` would destroy anything but an older file of this kind. One slip
 * of the shell's completion could otherwise cost the recovery key. An empty file, as `mktemp` makes it,
 * has nothing to lose.
 */
export function checkReplaceable(file: string, kind: 'bundle' | 'backup'): void {
  for (const each of [file, incompleteFileOf(file)]) checkKind(each, kind);
}

function checkKind(file: string, kind: 'bundle' | 'backup'): void {
  try {
    const stat = statSync(file, { throwIfNoEntry: false });
    if (stat === undefined || !(stat.isFile() || stat.isBlockDevice())) return;
    const start = withOpenFile(file, 'r', (fd) => readBytes(fd, 0, magicLineOf(kind).byteLength));
    if (start.byteLength === 0 || isOfKind(start, kind)) return;
  } catch (error) {
    throw toFileError(error, file);
  }
  throw notReplacedError(`${file} exists already, and is not a ${kind}`);
}

/** Null if the file is missing or a device, or if `read` refuses its start. */
export async function readStartOf<Start>(
  file: string,
  read: (chunks: AsyncIterable<Uint8Array>) => Promise<Start>,
): Promise<Start | null> {
  if (statSync(file, { throwIfNoEntry: false })?.isFile() !== true) return null;
  const stream = createReadStream(file);
  try {
    return await read(stream);
  } catch (error) {
    if (error instanceof WnError) return null;
    throw toFileError(error, file);
  } finally {
    stream.destroy();
  }
}

export function notReplacedError(message: string): WnError {
  return new WnError('exists', message, { safe: 'nothing was written', hint: 'name another file' });
}

/**
 * Writes a file atomically, readable by its owner only. Writes to a pipe or device directly.
 * Returns the number of bytes written. Throws `not_found` if its folder is missing.
 */
export async function writeStreamAtomically(
  name: string,
  parts: AsyncIterable<Uint8Array>,
): Promise<number> {
  const file = fileBehindLink(name);
  const folder = dirname(file);
  if (statSync(folder, { throwIfNoEntry: false })?.isDirectory() !== true) {
    throw new WnError('not_found', `there is no folder ${folder}`, {
      safe: 'nothing was written',
      hint: 'make it first (is the disk there?), or name another file',
    });
  }
  const partial = `${file}.wn-tmp`;
  try {
    if (statSync(file, { throwIfNoEntry: false })?.isFile() === false) {
      const device = createWriteStream(file);
      await pipeline(parts, device);
      return device.bytesWritten;
    }
    const written = createWriteStream(partial, { mode: 0o600, flush: true });
    // Otherwise an early failure would remove the file before the stream has created it.
    await once(written, 'open');
    await pipeline(parts, written);
    await retryWhileHeld(() => renameSync(partial, file));
    fsyncFolderSync(folder);
    return written.bytesWritten;
  } catch (error) {
    rmSync(partial, { force: true });
    throw toFileError(error, file);
  }
}

/** The rename would otherwise replace the link itself, even if that is `/dev/stdout`. */
export function fileBehindLink(name: string): string {
  const isLink = ignoringSystemErrors(() => lstatSync(name))?.isSymbolicLink() === true;
  if (!isLink) return name;
  const target = ignoringSystemErrors(() => statSync(name));
  if (!target) throw notReplacedError(`${name} is a link to a file that is missing`);
  return target.isFile() ? realpathSync(name) : name;
}

export interface UnbundleResult extends WithRefusedCommits {
  readonly commits: number;
  readonly added: number;
  readonly pending: number;
  readonly blobs: number;
  readonly applied: number;
  readonly conflicts: number;
  /** Present if files can't be written yet, as when a merge waits for an old version. */
  readonly unwritten?: readonly UnwrittenPath[];
  /** Changes in quarantine. Present if this bundle added some. */
  readonly quarantined?: number;
  /** Advice about commits that wait because their device's clock is ahead. */
  readonly early?: readonly UserText[];
  /** A warning about content that this copy lacks. */
  readonly note?: UserText;
}

/**
 * Reads a bundle and updates the files on disk. If the bundle is damaged, keeps the commits before
 * the damage.
 */
export async function importBundleFile(context: Context, name: string): Promise<UnbundleResult> {
  const repository = await openRepositoryToHeal(context);
  const { replica, work } = repository;
  await checkBeforeSync(context, repository);
  const { voided } = replica.history;
  const file = resolveTyped(context.cwd, name);
  if (statSync(file, { throwIfNoEntry: false })?.isFile() !== true) {
    throw new WnError('not_found', `no such file: ${name}`, { safe: 'nothing was changed' });
  }
  try {
    const { commits, added, pending, blobs, rejected, forks } = await importBundle(
      createReadStream(file),
      new ReplicaStore(replica),
    );
    const { written, removed, incomplete, unwritten } = await work.updateFiles();
    const notes = missingContentNotes(
      replica,
      incomplete.filter((path) => lacksChunks(replica, path)),
    );
    const forked = forks > 0 ? [{ why: printText(TWO_HISTORIES_TEXT) }] : [];
    const conflicts = countConflicts(replica);
    const quarantined = quarantineCountIfGrown(replica, voided);
    const early = [
      ...(pending > 0 ? futureCommitWarnings(replica, commitsWaitingForTime(replica).early) : []),
      ...entryWaitWarnings(replica).map(adviceText),
    ];
    return {
      ...{ commits, added, pending, blobs, applied: written + removed, conflicts },
      ...(unwritten.length > 0 && { unwritten }),
      ...(quarantined > 0 && { quarantined }),
      ...(early.length > 0 && { early }),
      ...withRefusedCommits(refusedHere(replica, name, [...rejected, ...forked])),
      ...(notes.length > 0 && { note: joinTexts(notes, '; ') }),
    };
  } catch (error) {
    await work.updateFiles();
    throw toFileError(error, file);
  }
}
