/** The fresh folder in which one attempt of a job with `--at` runs. */
import { firstFew } from '../../core/text/firstFew.js';
import { fetchBlobs } from '../../app/remotes/oldVersions.js';
import { openFolder } from '../../app/workspace/openFolder.js';
import { hasCode, rethrowIfBug, WnError, orNull } from '../../core/errors.js';
import type { WorkDir } from '../../core/ports.js';
import { backOffMs, sleep, type BackOff } from '../../core/retry.js';
import { utf8 } from '../../core/bytes.js';
import { toFileError } from '../../node/disk/faults.js';
import {
  makeJobFolder,
  noteWhereJobFoldersAre,
  type JobFolder,
} from '../../node/workDir/jobFolder.js';
import type { BlobRef } from '../../repo/blobs/api.js';
import type { StoredMoment } from '../../repo/tags/api.js';
import {
  joinPath,
  linkDestination,
  linkStaysInWorkspace,
  matchesPathFilter,
  whyUnsafePath,
  type SkippedPath,
  overlapsPathFilter,
} from '../../tree/paths/names.js';
import { isIgnored } from '../../tree/scan/ruleFiles.js';
import { hashOfFile } from '../../tree/text/fileBytes.js';
import { fileHash } from '../../tree/text/renderFile.js';
import { blockingPath } from '../../tree/write/onDisk.js';
import type { LoadedJob } from '../client/load.js';
import { predecessorsOf } from '../client/predecessors.js';
import { decodeStoredState } from '../client/storedState.js';
import type { JobStateSpec } from '../model/job.js';
import { JOB_UMASK } from '../model/limits.js';
import { packsOf, withHandedOn } from '../builds/handedOn.js';
import {
  isSameVersion,
  keepBuild,
  type BuiltFile,
  type KeptBuild,
  type LeftOutput,
} from './keepBuild.js';
import { blobsIn, type StateListing } from '../builds/listing.js';
import type { RecordedLink } from '../builds/outputRecord.js';
import { NoPlaceError, notKept } from './outputFiles.js';
import { recordBuild } from './recordOutput.js';
import { SLICE_MS } from './stateFiles.js';
import type { WorkerContext } from './workerContext.js';

/** The content of a large file follows its commit, and its submitter may have gone offline. */
const ARRIVAL_MS = 10 * 60_000;
const ASK_AGAIN: BackOff = { firstMs: 250, maxMs: 10_000 };
/** A shorter wait for the turn isn't worth a line. */
const NOTED_TRY = 4;

interface FoundOutput {
  readonly files: Map<string, BuiltFile>;
  readonly links: Set<string>;
  readonly newLinks: Map<string, RecordedLink>;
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
  async leftOutput(): Promise<LeftOutput & { readonly missing: readonly string[] }> {
    const { context } = this.worker;
    const { clock } = context;
    // The command's umask decides which modes it has chosen, and so which files are private.
    const dir = openFolder(context, this.made!.files, { umask: JOB_UMASK });
    let pauseAtMs = clock.monotonicMs() + SLICE_MS;
    const found: FoundOutput = {
      files: new Map(),
      links: new Set(),
      newLinks: new Map(),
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
      else
        for (const _ of this.collect(dir, top, found)) {
          if (clock.monotonicMs() < pauseAtMs) continue;
          await sleep(clock, 0);
          pauseAtMs = clock.monotonicMs() + SLICE_MS;
        }
    }
    const all = [...found.files.values()];
    const isAsGiven = ({ version, given }: BuiltFile): boolean => isSameVersion(version, given);
    const given = [...this.listing].flatMap(([path, { version }]) =>
      version !== undefined && matchesPathFilter(path, this.spec.output) && !this.outside.has(path)
        ? path
        : [],
    );
    const files = [...all.filter((file) => !isAsGiven(file)), ...all.filter(isAsGiven)];
    const [links, newLinks] = [[...found.links], [...found.newLinks.values()]];
    return { ...found, files, links, newLinks, given: new Set(given), missing };
  }

  /**
   * For a successful command. Commits its outputs, or else keeps them in the job's record. `takeTurn`
   * returns the entry that has written `TURN_FIELD`. Throws if a file can't be kept. Null after an abort.
   */
  async keep(takeTurn: () => Promise<number>, signal: AbortSignal): Promise<KeptBuild | null> {
    const { worker, found } = this;
    const output = await this.wholeOutput();
    const why = await this.whyNeverCommitted(output);
    if (why !== null) return this.record(output, why, signal);
    const turn = await takeTurn();
    try {
      return await this.onCurrentCopy(() => keepBuild(worker, found, output, turn), signal);
    } catch (error) {
      if (!(error instanceof NoPlaceError)) throw error;
      const where = error.path === undefined ? '' : `${error.path} can’t be written: `;
      return this.record(output, where + error.why, signal);
    }
  }

  /** Like `keep`, but never commits, and so needs no turn. `why` continues "not committed, because". */
  async keepInRecord(why: string, signal: AbortSignal): Promise<KeptBuild | null> {
    return this.record(await this.wholeOutput(), why, signal);
  }

  private record(output: LeftOutput, why: string, signal: AbortSignal): Promise<KeptBuild | null> {
    return this.onCurrentCopy(() => recordBuild(this.worker, this.found, output, why), signal);
  }

  private async wholeOutput(): Promise<LeftOutput> {
    const output = await this.leftOutput();
    const [[unfit], [missing]] = [output.unfit, output.missing];
    if (unfit !== undefined) throw notKept(unfit.path, unfit.why);
    if (missing !== undefined)
      throw new WnError('invalid', `the command ran in the top folder, and has left no ${missing}`);
    for (const top of this.spec.output) this.refuseStrayBuild(top, output);
    return output;
  }

  /**
   * `--output dist`, typed in `app`, means `app/dist`. A command that writes `dist` instead would succeed,
   * and the files of an earlier build would pass for its own.
   */
  private refuseStrayBuild(top: string, { files, newLinks }: LeftOutput): void {
    const isThere = ({ path }: { readonly path: string }): boolean =>
      matchesPathFilter(path, [top]);
    const isChanged = (file: BuiltFile): boolean => !isSameVersion(file.version, file.given);
    if (files.filter(isThere).some(isChanged) || newLinks.some(isThere)) return;
    const dir = openFolder(this.worker.context, this.made!.files);
    const stray = Array.from(top.matchAll(/\//g), ({ index }) => top.slice(index + 1)).find(
      (path) =>
        !this.listing.has(path) &&
        !overlapsPathFilter(path, this.spec.output) &&
        orNull(() => dir.stat(path)) !== null,
    );
    if (stray === undefined) return;
    throw new WnError(
      'invalid',
      `the command ran in the top folder, and has made ${stray}, not ${top}`,
    );
  }

  /** Such a build takes no turn, because other jobs would wait while a large record is stored. */
  private whyNeverCommitted({ links, newLinks, folders }: LeftOutput): Promise<string | null> {
    const { own, replica } = this.worker.repository;
    return this.worker.live.write(async () => {
      await own.updateFiles();
      const ignored = this.spec.output.find(
        (top) => replica.view.entry(top) === null && isIgnored(own.dir, top, folders.has(top)),
      );
      if (ignored !== undefined) return `${ignored} is ignored`;
      // A link from an earlier job's record is as the command got it, but not in the workspace.
      const link =
        newLinks[0]?.path ?? links.find((path) => this.listing.get(path)!.write !== null);
      return link === undefined ? null : `${link} is a link`;
    });
  }

  /** Tries again while other jobs come first or the anchors are away. Null after an abort. */
  private async onCurrentCopy(
    keep: () => Promise<KeptBuild>,
    signal: AbortSignal,
  ): Promise<KeptBuild | null> {
    const { worker } = this;
    for (let tries = 1; !signal.aborted; tries++) {
      // Only a current copy shows whether somebody has changed these files, or has lost a right.
      const behind = await worker.catchUp().catch(rethrowIfBug);
      if (signal.aborted) break;
      const kept = behind ?? (await keep().catch(rethrowIfBug));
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
    const { repository, live, stateFiles } = this.worker;
    const { replica } = repository;
    const own = await stateFiles.list(stored, this.spec.paths);
    // The list of a large record is in its blob.
    const before = () => predecessorsOf(replica, this.found.job.after).values();
    await this.fetchMissing(await live.read(() => packsOf(replica, before())));
    const listing = await live.read(() => withHandedOn(replica, this.found, own));
    const blobs = blobsIn(listing);
    const missing = new Set(await this.fetchMissing([...blobs.values()]));
    for (const [path, blob] of blobs)
      if (missing.has(blob))
        throw new WnError('not_found', `the content of ${path} hasn’t arrived here`);
    return listing;
  }

  /** Returns the blobs that are still missing. */
  private async fetchMissing(blobs: readonly BlobRef[]): Promise<readonly BlobRef[]> {
    const { context, repository, live } = this.worker;
    const findMissing = (): readonly BlobRef[] =>
      blobs.filter((blob) => !repository.replica.view.holdsBlob(blob));
    const missing = await live.read(findMissing);
    if (missing.length === 0) return [];
    await fetchBlobs(context, repository, missing, live.shared);
    return live.read(findMissing);
  }

  /**
   * Yields before each path, so that the caller can pause. A file in a new private folder counts as
   * private, because the worker keeps only files.
   */
  private *collect(
    dir: WorkDir,
    path: string,
    found: FoundOutput,
    isShut = false,
  ): Generator<void> {
    yield;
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
        if (kind !== 'other') yield* this.collect(dir, joinPath(path, name), found, shuts);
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
      const target = dir.readLink(path) ?? '';
      const to =
        target !== '' && linkStaysInWorkspace(path, target) && linkDestination(path, target)!;
      // npm links the packages of a workspace from `node_modules` to their sources.
      const staysInside =
        to !== false && (matchesPathFilter(to, this.spec.output) || this.listing.has(to));
      if (type === 'symlink' && fileHash(utf8(target)) === version?.hash) found.links.add(path);
      else if (staysInside) found.newLinks.set(path, { path, target });
      else
        found.unfit.push({
          path,
          why: 'it is a link that leads neither to an output nor to a committed file',
        });
    } else if (stat !== null) found.unfit.push({ path, why: 'it is no regular file' });
  }
}
