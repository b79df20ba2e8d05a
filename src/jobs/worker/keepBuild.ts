/** Commits a command's outputs, unless the workspace has a later build (docs/design/job-folders.md). */
import { WnError } from '../../core/errors.js';
import type { NodeId } from '../../core/model/ids.js';
import { shownFieldAt, pathKey } from '../../crdt/registry.js';
import { commitOfStamp, includes } from '../../repo/history/api.js';
import { hasOpsBeyond, stateAtMomentSync, type Moment } from '../../repo/past/api.js';
import type { Replica } from '../../repo/replica.js';
import { describePresent } from '../../repo/tags/api.js';
import {
  foldersAboveAny,
  matchesPathFilter,
  overlapsPathFilter,
  type SkippedPath,
} from '../../tree/paths/names.js';
import { fileFactsOf } from '../../tree/text/taggedFiles.js';
import { loadJobs, readJobField, type LoadedJob } from '../client/load.js';
import { UNCOMMITTED_FIELD, whyUncommitted } from '../client/uncommittedOutputs.js';
import { hasOutputs, predecessorsOf } from '../client/predecessors.js';
import { encodeStoredState } from '../client/storedState.js';
import {
  BuildHistory,
  BUILT_FIELD,
  compareStates,
  stateOfJob,
  stateWithBuild,
  type StateOrder,
} from '../builds/builds.js';
import { commitOutputFiles, NoPlaceError, whyNotDeleted, type OutputFile } from './outputFiles.js';
import type { WorkerContext } from './workerContext.js';
import { momentsByNode } from '../../tree/paths/nodeMoments.js';
import type { Repository } from '../../app/workspace/repository.js';
import type { ViewEntry } from '../../repo/view.js';
import { FormerPaths } from '../../tree/paths/formerPath.js';
import type { JobFileVersion } from '../builds/listing.js';
import {
  filesAt,
  filesLeftBy,
  LEFT_FIELD,
  storeOutputRecord,
  type RecordedLink,
} from '../builds/outputRecord.js';
import type { JobFieldUpdates } from '../model/job.js';

/** Has the attempt that is about to commit. Jobs with one output take turns, in the order of these writes. */
export const TURN_FIELD = 'committing';

/** A file that the job's folder has at an output. */
export interface BuiltFile extends OutputFile {
  readonly version: JobFileVersion;
  /** What the job got at that path. */
  readonly given: JobFileVersion | undefined;
}

export function isSameVersion(
  a: JobFileVersion | undefined,
  b: JobFileVersion | undefined,
): boolean {
  return a?.hash === b?.hash && a?.isExecutable === b?.isExecutable;
}

/** What a command has left at its outputs. */
export interface LeftOutput {
  /** The changed ones come first. */
  readonly files: readonly BuiltFile[];
  /** The links that are as the job got them. */
  readonly links: readonly string[];
  /** The other links that stay inside the outputs. Only a job's record keeps them. */
  readonly newLinks: readonly RecordedLink[];
  /** What can't be kept, such as a link that leads elsewhere. */
  readonly unfit: readonly SkippedPath[];
  /** The files and links that the job got at its outputs. */
  readonly given: ReadonlySet<string>;
  readonly folders: ReadonlySet<string>;
}

export interface KeptBuild {
  /** Lines for the job's output. */
  readonly notes: readonly string[];
  readonly fields: JobFieldUpdates;
}

/** Call it after the last commit. `left` is from `storeOutputRecord`. */
export function recordedBuild(
  replica: Replica,
  left: string,
  notes: readonly string[],
  more: JobFieldUpdates = {},
): KeptBuild {
  const built = encodeStoredState(describePresent(replica));
  return { notes, fields: { [BUILT_FIELD]: built, [LEFT_FIELD]: left, ...more } };
}

/**
 * `turn` is the entry that has written the job's `TURN_FIELD`. Throws `busy` or `not_found` if it has to
 * be called again later, a `NoPlaceError` if only the job's record can keep the build, and else `invalid`.
 */
export function keepBuild(
  { repository, live }: WorkerContext,
  found: LoadedJob,
  output: LeftOutput,
  turn: number,
): Promise<KeptBuild> {
  const { own, replica } = repository;
  return live.commit(async () => {
    await own.updateFiles();
    if (replica.strong.index < turn) throw new WnError('busy', 'this copy isn’t up to date');
    const rivals = new Rivals(replica, found);
    const others = rivals.otherBuilds(turn);
    const { files, links } = output;
    const outputs = files.filter((file) => rivals.isToWrite(file));
    // A later build may have changed no file, so the files alone can't tell.
    for (const other of others) rivals.requireEarlier(other);
    const present = filesAt(replica, found.job.at!.output);
    rivals.requireEarlierWriters(present);
    const left = new Set([...files.map(({ path }) => path), ...links]);
    const unleft = present.filter(({ path }) => !left.has(path));
    const { removed, notes } = rivals.removals(repository, unleft, output.given, others);
    const written = new Set(outputs.map(({ path }) => path));
    const asGiven = files.flatMap(({ path, version }) =>
      written.has(path) || isSameVersion(presentVersion(replica, path), version) ? [] : path,
    );
    const folders = [...foldersAboveAny(removed)].filter(
      (path) => !output.folders.has(path) && matchesPathFilter(path, found.job.at!.output),
    );
    await commitOutputFiles(repository, found, outputs, { files: removed, folders });
    const foreign = filesAt(replica, found.job.at!.output).flatMap(({ path }) =>
      left.has(path) ? [] : path,
    );
    const record = await storeOutputRecord(own, found, left.size, {
      foreign,
      asGiven: [...asGiven, ...links],
    });
    const lines = [
      ...outputs.map(({ path }) => `committed ${path}`),
      ...removed.map((path) => `deleted ${path}`),
      ...notes,
    ];
    const isAfterRecord = readJobField(replica, found.node, UNCOMMITTED_FIELD) !== null;
    return recordedBuild(
      replica,
      record,
      lines,
      isAfterRecord ? { [UNCOMMITTED_FIELD]: null } : {},
    );
  });
}

/** Undefined unless the workspace has a file there. */
function presentVersion(replica: Replica, path: string): JobFileVersion | undefined {
  const entry = replica.view.entry(path);
  if (entry?.type !== 'file') return undefined;
  const { hash, isExecutable } = fileFactsOf(replica, entry);
  return { hash, isExecutable };
}

/** Judges what others have put at a job's outputs since its state. */
class Rivals {
  private readonly state: Moment;
  private readonly stateOf: (node: NodeId) => Moment;
  private readonly history: BuildHistory;
  private former: FormerPaths | undefined;
  private readonly predecessors: readonly LoadedJob[];
  private readonly orders = new Map<string, StateOrder>();
  /** By the ids of two other jobs. A build has many files, and each asks the same question. */
  private readonly ordersOfOthers = new Map<string, StateOrder>();

  constructor(
    private readonly replica: Replica,
    private readonly found: LoadedJob,
  ) {
    this.state = stateOfJob(replica, found);
    this.stateOf = momentsByNode(replica, this.state);
    this.history = new BuildHistory(replica);
    this.predecessors = [...predecessorsOf(replica, found.job.after).values()];
    // An earlier attempt, and the jobs whose outputs this one has got, give way whatever their state is.
    for (const { job } of [found, ...this.predecessors]) this.orders.set(job.id, 'earlier');
  }

  /** The jobs that have committed builds at these outputs since. Throws `busy` while one has its turn. */
  otherBuilds(turn: number): readonly LoadedJob[] {
    const { replica, found } = this;
    const others: LoadedJob[] = [];
    for (const other of loadJobs(replica)) {
      const { node, job } = other;
      const output = node === found.node ? [] : (job.at?.output ?? []);
      if (!output.some((path) => overlapsPathFilter(path, found.job.at!.output))) continue;
      if (job.claimed && turnOf(replica, other) < turn)
        throw new WnError('busy', `${job.name} is committing its build`);
      if (job.state !== 'succeeded' || this.hasEndedBefore(other)) continue;
      if (whyUncommitted(replica, other) !== null) continue;
      // Its commit may arrive after its result.
      stateWithBuild(replica, other);
      others.push(other);
    }
    return others;
  }

  /** Only its files still lead to a job that was cleared away. */
  requireEarlierWriters(present: readonly ViewEntry[]): void {
    for (const { node } of present) {
      const builder = this.builderSince(node);
      if (builder !== null) this.requireEarlier(builder);
    }
  }

  isToWrite({ path, version, given }: BuiltFile): boolean {
    const { replica } = this;
    const entry = replica.view.entry(path);
    const present = presentVersion(replica, path);
    if (isSameVersion(present, version)) return false;
    if (entry === null && given !== undefined && this.isDeletedByBuild(path)) return true;
    // The release of an earlier pipeline may have committed its build here. Its tag keeps that version.
    if (entry !== null && this.history.onlyBuilder(entry.node) === 'release') return true;
    if (entry !== null && isSameVersion(version, given)) this.requireNoLaterBuild(entry.node, path);
    const builder = entry && this.builderSince(entry.node);
    const order = builder && this.requireEarlier(builder);
    // A job of the same state has made that version, and this one has only left the file alone.
    if (order === 'same' && isSameVersion(version, given)) return false;
    if (
      order !== null ||
      (isSameVersion(present, given) && (entry === null || given !== undefined))
    )
      return true;
    if (entry === null || !this.isInState(entry.node))
      throw new NoPlaceError(`somebody has changed ${path} since the job’s revision`);
    // The job has got another version from a job before it.
    const [giver] = given === undefined ? [] : this.giversOf(path);
    if (giver === undefined || this.history.lastWrite(replica, entry.node) !== null) return true;
    throw new NoPlaceError(`somebody has changed ${path} since ${giver.job.name} has built it`);
  }

  /** Jobs of one state, as in a matrix, may each empty their folder, and still keep each other's files. */
  private isDeletedByBuild(path: string): boolean {
    const changedAt = (each: NodeId): string => this.replica.view.record(each).updated ?? '';
    const [node] = (this.former ??= new FormerPaths(this.replica))
      .at(path)
      .toSorted((a, b) => (changedAt(a) < changedAt(b) ? 1 : -1));
    return node !== undefined && this.history.lastBuilder(this.replica, node) !== null;
  }

  /** Of the files at the outputs that the command hasn't left, those that go. `others` are from `otherBuilds`. */
  removals(
    repository: Repository,
    unleft: readonly ViewEntry[],
    given: ReadonlySet<string>,
    others: readonly LoadedJob[],
  ): { readonly removed: readonly string[]; readonly notes: readonly string[] } {
    const { replica, found, history } = this;
    const siblings =
      unleft.length === 0 ? [] : others.filter((other) => this.requireEarlier(other) === 'same');
    const ofSiblings = new Set(
      siblings.flatMap((other) => {
        const built = stateAtMomentSync(replica, stateWithBuild(replica, other));
        const { entries, asGiven } = filesLeftBy(replica, other, built);
        return [...entries.map(({ path }) => path), ...asGiven];
      }),
    );
    const [removed, notes]: [string[], string[]] = [[], []];
    for (const { path, node } of unleft.filter((entry) => !ofSiblings.has(entry.path))) {
      const builder = this.builderSince(node);
      const order = builder && this.requireEarlier(builder);
      // The command has never seen this file. It goes only if this job replaces that whole output.
      const isReplaced = (top: string): boolean =>
        matchesPathFilter(path, [top]) && found.job.at!.output.includes(top);
      if (order === 'same' || !(given.has(path) || builder?.job.at!.output.some(isReplaced)))
        continue;
      const why =
        history.onlyBuilder(node) === null
          ? 'no job has written it'
          : whyNotDeleted(repository, found, path);
      if (why === null) removed.push(path);
      else notes.push(`${path} stays in the workspace, because ${why}`);
    }
    return { removed, notes };
  }

  private isInState(node: NodeId): boolean {
    const [{ replica }, state] = [this, this.stateOf(node)];
    const isChanged = hasOpsBeyond(replica.view.record(node), state.frontier);
    return !isChanged && !replica.strong.history.touches(node, state.strongIndex ?? 0);
  }

  /** The jobs before this one with the path among their outputs, the last one first. */
  private giversOf(path: string): readonly LoadedJob[] {
    return this.predecessors
      .filter((other) => hasOutputs(other) && matchesPathFilter(path, other.job.at!.output))
      .reverse();
  }

  /** A file that this job has only passed on belongs to the state of the job that has built it. */
  private requireNoLaterBuild(node: NodeId, path: string): void {
    const { replica, history } = this;
    const givers = this.giversOf(path);
    const write = givers.length === 0 ? null : history.lastWrite(replica, node);
    const builder = write && history.jobOf(write);
    if (builder?.job.at == null) return;
    const isAsNew = (giver: LoadedJob): boolean =>
      ['earlier', 'same'].includes(
        this.ordersOfOthers.getOrInsertComputed(`${builder.job.id} ${giver.job.id}`, () =>
          compareStates(replica, stateOfJob(replica, builder), stateOfJob(replica, giver)),
        ),
      );
    if (this.isOwnOrBefore(builder) || givers.some(isAsNew)) return;
    throw new NoPlaceError(`${builder.job.name} has replaced the build of ${givers[0]!.job.name}`);
  }

  private isOwnOrBefore({ node }: LoadedJob): boolean {
    return [this.found, ...this.predecessors].some((other) => other.node === node);
  }

  /** The job with `--at` that has last written the worknode, if that isn't part of this job's state. */
  private builderSince(node: NodeId): LoadedJob | null {
    const { replica, history } = this;
    if (!hasOpsBeyond(replica.view.record(node), this.stateOf(node).frontier)) return null;
    const write = history.lastWrite(replica, node);
    const builder = write && history.jobOf(write);
    return builder?.job.at == null ? null : builder;
  }

  requireEarlier(other: LoadedJob): StateOrder {
    const { replica, state } = this;
    const order = this.orders.getOrInsertComputed(other.job.id, () =>
      compareStates(replica, stateOfJob(replica, other), state),
    );
    if (order === 'earlier' || order === 'same') return order;
    throw new NoPlaceError(`${other.job.name} has built a ${order} state`);
  }

  /** True if the other job had ended in this job's state, which so has the other's state. */
  private hasEndedBefore({ node, decidedAt }: LoadedJob): boolean {
    const [{ replica }, state] = [this, this.stateOf(node)];
    const { created } = replica.view.record(node);
    const ref = created && commitOfStamp(replica.history, created.at);
    const hasEnded = (decidedAt ?? Infinity) <= (state.strongIndex ?? 0);
    return hasEnded && (ref === null || includes(state.frontier, ref));
  }
}

/** Infinite unless the job's present attempt has asked for its turn. */
function turnOf({ view }: Replica, { node, job }: LoadedJob): number {
  const { fields, strong } = view.record(node);
  if (shownFieldAt(fields, [TURN_FIELD])?.value !== job.attempt) return Infinity;
  return strong?.fields.get(pathKey([TURN_FIELD]))?.index ?? Infinity;
}
