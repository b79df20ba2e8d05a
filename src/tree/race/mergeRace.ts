/**
 * The three-way merge of an uncommitted edit with the decisions that it has lost against. Pure
 * functions, which take a race one step further: first by the user's later edits, then by the group's
 * later decisions. The first step begins with `startOfRace`.
 */
import { lineReplacements } from '../../crdt/merge/common/merged.js';
import { equalFieldsOrUnset, type FieldOrUnset } from '../fields/field.js';
import { parseFrontMatterFields } from '../fields/frontMatter.js';
import type { Schema } from '../fields/schema.js';
import { fieldsOfNewFile } from '../text/parseFile.js';
import { renderFieldsIntoText, supportsFields } from '../text/renderFields.js';
import { placesChangedByBoth } from '../text/samePlace.js';
import {
  followPlaces,
  mergeAsCommit,
  overlap,
  replacePlaces,
  withFreshPlaces,
  withMineAtClashes,
  type FollowedPlace,
  type MergeRules,
  type Place,
  type TextWithPlaces,
} from './textPlaces.js';

/**
 * An edit decides only a place that the user was shown. Otherwise somebody who types on after a sync
 * in the background would replace a decision without knowing of it.
 */
export type PlaceState = 'unseen' | 'shown' | 'decided';

export interface TextPlace extends Place {
  readonly state: PlaceState;
  /** The text that the user has chosen, while the file doesn't have it yet. */
  readonly by?: string | undefined;
}

export interface FieldPlace {
  readonly name: string;
  readonly state: PlaceState;
}

/** Whole files with their front matter, and with LF as line ends. */
export interface TextRace {
  /** The version that the edit began from. */
  readonly base: string;
  /** The group's version. */
  readonly theirs: string;
  /** The user's version before any merge. Absent once the user has edited the file again. */
  readonly edit?: string | undefined;
  /** Their merge with the edit, which has the user's side at each place. */
  readonly text: string;
  readonly places: readonly TextPlace[];
  readonly fields: readonly FieldPlace[];
}

export interface RaceRules {
  readonly path: string;
  readonly schema: MergeRules;
  readonly types: Pick<Schema, 'crdtOf'>;
  /** Whose strong commit has last written a field, or without `name` the text. */
  readonly decidedBy: (name?: string) => 'others' | 'self' | null;
}

export function startOfRace(base: string, mine: string): TextRace {
  return { base, theirs: base, edit: mine, text: mine, places: [], fields: [] };
}

export function isOpen({ state }: { readonly state: PlaceState }): boolean {
  return state !== 'decided';
}

/** `mine` is the file on disk, or null if nobody has changed it since `race`. */
export function advanceRace(
  rules: RaceRules,
  race: TextRace,
  mine: string | null,
  theirs: string,
): TextRace {
  const { values, fields } = mergeFields(rules, race, mine ?? race.text, theirs);
  // With the same values in all versions, the merge of the texts doesn't see the fields.
  const plain = (text: string): string => renderFieldsIntoText(text, values).text;
  let merged: TextWithPlaces<TextPlace> = afterRendering(race, plain(race.text));
  if (mine !== null)
    merged = afterEdit(rules, merged, plain(race.base), plain(race.theirs), plain(mine));
  if (theirs !== race.theirs)
    merged = afterDecision(rules, merged, plain(race.theirs), plain(theirs));
  return {
    base: race.base,
    theirs,
    edit: mine === null ? race.edit : undefined,
    ...merged,
    fields,
  };
}

/** The race with a place at each difference between the user's version and the group's. */
export function withEachChangeAsPlace(rules: RaceRules, race: TextRace): TextRace {
  const { values } = mergeFields(
    rules,
    startOfRace(race.theirs, race.text),
    race.text,
    race.theirs,
  );
  const changes = lineReplacements(race.text, renderFieldsIntoText(race.theirs, values).text);
  return {
    ...race,
    places: changes.map(({ range, by }) => unseen({ range, theirs: by })),
    fields: [...values.keys()].map((name) => ({ name, state: 'unseen' })),
  };
}

/**
 * Adds a later edit of the user's, which is merged with the same version of the group's already.
 * Where both edits change a place, the later one counts.
 */
export function withLaterEdit(rules: RaceRules, race: TextRace, later: TextRace): TextRace {
  // One merge for both edits also sees where the later one takes back the earlier.
  const isOneEdit = later.base === race.edit && [...later.places, ...later.fields].every(isOpen);
  if (isOneEdit && later.edit !== undefined && race.base !== race.theirs)
    return advanceRace(rules, startOfRace(race.base, later.edit), null, race.theirs);
  // The later edit has the winner's side at the places of the earlier one.
  const undisputed = withSidesSwapped(race);
  const start = startOfRace(race.theirs, replacePlaces(later.text, later.places).text);
  const { text } = advanceRace({ ...rules, decidedBy: () => null }, start, null, undisputed.text);
  const untouched = followPlaces(undisputed, text).filter(({ isEdited }) => !isEdited);
  const both = withSidesSwapped({ text, places: untouched.map(unchanged) });
  const open = afterRendering({ ...later, places: later.places.filter(isOpen) }, both.text);
  const [was, now] = [fieldReader(rules, race.theirs), fieldReader(rules, later.text)];
  const fields = race.fields.filter(
    ({ name }) =>
      equalFieldsOrUnset(was.get(name) ?? 'unset', now.get(name) ?? 'unset') &&
      !later.fields.some((field) => field.name === name),
  );
  const places = withFreshPlaces(both, open.places);
  return {
    ...race,
    edit: undefined,
    text: both.text,
    places,
    fields: [...fields, ...later.fields],
  };
}

function withSidesSwapped({ text, places }: TextWithPlaces<TextPlace>): TextWithPlaces<TextPlace> {
  return replacePlaces(
    text,
    places.map((place) => ({ ...place, by: place.theirs, theirs: text.slice(...place.range) })),
  );
}

/** The race with other values in its fields. */
export function withFieldValues(
  race: TextRace,
  values: ReadonlyMap<string, FieldOrUnset>,
): TextRace {
  return { ...race, ...afterRendering(race, renderFieldsIntoText(race.text, values).text) };
}

function afterRendering(race: TextWithPlaces<TextPlace>, text: string): TextWithPlaces<TextPlace> {
  return { text, places: followPlaces(race, text).map(unchanged) };
}

function unchanged({ range, theirs, members }: FollowedPlace<TextPlace>): TextPlace {
  return { ...(members.find(isOpen) ?? members[0]), range, theirs };
}

function unseen({ range, theirs }: Place): TextPlace {
  return { range, theirs, state: 'unseen' };
}

/**
 * Merges from the base again, because the file may lack the winner's other changes: code doesn't get
 * them yet, and an editor may have saved an old buffer.
 */
function afterEdit(
  { path, schema }: RaceRules,
  before: TextWithPlaces<TextPlace>,
  base: string,
  theirs: string,
  mine: string,
): TextWithPlaces<TextPlace> {
  // By the rules for logs, the entries that the file has received would count twice.
  const rules = {
    isLog: () => false,
    isUnion: () => false,
    mergesByLines: () => schema.mergesByLines(path),
  };
  const again = withMineAtClashes(
    mergeAsCommit(path, rules, { base, earlier: theirs, later: mine }),
  );
  const { text } = again;
  const places = followPlaces(before, text).map((place): TextPlace => {
    if (!place.isEdited) return unchanged(place);
    const wasShown = place.members.every(({ state }) => state !== 'unseen');
    return { ...unseen(place), ...(wasShown && { state: 'decided' }) };
  });
  const hidesMore = (clash: Place): boolean => {
    const known = places.filter((place) => overlap(place, clash));
    const accounted = [base, text, ...known.map((place) => place.theirs)];
    const isHidden = (line: string): boolean => accounted.every((each) => !each.includes(line));
    return known.length === 0 || clash.theirs.split('\n').some((line) => isHidden(line.trim()));
  };
  const fresh = followPlaces(again, before.text)
    .flatMap(({ isEdited, members }) => (isEdited ? members : []))
    .filter(hidesMore);
  return { text, places: withFreshPlaces({ text, places }, fresh.map(unseen)) };
}

function afterDecision(
  { path, schema, decidedBy }: RaceRules,
  before: TextWithPlaces<TextPlace>,
  base: string,
  theirs: string,
): TextWithPlaces<TextPlace> {
  const { text, places: clashes } = withMineAtClashes(
    mergeAsCommit(path, schema, { base, earlier: theirs, later: before.text }),
  );
  // In a log, somebody else's addition at the same point is another entry.
  const hasRival = decidedBy() === 'others' && !schema.isLog(path);
  const inTheirs = (hasRival ? placesChangedByBoth(base, theirs, before.text) : []).map(
    (range) => ({ range, theirs: theirs.slice(...range) }),
  );
  const alike = followPlaces({ text: theirs, places: inTheirs }, text).filter(
    (place) => !clashes.some((clash) => overlap(clash, place)),
  );
  const earlier = followPlaces(before, text).flatMap((place): readonly TextPlace[] => {
    if (!place.isEdited) return [unchanged(place)];
    if (!place.members.some(isOpen)) return [];
    // Both sides were equal here, so the merge has taken the newest decision. The user's side stays.
    return [{ ...unseen(place), theirs: text.slice(...place.range), by: place.was }];
  });
  const all = withFreshPlaces({ text, places: earlier }, [...clashes, ...alike].map(unseen));
  const restored = replacePlaces(
    text,
    all.map((place) => ({ ...place, by: isOpen(place) ? place.by : undefined })),
  );
  const places = restored.places.map((place, at) =>
    isOpen(place) ? place : { ...place, by: all[at]!.by },
  );
  return { text: restored.text, places };
}

/** Reads a field of a version. Null if its front matter is broken, or has that key as mere text. */
export function fieldReader(
  { path, types }: Pick<RaceRules, 'path' | 'types'>,
  text: string,
): { readonly names: readonly string[]; readonly get: (name: string) => FieldOrUnset | null } {
  const matter = supportsFields(path) ? parseFrontMatterFields(text) : null;
  const fields = fieldsOfNewFile(path, text, types);
  if (matter?.ok !== true || fields === null) return { names: [], get: () => null };
  const keys = new Set(matter.entries.map(({ key }) => key));
  return {
    names: [...fields.keys()],
    get: (name) => fields.get(name) ?? (keys.has(name) ? null : 'unset'),
  };
}

/** `values` has the merged value of each field in which the versions differ. */
function mergeFields(
  rules: RaceRules,
  race: TextRace,
  mine: string,
  theirs: string,
): { readonly values: Map<string, FieldOrUnset>; readonly fields: readonly FieldPlace[] } {
  const readers = [race.base, race.theirs, race.text, mine, theirs].map((text) =>
    fieldReader(rules, text),
  );
  const states = new Map(race.fields.map(({ name, state }) => [name, state]));
  const values = new Map<string, FieldOrUnset>();
  for (const name of new Set(readers.flatMap(({ names }) => names))) {
    const all = readers.flatMap(({ get }) => get(name) ?? []);
    if (all.length < readers.length || all.every((each) => equalFieldsOrUnset(each, all[0])))
      continue;
    const { value, state } = mergeField(all, states.get(name), rules.decidedBy(name));
    values.set(name, value);
    if (state === undefined) states.delete(name);
    else states.set(name, state);
  }
  return { values, fields: [...states].map(([name, state]) => ({ name, state })) };
}

/** The two steps of `advanceRace`, for one field. */
function mergeField(
  [base, theirsBefore, mineBefore, saved, theirs]: readonly FieldOrUnset[],
  stateBefore: PlaceState | undefined,
  decidedBy: ReturnType<RaceRules['decidedBy']>,
): { readonly value: FieldOrUnset; readonly state: PlaceState | undefined } {
  const same = equalFieldsOrUnset;
  const mine = same(saved, base) && !same(saved, mineBefore) ? theirsBefore! : saved!;
  let state = stateBefore;
  if (!same(mine, mineBefore)) {
    if (state === 'shown') state = 'decided';
    else if (!same(theirsBefore, base) && !same(theirsBefore, mine)) state ??= 'unseen';
  }
  if (same(theirs, theirsBefore)) return { value: mine, state };
  const isDisputed = state !== undefined && state !== 'decided';
  // The user has decided a disputed field with a command, such as `wn set n++ --strong`.
  const isTheirs = isDisputed ? decidedBy === 'self' : same(mine, theirsBefore);
  const isAgreed = !isDisputed && same(mine, theirs) && decidedBy !== 'others';
  return isTheirs || isAgreed
    ? { value: theirs!, state: undefined }
    : { value: mine, state: 'unseen' };
}
