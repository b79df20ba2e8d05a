/**
 * Opens the workspaces of an anchor. The anchor's root has a folder for each one. All callers of a
 * workspace share one open replica. Checks no rights.
 */
import { readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { parseId, showId, type WorkspaceId } from '../../core/model/ids.js';
import { ANCHOR_IDLE_OPEN_MAX } from '../../core/limits.js';
import { Replica } from '../../repo/replica.js';
import { checkFormat } from '../../repo/config/settings.js';
import { giveUpIfRolledBack } from '../../repo/seat.js';
import { SharedReplica } from '../../sync/shared.js';
import type { Context } from '../workspace/context.js';
import type { Location } from '../workspace/location.js';
import { portsOf } from '../workspace/repository.js';

/** The location of a workspace, hosted or not. */
export function placeOfWorkspace(root: string, workspace: WorkspaceId): Location {
  const folder = join(root, showId(workspace));
  return { root: folder, data: join(folder, '.wn') };
}

/** True also if the folder is unreadable, so that opening it reports the reason. */
export function isHosted({ data }: Location): boolean {
  try {
    return statSync(join(data, 'format'), { throwIfNoEntry: false }) !== undefined;
  } catch {
    return true;
  }
}

/** Empty for other entries of the root, such as the anchor's key and configuration. */
function workspaceNamed(name: string): readonly WorkspaceId[] {
  try {
    return [parseId(name)];
  } catch {
    return [];
  }
}

/** An open workspace. Call `leave` once when done. */
export interface Hosted {
  readonly shared: SharedReplica;
  readonly leave: () => void;
}

interface Open {
  readonly shared: Promise<SharedReplica>;
  users: number;
}

export class Hosts {
  /** In the order of last use, oldest first. */
  private readonly open = new Map<WorkspaceId, Open>();
  /**
   * Workspaces that are being closed. New callers wait for them, because a process can't open an
   * index twice.
   */
  private readonly closing = new Map<WorkspaceId, Promise<void>>();

  constructor(
    private readonly context: Context,
    private readonly root: string,
  ) {}

  get size(): number {
    return this.open.size;
  }

  /** All hosted workspaces, open or not. */
  all(): readonly WorkspaceId[] {
    return readdirSync(this.root)
      .flatMap(workspaceNamed)
      .filter((workspace) => isHosted(placeOfWorkspace(this.root, workspace)));
  }

  /** Opens a workspace. Null if it isn't hosted here. Throws if it can't be opened. */
  async enter(workspace: WorkspaceId): Promise<Hosted | null> {
    const place = placeOfWorkspace(this.root, workspace);
    if (!isHosted(place)) return null;
    const opened = this.open.get(workspace) ?? { shared: this.load(workspace, place), users: 0 };
    opened.users += 1;
    this.open.delete(workspace);
    this.open.set(workspace, opened);
    let left = false;
    const leave = (): void => {
      if (left) return;
      left = true;
      opened.users -= 1;
      this.closeIdle(ANCHOR_IDLE_OPEN_MAX);
    };
    const shared = await opened.shared.catch((error: unknown) => {
      if (this.open.get(workspace) === opened) this.open.delete(workspace);
      throw error;
    });
    try {
      await shared.replica.author.reloadJoining();
      await shared.settle();
      return { shared, leave };
    } catch (error) {
      leave();
      throw error;
    }
  }

  /** Any open workspace, to answer callers that name an unknown one. */
  async enterAny(): Promise<Hosted | null> {
    const [workspace] = this.open.keys();
    return workspace === undefined ? null : this.enter(workspace);
  }

  /** Closes unused workspaces except the `kept` most recent ones. */
  closeIdle(kept: number): void {
    const idle = [...this.open].filter(([, { users }]) => users === 0);
    for (const [workspace, opened] of idle.slice(0, Math.max(0, idle.length - kept))) {
      this.open.delete(workspace);
      const closing = close(opened).finally(() => {
        if (this.closing.get(workspace) === closing) this.closing.delete(workspace);
      });
      this.closing.set(workspace, closing);
    }
  }

  async closeAll(): Promise<void> {
    const all = [...this.open.values()];
    this.open.clear();
    await Promise.all([...all.map(close), ...this.closing.values()]);
  }

  private async load(workspace: WorkspaceId, place: Location): Promise<SharedReplica> {
    await this.closing.get(workspace);
    const { context } = this;
    const ports = portsOf(context, place);
    await checkFormat(ports.storage);
    await giveUpIfRolledBack(ports);
    return new SharedReplica(await Replica.open(ports, context.lockTimeoutMs), context.clock);
  }
}

/** Closes a workspace after running writes. Does nothing if opening it failed. */
async function close({ shared }: Open): Promise<void> {
  const opened = await shared.catch(() => null);
  await opened?.write(() => opened.replica.close());
}
