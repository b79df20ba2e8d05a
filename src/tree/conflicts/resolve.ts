/**
 * Settles conflicts. The operation for it has both sides in its past, so the conflict is gone on
 * every device. For fields and contents, `mine` keeps what the user wrote (`chooseSide.ts`). For
 * deletes, names and moves, it keeps what shows. `theirs` takes the other side. `kept` keeps what
 * shows, and `lost` takes what doesn't. `both` keeps the two versions of a text or file, and a value
 * replaces them.
 */
import { WnError, safeAndNext } from '../../core/errors.js';
import { unfinished } from '../../core/hints/commandName.js';
import { showId, type NodeId } from '../../core/model/ids.js';
import type { Op } from '../../core/model/op.js';
import { wn, workspacePath } from '../../core/hints/commandLine.js';
import { say, type UserText } from '../../core/phrase.js';
import { suffixedName } from '../../crdt/names.js';
import { type AnyFieldType, FIELD_TYPES } from '../../crdt/registry.js';
import { makesCycle } from '../../crdt/tree.js';
import type { OpSink } from '../../repo/draft.js';
import type { Replica } from '../../repo/replica.js';
import type { ViewEntry } from '../../repo/view.js';
import { conflictsOfAuthor, sideOfAuthor, type AuthorChoice } from './authorsSide.js';
import { chooseSide, type SideName } from './chooseSide.js';
import { answeredBytes, prepareAnswer, isBetweenWholeTexts } from './chosenContent.js';
import { listConflicts, type Conflict } from './conflicts.js';
import { bothVersions } from './keepBoth.js';
import { settleReplacedEdits } from './replacedEdits.js';
import { settleLateWork } from './lateWork.js';
import type { NotUndonePart } from '../history/inverse.js';
import { isFileWithoutStrongState, resolveContentOps } from '../text/contentSides.js';
import { deleteOps, type ChangeCommitter, type WorkCopyWithoutCommit } from '../commit/edit.js';
import { settleLostEdits } from './deletedEdits.js';
import { asField, type CrdtName, type FieldValue } from '../fields/field.js';
import { resolveFieldOps } from '../fields/fieldOps.js';
import { crdtOfKind } from '../fields/fieldSpec.js';
import { whyUnsafeName, baseName, joinPath, parentPath } from '../paths/names.js';
import { addOpsUnlessOwned } from '../fields/owned.js';
import { fieldsShown } from '../text/renderFile.js';
import { chosenClashText, type ChosenVersion } from './textClashes.js';
import { decideText, textPlacesOf, type TextDecision } from './decideText.js';
import { writePlaceChoices, type PlaceChoices } from '../race/placeChoices.js';
import { withSpaceOfPlace } from './typedText.js';
import { endWaitingOps } from '../text/hiddenWaiting.js';
import type { Value } from '../../crdt/value.js';
import { markedWith } from '../text/textOps.js';
import { parseValue } from '../fields/assignments.js';
import type { CommitOutcome } from '../commit/workCopy.js';
import { stampLog, type Stamp } from '../../core/model/hlc.js';
import { overruledCommits, withLostEdit } from '../race/lostCommits.js';
import { losingVersions } from './versionCopies.js';
import { addFileBeside } from '../commit/fileBeside.js';
import { FILE_MESSAGES } from '../paths/fileMessages.js';

export type ConflictChoice =
  | { readonly take: SideName }
  | { readonly take: 'both' }
  /** As typed; the schema decides how to read it. */
  | { readonly take: 'value'; readonly text: string; readonly takesSecrets?: boolean };

export interface ResolveRequest {
  readonly path: string;
  /** Selects among the conflicts at the path. */
  readonly matches: (conflict: Conflict) => boolean;
  readonly choice: ConflictChoice | AuthorChoice;
  /** Leaves each text as it is, because its author has seen the changes that wait. */
  readonly dropsWaiting?: boolean;
}

export interface ResolveOutcome extends CommitOutcome {
  readonly resolved: number;
  readonly remaining: number;
  /** Parts of a change that stay although it was to be undone. */
  readonly notUndone: readonly NotUndonePart[];
  /** The files that get the choice only once their other places are decided, too. */
  readonly undecided: readonly string[];
}

/** Settling one conflict can bring up another. */
const ROUNDS_MAX = 4;

/**
 * If `by` makes strong commits, `ordinary` commits the decisions about late work. Throws `not_found`
 * if there is nothing to settle; `usage`, `invalid`, `exists`, `conflict`.
 */
export function resolveConflicts(
  work: WorkCopyWithoutCommit,
  options: ResolveRequest,
  by: ChangeCommitter<CommitOutcome>,
  ordinary = by,
): Promise<ResolveOutcome> {
  // An answer's blob is stored before its commit, and no sweep may free it in between.
  return work.replica.blobs.pins.during(() =>
    resolveInRounds(work, options, by, ordinary, ROUNDS_MAX),
  );
}

async function resolveInRounds(
  work: WorkCopyWithoutCommit,
  options: ResolveRequest,
  by: ChangeCommitter<CommitOutcome>,
  ordinary: ChangeCommitter<CommitOutcome>,
  rounds: number,
): Promise<ResolveOutcome> {
  const { replica } = work;
  const { path, choice } = options;
  const matching = (): readonly Conflict[] => {
    const listed = listConflicts(replica, [path]).filter(options.matches);
    return choice.take === 'author'
      ? conflictsOfAuthor(replica, listed, choice)
      : conflictsForChoice(choice, listed);
  };
  let resolved = 0;
  let notUndone: readonly NotUndonePart[] = [];
  const choices = new Map<NodeId, PlaceChoices>();
  const listed = matching();
  const committer = listed.every(({ kind }) => kind === 'late') ? ordinary : by;
  const merges = listed.some((conflict) => isBetweenWholeTexts(replica, conflict))
    ? await work.transact(() =>
        mergedAnswers(replica, decisionsAbout(replica, matching(), options), options),
      )
    : new Map<string, null>();
  const committed = await committer.change(FILE_MESSAGES.resolve(path, choice.take), (draft) => {
    // Each side of a conflict is in the history. Only a value that the user has typed is new.
    draft.takesSecrets = choice.take !== 'value' || choice.takesSecrets;
    const all = matching();
    resolved = all.length;
    checkMatches(path, choice, all);
    // Late work has the last round, because undoing it starts from the other conflicts' results.
    const decisions = decisionsAbout(replica, all, options);
    if (decisions.length === 0) {
      const { take } = choice;
      if (take !== 'mine' && take !== 'theirs') throw noValue('late work');
      inOrdinaryCommit(draft, (sink) => {
        const late = matching().filter((conflict) => conflict.kind === 'late');
        notUndone = settleLateWork(replica, sink, late, take);
      });
    }
    // Conflicts in one text are settled in one edit, since each moves the text after it.
    for (const [node, chosen] of chosenByNode(replica, decisions)) {
      const { conflict } = chosen[0]!;
      const decision = textDecision(work, conflict, chosen, options);
      if (decision.choices !== undefined) choices.set(node, decision.choices);
      refuseIfStrong(draft, path, decision.ops);
      const hint = strongResolutionHint(conflict, options.choice);
      addOpsUnlessOwned(draft, replica, decision.ops, hint);
    }
    for (const [conflict, choice] of decisions) {
      if (conflict.kind === 'edit')
        inOrdinaryCommit(draft, (sink) =>
          settleLostEdits(replica, sink, conflict.node, takesOtherSide(choice)),
        );
      if (conflict.kind === 'replace' && isSide(choice))
        inOrdinaryCommit(draft, (sink) => {
          const left = settleReplacedEdits(replica, sink, conflict, choice.take);
          notUndone = [...notUndone, ...left];
        });
      for (const copy of choice.take === 'both' ? losingVersions(work, conflict) : [])
        addFileBeside(replica, draft, copy.node, baseName(copy.path), copy.value);
      const ops =
        mergedOps(replica, merges, conflict) ?? resolutionOps(work, conflict, choice, path);
      refuseIfStrong(draft, path, ops);
      addOpsUnlessOwned(draft, replica, ops, strongResolutionHint(conflict, options.choice));
    }
  });
  if (choices.size > 0) await work.transact(() => storeChoices(replica, choices));
  // Resolving can cause a new conflict: a renamed folder may reappear when its last file is
  // deleted. Applies the same choice again.
  if (
    rounds > 1 &&
    isSide(choice) &&
    matching().some(({ kind }) => kind !== 'late' || !isLabel(choice))
  ) {
    return { ...(await resolveInRounds(work, options, by, ordinary, rounds - 1)), resolved };
  }
  const undecided = [...choices].flatMap(([node, kept]) =>
    Object.keys(kept).length > 0 ? (replica.view.pathOf(node) ?? []) : [],
  );
  return { ...committed, resolved, remaining: listConflicts(replica).length, notUndone, undecided };
}

type Decision = readonly [Exclude<Conflict, { kind: 'late' }>, ConflictChoice];

/** What this round decides. The places in a text come before its conflict with a whole version. */
function decisionsAbout(
  replica: Replica,
  conflicts: readonly Conflict[],
  { choice }: ResolveRequest,
): readonly Decision[] {
  const withPlaces = nodesWithPlaces(conflicts);
  const waits = (conflict: Conflict): boolean =>
    isSide(choice) && withPlaces.has(conflict.node) && isBetweenWholeTexts(replica, conflict);
  return conflicts
    .filter((conflict) => conflict.kind !== 'late')
    .filter((conflict) => !waits(conflict))
    .map((conflict) =>
      choice.take === 'author' ? sideOfAuthor(replica, conflict, choice) : [conflict, choice],
    );
}

function nodesWithPlaces(conflicts: readonly Conflict[]): ReadonlySet<NodeId> {
  return new Set(conflicts.flatMap(({ kind, node }) => (kind === 'text' ? node : [])));
}

/** For each conflict between whole texts, by `versionsKey`. Null if the chosen version stays as it is. */
type MergedAnswers = ReadonlyMap<string, (() => readonly Op[]) | null>;

/** Runs before the commit, because filling a draft can't wait for a blob to be stored. */
async function mergedAnswers(
  replica: Replica,
  decisions: readonly Decision[],
  { dropsWaiting = false }: ResolveRequest,
): Promise<MergedAnswers> {
  const merges = new Map<string, (() => readonly Op[]) | null>();
  const withPlaces = nodesWithPlaces(decisions.map(([conflict]) => conflict));
  for (const [conflict, choice] of decisions) {
    if (!isBetweenWholeTexts(replica, conflict)) continue;
    const { node, field } = conflict;
    const bytes =
      isSide(choice) && !dropsWaiting && !withPlaces.has(node)
        ? answeredBytes(
            replica,
            conflict,
            chooseSide(replica, node, [field, ...field.losers], choice.take),
          )
        : null;
    merges.set(
      versionsKey(replica, node),
      bytes && (await prepareAnswer(replica, conflict, bytes)),
    );
  }
  return merges;
}

/** Changes with each commit that touches the file. */
function versionsKey({ view }: Replica, node: NodeId): string {
  return JSON.stringify([node, [...view.record(node).touches]]);
}

/** Throws `busy` if another process has changed the file since `mergedAnswers`. */
function mergedOps(
  replica: Replica,
  merges: MergedAnswers,
  conflict: Conflict,
): readonly Op[] | null {
  if (!isBetweenWholeTexts(replica, conflict)) return null;
  const ops = merges.get(versionsKey(replica, conflict.node));
  if (ops !== undefined) return ops && ops();
  throw new WnError('busy', `a new version of ${conflict.path} has just arrived`, {
    safe: 'nothing was changed',
    hint: say`see its conflict again: ${wn('conflicts', [workspacePath(conflict.path)])}`,
  });
}

async function storeChoices(
  { ports }: Replica,
  choices: ReadonlyMap<NodeId, PlaceChoices>,
): Promise<void> {
  for (const [node, kept] of choices) await writePlaceChoices(ports.storage, node, kept);
}

/** The group decides fields, whole contents and deletes, but no places in a text, names or moves. */
function refuseIfStrong(draft: OpSink, path: string, ops: readonly Op[]): void {
  if (!draft.whole || ops.every(({ op }) => op === 'field' || op === 'delete')) return;
  throw new WnError(
    'invalid',
    `${path || 'the workspace'} has a conflict that a strong commit can’t resolve`,
    {
      safe: 'nothing was changed',
      hint: 'run the command again without --strong',
    },
  );
}

/** For conflicts of which the group knows nothing, so that only an ordinary commit can end them. */
function inOrdinaryCommit(draft: OpSink, fill: (draft: OpSink) => void): void {
  if (draft.afterwards === undefined) fill(draft);
  else draft.afterwards(fill);
}

function isSide(choice: ResolveRequest['choice']): choice is { readonly take: SideName } {
  return choice.take !== 'both' && choice.take !== 'value' && choice.take !== 'author';
}

/** Late work has no labels. */
function isLabel({ take }: Pick<ConflictChoice, 'take'>): boolean {
  return take === 'kept' || take === 'lost';
}

/** For deletes, names and moves, where `mine` means the present state. */
function takesOtherSide({ take }: ConflictChoice): boolean {
  return take === 'theirs' || take === 'lost';
}

/** A typed value, a label and `both` apply only to the conflicts that can take them, if there are any. */
export function conflictsForChoice<Listed extends Pick<Conflict, 'kind'>>(
  { take }: Pick<ConflictChoice, 'take'>,
  conflicts: readonly Listed[],
): readonly Listed[] {
  if (take === 'mine' || take === 'theirs') return conflicts;
  const kinds =
    take === 'both' ? ['text', 'name', 'body'] : ['text', 'name', 'field', 'type', 'body'];
  const fitting = conflicts.filter(({ kind }) =>
    isLabel({ take }) ? kind !== 'late' : kinds.includes(kind),
  );
  return fitting.length > 0 ? fitting : conflicts;
}

export function nothingToResolveError(path: string): WnError {
  return new WnError('not_found', `nothing to resolve at ${path}`, {
    hint: say`see: ${wn('conflicts')}`,
  });
}

function checkMatches(
  path: string,
  { take }: ResolveRequest['choice'],
  conflicts: readonly Conflict[],
): void {
  if (conflicts.length === 0) throw nothingToResolveError(path);
  if (take === 'value' && conflicts.length > 1) {
    throw new WnError(
      'usage',
      `${conflicts.length} conflicts are at ${path}, and one value was given`,
      {
        safe: 'nothing was changed',
        hint: 'name one: --field NAME, or for a name conflict the path of the other file',
      },
    );
  }
}

/** Only the group can settle conflicts about its own decisions. */
function strongResolutionHint(conflict: Conflict, choice: ResolveRequest['choice']): UserText {
  const answer = 'text' in choice ? choice.text : choice.take;
  const key = 'field' in conflict ? conflict.field.path : [];
  const field = typeof key[0] === 'string' ? key.join('.') : null;
  return safeAndNext(
    'nothing was changed',
    say`let the consensus group decide: ${wn('conflicts', [workspacePath(conflict.path)], { field, resolve: answer, strong: true })}`,
  );
}

function resolutionOps(
  work: WorkCopyWithoutCommit,
  conflict: Exclude<Conflict, { kind: 'late' }>,
  choice: ConflictChoice,
  path: string,
): readonly Op[] {
  const { replica } = work;
  switch (conflict.kind) {
    case 'field':
    case 'type':
    case 'body':
      return fieldOps(work, conflict, choice);
    case 'text':
      return [];
    case 'delete':
      if (!isSide(choice)) throw noValue('a delete');
      return takesOtherSide(choice)
        ? deleteOps(replica, conflict.path)
        : [{ op: 'revive', node: conflict.node }];
    case 'edit':
      if (!isSide(choice)) throw noValue('a delete');
      return [];
    case 'replace':
      if (!isSide(choice)) throw noValue('an edit of a replaced file');
      return [];
    case 'name':
      return nameOps(replica, conflict, choice, path);
    case 'move':
      return moveOps(replica, conflict, choice);
  }
}

type ChosenInConflict = ChosenVersion & { readonly conflict: Conflict };

function chosenByNode(
  replica: Replica,
  decisions: readonly (readonly [Conflict, ConflictChoice])[],
): ReadonlyMap<NodeId, readonly ChosenInConflict[]> {
  const chosen = decisions.flatMap(([conflict, choice]): readonly ChosenInConflict[] => {
    if (conflict.kind === 'text') {
      const version = textChosen(replica, conflict, choice);
      return [{ conflict, place: conflict.place, version, keepsBoth: choice.take === 'both' }];
    }
    // The field is rendered over this text, whichever version stays.
    const places = 'places' in conflict ? (conflict.places ?? []) : [];
    return places.map((place) => ({ conflict, place, version: place.kept }));
  });
  return Map.groupBy(chosen, ({ conflict }) => conflict.node);
}

/** `conflict` is any of those in the text. */
function textDecision(
  work: WorkCopyWithoutCommit,
  conflict: Conflict,
  chosen: readonly ChosenVersion[],
  { dropsWaiting = false }: ResolveRequest,
): TextDecision {
  const [{ replica }, { node, path }] = [work, conflict];
  const places = textPlacesOf(replica, node, conflict.kind === 'text' ? conflict.whole : undefined);
  const decision = decideText(replica, node, places, chosen, dropsWaiting);
  const byLines = places.whole === undefined && work.schemaInForce().mergesByLines(path);
  return byLines ? { ops: markedWith({ byLines }, decision.ops) } : decision;
}

function textChosen(
  replica: Replica,
  { node, path, place }: Extract<Conflict, { kind: 'text' }>,
  choice: ConflictChoice,
): string {
  if (choice.take === 'both') {
    const both = bothVersions(path, replica.view.text(node), place);
    if (both !== null) return both;
    throw new WnError('usage', `line ${place.line} of ${path} can’t hold both values`, {
      safe: 'nothing was changed',
      hint: 'choose mine or theirs, or edit the file and commit',
    });
  }
  return choice.take === 'value'
    ? withSpaceOfPlace(choice.text, place)
    : chosenClashText(replica, node, place, choice.take);
}

function noValue(what: string): WnError {
  return new WnError('usage', `${what} can only be resolved with mine or theirs`, {
    safe: 'nothing was changed',
  });
}

type FieldConflict = Extract<Conflict, { kind: 'field' | 'type' | 'body' }>;

function fieldOps(
  work: WorkCopyWithoutCommit,
  conflict: FieldConflict,
  choice: ConflictChoice,
): readonly Op[] {
  const { node, field } = conflict;
  const isContent = conflict.kind === 'body' && isFileWithoutStrongState(work.replica, node);
  if (choice.take === 'both') {
    if (!isContent) throw noValue('this conflict');
    return contentOps(work.replica, node, field.value);
  }
  if (choice.take === 'value') {
    const [type, value] = typedValue(work, conflict, choice.text);
    return resolveFieldOps(work.replica, node, field.path, type, value);
  }
  const { type, value, at } = chooseSide(work.replica, node, [field, ...field.losers], choice.take);
  if (isContent) return contentOps(work.replica, node, value);
  const merged = typeof value === 'string' ? withOverruledEdits(work, conflict, at) : null;
  return resolveFieldOps(work.replica, node, field.path, type, merged ?? value);
}

/** A decided text with all undisputed edits, and the `chosen` write at disputed places. Else null. */
function withOverruledEdits(
  work: WorkCopyWithoutCommit,
  { node, kind, field }: FieldConflict,
  chosen: Stamp,
): string | null {
  const { replica } = work;
  if (kind !== 'body' || typeof field.value !== 'string') return null;
  const all = overruledCommits(replica, node);
  if (chosen !== field.at && !all.some(({ log }) => log === stampLog(chosen))) return null;
  return all.reduce((text, lost) => {
    const side = lost.log === stampLog(chosen) ? 'loser' : 'winner';
    return withLostEdit(replica, work.schemaInForce(), lost, text, side);
  }, field.value);
}

function contentOps(replica: Replica, node: NodeId, value: Value | undefined): readonly Op[] {
  const isHidden = replica.view.content(node).kind !== 'text';
  const ended = isHidden
    ? endWaitingOps(replica, node, typeof value === 'string' ? value : undefined)
    : [];
  return [...ended, ...resolveContentOps(replica, node, value)];
}

/** Throws `invalid` for a value that the schema refuses. */
function typedValue(
  work: WorkCopyWithoutCommit,
  { node, path, field }: FieldConflict,
  text: string,
): [AnyFieldType, FieldValue] {
  const [name] = field.path;
  if (field.path.length > 1 || typeof name !== 'string') throw noValue('this');
  const schema = work.schema();
  const kind = schema.kindOf(path, null, name);
  const crdt = kind === null ? (field.type.name as CrdtName) : crdtOfKind(kind);
  const typed = asField(parseValue(text, kind), crdt);
  schema.check(path, null, name, typed.value, fieldsShown(work.replica, node).get(name));
  return [FIELD_TYPES.find((type) => type.name === typed.crdt)!, typed.value];
}

type NameConflict = Extract<Conflict, { kind: 'name' }>;

/** Gives all but one worknode a name of their own: the name that shows, or the one given. */
function nameOps(
  replica: Replica,
  conflict: NameConflict,
  choice: ConflictChoice,
  path: string,
): readonly Op[] {
  const { view } = replica;
  const { others } = conflict;
  const named = others.find((other) => other.path === path);
  if (choice.take === 'value') {
    const only = named ?? (others.length === 1 ? others[0] : undefined);
    if (only === undefined) {
      throw new WnError('usage', `${others.length} others have the name of ${path}`, {
        safe: 'nothing was changed',
        hint: `name one: ${others.map((other) => other.path).join(', ')}`,
      });
    }
    return rename(replica, only, freeName(replica, only, choice.text));
  }
  if (!takesOtherSide(choice)) {
    return (named === undefined ? others : [named]).flatMap((other) =>
      rename(replica, other, other.name),
    );
  }
  const heir = named ?? others.at(-1);
  const keeper = view.entry(conflict.path);
  const rest = others.filter((other) => other !== heir);
  return [
    ...(keeper === null
      ? []
      : rename(replica, keeper, suffixedName(keeper.name, showId(keeper.node).slice(0, 10)))),
    ...rest.flatMap((other) => rename(replica, other, other.name)),
  ];
}

/** Throws `invalid` for an impossible name, `exists` for a taken one. */
function freeName({ view }: Replica, entry: ViewEntry, name: string): string {
  const why = whyUnsafeName(name);
  if (why !== null)
    throw new WnError('invalid', `the name ${name} ${why}`, {
      safe: 'nothing was changed',
      hint: 'choose another',
    });
  const taken = view.entry(joinPath(parentPath(entry.path), name));
  if (taken === null || taken.node === entry.node) return name;
  throw new WnError('exists', `${taken.path} exists already`, {
    safe: 'nothing was changed',
    hint: 'choose another name',
  });
}

function rename({ view }: Replica, entry: ViewEntry, name: string): readonly Op[] {
  return entry.united.flatMap((node): Op[] => {
    const { placed } = view.record(node);
    return placed === null ? [] : [{ op: 'place', node, parent: placed.parent, name }];
  });
}

type MoveConflict = Extract<Conflict, { kind: 'move' }>;

function moveOps(
  { view }: Replica,
  { node, path, moves }: MoveConflict,
  choice: ConflictChoice,
): readonly Op[] {
  if (!isSide(choice)) throw noValue('a move');
  const [lost] = moves;
  const target = takesOtherSide(choice) ? (lost ?? null) : view.record(node).placed;
  if (target === null) return [];
  if (makesCycle(node, target.parent, (id) => view.record(id).placed)) {
    throw new WnError('invalid', `${path} would be inside itself`, {
      safe: 'nothing was changed',
      hint: say`move ${baseName(view.pathOf(target.parent) ?? 'that folder')} out of it first: ${unfinished('mv')}`,
    });
  }
  return [{ op: 'place', node, parent: target.parent, name: target.name }];
}
