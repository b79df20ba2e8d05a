/** The fresh folder in which one attempt of a job with `--at` runs. */
import { firstFew } from '../../core/text/firstFew.js';
import { fetchBlobs } from '../../app/remotes/oldVersions.js';
import { openFolder } from '../../app/workspace/openFolder.js';
import { hasCode, rethrowIfBug, WnError } from '../../core/errors.js';
import type { WorkDir } from '../../core/ports.js';
import { backOffMs, sleep, type BackOff } from '../../core/retry.js';
import { utf8 } from '../../core/bytes.js';
import { toFileError } from '../../node/disk/faults.js';
import {
  makeJobFolder,
  noteWhereJobFoldersAre,
  type JobFolder,
} from '../../node/workDir/jobFolder.js';
import type { StoredMoment } from '../../repo/tags/api.js';
import {
  joinPath,
  matchesPathFilter,
  whyUnsafePath,
  type SkippedPath,
} from '../../tree/paths/names.js';
import { hashOfFile } from '../../tree/text/fileBytes.js';
import { fileHash } from '../../tree/text/renderFile.js';
import { blockingPath } from '../../tree/write/onDisk.js';
import type { LoadedJob } from '../client/load.js';
import { decodeStoredState } from '../client/storedState.js';
import type { JobStateSpec } from '../model/job.js';
import { withHandedOn } from '../builds/handedOn.js';
import {
  isSameVersion,
  keepBuild,
  type BuiltFile,
  type KeptBuild,
  type LeftOutput,
} from './keepBuild.js';
import type { StateListing } from '../builds/listing.js';
import type { WorkerContext } from './workerContext.js';

/** The content of a large file follows its commit, and its submitter may have gone offline. */
const ARRIVAL_MS = 10 * 60_000;
const ASK_AGAIN: BackOff = { firstMs: 250, maxMs: 10_000 };
/** A shorter wait for the turn isn't worth a line. */
const NOTED_TRY = 4;

interface FoundOutput {
  readonly files: Map<string, BuiltFile>;
  readonly links: Set<string>;
  readonly folders: Set<string>;
  readonly unfit: SkippedPath[];
}

export class AttemptFolder {
  private made: JobFolder | null = null;
  private listing: StateListing = new Map();
  /** The links of the listing that the folder lacks. */
  private outside: ReadonlySet<string> = new Set();

  constructor(
    private readonly worker: WorkerContext,
    private readonly found: LoadedJob,
    private readonly spec: JobStateSpec,
    /** Adds a line to the job's output. */
    private readonly note: (line: string) => void,
  ) {}

  /** Returns the folder's path. After an abort, the folder may lack files. */
  async fill(signal: AbortSignal): Promise<string> {
    const stored = decodeStoredState(this.spec);
    this.listing = await this.waitForState(stored, signal);
    noteWhereJobFoldersAre(this.worker.repository.location.data);
    this.made = await makeJobFolder();
    const outputs = this.found.job.at!.output;
    const outside = await this.worker.stateFiles.write(
      stored,
      this.listing,
      this.made.files,
      outputs,
      signal,
    );
    this.outside = new Set(outside);
    if (outside.length > 0)
      this.note(
        `its folder lacks the links that may lead out of the workspace: ${firstFew(outside)}`,
      );
    return this.made.files;
  }

  /** `missing` are the outputs at which the command has left nothing. */
  leftOutput(): LeftOutput & { readonly missing: readonly string[] } {
    const dir = openFolder(this.worker.context, this.made!.files);
    const found: FoundOutput = {
      files: new Map(),
      links: new Set(),
      folders: new Set(),
      unfit: [],
    };
    const missing: string[] = [];
    for (const top of this.spec.output) {
      const why = top === '' ? null : whyUnsafePath(top);
      const above = why === null ? blockingPath(dir, top, 'folder') : null;
      if (above !== null && above !== top)
        found.unfit.push({ path: top, why: `${above} is not a folder` });
      else if (why === null && dir.stat(top) === null) missing.push(top);
      else this.collect(dir, top, found);
    }
    const all = [...found.files.values()];
    const isAsGiven = ({ version, given }: BuiltFile): boolean => isSameVersion(version, given);
    const given = [...this.listing].flatMap(([path, { version }]) =>
      version !== undefined && matchesPathFilter(path, this.spec.output) && !this.outside.has(path)
        ? path
        : [],
    );
    const files = [...all.filter((file) => !isAsGiven(file)), ...all.filter(isAsGiven)];
    return { ...found, files, links: [...found.links], given: new Set(given), missing };
  }

  /** Tries again while other jobs come first or the anchors are away. Null after an abort. */
  async keep(output: LeftOutput, turn: number, signal: AbortSignal): Promise<KeptBuild | null> {
    const { worker, found } = this;
    for (let tries = 1; !signal.aborted; tries++) {
      // Only a current copy shows whether somebody has changed these files.
      const behind = await worker.catchUp().catch(rethrowIfBug);
      if (signal.aborted) break;
      const kept = behind ?? (await keepBuild(worker, found, output, turn).catch(rethrowIfBug));
      if (!(kept instanceof WnError)) return kept;
      const isOver = kept.code === 'not_found' && tries * ASK_AGAIN.maxMs > ARRIVAL_MS;
      if (isOver || (behind === undefined && kept.code !== 'busy' && kept.code !== 'not_found'))
        throw kept;
      if (tries === NOTED_TRY) this.note(`waiting, because ${kept.message}`);
      await sleep(worker.context.clock, backOffMs(ASK_AGAIN, tries, null), signal);
    }
    return null;
  }

  async remove(): Promise<void> {
    const { made } = this;
    await made
      ?.remove(() => sleep(this.worker.context.clock, 0))
      .catch((error: unknown) => {
        const { message } = rethrowIfBug(toFileError(error, made.files));
        this.note(`its folder stays until a worker starts here again: ${message}`);
      });
  }

  private async waitForState(stored: StoredMoment, signal: AbortSignal): Promise<StateListing> {
    const { context, catchUp } = this.worker;
    const untilMs = context.clock.monotonicMs() + ARRIVAL_MS;
    for (let tries = 1; ; tries++) {
      try {
        return await this.listIfComplete(stored);
      } catch (error) {
        const isOver = signal.aborted || context.clock.monotonicMs() > untilMs;
        if (!hasCode(error, 'not_found') || isOver) throw error;
        if (tries === 2) this.note(`waiting, because ${error.message}`);
        if (tries > 1) await sleep(context.clock, backOffMs(ASK_AGAIN, tries - 1, null), signal);
        await catchUp().catch(rethrowIfBug);
      }
    }
  }

  private async listIfComplete(stored: StoredMoment): Promise<StateListing> {
    const { context, repository, live, stateFiles } = this.worker;
    const own = await stateFiles.list(stored);
    const listing = await live.read(() => withHandedOn(repository.replica, this.found, own));
    const large = [...listing].flatMap(([path, { blob }]) => (blob === null ? [] : { path, blob }));
    const findMissing = (): typeof large =>
      large.filter(({ blob }) => !repository.replica.view.holdsBlob(blob));
    const blobs = (await live.read(findMissing)).map(({ blob }) => blob);
    if (blobs.length === 0) return listing;
    await fetchBlobs(context, repository, blobs, live.shared);
    const [missing] = await live.read(findMissing);
    if (missing === undefined) return listing;
    throw new WnError('not_found', `the content of ${missing.path} hasn’t arrived here`);
  }

  /** A file in a new private folder counts as private, because the worker commits only files. */
  private collect(dir: WorkDir, path: string, found: FoundOutput, isShut = false): void {
    const why = path === '' ? null : whyUnsafePath(path);
    if (why !== null) return void found.unfit.push({ path, why: `its name ${why}` });
    const stat = dir.stat(path);
    const { type, version } = this.listing.get(path) ?? {};
    if (stat?.kind === 'folder') {
      found.folders.add(path);
      const shuts = isShut || (stat.isPrivate === true && path !== '' && type === undefined);
      for (const { name, kind } of (dir.list(path) ?? []).toSorted((a, b) =>
        a.name < b.name ? -1 : 1,
      )) {
        if (kind !== 'other') this.collect(dir, joinPath(path, name), found, shuts);
        else
          found.unfit.push({
            path: joinPath(path, name),
            why: 'it is no regular file, or its name isn’t UTF-8',
          });
      }
    } else if (stat?.kind === 'file') {
      const { executable } = stat;
      const data = { byteLength: stat.size, pieces: () => dir.readPieces(path) };
      const isPrivate = isShut || stat.isPrivate === true;
      const now = { hash: hashOfFile(dir, path) ?? '', isExecutable: executable };
      found.files.set(path, {
        path,
        data,
        isEdit: false,
        executable,
        isPrivate,
        version: now,
        given: version,
      });
    } else if (stat?.kind === 'symlink') {
      const isAsGiven =
        type === 'symlink' && fileHash(utf8(dir.readLink(path) ?? '')) === version?.hash;
      if (isAsGiven) found.links.add(path);
      else found.unfit.push({ path, why: 'it is a link' });
    } else if (stat !== null) found.unfit.push({ path, why: 'it is no regular file' });
  }
}
