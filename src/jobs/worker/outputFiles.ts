/** Commits the files that a compiled module has written, or a command in a folder of its own. */
import { WnError, rethrowIfBug, adviceOf } from '../../core/errors.js';
import { hlcMs, stampTime } from '../../core/model/hlc.js';
import { say, type UserText } from '../../core/phrase.js';
import { withUmask } from '../../node/disk/umask.js';
import { joinPath, parentPath, splitPath, whyUnsafePath } from '../../tree/paths/names.js';
import { LocalPaths } from '../../tree/private/localPaths.js';
import { hashOfFile } from '../../tree/text/fileBytes.js';
import { renderNode } from '../../tree/text/renderFile.js';
import type { Repository } from '../../app/workspace/repository.js';
import { hashOfContent } from '../client/attachments.js';
import { submitterOf, type LoadedJob } from '../client/load.js';
import { committedHash } from '../client/moduleInputs.js';
import { mayDeletePath, mayWritePath } from '../client/submitterRights.js';
import type { ModuleOutputFile, Program } from '../engine/engine.js';
import { piecesOf, type BytesOrPieces } from '../engine/fileContent.js';
import { JOBS_FOLDER } from '../model/job.js';
import { JOB_UMASK } from '../model/limits.js';
import type { WorkerContext } from './workerContext.js';
import { FILE_MESSAGES } from '../../tree/paths/fileMessages.js';
import { presentPath } from '../../tree/paths/typedPath.js';
import type { DeviceId } from '../../core/model/ids.js';
import type { Replica } from '../../repo/replica.js';
import { saltOfOutputs } from '../builds/builds.js';
import type { HeldPath } from '../../tree/paths/holds.js';
import { OmittedFolders } from '../../repo/omittedFolders.js';

export interface OutputFile extends ModuleOutputFile {
  /** The file that the module got at this path, if it got one. */
  readonly input?: BytesOrPieces | undefined;
  readonly executable?: boolean;
  /** If false, a file that is private in the workspace stays so. */
  readonly isPrivate?: boolean;
}

/** Other files are in the way of an output, or its path is ignored. A job's record can still keep it. */
export class NoPlaceError extends WnError {
  constructor(
    readonly why: string,
    readonly path?: string,
  ) {
    super(
      'invalid',
      `${path === undefined ? 'its files' : `its file ${path}`} can’t be kept: ${why}`,
    );
  }
}

/** Like `commitOutputFiles`, with the lock. Returns the files' paths in the workspace. */
export async function commitModuleOutputs(
  worker: WorkerContext,
  found: LoadedJob,
  program: Program,
  written: readonly ModuleOutputFile[],
): Promise<readonly string[]> {
  const inputs = new Map(Object.entries(program.files));
  const outputs = written.map((file): OutputFile => {
    const path = presentPath(worker.repository.own, joinPath(program.folder ?? '', file.path));
    return { ...file, path, input: inputs.get(file.path) };
  });
  const { repository, live } = worker;
  if (outputs.length > 0)
    await live.commit(async () => {
      await repository.own.updateFiles();
      await commitOutputFiles(repository, found, outputs);
    });
  return outputs.map(({ path }) => path);
}

/** What a command has removed, and jobs had written. */
export interface Removals {
  readonly files: readonly string[];
  /** Each goes if it becomes empty. A folder comes after those below it. */
  readonly folders: readonly string[];
}

/** Call it in `live.commit`, on updated files. Throws `invalid` and commits none if one may not be kept. */
export async function commitOutputFiles(
  repository: Repository,
  found: LoadedJob,
  outputs: readonly OutputFile[],
  removals: Removals = { files: [], folders: [] },
): Promise<void> {
  if (outputs.length + removals.files.length === 0) return;
  const { replica } = repository;
  const submitter = submitterOf(replica, found.node);
  const freed = new Set([...removals.files, ...removals.folders]);
  const omitted = new OmittedFolders(replica);
  for (const output of outputs) {
    const { path } = output;
    const refusal = whyForbiddenPath(path) ?? whyNoRightTo(replica, submitter, path);
    if (refusal !== null) throw notKept(path, refusal);
    const why =
      (omitted.has({ path, type: 'file' }) ? 'its worker’s copy leaves that folder out' : null) ??
      whyNoPlaceForFile(repository, path, freed) ??
      (freed.has(path) ? null : whyWorkWouldBeLost(repository, output, found.job.submittedMs));
    if (why !== null) throw new NoPlaceError(why, path);
  }
  await writeAllOrNone(repository, found, outputs, removals);
}

export function whyForbiddenPath(path: string): string | null {
  const why = whyUnsafePath(path);
  if (why !== null) return `its name ${why}`;
  // Otherwise one job could change another, and the worker's signature would vouch for the change.
  const isOfJobs = splitPath(path)[0]?.toLowerCase() === JOBS_FOLDER;
  return isOfJobs ? `a job may not write in ${JOBS_FOLDER}/` : null;
}

export function whyNoRightTo(
  replica: Replica,
  submitter: DeviceId | null,
  path: string,
): string | null {
  if (!mayWritePath(replica, submitter, path)) return 'its submitter may not write it';
  return mayWritePath(replica, replica.device, path) ? null : 'its worker may not write it';
}

export function whyNotDeleted(
  { replica, own }: Repository,
  { node }: LoadedJob,
  path: string,
): string | null {
  const devices = [submitterOf(replica, node), replica.device];
  if (!devices.every((device) => mayDeletePath(replica, device, path)))
    return 'the submitter or the worker may not delete it';
  const isCommitted = hashOfFile(own.dir, path) === committedHash(replica, path);
  return isCommitted ? null : 'the worker has another version on its disk';
}

/** Only a commit finds some reasons against a file, such as a strong field. So this can undo its writes. */
async function writeAllOrNone(
  repository: Repository,
  { node, job }: LoadedJob,
  outputs: readonly OutputFile[],
  removals: Removals,
): Promise<void> {
  const { own, replica } = repository;
  const under = outputs.map(({ path }) => path);
  const gone: string[] = [];
  const undos: (readonly [OutputFile, () => void])[] = [];
  const onRefused = ({ path, why, looksLike }: HeldPath): never => {
    // The repair is for somebody who edits files.
    throw notKept(path, looksLike ? `it looks like ${looksLike}` : adviceOf(why).message);
  };
  try {
    for (const path of removals.files) {
      own.dir.remove(path);
      gone.push(path);
    }
    const emptied = removals.folders.filter((path) => own.dir.removeFolder(path));
    for (const output of outputs) {
      const undo = prepareUndo(repository, output);
      const { path, data, executable, isPrivate } = output;
      const mode = {
        ...(executable !== undefined && { executable }),
        ...(isPrivate && { isPrivate }),
      };
      // Under a service's umask of 077, the commit would take each new file and folder for private.
      withUmask(JOB_UMASK, () => own.dir.write(path, piecesOf(data), mode));
      undos.push([output, undo]);
    }
    // The job made these files on purpose, so the size limit for new files doesn't apply.
    await own.commit({
      ...{ message: FILE_MESSAGES.jobOutputs(job.name), saltPrefix: saltOfOutputs(node) },
      ...{ under: [...new Set([...under, ...gone, ...emptied])], force: true, onRefused },
    });
  } catch (thrown) {
    const error = rethrowIfBug(thrown);
    for (const [{ path, data }, undo] of undos.reverse()) {
      if (committedHash(replica, path) !== hashOfContent(data)) undo();
    }
    for (const path of gone) writeCommitted(repository, path);
    // Any other code would end the worker.
    throw error.code === 'invalid'
      ? error
      : new WnError('invalid', `its files can’t be kept: ${error.message}`);
  }
  const missing = under.find((path) => replica.view.entry(path) === null);
  if (missing !== undefined) throw notKept(missing, 'its worker doesn’t sync that path');
}

/** `whyWorkWouldBeLost` has checked that a file at this path is the committed one, the input or the output. */
function prepareUndo(repository: Repository, { path, input }: OutputFile): () => void {
  const { dir } = repository.own;
  const saved = hashOfFile(dir, path);
  if (saved === null) {
    const newFolders: string[] = [];
    for (let up = parentPath(path); up !== '' && dir.stat(up) === null; up = parentPath(up))
      newFolders.push(up);
    return () => {
      dir.remove(path);
      for (const folder of newFolders) dir.removeFolder(folder);
    };
  }
  return () => {
    if (input !== undefined && hashOfContent(input) === saved) dir.write(path, piecesOf(input));
    else writeCommitted(repository, path);
  };
}

function writeCommitted({ replica, own }: Repository, path: string): void {
  const entry = replica.view.entry(path);
  const committed = entry && renderNode(replica, entry.node, path);
  if (committed?.type !== 'file') return;
  const { executable, isPrivate } = committed;
  own.dir.write(path, committed.pieces(), { executable, ...(isPrivate && { isPrivate }) });
}

/** `freed` are the paths that go before the file is written. */
function whyNoPlaceForFile(
  { own: { dir } }: Repository,
  path: string,
  freed: ReadonlySet<string>,
): string | null {
  const names = splitPath(path);
  for (let depth = 1; depth <= names.length; depth++) {
    const part = names.slice(0, depth).join('/');
    const wanted = part === path ? 'file' : 'folder';
    const { kind = wanted } = dir.stat(part) ?? {};
    if (kind !== wanted && freed.has(part)) break;
    if (kind !== wanted) return `${part} is not a ${wanted}`;
    if (wanted === 'folder' && dir.stat(`${part}/.wn`) !== null) return `${part} is a workspace`;
  }
  return null;
}

/** A repeated attempt finds its own output, which is no loss. */
function whyWorkWouldBeLost(
  { replica, own: { dir } }: Repository,
  { path, data, isEdit, input }: OutputFile,
  submittedMs: number,
): string | null {
  const committed = committedHash(replica, path);
  if (committed === null && new LocalPaths(replica.ports.storage, dir).has(path, false))
    return 'that path is ignored';
  const saved = hashOfFile(dir, path);
  if (saved === null && committed === null && !isEdit) return null;
  const known = [input === undefined ? null : hashOfContent(input), hashOfContent(data)];
  if (saved !== null && ![committed, ...known].includes(saved)) {
    return 'its worker has a file there that isn’t committed';
  }
  const entry = replica.view.entry(path);
  if (!isEdit || entry === null || known.includes(committed)) return null;
  // The committed version may also be older than the saved one that was submitted.
  for (const { at } of replica.view.latestOps(entry.node)) {
    if (hlcMs(stampTime(at)) > submittedMs) return 'somebody changed it after the submission';
  }
  return null;
}

export function notKept(path: string, why: UserText): WnError {
  return new WnError('invalid', say`its file ${path} can’t be kept: ${why}`);
}
