/**
 * How a state with parts is stored (`docs/design/tags.md`): as one head that no copy has, with the parts
 * as its salt. So a reader that knows no parts passes the state on, and never computes files for it.
 */
import { toHex } from '../../core/bytes.js';
import { decodeCanonical, encodeCanonical } from '../../core/encoding/canonical.js';
import { list, record, text, validated } from '../../core/encoding/codec.js';
import { WnError } from '../../core/errors.js';
import { partAt } from '../past/momentParts.js';
import { PATH_KEY } from '../past/pathKeys.js';
import { STORED_MOMENT_CODEC, type StoredMoment } from './format.js';

const NO_LOG = '0'.repeat(32);
const KEY = validated(text('path'), (key) => PATH_KEY.test(key), 'a malformed path of a release');
const PARTS = list(
  'parts',
  record('part', { keys: list('paths', KEY), moment: STORED_MOMENT_CODEC }),
);

interface StoredPart {
  readonly key: string;
  readonly moment: StoredMoment;
}

export function hasParts({ heads }: StoredMoment): boolean {
  return heads[0]?.log === NO_LOG;
}

/** Sorted by key, beginning with ''. Parts of one moment share its object. Throws `invalid`. */
export function partsOfState(state: StoredMoment): readonly StoredPart[] {
  if (!hasParts(state)) return [{ key: '', moment: state }];
  const parts = PARTS.decode(decodeCanonical(state.heads[0]!.salt))
    .flatMap(({ keys, moment }) => keys.map((key) => ({ key, moment })))
    .sort((a, b) => (a.key < b.key ? -1 : 1));
  if (parts[0]?.key === '') return parts;
  throw new WnError('invalid', 'a release lacks the part for the top folder');
}

export function partKeysOf(state: StoredMoment): readonly string[] {
  return partsOfState(state).map(({ key }) => key);
}

/** Drops each part that has the moment of the part around it. `purges` is this copy's number of orders. */
export function storeParts(sorted: readonly StoredPart[], purges: number): StoredMoment {
  const needed: (StoredPart & { readonly encoded: string })[] = [];
  for (const { key, moment } of sorted) {
    const encoded = toHex(encodeCanonical(STORED_MOMENT_CODEC.encode(moment)));
    if (key === '' || partAt(needed, key).encoded !== encoded)
      needed.push({ key, moment, encoded });
  }
  const { moment: first } = needed[0]!;
  // With an older count, one purge would end the check of the hash for all later releases.
  if (needed.length === 1 && first.purges === purges) return first;
  const parts = Array.from(Map.groupBy(needed, ({ encoded }) => encoded).values(), (same) => ({
    keys: same.map(({ key }) => key),
    moment: same[0]!.moment,
  }));
  const salt = encodeCanonical(PARTS.encode(parts));
  return { heads: [{ log: NO_LOG, seq: 0, salt }], entry: null, voided: [], purges };
}

/**
 * Joins two states, which are cut at the keys of their parts and at `cuts`. `isTaken` says of each piece
 * whether it comes from `source`.
 */
export function withPathsOf(
  base: StoredMoment,
  source: StoredMoment,
  cuts: readonly string[],
  isTaken: (key: string) => boolean,
  purges: number,
): StoredMoment {
  const [kept, taken] = [partsOfState(base), partsOfState(source)];
  const keys = new Set([...[...kept, ...taken].map(({ key }) => key), ...cuts]);
  const parts = [...keys].sort().map((key) => ({
    key,
    moment: partAt(isTaken(key) ? taken : kept, key).moment,
  }));
  return storeParts(parts, purges);
}
