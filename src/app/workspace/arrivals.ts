/**
 * The hook `hooks.arrived`, which runs at least once after files have arrived. Paths are stored
 * before their files change, and forgotten only when the hook has succeeded. So neither a kill nor a
 * failure loses a run.
 *
 *     hooks/noted     paths that no run has taken yet, each between NUL bytes; writers append
 *     hooks/due       the paths of the current or failed run
 *     hooks/failed    why the last run failed
 *     hooks/lock      held during a run. The writer lock isn't, so the hook may call `wn`
 */
import { join } from 'node:path';
import { utf8 } from '../../core/bytes.js';
import { WnError, rethrowIfBug, messageAndHint, type ErrorCode } from '../../core/errors.js';
import type { Storage } from '../../core/ports.js';
import { pathForShell } from '../../core/hints/commandLine.js';
import { printText, type UserText } from '../../core/phrase.js';
import { PURGED_IN_HOOK, type PurgedNames } from '../../repo/purge/api.js';
import { distrustText, isDistrusted } from '../../repo/trustedCommands.js';
import type { WorkCopy } from '../../tree/commit/workCopy.js';
import { unwrittenPaths } from '../../tree/write/upToDate.js';
import { releaseText } from '../../core/text/tagName.js';
import type { Context } from './context.js';
import { hasHook, hookLogPath, runHook, type CopyWithHooks, type HookFailure } from './runHook.js';

const NOTED = 'hooks/noted';
const DUE = 'hooks/due';
const FAILED = 'hooks/failed';
const LOCK = 'hooks/lock';
/** Ends a command whose hook causes an arrival each time. The next sync runs the hook again. */
const RUNS_MAX = 5;

/** These failures end by themselves, or with the next commits. */
export const PASSING: readonly ErrorCode[] = ['busy', 'interrupted', 'not_found'];

/** Runs `work` while nothing else in this process uses the replica. */
export type Exclusive = <T>(work: () => Promise<T>) => Promise<T>;

/** Records of earlier versions have no `code`. */
export type PublishProblem = Pick<WnError, 'message' | 'hint'> & Partial<Pick<WnError, 'code'>>;

/** Shows the copy's states at another place than the working directory. */
export interface Publisher {
  isOn(): boolean;
  folder(): string;
  /** The build that it shows. Null if that isn't a release of `wn deploy`. */
  build(): string | null;
  /** The id of the tagged state at that place. Null while it has no state at all, undefined if unknown. */
  servedState(): string | null | undefined;
  /** Also repairs damage. Calls `Arrivals.note` before each switch. Returns why it couldn't. */
  publish(exclusive: Exclusive, retries: boolean): Promise<WnError | null>;
  /** Why the newest state isn't shown. Null if it is. `wasTried` is false before any attempt. */
  readonly problem:
    | (Omit<PublishProblem, 'hint'> & {
        readonly hint?: UserText | undefined;
        readonly wasTried: boolean;
      })
    | null;
  /** The folders of states that may have purged files. `isInUse` is false for an earlier link. */
  foldersBeforePurge(): readonly { readonly folder: string; readonly isInUse: boolean }[];
  /** Runs `hooks.arrived` in the published folder, and records what it builds there. */
  aroundHook<T>(run: (folder: string) => Promise<T>): Promise<T>;
  /** Compares the published folder with its state, at the cost of a scan. Changes nothing. */
  inspect(): { readonly damaged: readonly string[]; readonly added: readonly string[] };
}

export interface SettleOptions {
  readonly exclusive?: Exclusive;
  /** If false, a hook that has failed runs again only if more files have arrived. */
  readonly retries?: boolean;
}

/** For a failure that no command's result carries. */
export async function printFailure({ stderr }: Context, failure: WnError): Promise<void> {
  if (failure.code === 'interrupted') return;
  await stderr.write(`${printText(messageAndHint(failure))}\n`).catch(rethrowIfBug);
}

/** Names the release of a copy that follows a tag, after `preposition`. Empty for any other copy. */
export function releaseSuffix(
  { followed: { name, release } }: WorkCopy,
  preposition: string,
): string {
  return name === null || release === null ? '' : ` ${preposition} ${releaseText(name, release)}`;
}

export class Arrivals {
  publisher: Publisher | null = null;
  /** Set while a live workspace calls `settle` in the background. Tells it of noted paths. */
  onNoted: (() => void) | null = null;
  /** True if this process has noted paths since it last called `settle`. */
  private hasNoted = false;
  /** `WorkCopy.updates` at the last call of `settle`. */
  private settledUpdates = 0;

  constructor(
    private readonly context: Context,
    private readonly copy: CopyWithHooks,
    private readonly work: WorkCopy,
  ) {}

  /** False if `settle` never has anything to do. */
  get isWanted(): boolean {
    return hasHook(this.copy, 'arrived') || this.isPublishing;
  }

  get isPublishing(): boolean {
    return this.publisher?.isOn() === true;
  }

  /** True until the hook has succeeded for all files that have arrived. */
  get isDue(): boolean {
    return hasHook(this.copy, 'arrived') && (this.has(NOTED) || this.has(DUE));
  }

  /** True until the hook has succeeded for the purged files. It needs their paths to remove its copies. */
  get hasPurgedPaths(): boolean {
    return this.has(PURGED_IN_HOOK);
  }

  /** Why the hook's last run failed. Null if it didn't. */
  get failure(): string | null {
    const bytes = this.isDue ? this.storage.readSync(FAILED) : null;
    return bytes && Buffer.from(bytes).toString('utf8');
  }

  /** False if more files have arrived since the failure, for which the hook hasn't run yet. */
  get hasFailedForNewest(): boolean {
    return !this.has(NOTED) && this.failure !== null;
  }

  /** Not null in a restored copy, whose syncs would otherwise succeed without delivering anything. */
  get offError(): WnError | null {
    const { config } = this.copy.replica;
    const name = ['publish.link', 'hooks.arrived'].find((each) => isDistrusted(config, each));
    if (name === undefined) return null;
    const { message, repair } = distrustText(name);
    return new WnError('failed', message, { hint: repair });
  }

  /** Call it under the writer lock, before these files change. Durable once resolved. */
  async note(paths: readonly string[]): Promise<void> {
    if (paths.length === 0 || !hasHook(this.copy, 'arrived')) return;
    // The first NUL ends a path that a crash has cut off.
    await this.storage.append(NOTED, utf8(`\0${paths.join('\0')}\0`));
    this.hasNoted = true;
    this.onNoted?.();
  }

  /** Call it under the writer lock. `willNote`: the purged files are about to leave the folder. */
  async notePurge(names: PurgedNames, willNote = false): Promise<void> {
    const isNoted = names.areIn([...this.read(DUE), ...this.read(NOTED)].join('\n'));
    if (!isNoted && !willNote) return;
    if (hasHook(this.copy, 'arrived')) await this.storage.replace(PURGED_IN_HOOK, new Uint8Array());
    else if (isNoted) await this.forget();
  }

  /** Call it after the files are updated. A purge that has left them all on disk has noted no path. */
  async endPurge(): Promise<void> {
    if (this.hasPurgedPaths && !this.isDue) await this.forget();
  }

  /**
   * Every arrival passes here, once its files are written: publishes the state, then runs the hook.
   * Call it without the writer lock. Returns what failed. If another process is running the hook,
   * that process runs it once more.
   */
  async settle(options: SettleOptions = {}): Promise<WnError | null> {
    if (!this.isWanted) return null;
    const { exclusive = (work) => work(), retries = true } = options;
    this.settledUpdates = this.work.updates;
    const refusal = this.isPublishing ? await this.publisher!.publish(exclusive, retries) : null;
    this.hasNoted = false;
    let failure: WnError | null = null;
    let isDue = this.isDue && (retries || this.has(NOTED) || !this.has(FAILED));
    for (let runs = 0; isDue && runs < RUNS_MAX; runs++) {
      const unlock = await this.storage.lock(LOCK);
      if (unlock === null) break;
      failure = await this.runOnce(exclusive).finally(unlock);
      // Only after the unlock, or a process that has just found the lock taken could be missed.
      isDue = this.has(NOTED);
    }
    return refusal ?? failure;
  }

  /** For the end of an action that may have written files in passing. Prints what failed. */
  async settleIfNoted(): Promise<void> {
    const mayPublish = this.work.updates !== this.settledUpdates && this.isPublishing;
    if (!(this.hasNoted || mayPublish) || this.onNoted !== null || this.work.replica.inGroup)
      return;
    const failure = await this.settle().catch(rethrowIfBug);
    if (failure !== null) await printFailure(this.context, failure);
  }

  /** Keeps the hook from starting during `work`, for a publisher. Null while the hook runs. */
  async unlessHookRuns<T>(work: () => Promise<T>): Promise<T | null> {
    if (!this.isDue) return work();
    const unlock = await this.storage.lock(LOCK);
    return unlock === null ? null : work().finally(unlock);
  }

  /** Drops what is due, so that a hook that is set later doesn't get old paths. */
  async forget(): Promise<void> {
    for (const file of [NOTED, DUE, FAILED, PURGED_IN_HOOK]) await this.storage.remove(file);
  }

  private async runOnce(exclusive: Exclusive): Promise<WnError | null> {
    const { copy, storage, work } = this;
    let at = '';
    let build: string | null = null;
    const take = (): ReturnType<Arrivals['takePaths']> => {
      // While the link is behind, the hook runs for an earlier release.
      if (this.publisher?.problem == null) at = releaseSuffix(work, 'at');
      build = this.isPublishing ? this.publisher!.build() : work.followed.build;
      return this.takePaths();
    };
    const paths = await exclusive(() => work.replica.transact(take, work.lockTimeoutMs));
    if (paths === null) return null;
    const failure = paths.length === 0 ? null : await this.run(paths, build);
    if (failure === null) {
      for (const file of [DUE, FAILED]) await storage.remove(file);
      if (!this.has(PURGED_IN_HOOK) || this.has(NOTED)) return null;
      // The hook may have printed the purged paths.
      for (const file of [hookLogPath('arrived'), PURGED_IN_HOOK]) await storage.remove(file);
      // The report of the erasure has waited for the hook.
      await exclusive(() => work.updateFiles());
      return null;
    }
    const message = `hooks.arrived failed${at}: ${failure.why}`;
    await storage.replace(FAILED, utf8(message), false);
    const log = pathForShell(join(copy.location.data, hookLogPath('arrived')));
    const hint = 'the files are written, and the next sync runs the hook again';
    return new WnError('failed', message, {
      hint: failure.output === '' ? hint : `${hint}; its output is in ${log}`,
    });
  }

  private run(paths: readonly string[], build: string | null): Promise<HookFailure | null> {
    const { context, copy, isPublishing, publisher } = this;
    const run = (folder: string) =>
      runHook(context, copy, 'arrived', { folder, paths, isPublishing, build });
    return isPublishing ? publisher!.aroundHook(run) : run(copy.location.root);
  }

  /** Makes the noted paths due. Null while some file isn't written, which the hook must not see. */
  private async takePaths(): Promise<readonly string[] | null> {
    const { storage, work } = this;
    const paths = [...new Set([...this.read(DUE), ...this.read(NOTED)])].sort();
    if (this.has(NOTED)) {
      await storage.replace(DUE, utf8(paths.map((path) => `${path}\0`).join('')));
      for (const file of [FAILED, NOTED]) await storage.remove(file);
    }
    if (this.isPublishing) return paths;
    const state = await work.treeState();
    const unwritten = unwrittenPaths(work.shown, state, work.dir);
    // Files that a conflict holds back are whole and fit the others, so the hook may see them.
    const { reasonAt, lacksOlderFiles } = work.heldFiles(state);
    return !lacksOlderFiles && unwritten.every(reasonAt) ? paths : null;
  }

  private read(file: string): readonly string[] {
    const text = Buffer.from(this.storage.readSync(file) ?? []).toString('utf8');
    return text.split('\0').slice(0, -1).filter(Boolean);
  }

  private has(file: string): boolean {
    return this.storage.readSync(file, 0, 0) !== null;
  }

  private get storage(): Storage {
    return this.copy.replica.ports.storage;
  }
}
