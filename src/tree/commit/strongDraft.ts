/**
 * A draft for the strong log. Like an ordinary commit's draft it takes edits, but it writes whole
 * values, because nothing merges there. Ids of new worknodes are known at once, since creates come
 * first among the request's actions.
 */
import { WnError } from '../../core/errors.js';
import { stamp, type Stamp } from '../../core/model/hlc.js';
import { nodeId, type NodeId } from '../../core/model/ids.js';
import { ATTRIBUTE, type FieldPath, type NodeType, type Op } from '../../core/model/op.js';
import { namePlaceholderId, type StrongWrite } from '../../core/model/strong.js';
import { wn } from '../../core/hints/commandLine.js';
import { say } from '../../core/phrase.js';
import {
  applyFieldOp,
  emptyFields,
  pathKey,
  shownFieldAt,
  type NodeFieldStates,
  type ShownField,
} from '../../crdt/registry.js';
import { register } from '../../crdt/register.js';
import type { OpSink } from '../../repo/draft.js';
import type { Frontier } from '../../repo/history/api.js';
import type { Replica } from '../../repo/replica.js';

/** Half of the greatest HLC value. Later than any real time, so this draft's writes win. */
const LATER = 1n << 63n;

export interface FieldOfNode {
  readonly node: NodeId;
  readonly path: FieldPath;
}

type FieldWrite = Extract<StrongWrite, { action: 'set' }>;

export function keyOfField({ node, path }: FieldOfNode): string {
  return node + pathKey(path);
}

export class StrongDraft implements OpSink {
  readonly whole = true;
  takesSecrets = false;
  onCreate: OpSink['onCreate'];
  private readonly creates: StrongWrite[] = [];
  private readonly names = new Map<NodeId, StrongWrite>();
  private readonly made = new Set<NodeId>();
  private readonly deletes = new Set<NodeId>();
  private readonly fields = new Map<NodeId, NodeFieldStates>();
  private readonly written = new Map<string, FieldOfNode>();
  private readonly relative = new Set<string>();
  private readonly given = new Map<string, FieldWrite>();
  private readonly seen = new Map<string, Frontier>();
  private readonly ops: Op[] = [];
  private edits = 0;
  /** The names that this draft reserves for files that exist already. */
  readonly reserved: { readonly parent: NodeId; readonly name: string }[] = [];
  /** Edits for the ordinary commit that follows. */
  readonly later: ((draft: OpSink) => void)[] = [];

  constructor(
    private readonly replica: Replica,
    /** The request's 16 random bytes. */
    readonly nonce: Uint8Array,
  ) {}

  get size(): number {
    return this.edits;
  }

  create(parent: NodeId, name: string, type: NodeType): NodeId {
    const node = nodeId(this.replica.device, this.nonce, this.creates.length, parent);
    this.creates.push({ action: 'create', parent, name, type });
    // A folder made by this draft is unknown to others, so no name in it can be taken.
    if (!this.made.has(parent)) this.writeName(parent, name);
    this.made.add(node);
    this.onCreate?.(node, parent, name, type);
    this.edits += 1;
    return node;
  }

  /** For a file that an ordinary commit has made. Of two requests for one name, only one succeeds. */
  reserveName(parent: NodeId, name: string): void {
    this.reserved.push({ parent, name });
    this.writeName(parent, name);
  }

  private writeName(parent: NodeId, name: string): void {
    const [node, path] = [namePlaceholderId(parent, name), [ATTRIBUTE.name]];
    this.names.set(node, { action: 'set', node, path, type: register.number, value: name });
  }

  /** Writes a whole value. `seen` has the commits that its author knew; by default all that are here. */
  put(write: Omit<FieldWrite, 'action'>, seen?: Frontier): void {
    this.edits += 1;
    this.given.set(keyOfField(write), { action: 'set', ...write });
    if (seen !== undefined) this.seen.set(keyOfField(write), seen);
  }

  seenBy(field: FieldOfNode): Frontier | undefined {
    return this.seen.get(keyOfField(field));
  }

  /** Whether `add` has written this field, or without `path` any field of the worknode. */
  writesTo(node: NodeId, path?: FieldPath): boolean {
    return path ? this.written.has(keyOfField({ node, path })) : this.fields.has(node);
  }

  isDeleted(node: NodeId): boolean {
    return this.deletes.has(node);
  }

  afterwards(fill: (draft: OpSink) => void): void {
    this.later.push(fill);
  }

  noteRelative(field: FieldOfNode): void {
    this.relative.add(keyOfField(field));
  }

  isRelative(field: FieldOfNode): boolean {
    return this.relative.has(keyOfField(field));
  }

  /** A written field as it would show if the draft were an ordinary commit. */
  shown({ node, path }: FieldOfNode): ShownField | undefined {
    return shownFieldAt(this.fields.get(node) ?? emptyFields(), path);
  }

  /** Does nothing, since the group decides a request as a whole. */
  endPart(): void {
    return undefined;
  }

  /** Throws `invalid` for an operation that the strong log doesn't support. */
  add(op: Op): void {
    this.edits += 1;
    if (op.op === 'field') this.write(op);
    else if (op.op === 'delete') this.deletes.add(op.node);
    else throw new StrongMoveError();
    this.ops.push(op);
  }

  planned(): Iterable<Op> {
    return this.ops;
  }

  clear(): void {
    Object.assign(this, new StrongDraft(this.replica, this.nonce));
  }

  private write({ node, path, type, arg }: Extract<Op, { op: 'field' }>): void {
    const { view, author } = this.replica;
    const own = author.writingLog();
    const before =
      this.fields.get(node) ?? (this.made.has(node) ? emptyFields() : view.record(node).fields);
    const after = applyFieldOp(before, path, type, arg, own, this.at(own));
    if (after === null) throw new StrongMoveError();
    this.fields.set(node, after);
    this.written.set(keyOfField({ node, path }), { node, path });
  }

  private at(log: string): Stamp {
    return stamp(LATER + BigInt(this.edits), log);
  }

  /** The request's actions in order: creates, name reservations, field writes, deletes. */
  get writes(): readonly StrongWrite[] {
    const sets = [...this.written.values()].map(({ node, path }): StrongWrite => {
      const shown = this.shown({ node, path });
      const type = shown?.type.number ?? register.number;
      return { action: 'set', node, path, type, value: shown?.value };
    });
    const deletes = [...this.deletes].map((node): StrongWrite => ({ action: 'delete', node }));
    return [...this.creates, ...this.names.values(), ...sets, ...this.given.values(), ...deletes];
  }

  /** Whether this change creates a worknode. */
  isMade(node: NodeId): boolean {
    return this.made.has(node);
  }
}

export class StrongMoveError extends WnError {
  constructor() {
    super('invalid', 'a strong commit can’t record moves', {
      safe: 'nothing was changed',
      hint: say`first commit the moves: ${wn('commit')}`,
    });
  }
}
