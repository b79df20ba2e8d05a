/**
 * Version vectors over stamps: the newest covered stamp of each log. An author knows everything in
 * its own log. So naming a stamp covers the log up to that stamp.
 *
 * This makes it possible to forget removed data. A vector is a join semilattice: joins are
 * commutative, associative and idempotent. Its size depends on the number of logs, not of ops (cf.
 * Preguiça, Baquero et al., "Dotted Version Vectors", 2010).
 */
import { fromHex, toHex } from '../core/bytes.js';
import { asArray, asBytes, type Canonical } from '../core/encoding/canonical.js';
import { isEarlier, stampLog, type Stamp } from '../core/model/hlc.js';
import type { LogId } from '../core/model/ids.js';
import { decodeStampRef, encodeStampRef, resolveStampRef, stampRef } from '../core/model/op.js';
import { withEntry } from '../core/persistentMap.js';

export type VersionVector = ReadonlyMap<LogId, Stamp>;

export const EMPTY_VERSION_VECTOR: VersionVector = new Map();

export function covers(versions: VersionVector, at: Stamp): boolean {
  const newest = versions.get(stampLog(at));
  return newest !== undefined && newest >= at;
}

/** Returns the same vector if it covers all stamps already. */
export function join(versions: VersionVector, stamps: readonly Stamp[]): VersionVector {
  let joined = versions;
  for (const at of stamps) {
    const log = stampLog(at);
    const newest = joined.get(log);
    if (newest === undefined || newest < at) joined = withEntry(joined, log, at);
  }
  return joined;
}

/**
 * Filters the stamps that an op names to those that its author can have seen: a stamp is greater
 * than all in its past. So an op can't cover itself or the future of another log.
 */
export function stampsEarlierThan(at: Stamp, named: readonly Stamp[]): readonly Stamp[] {
  return named.filter((other) => isEarlier(other, at));
}

export function newerStamp(a: Stamp | null, b: Stamp): Stamp {
  return a === null || b > a ? b : a;
}

// Stamps in an op's argument, relative to its log

export function encodeStampRefs(stamps: readonly Stamp[], own: LogId): Canonical {
  return stamps.map((at) => encodeStampRef(stampRef(at, own)));
}

export function decodeStampRefs(value: Canonical | undefined, own: LogId): readonly Stamp[] {
  return asArray(value, 'stamps').map((ref) => resolveStampRef(decodeStampRef(ref), own));
}

// Stamps in a state

const STAMP_BYTES = 24;

export function encodeStamp(at: Stamp): Canonical {
  return fromHex(at);
}

export function decodeStamp(value: Canonical | undefined): Stamp {
  return toHex(asBytes(value, 'stamp', STAMP_BYTES));
}

/** A stamp includes its log, so a sorted list of stamps represents the vector. */
export function encodeVersionVector(versions: VersionVector): Canonical {
  return [...versions.values()].sort().map(encodeStamp);
}

export function decodeVersionVector(value: Canonical | undefined): VersionVector {
  return join(EMPTY_VERSION_VECTOR, asArray(value, 'version vector').map(decodeStamp));
}
