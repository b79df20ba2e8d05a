/** Carries out choices at the places of a text that is stored as one value. */
import type { NodeId } from '../../core/model/ids.js';
import { BODY_FIELD_PATH, type Op } from '../../core/model/op.js';
import { register } from '../../crdt/register.js';
import { isWaitingChange } from '../../crdt/text/clashes.js';
import type { Replica } from '../../repo/replica.js';
import { resolveFieldOps } from '../fields/fieldOps.js';
import type { PlaceChoices } from '../race/placeChoices.js';
import { onePerPlace, type ChosenVersion } from './textClashes.js';
import {
  afterChoices,
  mergedWholeText,
  openPlacesOf,
  type WholeTextPlaces,
} from '../race/wholeTextPlaces.js';

export interface WholeTextDecision {
  /** Empty while a place is open. */
  readonly ops: readonly Op[];
  /** What this copy has to remember until then. */
  readonly choices: PlaceChoices;
}

/** The last choice brings in all that waits, whichever side it takes. Only `dropsWaiting` doesn't. */
export function decideWholeText(
  replica: Replica,
  node: NodeId,
  whole: WholeTextPlaces,
  chosen: readonly ChosenVersion[],
  dropsWaiting: boolean,
): WholeTextDecision {
  const disputed = onePerPlace(chosen).filter(({ place }) => !isWaitingChange(place.clash));
  const after = afterChoices(
    whole,
    disputed.map(({ place, version }) => [place.clash, version]),
  );
  if (openPlacesOf(after).length > 0) return { ops: [], choices: after.choices };
  const text = dropsWaiting ? whole.text : mergedWholeText(after);
  return { ops: resolveFieldOps(replica, node, BODY_FIELD_PATH, register, text), choices: {} };
}
