/**
 * Turns the conflict of a text that is stored as one value into places, like those of any other text.
 * The file shows one author's whole version. So each change of the others is either a disputed place,
 * or it waits (`crdt/text/waiting.ts`). A place that this copy has decided waits, too.
 */
import { utf8 } from '../../core/bytes.js';
import type { NodeId } from '../../core/model/ids.js';
import { BODY_FIELD_PATH } from '../../core/model/op.js';
import { editsBetween } from '../../crdt/diff/diff.js';
import { applyTextReplacements } from '../../crdt/merge/common/merged.js';
import { shownFieldAt } from '../../crdt/registry.js';
import {
  compareClashes,
  decides,
  isWaitingChange,
  movedPastNewLines,
  rangesOverlap,
  type OpenClash,
  type TextWithClashes,
} from '../../crdt/text/clashes.js';
import type { TextOpId } from '../../crdt/text/op.js';
import { holdingBack, replacementsAround } from '../../crdt/text/waiting.js';
import { STRONG_LOG_ID } from '../../repo/fold/api.js';
import type { Replica } from '../../repo/replica.js';
import { committedSchema } from '../fields/committedSchema.js';
import { decisionFinder, RivalChanges } from './placeAuthors.js';
import { type Place, type TextWithPlaces, mergeLostEdit } from './textPlaces.js';
import { fileHash } from '../text/renderFile.js';
import { firstWriteWith, textOpAt, wholeTextWrites } from '../text/wholeTextWrites.js';
import { readPlaceChoices, type PlaceChoices } from './placeChoices.js';
import { rivalTexts, type RivalText } from './rivalTexts.js';

/** The text that the file shows, with the open places and the changes that wait. */
export interface WholeTextPlaces extends TextWithClashes {
  readonly rivals: readonly RivalText[];
  /** This copy's choices, without those whose place is gone. */
  readonly choices: PlaceChoices;
  /** The waiting changes that those choices have made. */
  readonly answered: ReadonlySet<OpenClash>;
  /** True once this copy has answered a change that waits. The others then need an answer, too. */
  readonly isAnswering: boolean;
}

/** Null if no other text competes with the one that shows. */
export function wholeTextPlaces(
  replica: Replica,
  node: NodeId,
  isMeant: (rival: RivalText) => boolean = () => true,
): WholeTextPlaces | null {
  const found = rivalTexts(replica, node).filter(isMeant);
  const shown = found.length === 0 ? '' : replica.view.text(node);
  const rivals = found.flatMap((rival) => withoutChangedPlaces(replica, node, shown, rival) ?? []);
  if (rivals.length === 0) return null;
  const all = placesAgainst(replica, node, shown, rivals);
  return { ...withChoices(all, readPlaceChoices(replica.ports.storage, node)), rivals };
}

/** A rival without the disputed places that somebody has typed over. Null if the text lacks nothing else. */
function withoutChangedPlaces(
  replica: Replica,
  node: NodeId,
  shown: string,
  rival: RivalText,
): RivalText | null {
  const { passedAt: base } = rival;
  if (base === undefined) return rival;
  const edits = editsBetween(base, shown);
  const left = placesAgainst(replica, node, base, [rival]).clashes.filter(
    (clash) => isWaitingChange(clash) || !edits.some((edit) => decides(edit, clash, base, shown)),
  );
  const disputed = left.filter((clash) => !isWaitingChange(clash));
  const isFree = ({ range }: OpenClash): boolean =>
    !disputed.some((other) => rangesOverlap(other.range, range));
  const clashes = [...disputed, ...left.filter(isFree)];
  const text = mergedWholeText({ text: base, clashes });
  const rest = { text, at: rival.at, base, disputed, passedAt: base };
  return placesAgainst(replica, node, shown, [rest]).clashes.length > 0 ? rest : null;
}

export function openPlacesOf({ clashes }: TextWithClashes): readonly OpenClash[] {
  return clashes.filter((clash) => !isWaitingChange(clash));
}

/** The text with all changes that wait. Call it once no place is open. */
export function mergedWholeText({ text, clashes }: TextWithClashes): string {
  const changes = clashes.map(({ range, lost }) => ({ range, by: lost }));
  return applyTextReplacements(text, changes);
}

/** This copy's choices with further ones, each of which has a place and its new text. */
export function withFurtherChoices(
  places: WholeTextPlaces,
  chosen: readonly (readonly [OpenClash, string])[],
): PlaceChoices {
  const fresh = Object.fromEntries(chosen.map(([clash, text]) => [keyOf(places, clash), text]));
  return { ...places.choices, ...fresh };
}

/** This copy's choices once it has edited the shown text, which decides the edited places. */
export function choicesByEdit(
  replica: Replica,
  node: NodeId,
  before: string,
  after: string,
): PlaceChoices | null {
  const places = wholeTextPlaces(replica, node);
  if (places?.text !== before) return null;
  const edits = editsBetween(before, after);
  const edited = openPlacesOf(places)
    .filter((clash) => edits.some((edit) => decides(edit, clash, before, after)))
    .map((clash) => movedPastNewLines(clash, edits, { before, after }).range);
  const next = placesAgainst(replica, node, after, places.rivals);
  const decided = openPlacesOf(next)
    .filter(({ range }) => edited.some((each) => rangesOverlap(each, range)))
    .map((clash) => [keyOf(next, clash), after.slice(...clash.range)] as const);
  return { ...places.choices, ...Object.fromEntries(decided) };
}

/** Changes with each version of the place, so that no choice counts for a version that it hasn't seen. */
function keyOf({ text }: TextWithClashes, { range, lost, lostBy, nth = 0 }: OpenClash): string {
  return fileHash(utf8(JSON.stringify([text.slice(...range), lost, lostBy.log, nth]))).slice(0, 16);
}

/** A place with three versions has two clashes, and a choice at either decides both. */
function withChoices(
  places: TextWithClashes,
  stored: PlaceChoices,
): Omit<WholeTextPlaces, 'rivals'> {
  const { text } = places;
  const choices: Record<string, string> = {};
  const answered = new Set<OpenClash>();
  let { clashes } = places;
  const waiting = Object.keys(stored).length === 0 ? [] : clashes.filter(isWaitingChange);
  for (const clash of [...openPlacesOf(places), ...waiting]) {
    const key = keyOf(places, clash);
    const chosen = stored[key];
    if (chosen === undefined || !clashes.includes(clash)) continue;
    choices[key] = chosen;
    clashes = clashes.filter(({ range }) => !rangesOverlap(range, clash.range));
    if (chosen === text.slice(...clash.range)) continue;
    const parked: OpenClash = { ...clash, lost: chosen, waiting: 'parked' };
    answered.add(parked);
    clashes = [...clashes, parked];
  }
  const isAnswering = waiting.some((clash) => keyOf(places, clash) in choices);
  return { text, clashes: clashes.toSorted(compareClashes), choices, answered, isAnswering };
}

/** Merges the rivals one by one, and then holds back all that `shown` lacks. */
function placesAgainst(
  replica: Replica,
  node: NodeId,
  shown: string,
  rivals: readonly RivalText[],
): TextWithClashes {
  const { at } = shownFieldAt(replica.view.record(node).fields, BODY_FIELD_PATH)!;
  const shownBy = textOpAt(replica, node, at);
  const writes = wholeTextWrites(replica, node);
  const writerOf = ({ at: last, base }: RivalText, piece: string): TextOpId =>
    textOpAt(replica, node, firstWriteWith(writes, last, piece, base));
  const decisionAt = decisionFinder(replica, node, shown);
  const keeperOf = (range: OpenClash['range'], { base }: RivalText): TextOpId => {
    const writer = textOpAt(replica, node, firstWriteWith(writes, at, shown.slice(...range), base));
    return writer.log === STRONG_LOG_ID
      ? { ...writer, seq: decisionAt(range) ?? writer.seq }
      : writer;
  };
  const changes = new RivalChanges(shown);
  let merged: TextWithClashes = { text: shown, clashes: [] };
  for (const rival of rivals) {
    // The rival first merges with `shown` alone, because each further change makes it harder to tell
    // which paragraph became which.
    const own = mergeWithRival(replica, node, shown, rival);
    const { text, places } =
      merged.text === shown
        ? { text: own.text, places: [] }
        : mergeWithRival(replica, node, merged.text, { base: shown, text: own.text });
    const clashesOf = (found: TextWithPlaces, keeper: (place: Place, kept: string) => TextOpId) =>
      movedTo(shown, found.text, found.places).map((inShown, nth): OpenClash => {
        const { range, theirs: lost } = found.places[nth]!;
        const keptBy = keeper(inShown, found.text.slice(...range));
        return { range, lost, keptBy, lostBy: writerOf(rival, lost) };
      });
    const withShown = clashesOf(own, ({ range }) => keeperOf(range, rival));
    const withOthers = clashesOf({ text, places }, ({ range }, kept) =>
      writerOf(changes.rivalsAt(range, kept)[0] ?? rivals[0]!, kept),
    );
    const earlier = movedTo(text, merged.text, merged.clashes);
    merged = { text, clashes: [...earlier, ...movedTo(text, own.text, withShown), ...withOthers] };
    changes.add(rival, own.text);
  }
  const undo = replacementsAround(merged.text, shown, merged.clashes);
  const held = holdingBack(merged, undo, () => ({ keptBy: shownBy, lostBy: shownBy }));
  const open = openPlacesOf(held);
  // `holdingBack` doesn't say where a change is, so the changes get their authors only now.
  const clashes = held.clashes.flatMap((clash): readonly OpenClash[] => {
    if (!isWaitingChange(clash)) {
      // A disputed place may have grown over the merged lines of others.
      const others = changes
        .rivalsIn(clash.range, clash.lost)
        .map((rival) => writerOf(rival, clash.lost));
      return [{ ...clash, alsoLostBy: others.filter(({ log }) => log !== clash.lostBy.log) }];
    }
    const keptAt = (range: OpenClash['range']): TextOpId => keeperOf(range, rivals[0]!);
    const parts = changes.split(clash);
    if (parts !== null && !open.some(({ range }) => rangesOverlap(range, clash.range)))
      return parts.map(({ range, by, rival }) => ({
        ...clash,
        range,
        lost: by,
        keptBy: keptAt(range),
        lostBy: writerOf(rival, by),
      }));
    const [first = rivals[0]!, ...others] = changes.rivalsAt(clash.range, clash.lost);
    const alsoLostBy = others.map((rival) => writerOf(rival, clash.lost));
    const lostBy = writerOf(first, clash.lost);
    return [{ ...clash, keptBy: keptAt(clash.range), lostBy, alsoLostBy }];
  });
  return { text: shown, clashes: numbered(withEarlierDisputes({ text: shown, clashes }, rivals)) };
}

function movedTo<T extends Pick<OpenClash, 'range'>>(
  after: string,
  before: string,
  places: readonly T[],
): readonly T[] {
  const edits = places.length === 0 ? [] : editsBetween(before, after);
  return places.map((place) => movedPastNewLines(place, edits, { before, after }));
}

/** A change at a place that was disputed in its base only seems to merge. */
function withEarlierDisputes(
  { text, clashes }: TextWithClashes,
  rivals: readonly RivalText[],
): TextWithClashes {
  const disputes = rivals.flatMap(({ base, disputed = [] }) =>
    base === null ? [] : movedTo(text, base, disputed),
  );
  const open = openPlacesOf({ text, clashes });
  const opened = clashes.map((clash): OpenClash => {
    const { range, lost, keptBy, lostBy } = clash;
    const overlaps = (other: OpenClash): boolean => rangesOverlap(other.range, range);
    return disputes.some(overlaps) && !open.some(overlaps)
      ? { range, lost, keptBy, lostBy }
      : clash;
  });
  return { text, clashes: opened };
}

/** `text` with all of a rival's edit, also at the disputed places. */
export function withRivalEdit(
  replica: Replica,
  node: NodeId,
  text: string,
  rival: RivalText,
): string {
  const merged = mergeWithRival(replica, node, text, rival);
  const changes = merged.places.map(({ range, theirs }) => ({ range, by: theirs }));
  return applyTextReplacements(merged.text, changes);
}

function mergeWithRival(
  replica: Replica,
  node: NodeId,
  text: string,
  { base, text: edit, isOverruled = false }: Pick<RivalText, 'base' | 'text' | 'isOverruled'>,
): TextWithPlaces {
  // Ordinary edits that end at their base, such as an edit and its undo, contradict nothing.
  if (base === text && !isOverruled) return { text: edit, places: [] };
  const [path, rules] = [replica.view.pathOf(node) ?? '', committedSchema(replica)];
  return mergeLostEdit(path, rules, { base, decided: text, edit });
}

/** Tells apart the places that have the same versions. */
function numbered({ text, clashes }: TextWithClashes): readonly OpenClash[] {
  const counts = new Map<string, number>();
  return clashes.toSorted(compareClashes).map((clash) => {
    const key = keyOf({ text, clashes }, clash);
    const nth = counts.get(key) ?? 0;
    counts.set(key, nth + 1);
    return { ...clash, nth };
  });
}
