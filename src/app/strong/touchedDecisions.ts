/**
 * Finds and names the decisions of other devices that a strong commit takes back or adds to. The group
 * only checks that this copy has those decisions, and a sync may have brought them unnoticed.
 */
import { unlessDamaged } from '../../core/errors.js';
import { REPLACED_VERSIONS_MAX } from '../../core/limits.js';
import type { NodeId } from '../../core/model/ids.js';
import { encodeText } from '../../core/text/textForm.js';
import type { CommitOptions } from '../../tree/commit/commitTypes.js';
import { matchesPathFilter } from '../../tree/paths/names.js';
import { fieldReader, type RaceRules } from '../../tree/race/mergeRace.js';
import {
  compareWithDecisions,
  editsOfDeletedLines,
  removedLines,
  type DecidedLines,
} from '../../tree/text/decidedLines.js';
import { recordedOrCurrentBase, textOfBase, textOfEntry } from '../../tree/text/editedBase.js';
import { savedTextOf, type OldBufferSave } from '../../tree/text/oldBuffer.js';
import { fileContentOf } from '../../tree/text/readFile.js';
import { renderFieldsIntoText } from '../../tree/text/renderFields.js';
import { replacedBasesOfAnyAge } from '../../tree/text/staleSave.js';
import { mergeAsCommit, withMineAtClashes } from '../../tree/race/textPlaces.js';
import { raceRulesOf } from '../../tree/write/racedFile.js';
import { movesAmong } from '../../tree/scan/renames.js';
import type { UncommittedChange } from '../../tree/scan/uncommitted.js';
import { stateOfAuthor } from '../../tree/race/lostCommits.js';
import type { SavedFile } from './openSaves.js';
import type { Repository } from '../workspace/repository.js';

const ADJACENT_NAMED_MAX = 10;

export interface ComparedSave extends OldBufferSave, DecidedLines {
  /** True if a decided line or field is as it was before, beside another change. */
  readonly mayBeOldBuffer: boolean;
  /** The numeric fields that the save lowers or removes, if it takes a decision back. */
  readonly lowered: readonly string[];
}

function undoneCount({ dropped, revived }: DecidedLines): number {
  return dropped.length + revived.length;
}

/**
 * Compares each edited strong file with the versions that were on disk since this device last committed
 * it. Returns the comparison in which the save takes back most. Leaves out mere reverts.
 */
export async function compareSaves(
  { own, replica }: Repository,
  under: readonly string[] | undefined,
  changes: readonly UncommittedChange[] = [],
): Promise<readonly ComparedSave[]> {
  const movedTo = new Map(movesAmong(changes).map(({ from, path }) => [from, path]));
  const [state, schema] = [await own.treeState(), own.schemaInForce()];
  const compare = (node: NodeId, bases: readonly Uint8Array[]): ComparedSave | null => {
    const known = state.entryOf(node);
    const entry = known && { ...known, path: movedTo.get(known.path) ?? known.path };
    if (!entry || !matchesPathFilter(entry.path, under)) return null;
    const saved = replica.view.record(node).strong && savedTextOf(own.dir, entry);
    if (saved === null) return null;
    const [current, rules] = [
      textOfEntry(replica, entry)!,
      raceRulesOf({ replica, schema }, entry),
    ];
    // Each version costs three diffs. The oldest one lacks all decisions.
    const tried = bases.filter((_, at) => at === 0 || at >= bases.length - REPLACED_VERSIONS_MAX);
    const all = tried.map((packed) => {
      const base = recordedOrCurrentBase(replica, node, packed);
      const text = withoutDecisions(rules, current, textOfBase(replica, entry, base));
      return { text, base, ...compareWithDecisions(text, current, saved) };
    });
    if (all.some(({ hasOtherChange }) => !hasOtherChange)) return null;
    const { text, ...lines } = all.toSorted((a, b) => undoneCount(b) - undoneCount(a))[0]!;
    // This is the file after a lost race in which the user has chosen their own side.
    const withOwnSide = (): string =>
      withMineAtClashes(
        mergeAsCommit(entry.path, schema, { base: text, earlier: current, later: saved }),
      ).text;
    return {
      ...lines,
      node,
      path: entry.path,
      over: entry.hash,
      opened: encodeText(text, lines.base.form),
      mayBeOldBuffer: undoneCount(lines) > 0 && withOwnSide() !== saved,
      lowered: undoneCount(lines) > 0 ? loweredFields(rules, current, saved) : [],
    };
  };
  return [...replacedBasesOfAnyAge(replica.ports.storage)].flatMap(
    ([node, bases]) => unlessDamaged(() => compare(node, bases)) ?? [],
  );
}

/** The current file, with the `earlier` text and fields wherever another device has decided last. */
function withoutDecisions(rules: RaceRules, current: string, earlier: string): string {
  const isTheirs = (name?: string): boolean => rules.decidedBy(name) === 'others';
  const [text, other] = isTheirs() ? [earlier, current] : [current, earlier];
  const { names, get } = fieldReader(rules, other);
  const values = [...names, ...fieldReader(rules, text).names].flatMap((name) => {
    const value = isTheirs(name) === isTheirs() ? null : get(name);
    return value === null ? [] : [[name, value] as const];
  });
  return renderFieldsIntoText(text, new Map(values)).text;
}

function loweredFields(rules: RaceRules, current: string, saved: string): readonly string[] {
  const [before, after] = [fieldReader(rules, current), fieldReader(rules, saved)];
  const numberOf = (field: ReturnType<typeof before.get>): number =>
    field === 'unset' ? 0 : typeof field?.value === 'number' ? field.value : NaN;
  return before.names.filter((name) => numberOf(after.get(name)) < numberOf(before.get(name)));
}

/**
 * Call it before a commit is sent, and its result once the group has accepted. Only `--force` lets the
 * files `lacking` through, and the edits of `forcedSaves`.
 */
export async function watchDecidedLines(
  repository: Repository,
  { under, restored }: CommitOptions,
  lacking: readonly string[],
  forcedSaves: readonly SavedFile[],
): Promise<() => readonly string[]> {
  const { own, replica } = repository;
  const forced = [...lacking, ...forcedSaves.map(({ path }) => path)];
  const firstSaves = new Map(forcedSaves.map(({ node, saves }) => [node, saves[0]]));
  const [state, isForced] = [await own.treeState(), new Set(forced)];
  const compared = restored ? [] : await compareSaves(repository, under);
  const saves = new Map(compared.map((save) => [save.path, save]));
  const textOf = (node: NodeId): string | null => {
    const path = replica.view.pathOf(node);
    return path === null ? '' : (fileContentOf(replica, node, path)?.text ?? null);
  };
  const before = [...new Set([...forced, ...saves.keys()])].flatMap((path) => {
    const { node, type } = replica.view.entry(path) ?? {};
    if (node === undefined || type === 'folder' || replica.view.record(node).strong === null)
      return [];
    const entry = isForced.has(path) ? state.entryOf(node) : undefined;
    const save = firstSaves.get(node);
    const opened = save
      ? fileContentOf(stateOfAuthor(replica, save, save.seq - 1), node, path)?.text
      : entry && textOfEntry(replica, entry);
    return [{ node, path, text: textOf(node), opened }];
  });
  return () =>
    before.flatMap(({ node, path, text, opened }) => {
      const [now, save] = [textOf(node), saves.get(path)];
      if (!isForced.has(path))
        return now === text ? [] : warningsOfSave(save!, own.schemaInForce().isLog(path));
      if (text === null || now === null) return [`--force has replaced the decided ${path}`];
      const { undeleted } = compareWithDecisions(opened ?? text, text, now);
      const edited = editsOfDeletedLines(opened ?? text, text, now);
      const restoredLines = new Set([...undeleted, ...edited, ...(save?.undeleted ?? [])]);
      return takenBack('--force', path, removedLines(text, now), [...restoredLines]);
    });
}

function warningsOfSave(save: ComparedSave, isLog: boolean): readonly string[] {
  const { path, dropped, undeleted, replaced } = save;
  // In a log, everybody adds at the same place.
  const adjacent = isLog ? [] : save.adjacent;
  const more = Math.max(0, adjacent.length - ADJACENT_NAMED_MAX);
  return [
    ...takenBack('your commit', path, dropped, undeleted),
    ...naming(`your commit has replaced what another device added in ${path}`, replaced),
    ...naming(`another device has added at the same place in ${path}`, adjacent.slice(more)).map(
      (text) => (more > 0 ? `${text}, and ${more} more` : text),
    ),
  ];
}

function takenBack(
  actor: string,
  path: string,
  dropped: readonly string[],
  undeleted: readonly string[],
): readonly string[] {
  return [
    ...naming(`${actor} has taken back in ${path}`, dropped),
    ...naming(`${actor} has restored what another device deleted in ${path}`, undeleted),
  ];
}

function naming(what: string, lines: readonly string[]): readonly string[] {
  return lines.length === 0 ? [] : [`${what}: ${lines.map((line) => `"${line}"`).join(', ')}`];
}
