/**
 * Finds the task that a reference names. A reference is a task's id, a worknode's id, a link such
 * as `[[api]]` or `[API](api.md)`, or a path from the top or beside the task. A former path still
 * works after a rename, and after another file has taken the name.
 */
import { orNull } from '../../core/errors.js';
import { stampLog, type Stamp } from '../../core/model/hlc.js';
import { parseId, type NodeId } from '../../core/model/ids.js';
import type { CommitRef } from '../../repo/history/api.js';
import { liveOpLocationsOnNode, liveOpsOnNode } from '../../repo/fold/api.js';
import type { Replica } from '../../repo/replica.js';
import type { ViewEntry } from '../../repo/view.js';
import { isList, isMap, type FieldValue } from '../fields/field.js';
import type { Schema } from '../fields/schema.js';
import { isAmong, STATUS } from '../fields/taskRules.js';
import { flowText } from '../fields/yamlText.js';
import { FormerPaths, placementsOf } from '../paths/formerPath.js';
import { lastKnownPath } from '../paths/lastPath.js';
import { baseName, joinPath, parentPath } from '../paths/names.js';
import { fieldOfFile, readField, type SummarisedFile } from '../text/readFields.js';
import { nameKey } from '../../core/text/nameKey.js';

/** `[[api]]`, or `[[api#Plan|The API]]`. */
const LINK = /^\[\[([^\]|#]+)[^\]]*\]\]$/;
/** `[The API](api.md#plan)`. */
const MARKDOWN_LINK = /^\[[^\]]*\]\(<?([^#>]+)(?:#[^>]*)?>?\)$/;
const NODE_ID = /^[0-9a-hjkmnp-tv-z]{26}$/;
const NUMBERED_ID = /^([a-z]+-)?(\d+(?:\.\d+)*)$/;

export type Task = SummarisedFile;

export interface Reference {
  readonly name: string;
  /** One task as a rule. None if the name leads nowhere, several if tasks share an id. */
  readonly tasks: readonly Task[];
}

export class TaskReferences {
  private readonly former: FormerPaths;
  /** All files by name in lower case. */
  private named: ReadonlyMap<string, readonly Task[]> | null = null;
  private byTaskId: ReadonlyMap<string, readonly Task[]> | null = null;

  constructor(
    private readonly replica: Replica,
    private readonly schema: Schema,
  ) {
    this.former = new FormerPaths(replica);
  }

  /** The references in one field of a task, or in a `value` for that field. */
  in(
    from: Task,
    field: string,
    value: FieldValue = fieldOfFile(this.replica, from, field) ?? null,
  ): readonly Reference[] {
    const resolve = (name: string): Reference => {
      const withId = this.withTaskId(name);
      const task = withId.length > 0 ? null : this.find(name, from, field);
      return { name, tasks: task === null ? withId : [task] };
    };
    return namesIn(value).flatMap((name) => {
      const whole = resolve(name);
      if (whole.tasks.length > 0 || !name.includes(',')) return [whole];
      return name.split(',').map((part) => resolve(part.trim()));
    });
  }

  /** The tasks that a user means by an id, or by a file's name without its folder and `.md`. */
  calledBy(word: string): readonly Task[] {
    const withId = this.withTaskId(word);
    if (withId.length > 0 || word.includes('/')) return withId;
    const named = this.onlyOneNamed(`${word}.md`);
    const isTask =
      named !== null && readField(this.replica, named.node, named.path, STATUS) !== undefined;
    return isTask ? [named] : [];
  }

  /** The tasks that have this id in the field which `wn.yaml` names for it. */
  private withTaskId(id: string): readonly Task[] {
    if (this.schema.types.every(({ task }) => task.id === null)) return [];
    this.byTaskId ??= Map.groupBy([...this.replica.view.walk()], ({ node, path }) => {
      const field = this.schema.taskRulesOf(path).id;
      const own = field === null ? null : readField(this.replica, node, path, field);
      return typeof own === 'string' || typeof own === 'number' ? plainId(String(own)) : '';
    });
    return (id.trim() !== '' && this.byTaskId.get(plainId(id))) || [];
  }

  private find(text: string, from: Task, field: string): Task | null {
    const link = LINK.exec(text)?.[1]?.trim();
    const name = link ?? pathIn(text, from);
    const present = this.fileAt(name, from) ?? this.fileAt(`${name}.md`, from);
    if (present !== null) {
      return (
        this.earlierBearer(present, from, field, text) ??
        this.meantByAuthor(present, from, field, text)
      );
    }
    return (
      byNodeId(this.replica.view, name) ??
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

  /**
   * The file that had the name when the reference was written, if `present` took the name later. A
   * file that was deleted unfinished doesn't count: `present` replaces it.
   */
  private earlierBearer(present: Task, from: Task, field: string, text: string): Task | null {
    const { view, history } = this.replica;
    const { created, placed } = view.record(present.node);
    const [arrived, source] = [(placed ?? created)?.at, view.record(from.node).created?.at];
    if (arrived === undefined || source === undefined || arrived <= source) return null;
    const written = this.opThatWrote(from.node, field, text);
    if (written === null || arrived <= written.at) return null;
    const node = this.former.between(present.path, written.at, arrived).find((other) => {
      if (view.record(other).deletes.some((ref) => history.inPast(ref, written.ref))) return false;
      const made = this.firstCommitOn(other);
      return made === null || this.isAuthors(made, written.ref);
    });
    if (node === undefined) return null;
    const moved = view.entryOf(node);
    if (moved !== null) return moved;
    const path = lastKnownPath(view, node);
    const status = readField(this.replica, node, path, STATUS);
    return isAmong(status, this.schema.taskRulesOf(path).done) ? { node, path } : null;
  }

  /** The author may also have made the file only after the reference. */
  private isAuthors(made: CommitRef, written: CommitRef): boolean {
    return made.log === written.log || this.replica.history.inPast(made, written);
  }

  /**
   * If two devices made a file of one name, only one file shows under it. A reference still means
   * the file that its author had, also after that file got another name.
   */
  private meantByAuthor(present: Task, from: Task, field: string, text: string): Task {
    const { view, history } = this.replica;
    const [target, source] = [present, from].map(({ node }) => view.record(node).created?.at);
    if (target === undefined || source === undefined) return present;
    if (stampLog(target) === stampLog(source) && target < source) return present;
    const made = this.firstCommitOn(present.node);
    const written = made && this.opThatWrote(from.node, field, text);
    if (made === null || written === null) return present;
    if (this.isAuthors(made, written.ref)) return present;
    const rival = this.former.at(present.path).findLast((node) => {
      const other = this.firstCommitOn(node);
      return other !== null && this.isAuthors(other, written.ref) && !history.inPast(other, made);
    });
    if (rival === undefined) return present;
    return view.entryOf(rival) ?? present;
  }

  private firstCommitOn(node: NodeId): CommitRef | null {
    for (const { ref } of liveOpLocationsOnNode(this.replica, node)) return ref;
    return null;
  }

  /** A list that no command has changed is still part of the text, so text ops count, too. */
  private opThatWrote(
    node: NodeId,
    field: string,
    text: string,
  ): { readonly ref: CommitRef; readonly at: Stamp } | null {
    const spelled = JSON.stringify(text).slice(1, -1);
    const mentions = [...liveOpsOnNode(this.replica, node)].filter(
      ({ op }) =>
        (op.op === 'text' || (op.op === 'field' && op.path[0] === field)) &&
        JSON.stringify(op, (_, part: unknown) => (typeof part === 'bigint' ? 0 : part)).includes(
          spelled,
        ),
    );
    return mentions.findLast(({ op }) => op.op === 'field') ?? mentions[0] ?? null;
  }

  /** Links in notes name a file without its folder. */
  private onlyOneNamed(path: string): Task | null {
    this.named ??= Map.groupBy([...this.replica.view.walk()], ({ name }) =>
      nameKey(name.toLowerCase()),
    );
    const [only = null, other] = this.named.get(nameKey(baseName(path).toLowerCase())) ?? [];
    return other === undefined ? only : null;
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
}

/** `TASK-007`, `task-7` and a bare `7` are one id, as in Backlog.md. */
function plainId(id: string): string {
  const lower = id.trim().toLowerCase();
  const [, prefix = 'task-', numbers] = NUMBERED_ID.exec(lower) ?? [];
  return numbers === undefined ? lower : prefix + numbers.replace(/\b0+(?=\d)/g, '');
}

/** YAML reads `[[api]]` without quotes as a list in a list. Empty items name nothing. */
function namesIn(value: FieldValue, depth = 0): readonly string[] {
  if (isList(value)) return value.flatMap((item) => namesIn(item, depth + 1));
  const text = isMap(value) ? flowText(value) : String(value ?? '').trim();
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

function byNodeId(view: Replica['view'], name: string): ViewEntry | null {
  // A word may look like an id and be none.
  const id = NODE_ID.test(name) ? orNull(() => parseId(name)) : null;
  return id === null ? null : view.entryOf(id);
}
