/**
 * Lets changes pass once they are in the files. A commit shows in the index before the process that
 * has received it writes the files, and whoever hears of a change reads its file next.
 */
import { wn } from '../../core/hints/commandLine.js';
import { say } from '../../core/phrase.js';
import { settingOf } from '../../repo/config/api.js';
import { matchesPathFilter } from '../../tree/paths/names.js';
import { unwrittenPaths } from '../../tree/write/upToDate.js';
import type { Warn } from '../claims/findCurrent.js';
import type { LiveWorkspace } from './liveWorkspace.js';

/** No notification says that a blocked file can be written now. */
const RETRY_MS = 2_000;

export class FileGate<Change extends { readonly path: string; readonly change: string }> {
  private held = new Map<string, Change>();

  constructor(
    private readonly live: LiveWorkspace,
    /** If false, a change also passes if its file can't be written. */
    private readonly holds: boolean,
    private readonly warn: Warn,
  ) {}

  /** The time after which `pass` should be called again. */
  get retryMs(): number {
    return this.held.size > 0 ? RETRY_MS : Infinity;
  }

  /** Returns the changes that may be reported now, among them those that were held back before. */
  async pass(changes: readonly Change[]): Promise<readonly Change[]> {
    const before = this.held;
    const all = [...before.values(), ...changes];
    const unwritten = all.length === 0 ? [] : await this.writeFiles();
    const isHeld = ({ path }: Change): boolean =>
      unwritten.some((each) => matchesPathFilter(each, [path]));
    this.held = new Map(all.filter(isHeld).map((each) => [`${each.change} ${each.path}`, each]));
    for (const [key, { path }] of this.held)
      if (!before.has(key))
        await this.warn(
          say`the command waits until ${path} is written; for the reason: ${wn('status')}`,
        );
    return all.filter((each) => !isHeld(each));
  }

  /** Returns the paths whose changes must wait. */
  private async writeFiles(): Promise<readonly string[]> {
    const { live } = this;
    const { replica, work } = live.repository;
    if (!settingOf(replica.config, 'receive.materialise')) return [];
    if (!(await live.read(() => replica.hasDirtyNodes()))) return [];
    // Takes the lock, and so also waits for another process that is writing the files.
    live.files.schedule();
    await live.files.drain();
    if (!this.holds) return [];
    return live.write(async () => {
      const state = await work.treeState();
      return unwrittenPaths(work.shown, state, work.dir);
    });
  }
}
