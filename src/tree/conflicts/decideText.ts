/**
 * Lists the places of a text, and carries out the answers. Changes that have merged may wait while their
 * file has a conflict (`crdt/text/waiting.ts`). The answer to the file's last conflict brings them in.
 */
import type { NodeId } from '../../core/model/ids.js';
import { BODY_FIELD_PATH, type Op } from '../../core/model/op.js';
import { applyTextReplacements } from '../../crdt/merge/common/merged.js';
import { register } from '../../crdt/register.js';
import { isWaitingChange, rangesOverlap, sameRange } from '../../crdt/text/clashes.js';
import type { Replica } from '../../repo/replica.js';
import { resolveFieldOps } from '../fields/fieldOps.js';
import type { PlaceChoices } from '../race/placeChoices.js';
import { withFurtherChoices, type WholeTextPlaces } from '../race/wholeTextPlaces.js';
import { markedWith } from '../text/textOps.js';
import {
  onePerPlace,
  placesIn,
  placesOfClashes,
  resolveClashOps,
  type ChosenVersion,
  type TextClash,
} from './textClashes.js';

/** In the order of the text. */
export interface TextPlaces {
  readonly disputed: readonly TextClash[];
  /** `kept` is what the file has, and `clash.lost` what it will have. */
  readonly waiting: readonly TextClash[];
  /** Set if the text is stored as one value. */
  readonly whole?: WholeTextPlaces | undefined;
}

export function textPlacesOf(replica: Replica, node: NodeId, whole?: WholeTextPlaces): TextPlaces {
  const list = (waits: boolean): readonly TextClash[] =>
    whole === undefined
      ? placesOfClashes(replica, node, (clash) => isWaitingChange(clash) === waits)
      : placesIn(replica, whole, (clash) => isWaitingChange(clash) === waits);
  return { disputed: list(false), waiting: list(true), whole };
}

/** The places that need an answer. If a file has only changes that wait, each of them does. */
export function questionsOf({ disputed, waiting, whole }: TextPlaces): readonly TextClash[] {
  if (disputed.length > 0) return disputed;
  const open = waiting.filter(({ clash }) => whole?.answered.has(clash) !== true);
  return open.length > 0 ? open : waiting;
}

/** The changes that aren't the kept version of one of these conflicts. */
export function apartFrom(
  conflicts: readonly TextClash[],
  waiting: readonly TextClash[],
): readonly TextClash[] {
  return waiting.filter(
    (change) => !conflicts.some(({ clash }) => sameRange(clash.range, change.clash.range)),
  );
}

export interface TextDecision {
  readonly ops: readonly Op[];
  /** For a text that is stored as one value: what this copy has to remember until the last answer. */
  readonly choices?: PlaceChoices;
}

/** With `dropsWaiting`, the text stays as it is. */
export function decideText(
  replica: Replica,
  node: NodeId,
  places: TextPlaces,
  chosen: readonly ChosenVersion[],
  dropsWaiting: boolean,
): TextDecision {
  const { whole, waiting } = places;
  const answered = chosen.map(({ place }) => place);
  const ranges = new Set(answered.map(({ clash }) => clash.range.join()));
  // A place with three versions has two clashes, and an answer to either decides both.
  const isLast = questionsOf(places).every(
    ({ clash: { range } }) =>
      ranges.has(range.join()) || answered.some(({ clash }) => rangesOverlap(clash.range, range)),
  );
  const brought = isLast && !dropsWaiting ? apartFrom(answered, waiting) : [];
  const versions = [
    ...chosen.map((each) => (dropsWaiting ? { ...each, version: each.place.shown } : each)),
    ...brought.map((place) => ({ place, version: place.clash.lost })),
  ];
  if (whole !== undefined) return wholeTextDecision(replica, node, whole, versions, isLast);
  if (replica.fold.documents.clashes(node).every((clash) => clash.waiting === undefined))
    return { ops: resolveClashOps(replica, node, chosen) };
  const ops = resolveClashOps(replica, node, versions);
  return { ops: markedWith({ resolves: isLast ? 'all' : 'some' }, ops) };
}

/** Any write of such a text closes all its places, so only the last answer writes it. */
function wholeTextDecision(
  replica: Replica,
  node: NodeId,
  whole: WholeTextPlaces,
  versions: readonly ChosenVersion[],
  isLast: boolean,
): TextDecision {
  const all = onePerPlace(versions).map(({ place, version }) => [place.clash, version] as const);
  if (!isLast) return { ops: [], choices: withFurtherChoices(whole, all) };
  const changes = all.map(([{ range }, by]) => ({ range, by }));
  const text = applyTextReplacements(
    whole.text,
    changes.toSorted((a, b) => a.range[1] - b.range[1]),
  );
  return { ops: resolveFieldOps(replica, node, BODY_FIELD_PATH, register, text), choices: {} };
}
