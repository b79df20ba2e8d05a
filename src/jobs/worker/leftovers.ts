/**
 * Keeps a worker's own folder current. A file that an ended command has left goes to `.wn/aside` once it
 * keeps a commit from being written. Otherwise later jobs would succeed on the old file.
 */
import { join } from 'node:path';
import type { Context } from '../../app/workspace/context.js';
import type { Repository } from '../../app/workspace/repository.js';
import { adviceOf, rethrowIfBug } from '../../core/errors.js';
import { printText } from '../../core/phrase.js';
import type { FileStat } from '../../core/ports.js';
import { matchesPathFilter, parentPath } from '../../tree/paths/names.js';
import type { Update } from '../../tree/commit/workCopy.js';
import { editsAt, findEditsInTheWay, putAside } from '../../tree/write/editsInTheWay.js';
import type { WritePlanInput } from '../../tree/write/plan.js';
import type { MaterialiseResult } from '../../tree/write/materialise.js';
import { statIfReadable } from '../../tree/write/onDisk.js';
import { readUnwrittenRecord } from '../../tree/write/unwrittenRecord.js';
import { JOBS_FOLDER } from '../model/job.js';
import { CommandTimes } from './commandTimes.js';
import type { LiveWorkspace } from '../../app/live/liveWorkspace.js';
import { sleep } from '../../core/retry.js';

const NAMED_MAX = 10;
/** The content of a large file follows its commit. */
const CONTENT_WAIT_MS = 10 * 60_000;

export interface UnwrittenFiles {
  /** The first few. */
  readonly named: readonly { readonly path: string; readonly why: string }[];
  readonly total: number;
}

interface FolderUser {
  readonly context: Context;
  readonly live: LiveWorkspace;
  readonly catchUp: () => Promise<unknown>;
}

export class CommandLeftovers {
  readonly times: CommandTimes;
  /** The files whose content hadn't arrived at the last update. */
  private incomplete: readonly string[] = [];

  constructor(
    { clock, rng }: Context,
    private readonly repository: Repository,
  ) {
    this.times = new CommandTimes(join(repository.location.data, 'command-times'), clock, rng);
    repository.own.aroundWrite = (input, write) => this.aroundWrite(input, write);
  }

  private async aroundWrite(input: WritePlanInput, write: Update): Promise<MaterialiseResult> {
    const { own } = this.repository;
    const before = this.statsOfChangingFiles();
    const first = await write();
    this.incomplete = first.incomplete.filter(isOutsideJobs);
    for (const path of first.merged) {
      const [old, merged] = [before.get(path), statIfReadable(own.dir, path)];
      if (old && merged) this.times.noteMerge(old, merged);
    }
    if (first.waiting.length === 0) return first;
    const isLeftover = this.times.leftoverTest();
    const inTheWay = findEditsInTheWay(input, own.heldFiles(input.state).nodes);
    const left = editsAt(inTheWay, (path) => isLeftover(this.lastChange(path)));
    if (left.edited.size + left.foreign.size + left.missing.size === 0) return first;
    await putAside(input, left, own.onAside);
    const { written, removed, merged, ...rest } = await write();
    return {
      ...rest,
      written: first.written + written,
      removed: first.removed + removed,
      merged: [...first.merged, ...merged],
    };
  }

  get unwritten(): UnwrittenFiles {
    const record = readUnwrittenRecord(this.repository.replica.ports.storage);
    const { unwritten = [], total = 0 } = record ?? {};
    const named = [
      ...unwritten.map(({ path, why }) => ({ path, why: printText(adviceOf(why).message) })),
      ...this.incomplete.map((path) => ({ path, why: 'its content hasn’t arrived' })),
    ];
    return { named: named.slice(0, NAMED_MAX), total: total + this.incomplete.length };
  }

  /** Call it before a job that uses the folder. Returns why the job must not run there, or null. */
  async prepareFolder(
    { live, catchUp, context }: FolderUser,
    isStopped: () => boolean,
  ): Promise<string | null> {
    if (this.times.isLong) await live.write(() => this.shortenTimes());
    const untilMs = context.clock.monotonicMs() + CONTENT_WAIT_MS;
    while (this.unwritten.total > 0) {
      // The command that has left a file may have ended since the last update.
      live.files.schedule();
      await live.files.drain();
      if (this.incomplete.length === 0 || isStopped() || context.clock.monotonicMs() > untilMs)
        break;
      await sleep(context.clock, 1_000);
      await catchUp().catch(rethrowIfBug);
    }
    const { named, total } = this.unwritten;
    const outdated = named.filter(({ path }) => isOutsideJobs(path));
    const [first] = outdated;
    if (first === undefined) return null;
    const more = total - (named.length - outdated.length) - 1;
    const others = more > 0 ? `; nor are ${more} more files` : '';
    return `${first.path} isn’t up to date on this worker: ${first.why}${others}`;
  }

  private async shortenTimes(): Promise<void> {
    const { changes } = await this.repository.own.status();
    this.times.shorten(changes.map(({ path }) => this.lastChange(path)));
  }

  private statsOfChangingFiles(): ReadonlyMap<string, FileStat | null> {
    const { replica, own } = this.repository;
    const paths = replica.dirtyNodes().flatMap((node) => replica.view.pathOf(node) ?? []);
    return new Map(
      paths.filter(isOutsideJobs).map((path) => [path, statIfReadable(own.dir, path)]),
    );
  }

  /** A delete changes only the folder above. */
  private lastChange(path: string): FileStat {
    const { dir } = this.repository.own;
    for (let at = path; at !== ''; at = parentPath(at)) {
      const stat = statIfReadable(dir, at);
      if (stat !== null) return stat;
    }
    return dir.stat('')!;
  }
}

function isOutsideJobs(path: string): boolean {
  return !matchesPathFilter(path, [JOBS_FOLDER]);
}
