/**
 * Decides which tasks are ready or blocked, by the fields `status` and `blocked_by`. Used by `wn
 * list ready` and `wn claim --next ready`.
 *
 * - Done: the status is `done`, or the last of the values that `wn.yaml` declares.
 * - Blocked: a task in `blocked_by` isn't done. Names there are ids, links such as `[[api]]` and
 *   `[API](api.md)`, or paths from the top or beside the task. A former path still works after a
 *   rename. A name that leads nowhere blocks.
 * - Ready: not blocked, and the status is the first of the declared values, or `todo` if none are
 *   declared. A file without a status isn't a task. Letter case doesn't matter.
 * - Free: nobody has claimed it, and this device may change it. A device with the `strong` right
 *   anywhere needs that right here, too. `wn list ready` shows only free tasks.
 */
import { parseId, type NodeId } from '../../core/model/ids.js';
import { orNull } from '../../core/errors.js';
import { key } from '../../repo/index/tables.js';
import type { Replica } from '../../repo/replica.js';
import type { ViewEntry } from '../../repo/view.js';
import { isList, type FieldValue } from '../fields/field.js';
import { FormerPaths, placementsOf } from '../history/formerPath.js';
import { lastKnownPath } from '../paths/lastPath.js';
import { baseName, joinPath, parentPath } from '../paths/names.js';
import type { Schema } from '../fields/schema.js';
import { readField } from '../text/readFields.js';

const STATUS = 'status';
const BLOCKED_BY = 'blocked_by';
/** `[[api]]`, or `[[api#Plan|The API]]`. */
const LINK = /^\[\[([^\]|#]+)[^\]]*\]\]$/;
/** `[The API](api.md#plan)`. */
const MARKDOWN_LINK = /^\[[^\]]*\]\(<?([^#>]+)(?:#[^>]*)?>?\)$/;
const ID = /^[0-9a-hjkmnp-tv-z]{26}$/;

/** A worknode and the path at which it shows. */
type Task = Pick<ViewEntry, 'node' | 'path'>;

export class TaskReadiness {
  private readonly former: FormerPaths;
  /** All files by name in lower case. Null where several have the name. */
  private named: ReadonlyMap<string, Task | null> | null = null;

  constructor(
    private readonly replica: Replica,
    private readonly schema: Schema,
  ) {
    this.former = new FormerPaths(replica);
  }

  isReady(task: Task): boolean {
    const status = readField(this.replica, task.node, task.path, STATUS);
    return isWord(status, this.statuses(task.path)[0] ?? 'todo') && !this.isBlocked(task);
  }

  isBlocked(task: Task): boolean {
    const names = readField(this.replica, task.node, task.path, BLOCKED_BY) ?? null;
    // A reference that isn't text can't be resolved, so it blocks.
    return references(names).some((name) => typeof name !== 'string' || !this.areDone(name, task));
  }

  isDone(task: Task | null): boolean {
    if (task === null) return false;
    const status = readField(this.replica, task.node, task.path, STATUS);
    return isWord(status, 'done') || isWord(status, this.statuses(task.path).at(-1));
  }

  /** Whether a task is done, or each of several with commas between them. */
  private areDone(text: string, from: Task): boolean {
    const task = this.find(text, from);
    if (task !== null || !text.includes(',')) return this.isDone(task);
    return text.split(',').every((name) => this.isDone(this.find(name.trim(), from)));
  }

  private find(text: string, from: Task): Task | null {
    const link = LINK.exec(text)?.[1]?.trim();
    const name = link ?? pathIn(text, from);
    return (
      this.fileAt(name, from) ??
      this.fileAt(`${name}.md`, from) ??
      byId(this.replica.view, name) ??
      this.findFormer(name, from) ??
      this.findFormer(`${name}.md`, from) ??
      (link === undefined ? null : this.onlyOneNamed(`${name}.md`))
    );
  }

  private fileAt(path: string, from: Task): Task | null {
    const { view } = this.replica;
    const found = [view.entry(path), view.entry(joinPath(parentPath(from.path), path))];
    return found.find((entry) => entry !== null && entry.type !== 'folder') ?? null;
  }

  /** Links in notes name a file without its folder. */
  private onlyOneNamed(name: string): Task | null {
    if (this.named === null) {
      const named = new Map<string, Task | null>();
      for (const entry of this.replica.view.walk()) {
        const known = entry.name.toLowerCase();
        named.set(known, named.has(known) ? null : entry);
      }
      this.named = named;
    }
    return this.named.get(baseName(name).toLowerCase()) ?? null;
  }

  /**
   * The last task that left this path: from the top, or from any folder that `from` was in. A task
   * that is still there counts before a deleted one, which keeps its status.
   */
  private findFormer(name: string, { node }: Task): Task | null {
    const { view, root } = this.replica;
    const folders = placementsOf(this.replica, node, view.record(node)).map(({ parent }) => parent);
    const left = [...new Set([root, ...folders.reverse()])].map((at) =>
      this.former.at(name, at).filter((found) => view.typeOf(found) !== 'folder'),
    );
    for (const nodes of left) {
      const last = nodes.map((found) => view.entryOf(found)).findLast((entry) => entry !== null);
      if (last != null) return last;
    }
    const deleted = left.map((nodes) => nodes.at(-1)).find((found) => found !== undefined);
    return deleted === undefined ? null : { node: deleted, path: lastKnownPath(view, deleted) };
  }

  private statuses(path: string): readonly FieldValue[] {
    return this.schema.fieldOf(path, null, STATUS)?.values ?? [];
  }
}

/** YAML reads `[[api]]` without quotes as a list in a list. Empty items name nothing. */
function references(value: FieldValue, depth = 0): readonly FieldValue[] {
  if (isList(value)) return value.flatMap((item) => references(item, depth + 1));
  if (typeof value !== 'string') return value === null ? [] : [value];
  const text = value.trim();
  return text === '' ? [] : [depth > 1 ? `[[${text}]]` : text];
}

/** The path in a Markdown link or in a text, without `/`, `./` or `../` at its beginning. */
function pathIn(text: string, from: Task): string {
  const target = MARKDOWN_LINK.exec(text)?.[1]?.replaceAll('%20', ' ') ?? text;
  let path = target.replaceAll('\\', '/').replace(/^\.?\//, '');
  if (!path.startsWith('../')) return path;
  let folder = parentPath(from.path);
  for (; path.startsWith('../'); path = path.slice('../'.length)) folder = parentPath(folder);
  return joinPath(folder, path);
}

function isWord(value: FieldValue | undefined, word: FieldValue | undefined): boolean {
  if (typeof value !== 'string' || typeof word !== 'string') {
    return value !== undefined && value === word;
  }
  return value.trim().toLowerCase() === word.toLowerCase();
}

export function isClaimable({ view, author }: Replica, node: NodeId): boolean {
  if (view.record(node).strong?.claim != null) return false;
  return author.reaches([node], 'write') && author.reaches([node], 'strong');
}

/**
 * Whether some claim's lease has expired by this device's clock. The group may not have ended it
 * yet.
 */
export function hasExpiredClaim({ tables, view }: Replica, nowMs: number): boolean {
  for (const [at] of tables.prefix(key.table('claim'))) {
    const claim = view.record(at.slice(2)).strong?.claim;
    if (claim != null && claim.sinceMs + claim.leaseMs <= nowMs) return true;
  }
  return false;
}

function byId(view: Replica['view'], name: string): ViewEntry | null {
  // A word may look like an id and be none.
  const id = ID.test(name) ? orNull(() => parseId(name)) : null;
  return id === null ? null : view.entryOf(id);
}
