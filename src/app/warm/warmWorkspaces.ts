/** What the warm process keeps of each workspace, and for how long. It holds none of their files open. */
import { every } from '../../core/retry.js';
import { realPathOrNull } from '../../node/disk/nativePaths.js';
import { isTerminalOpen } from '../../node/tty.js';
import type { KeptWorkspace } from '../../node/warm/protocol.js';
import type { Context } from '../workspace/context.js';
import type { RepositoryLocation } from '../workspace/location.js';
import type { Stay } from './keepWarm.js';
import { KeptLinks } from './keptLinks.js';
import { KeptScans } from './keptScans.js';

/** A script may go through any number of workspaces. The one that was used longest ago goes first. */
const WORKSPACES_MAX = 16;
const TERMINAL_CHECK_MS = 1_000;

export class WarmWorkspace {
  readonly links = new KeptLinks();
  readonly scans: KeptScans;
  /** 0 until a command has asked for this workspace to stay warm. */
  keptMs = 0;
  endsWithTerminal = false;
  /** When its last command has ended. */
  usedMs = 0;
  isInUse = false;
  cancelTimer = (): void => undefined;

  /** Without symbolic links, as `wn down` names it. */
  readonly root: string;
  private readonly terminals = new Set<string>();

  constructor(
    context: Context,
    readonly location: RepositoryLocation,
    cookieFolder: string,
  ) {
    this.root = realPathOrNull(location.root) ?? location.root;
    this.scans = new KeptScans(context, location, cookieFolder);
  }

  /** The last command decides, but each terminal that has used the workspace counts. */
  keepFor({ seconds, endsWithTerminal, terminal }: Stay): void {
    [this.keptMs, this.endsWithTerminal] = [1_000 * seconds, endsWithTerminal];
    if (terminal !== null) this.terminals.add(terminal);
  }

  hasOpenTerminal(): boolean {
    for (const terminal of this.terminals) {
      if (isTerminalOpen(terminal)) return true;
      this.terminals.delete(terminal);
    }
    return false;
  }

  close(): void {
    this.cancelTimer();
    this.links.close();
    this.scans.close();
  }
}

export class WarmWorkspaces {
  /** In the order of their last use. */
  private readonly byPlace = new Map<string, WarmWorkspace>();

  constructor(
    private readonly context: Context,
    private readonly cookieFolder: string,
    private readonly onIdleEnd: () => void,
  ) {}

  get isEmpty(): boolean {
    return this.byPlace.size === 0;
  }

  /** Runs a command. The workspace then stays for `keptMs`, which the command may set. */
  async use<T>(
    location: RepositoryLocation,
    command: (workspace: WarmWorkspace) => Promise<T>,
  ): Promise<T> {
    const { context, byPlace } = this;
    const place = JSON.stringify([location.root, location.data]);
    const create = (): WarmWorkspace => new WarmWorkspace(context, location, this.cookieFolder);
    const workspace = byPlace.getOrInsertComputed(place, create);
    workspace.cancelTimer();
    workspace.isInUse = true;
    try {
      return await command(workspace);
    } finally {
      workspace.isInUse = false;
      if (byPlace.get(place) === workspace) this.putBack(place, workspace);
      else workspace.close();
    }
  }

  /** Null means all. Returns the folders that were warm. */
  letGo(root: string | null): readonly string[] {
    const chosen = [...this.byPlace].filter(([, each]) => root === null || each.root === root);
    for (const [place] of chosen) this.drop(place);
    return [...new Set(chosen.flatMap(([, each]) => (each.keptMs > 0 ? each.root : [])))];
  }

  /** Null unless the workspace in that folder is warm. */
  describe(root: string): KeptWorkspace | null {
    const found = [...this.byPlace.values()].find((each) => each.root === root && each.keptMs > 0);
    if (found === undefined) return null;
    const { keptMs, usedMs, isInUse, endsWithTerminal, links } = found;
    const idleMs = isInUse ? 0 : this.context.clock.monotonicMs() - usedMs;
    return { leftMs: keptMs - idleMs, endsWithTerminal, urls: links.urls };
  }

  private putBack(place: string, workspace: WarmWorkspace): void {
    const { byPlace } = this;
    if (workspace.keptMs === 0) return this.drop(place);
    byPlace.delete(place);
    byPlace.set(place, workspace);
    const { clock } = this.context;
    const leave = (): void => (this.drop(place), this.onIdleEnd());
    const checkTerminals = (): void => void (workspace.hasOpenTerminal() || leave());
    const cancelIdle = clock.after(workspace.keptMs, leave);
    const stopChecks = workspace.endsWithTerminal
      ? every(clock, TERMINAL_CHECK_MS, checkTerminals)
      : null;
    workspace.cancelTimer = () => (cancelIdle(), stopChecks?.());
    workspace.usedMs = clock.monotonicMs();
    if (byPlace.size > WORKSPACES_MAX) this.drop(byPlace.keys().next().value!);
  }

  private drop(place: string): void {
    const workspace = this.byPlace.get(place);
    this.byPlace.delete(place);
    // A running command still needs its links and scans.
    if (workspace?.isInUse === false) workspace.close();
  }
}
