/**
 * Finds the path of each worknode's file, and old files that must go because their worknode has
 * another file now. With a hundred thousand worknodes this takes long, and most commands never need
 * it. So changes are only noted until the first query.
 */
import type { NodeId } from '../../core/model/ids.js';
import type { TreeEntries } from './entries.js';

/** The worknode at a path before and after a change; null for none. */
interface Change {
  readonly path: string;
  readonly before: NodeId | null;
  readonly after: NodeId | null;
}

export class NodePaths {
  private paths: Map<NodeId, string> | null = null;
  private readonly noted: Change[] = [];
  private readonly left = new Set<string>();

  constructor(private readonly entries: TreeEntries) {}

  pathOf(node: NodeId): string | null {
    return this.known().get(node) ?? null;
  }

  /** Paths of entries whose worknode has its file elsewhere now, so that the old file must go. */
  get leftovers(): ReadonlySet<string> {
    if (this.noted.length > 0) this.known();
    return this.left;
  }

  /** Call this after every change of the entries. */
  note(path: string, before: NodeId | null, after: NodeId | null): void {
    const change = { path, before, after };
    if (this.paths !== null) this.follow(this.paths, change);
    else if (before !== after || this.noted.length > 0) this.noted.push(change);
  }

  private known(): Map<NodeId, string> {
    if (this.paths === null) {
      // Starts from the time before the first change, when each worknode had one path.
      const earlier = new Map<string, NodeId | null>();
      for (const { path, before } of this.noted) {
        if (!earlier.has(path)) earlier.set(path, before);
      }
      const paths = new Map<NodeId, string>();
      for (const [path, node] of this.entries.nodes())
        if (!earlier.has(path)) paths.set(node, path);
      for (const [path, node] of earlier) if (node !== null) paths.set(node, path);
      for (const change of this.noted) this.follow(paths, change);
      this.noted.length = 0;
      this.paths = paths;
    }
    return this.paths;
  }

  private follow(paths: Map<NodeId, string>, { path, before, after }: Change): void {
    if (before !== null && paths.get(before) === path) paths.delete(before);
    if (after !== null) {
      const old = paths.get(after);
      if (old !== undefined && old !== path) this.left.add(old);
      paths.set(after, path);
    }
    this.left.delete(path);
  }
}
