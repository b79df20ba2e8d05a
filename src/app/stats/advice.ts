/**
 * Advises how to declare the fields that devices have raced for. Changes nothing.
 * docs/reference/schema.md has the rules.
 */
import { memoize } from '../../core/collections.js';
import { orNull } from '../../core/errors.js';
import type { DeviceId, NodeId } from '../../core/model/ids.js';
import { wn, workspacePath } from '../../core/hints/commandLine.js';
import { say, type UserText } from '../../core/phrase.js';
import { isOwned } from '../../repo/fold/api.js';
import { commitKey, type CommitRef } from '../../repo/history/api.js';
import type { Replica } from '../../repo/replica.js';
import { parseAssignment } from '../../tree/fields/assignments.js';
import { isList, isValidFieldKey, toJson, type FieldValue } from '../../tree/fields/field.js';
import { whyValueRefused, type FieldKind, type FieldSpec } from '../../tree/fields/fieldSpec.js';
import { isModifiedTimeField } from '../../tree/fields/latestDate.js';
import { parseSchema } from '../../tree/fields/parseSchema.js';
import type { Schema } from '../../tree/fields/schema.js';
import { flowText } from '../../tree/fields/yamlText.js';
import { lastKnownPath } from '../../tree/paths/lastPath.js';
import { readField } from '../../tree/text/readFields.js';
import { supportsFields } from '../../tree/text/renderFields.js';
import { fieldShown } from '../../tree/text/renderFile.js';
import { openLedger } from '../workspace/ledger.js';
import { ledgerChangesAfter } from '../workspace/ledgerChanges.js';
import { classifyCommits } from './levels.js';
import { patternOf, type FieldFacts, type RacePattern } from './patterns.js';
import { fieldHistories, type FieldHistory, type Race } from './races.js';
import { patternsOf, schemaTextWith, Scopes, type Declaration, type Scope } from './schemaEdit.js';
import { strongFieldWrites, type StrongFieldWrite } from './strongFields.js';

/** One race can be an accident. */
const FITTING_RACES_MIN = 2;
const FITTING_SHARE_MIN = 2 / 3;
const UNCONTESTED_WRITES_MIN = 20;

type Remedy = Declaration['declare'] & { readonly type?: FieldKind };

const STRONG: Remedy = { strong: true };
const REMEDIES: Readonly<Record<RacePattern, Remedy | null>> = {
  steps: { type: 'counter' },
  items: { type: 'set' },
  dates: { type: 'date', latest: true },
  taken: STRONG,
  transition: STRONG,
  other: null,
};

/** A field in the files of one type. */
export interface RacedField extends Omit<Declaration, 'declare'> {
  readonly races: number;
  readonly files: number;
  /** The most frequent pattern; `other` only if no race has another. */
  readonly pattern: RacePattern;
  /** The races whose pattern calls for the same declaration. */
  readonly fitting: number;
  /** The newest race with that pattern. */
  readonly example: { readonly path: string; readonly from: unknown; readonly to: unknown[] };
}

export interface FieldAdvice extends RacedField, Declaration {
  /** Only for `strong`: the field's changes, and the estimate of those that would have failed. */
  readonly writes: { readonly total: number; readonly offline: number } | null;
}

/** `values`: the remedy would refuse a value that a file or `wn.yaml` has. */
export type WhyNoAdvice = 'few' | 'mixed' | 'values';

/** A file whose plain value keeps racing until one device writes it with the declared type. */
export interface Conversion {
  readonly path: string;
  readonly field: string;
  /** Null if `wn set` can't spell the field's name. */
  readonly command: UserText | null;
}

export interface StatsAdvice {
  readonly fields: readonly FieldAdvice[];
  /** Fields with races, but without advice. */
  readonly unclear: readonly (RacedField & { readonly why: WhyNoAdvice })[];
  /** Fields that are declared strong, with many writes and no refusal. */
  readonly uncontested: readonly { type: string; field: string; writes: number }[];
  /** The whole `wn.yaml` with the advice; null if there is none. */
  readonly schema: string | null;
  readonly conversions: readonly Conversion[];
}

interface Sources {
  readonly replica: Replica;
  readonly schema: Schema;
  readonly pathOf: (node: NodeId) => string;
  /** Null for a file that can't have fields. */
  readonly scopeOf: (node: NodeId) => Scope | null;
  readonly filesIn: ReadonlyMap<Scope | null, readonly NodeId[]>;
  readonly isMerged: (commit: CommitRef) => boolean;
  /** The only voter, if there is just one. It needs no network for a strong commit. */
  readonly loneVoter: DeviceId | null;
}

interface FieldGroup<Item> {
  readonly scope: Scope;
  readonly field: string;
  readonly spec: FieldSpec | null;
  readonly items: readonly Item[];
}

/** `schemaText` is the `wn.yaml` on disk. Throws `invalid` if it isn't a schema. */
export async function collectAdvice(replica: Replica, schemaText: string): Promise<StatsAdvice> {
  const schema = parseSchema(schemaText);
  if (replica.genesis === null)
    return { fields: [], unclear: [], uncontested: [], schema: null, conversions: [] };
  const ledger = await openLedger(replica);
  const { voters } = ledger.state.configuration;
  const sources = sourcesOf(replica, schema, voters.length === 1 ? voters[0]!.device : null);
  const fields: FieldAdvice[] = [];
  const unclear: StatsAdvice['unclear'][number][] = [];
  const conversions: (readonly Conversion[])[] = [];
  const histories = fieldHistories(replica, ledgerChangesAfter(ledger, 0).changes);
  for (const group of groupByField(sources, histories)) {
    const raced = summariseRaces(sources, group);
    if (raced === null) continue;
    const declare = REMEDIES[raced.pattern];
    if (isSettled(sources, group, raced)) {
      conversions.push(conversionsTo(sources, group, group.spec?.kind));
      continue;
    }
    const why = whyNoAdvice(sources, group, raced);
    if (why !== null || declare === null) {
      unclear.push({ ...raced, why: why ?? 'mixed' });
      continue;
    }
    const writes = declare === STRONG ? countOfflineWrites(sources, group) : null;
    fields.push({ ...raced, declare, writes });
    conversions.push(conversionsTo(sources, group, declare.type));
  }
  return {
    fields,
    unclear,
    uncontested: uncontestedFields(sources, strongFieldWrites(ledger, replica.strong.index)),
    schema: fields.length === 0 ? null : schemaTextWith(schemaText, fields),
    conversions: conversions.flat(),
  };
}

function sourcesOf(replica: Replica, schema: Schema, loneVoter: DeviceId | null): Sources {
  const { view } = replica;
  const scopes = new Scopes(schema);
  const pathOf = memoize(Infinity, (node: NodeId) => lastKnownPath(view, node));
  const scopeOf = (node: NodeId): Scope | null =>
    supportsFields(pathOf(node)) ? scopes.of(pathOf(node)) : null;
  const files = [...view.walk()].filter(({ type }) => type === 'file').map(({ node }) => node);
  const filesIn = Map.groupBy(files, scopeOf);
  let merged: ReadonlySet<string> | undefined;
  const isMerged = (commit: CommitRef): boolean =>
    (merged ??= classifyCommits(replica).merged).has(commitKey(commit));
  return { replica, schema, pathOf, scopeOf, filesIn, isMerged, loneVoter };
}

/** Sorted by type and field. */
function groupByField<Item extends { readonly node: NodeId; readonly field: string }>(
  { schema, scopeOf }: Sources,
  all: Iterable<Item>,
): readonly FieldGroup<Item>[] {
  const groups = Map.groupBy(all, ({ node, field }) =>
    JSON.stringify([scopeOf(node)?.type, field]),
  );
  return [...groups]
    .sort(([a], [b]) => (a < b ? -1 : 1))
    .flatMap(([, items]) => {
      const { node, field } = items[0]!;
      const scope = scopeOf(node);
      if (scope === null || !isValidFieldKey(field)) return [];
      const spec = scope.folder === null ? schema.fieldOf('', scope.type, field) : null;
      return [{ scope, field, spec, items }];
    });
}

/** Null if no race lost anything. */
function summariseRaces(sources: Sources, group: FieldGroup<FieldHistory>): RacedField | null {
  const { scope, field, items } = group;
  const facts = factsOf(group);
  const races = items
    .flatMap((history) => history.races)
    .sort((a, b) => (a.at < b.at ? -1 : 1))
    .flatMap((race): (Race & { readonly pattern: RacePattern })[] => {
      const pattern = patternOf(race, facts);
      return pattern === null ? [] : [{ ...race, pattern }];
    });
  const telling = races.filter(({ pattern }) => pattern !== 'other');
  const fitting =
    telling.length === 0
      ? races
      : largest(Map.groupBy(telling, ({ pattern }) => REMEDIES[pattern]));
  const newest = largest(Map.groupBy(fitting, ({ pattern }) => pattern)).at(-1);
  if (newest === undefined) return null;
  return {
    type: scope.type,
    match: patternsOf(scope),
    field,
    races: races.length,
    files: new Set(races.map(({ node }) => node)).size,
    pattern: newest.pattern,
    fitting: fitting.length,
    example: {
      path: sources.pathOf(newest.node),
      from: toJson(newest.from),
      to: newest.sides.map(({ last }) => toJson(last)),
    },
  };
}

function largest<Item>(groups: ReadonlyMap<unknown, readonly Item[]>): readonly Item[] {
  return [...groups.values()].reduce((a, b) => (b.length > a.length ? b : a), []);
}

/** A value that only one file ever had, such as its title, is no first value. */
function factsOf({ spec, items }: FieldGroup<FieldHistory>): FieldFacts {
  const writes = items.flatMap((history) => history.writes);
  const firstValues = new Set(
    [spec?.default ?? null, spec?.values?.[0] ?? null].map((value) => flowText(value)),
  );
  for (const [text, same] of Map.groupBy(writes, ({ value }) => flowText(value))) {
    if (same.length > 1 && same.some(({ replaces }) => replaces.length === 0))
      firstValues.add(text);
  }
  return { spec, isFirstValue: (value) => firstValues.has(flowText(value)) };
}

/** Whether `wn.yaml`, or the field's name, already says how its races end. */
function isSettled(
  { schema }: Sources,
  { spec, field }: FieldGroup<FieldHistory>,
  { example }: RacedField,
): boolean {
  if (spec?.strong === true || (spec?.latest ?? null) !== null) return true;
  const crdt = schema.crdtOf(example.path, field) ?? 'register';
  return crdt !== 'register' || isModifiedTimeField(field);
}

function whyNoAdvice(
  { replica, filesIn, pathOf }: Sources,
  { scope, field, spec }: FieldGroup<FieldHistory>,
  { pattern, fitting, races }: RacedField,
): WhyNoAdvice | null {
  if (pattern === 'other') return 'mixed';
  if (fitting < FITTING_RACES_MIN) return 'few';
  const kind = REMEDIES[pattern]?.type;
  // The group prevents races of any pattern, but a type would merge the other patterns wrongly.
  if (kind === undefined) return null;
  if (fitting < FITTING_SHARE_MIN * races) return 'mixed';
  const advised = { ...(spec ?? UNDECLARED), kind };
  const isRefused = (value: FieldValue): boolean =>
    value !== null &&
    (whyValueRefused(advised, value) !== null || (kind === 'set' && !isList(value)));
  const refusesFile = (node: NodeId): boolean =>
    isRefused(readField(replica, node, pathOf(node), field) ?? null);
  return isRefused(advised.default) || filesIn.get(scope)?.some(refusesFile) ? 'values' : null;
}

const UNDECLARED: FieldSpec = {
  kind: 'register',
  values: null,
  transitions: new Map(),
  default: null,
  strong: false,
  latest: null,
};

/**
 * History doesn't record connections. A commit that is concurrent with another shows that its
 * device wasn't in sync, which is the nearest sign of being offline.
 */
function countOfflineWrites(
  { isMerged, loneVoter }: Sources,
  { items }: FieldGroup<FieldHistory>,
): FieldAdvice['writes'] {
  const changes = items.flatMap(({ writes }) => writes).filter(({ isInitial }) => !isInitial);
  const offline = changes.filter(({ ref, device }) => device !== loneVoter && isMerged(ref));
  return { total: changes.length, offline: offline.length };
}

/**
 * A declaration changes no stored value. `fieldOps.ts` keeps a plain number plain, and two devices
 * that each turn a list into a set undo each other's removals. So one device must convert them.
 */
function conversionsTo(
  { replica, filesIn, pathOf }: Sources,
  { scope, field }: FieldGroup<FieldHistory>,
  kind: FieldKind | undefined,
): readonly Conversion[] {
  if (kind !== 'counter' && kind !== 'set') return [];
  const canBeSet = orNull(() => parseAssignment(`${field}=`))?.key === field;
  return (filesIn.get(scope) ?? []).flatMap((node) => {
    const path = pathOf(node);
    const shown = fieldShown(replica, node, field);
    const isPlain = shown === undefined || (shown !== 'unset' && shown.crdt !== kind);
    if (!isPlain || isOwned(replica.view.record(node).strong, [field])) return [];
    const value = readField(replica, node, path, field) ?? null;
    if (value === null || value === 0 || flowText(value) === '[]') return [];
    const set = (text: string): UserText => wn('set', [workspacePath(path), `${field}=${text}`]);
    const command = say`${kind === 'counter' ? say`${set('')} && ` : ''}${set(flowText(value))}`;
    return [{ path, field, command: canBeSet ? command : null }];
  });
}

function uncontestedFields(
  sources: Sources,
  writes: Iterable<StrongFieldWrite>,
): StatsAdvice['uncontested'] {
  return groupByField(sources, writes)
    .filter(({ spec, items }) => spec?.strong === true && items.length >= UNCONTESTED_WRITES_MIN)
    .filter(({ items }) => !items.some(({ isRefused }) => isRefused))
    .map(({ scope, field, items }) => ({ type: scope.type, field, writes: items.length }));
}
