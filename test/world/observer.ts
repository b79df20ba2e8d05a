/**
 * Reads a copy's state without changing it, and without letting time pass. The repository stays
 * open, so a look at an unchanged copy costs nearly nothing.
 */
import type { ConflictResult } from '../../src/app/results/conflict.js';
import { AnchorFolder } from '../../src/app/servers/anchorFolder.js';
import { findRepository } from '../../src/app/workspace/location.js';
import {
  createDiskPorts,
  openCurrentRepository,
  openRepositoryAt,
  Repository,
} from '../../src/app/workspace/repository.js';
import { prepareCommand } from '../../src/cli/run.js';
import { INDEX_VERSION, key, Tables } from '../../src/repo/index/tables.js';
import { storedIndexVersion } from '../../src/repo/index/version.js';
import type { MemoryContext } from '../cli/memory.js';
import type { Json } from '../commands/machine.js';
import type { SimProcess } from './process.js';
import { openReplica } from '../../src/repo/openReplica.js';

export interface CopyState {
  /** The items of `wn log`. */
  readonly log: readonly Json[];
  /** The length of the strong log. */
  readonly entries: number;
  /** Equal for copies that have the same commits and entries. */
  readonly history: string;
  /** The committed files by path. */
  readonly files: ReadonlyMap<string, { readonly fields: Json; readonly text: string }>;
  readonly conflicts: readonly ConflictResult[];
  /** The hash of all that the copy shows. */
  readonly viewHash: string;
}

/** The entries and commits of an anchor's only workspace, and the chunks that it lacks. */
export async function readAnchorState(context: MemoryContext, root: string): Promise<string> {
  const folder = new AnchorFolder(root);
  const ports = createDiskPorts(context, folder.locate(folder.hosted()[0]!));
  const replica = await openReplica(Object.assign(ports, { isBare: true }), 0);
  const { strong, view, wanted } = replica;
  const state = [strong.index, ...view.frontier(), ...wanted.list(Infinity)].join();
  await replica.close();
  return state;
}

export class CopyObserver {
  #last: { readonly catchUps: number; readonly state: CopyState } | null = null;

  constructor(
    readonly process: SimProcess,
    private readonly context: MemoryContext,
  ) {}

  /** Returns the same object as before if the copy hasn't changed. */
  state(): Promise<CopyState> {
    // Tells the index that other processes may have run.
    this.process.events += 1;
    return this.process.enter(() => this.#read());
  }

  /** True if a killed command has left entries in the ledger, which the next one folds first. */
  get hasUnfoldedEntries(): boolean {
    const { session } = this.context.shared;
    return session instanceof Repository && session.replica.tables.has(key.meta('takingStrong'));
  }

  async #read(): Promise<CopyState> {
    if (!(await this.#open())) return this.#last!.state;
    const { replica } = await openCurrentRepository(this.context);
    const { view, catchUps } = replica;
    if (this.#last?.catchUps === catchUps) return this.#last.state;
    const files = new Map<string, { fields: Json; text: string }>();
    for (const { path, node, type } of view.walk()) {
      const fields = [...view.fields(node)].map(([name, { value }]) => [name, value]);
      if (type === 'file')
        files.set(path, { fields: Object.fromEntries(fields), text: view.text(node) });
    }
    const [log, conflicts] = [await this.#items('log'), await this.#items('conflicts')];
    const entries = replica.strong.index;
    const history = [entries, ...view.frontier()].join();
    const state = { log, entries, history, files, conflicts, viewHash: view.hash() };
    this.#last = { catchUps, state };
    return state;
  }

  /** A purge replaces the index. False while it does, since opening would wait for its lock. */
  async #open(): Promise<boolean> {
    const { context } = this;
    const { session } = context.shared;
    if (session instanceof Repository) {
      const { tables, ports } = session.replica;
      tables.renew();
      if (!tables.isWiped) return storedIndexVersion(tables) === INDEX_VERSION;
      const current = new Tables(await ports.openIndex(false));
      const isBuilt = storedIndexVersion(current) === INDEX_VERSION;
      await current.close();
      if (!isBuilt) return false;
      await session.replica.close();
      this.#last = null;
    }
    // Unlike a command, this doesn't go on with an unfinished purge.
    context.shared.session = await openRepositoryAt(
      context,
      findRepository(context.cwd, context.env),
    );
    return true;
  }

  async #items(name: string): Promise<Json[]> {
    // Without a limit, wn log would print a long history instead of returning it.
    const { command } = await prepareCommand([name, '--limit', '1000000'], this.context);
    return ((await command.run()).result as Json).items;
  }
}
