/** Sorts files into columns by the value of a field. */
import { nonEmpty, pushTo } from '../../core/collections.js';
import { showId, type NodeId } from '../../core/model/ids.js';
import type { Replica } from '../../repo/replica.js';
import { listConflicts, type Conflict } from '../../tree/conflicts/conflicts.js';
import type { Schema } from '../../tree/fields/schema.js';
import { isAmong, STATUS } from '../../tree/fields/taskRules.js';
import { TaskReadiness } from '../../tree/tasks/readiness.js';
import { PRIORITY, urgencyRank } from '../../tree/tasks/urgency.js';
import { supportsFields } from '../../tree/text/renderFields.js';
import { QueryableFile } from '../../app/results/listing.js';
import type { Repository } from '../../app/workspace/repository.js';
import { foldText } from '../common/search.js';
import { fillColumns, ORDER_FIELD, SHARED_WITH_NOTES, valuesOf } from '../common/fields.js';
import { claimOwners } from './cardClaims.js';
import { declaredFields, groupableFieldNames } from './fieldInfo.js';
import { FieldLinks } from './fieldLinks.js';
import { isTask, type FileSummary } from './fileSummary.js';
import { filterCards, type FilterableCard } from './filterCards.js';
import type { Author, Board, CardSummary, Json } from './types.js';
import type { ViewEntry } from '../../repo/view.js';

/** Usual statuses in the order of work, for a workspace whose `wn.yaml` doesn't give one. */
const STAGES =
  /^(?:(backlog|ideas?|draft|inbox)|(to.?do|open|ready|new)|(doing|in.progress)|(.*review|blocked|waiting)|(done|closed|cancell?ed))$/i;

/** Loads the cards that match `filter`, in one column for each value of the field `by`. */
export function loadBoard(
  repository: Repository,
  files: readonly FileSummary[],
  by: string,
  filter: string,
): Board {
  const schema = repository.work.schemaInForce();
  const { all, board } = layOut(schema, files, by);
  const titles = new Map(all.map(({ entry, title }) => [entry.node, title]));
  const cards = new CardReader(repository.replica, schema, (node) => titles.get(node));
  const filterable = all.map((file) => cards.filterable(file));
  const nowMs = repository.replica.ports.clock.wallMs();
  const { found, ...remarks } = filterCards(filterable, filter, nowMs);

  const summaries = found.map(({ file }) => cards.summarise(file));
  return { ...board, columns: fillColumns(board, summaries), ...remarks };
}

/** A board without cards for each field that can make columns. */
export function loadEmptyBoards(schema: Schema, files: readonly FileSummary[]): readonly Board[] {
  const { board } = layOut(schema, files, STATUS);
  return board.groupings.map((by) => (by === STATUS ? board : layOut(schema, files, by).board));
}

/** The files that are cards when `by` makes the columns, and their board with empty columns. */
function layOut(
  schema: Schema,
  files: readonly FileSummary[],
  by: string,
): { readonly all: readonly FileSummary[]; readonly board: Board } {
  const isDeclaredForOthers = (path: string): boolean =>
    schema.fieldOf(path, null, by) !== null && schema.fieldOf(path, null, STATUS) === null;
  const hasOwnColumns = (file: FileSummary): boolean =>
    !SHARED_WITH_NOTES.includes(by) &&
    supportsFields(file.entry.path) &&
    (valuesOf(file, by).length > 0 || isDeclaredForOthers(file.entry.path));
  const all = files.filter((file) => isTask(schema, file) || hasOwnColumns(file));
  const inUse = SHARED_WITH_NOTES.filter((name) =>
    all.some((file) => valuesOf(file, name).length > 0),
  );
  const declaresCards = schema.types.some(({ fields }) => fields.has(STATUS));
  const hasNotes = files.some(({ entry }) => supportsFields(entry.path));
  const board: Board = {
    by,
    columns: columnValues(schema, all, by).map((value) => ({ value, cards: [] })),
    groupings: [...new Set([...groupableFieldNames(declaredFields(schema)), ...inUse, by])],
    firstStatus: columnValues(schema, all, STATUS)[0] ?? null,
    ...(all.length === 0 && !declaresCards && hasNotes && { hasOnlyNotes: true }),
  };
  return { all, board };
}

/** Comes from all cards, so that the columns stay in place while somebody types a filter. */
function columnValues(schema: Schema, files: readonly FileSummary[], by: string): readonly Json[] {
  const declared = declaredFields(schema).find(({ name }) => name === by)?.values ?? [];
  const lists = files.map((file) => valuesOf(file, by));
  const used = [...new Set(lists.flat().map((value) => JSON.stringify(value)))]
    .sort((a, b) => (foldText(a) < foldText(b) ? -1 : 1))
    .map((text) => JSON.parse(text) as Json);
  const values = [...declared, ...used];
  const isOrdered = schema.types.some(({ fields }) => fields.get(by)?.values != null);
  if (by === STATUS && !isOrdered) values.sort((a, b) => stageOf(a) - stageOf(b));
  return lists.some((list) => list.length === 0) ? [...values, null] : values;
}

/** An unknown status goes just before `done`. */
function stageOf(status: Json): number {
  const stages = typeof status === 'string' ? STAGES.exec(status)?.slice(1) : undefined;
  return stages?.findIndex((stage) => stage !== undefined) ?? 3.5;
}

/** Adds to a file's summary what depends on other files, on claims and on `wn.yaml`. */
export class CardReader {
  private readonly readiness: TaskReadiness;
  private readonly links: FieldLinks;
  private readonly owners: ReadonlyMap<NodeId, Author>;
  private readonly conflicts = new Map<NodeId, Conflict[]>();

  constructor(
    private readonly replica: Replica,
    readonly schema: Schema,
    /** For a blocker. Without a title, its name shows. */
    private readonly titleOf: (node: NodeId) => string | undefined = () => undefined,
  ) {
    this.readiness = new TaskReadiness(replica, schema);
    this.links = new FieldLinks(replica, schema, this.readiness.references);
    this.owners = claimOwners(replica);
    for (const conflict of listConflicts(replica)) {
      for (const { node } of [conflict, ...(conflict.kind === 'name' ? conflict.others : [])])
        pushTo(this.conflicts, node, conflict);
    }
  }

  conflictsOf(node: NodeId): readonly Conflict[] {
    return this.conflicts.get(node) ?? [];
  }

  filterable(file: FileSummary): FilterableCard {
    return {
      file,
      otherWords: foldText(this.owners.get(file.entry.node)?.name ?? ''),
      queryable: () => this.queryable(file),
    };
  }

  summarise(file: FileSummary): CardSummary {
    const { entry, title, fields, isBroken, createdAt } = file;
    const { title: _title, [ORDER_FIELD]: order, ...shown } = fields;
    const item = this.queryable(file);
    const claimedBy = this.owners.get(entry.node);
    const status = fields[STATUS];
    const isDone =
      typeof status === 'string' && isAmong(status, this.schema.taskRulesOf(entry.path).done);
    const urgency = this.urgencyOf(file);
    const links = this.links.indirectIn(file);
    return {
      id: showId(entry.node),
      path: entry.path,
      title,
      fields: shown,
      // The time, and the beginning of the log for cards of the same time.
      order: typeof order === 'string' ? order : createdAt.slice(0, 18),
      ...(urgency !== null && { urgency }),
      ...(claimedBy !== undefined && { claimedBy }),
      ...(this.conflicts.has(entry.node) && { conflict: true }),
      ...(item.mayBeBlocked(fields) && item.blocked && { blocked: true, ...this.waitsFor(entry) }),
      ...(links.length > 0 && { links }),
      ...(isDone && { done: true }),
      ...(isBroken && { broken: true }),
    };
  }

  private waitsFor(entry: ViewEntry): Pick<CardSummary, 'waitsFor'> {
    const waitsFor = this.readiness
      .awaitedBy(entry)
      .map((task) => (typeof task === 'string' ? task : (this.titleOf(task.node) ?? task.path)));
    return nonEmpty({ waitsFor });
  }

  /** Uses the meaning of a word or number, else the priority's place among the declared values. */
  private urgencyOf({ entry, fields }: FileSummary): NonNullable<CardSummary['urgency']> | null {
    const priority = fields[PRIORITY];
    if (typeof priority !== 'string' && typeof priority !== 'number') return null;
    const declared = this.schema.fieldOf(entry.path, null, PRIORITY)?.values ?? [];
    const rank = urgencyRank(priority, null);
    const isKnown =
      rank !== Number.MAX_VALUE && (typeof priority === 'string' || declared.length < 2);
    if (isKnown) return (['urgent', 'high', 'medium'] as const)[Math.floor(rank)] ?? 'low';
    const place = urgencyRank(priority, declared);
    if (place === Number.MAX_VALUE) return null;
    return place === 0 ? 'high' : place < declared.length - 1 ? 'medium' : 'low';
  }

  private queryable({ entry }: FileSummary): QueryableFile {
    return new QueryableFile(this.replica, this.schema, this.readiness, entry);
  }
}
