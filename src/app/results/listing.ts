/** A file as queries of `wn list` see it. Computes each property only when the query reads it. */
import { showTime, stampTime, hlcToHex, type Stamp } from '../../core/model/hlc.js';
import { showId } from '../../core/model/ids.js';
import type { Replica } from '../../repo/replica.js';
import { hasConflictOrSharedName } from '../../tree/conflicts/conflicts.js';
import { parseDateIgnoringZoneName } from '../../tree/fields/dates.js';
import { type FieldValue, toJson } from '../../tree/fields/field.js';
import { bodyText, fileContentOf } from '../../tree/text/readFile.js';
import type { Candidate } from '../../tree/query/candidates.js';
import type { QueryItem } from '../../tree/query/query.js';
import type { TaskReadiness } from '../../tree/tasks/readiness.js';
import { PRIORITY, urgencyRank } from '../../tree/tasks/urgency.js';
import type { Schema } from '../../tree/fields/schema.js';
import { fieldOfFile, readFields } from '../../tree/text/readFields.js';
import { claimAndOwnedFields, type ClaimAndOwnedFields } from './worknode.js';

export class QueryableFile implements QueryItem {
  constructor(
    private readonly replica: Replica,
    private readonly schema: Schema,
    private readonly readiness: TaskReadiness,
    readonly entry: Candidate,
  ) {}

  get path(): string {
    return this.entry.path;
  }

  get name(): string {
    return this.entry.name;
  }

  get id(): string {
    return showId(this.entry.node);
  }

  get type(): string | null {
    return this.schema.typeOf(this.path)?.name ?? null;
  }

  field(name: string): FieldValue | undefined {
    return fieldOfFile(this.replica, this.entry, name);
  }

  get fields(): ReadonlyMap<string, FieldValue> {
    return readFields(this.replica, this.entry.node, this.path);
  }

  text(): string {
    return this.body() ?? '';
  }

  /** Null if the content isn't text. */
  body(): string | null {
    const text = fileContentOf(this.replica, this.entry.node, this.path)?.text ?? null;
    return text === null ? null : bodyText(this.path, text);
  }

  get ready(): boolean {
    return this.readiness.isReady(this.entry) && this.free;
  }

  get free(): boolean {
    return this.readiness.isFree(this.entry);
  }

  get blocked(): boolean {
    return this.readiness.isBlocked(this.entry) && !this.readiness.isDone(this.entry);
  }

  /** A quick test on fields that the caller has read already. */
  mayBeBlocked(fields: object): boolean {
    const { blockedBy, parent } = this.schema.taskRulesOf(this.path);
    return blockedBy in fields || (parent !== null && parent in fields);
  }

  get urgency(): number {
    const declared = this.schema.fieldOf(this.path, null, PRIORITY)?.values ?? null;
    return urgencyRank(this.field(PRIORITY), declared);
  }

  /** Empty if nobody holds it. */
  get holder(): Pick<ClaimAndOwnedFields, 'claim'> {
    const { claim } = claimAndOwnedFields(
      this.replica,
      this.replica.view.record(this.entry.node).strong,
    );
    return claim === undefined ? {} : { claim };
  }

  get claimed(): boolean {
    return this.readiness.isClaimed(this.entry);
  }

  get conflicted(): boolean {
    return hasConflictOrSharedName(this.replica, this.entry);
  }

  /**
   * The value to sort by: a field, or else `path`, `name`, `id`, `type`, `created` or `updated`.
   * Null if there is none.
   */
  sortValue(name: string): FieldValue {
    const own = this.field(name);
    if (own !== undefined) return sortable(own);
    switch (name) {
      case 'path':
      case 'name':
      case 'id':
      case 'type':
        return this[name];
      case 'created':
        return sortableStamp(this.replica.view.record(this.entry.node).created?.at ?? null);
      case 'updated':
        return sortableStamp(this.replica.view.record(this.entry.node).updated);
      default:
        return null;
    }
  }
}

/** Writes all dates in one format, so that they sort by time. */
function sortable(value: FieldValue): FieldValue {
  const ms = typeof value === 'string' ? parseDateIgnoringZoneName(value) : null;
  return ms === null ? value : new Date(ms).toISOString();
}

/** Sorts together with dates. The counter orders stamps of the same millisecond. */
function sortableStamp(at: Stamp | null): string | null {
  if (at === null) return null;
  const time = stampTime(at);
  return `${showTime(time)} ${hlcToHex(time)}`;
}

export interface ListItemResult extends Pick<ClaimAndOwnedFields, 'claim'> {
  readonly id: string;
  readonly path: string;
  readonly fields: Readonly<Record<string, unknown>>;
  /** Present with `--fields body`. Null if the file isn't text. */
  readonly body?: string | null;
  /** Present with `--deleted`. */
  readonly deletedAt?: string;
}

/** Makes one result of `wn list`. It has the fields in `names`, or all fields without `names`. */
export function listItemResult(
  item: QueryableFile,
  names: readonly string[] | undefined,
): ListItemResult {
  const shown = [...item.fields].filter(([name]) => names === undefined || names.includes(name));
  return {
    id: item.id,
    path: item.path,
    fields: Object.fromEntries(shown.map(([name, value]) => [name, toJson(value)])),
    ...(names?.includes('body') === true && { body: item.body() }),
    ...item.holder,
  };
}
