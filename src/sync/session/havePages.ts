/**
 * Encoding of vectors in HAVE messages: as a difference from a basis that both sides know, in pages
 * of limited size. Without a basis, the full vector is sent.
 */
import { equalBytes } from '../../core/bytes.js';
import { batches } from '../../core/collections.js';
import { WnError } from '../../core/errors.js';
import { SYNC_HEADS_MAX, SYNC_HEADS_PER_PAGE } from '../../core/limits.js';
import { encodeMessage, type HaveMessage } from './frames.js';
import {
  vectorDifference,
  logKey,
  vectorEntries,
  vectorHash,
  countHeads,
  type LogHeads,
  HeadsVector,
} from './have.js';

/**
 * Returns the frames for `vector`, whole or as a difference, whichever is shorter. Throws
 * `too_large` over `SYNC_HEADS_MAX`.
 */
export function encodeHavePages(
  vector: HeadsVector,
  basis: HeadsVector | null,
): readonly Uint8Array[] {
  const whole = vectorEntries(vector).length;
  if (whole > SYNC_HEADS_MAX) {
    throw new WnError('too_large', `more than ${SYNC_HEADS_MAX} logs: too many to compare`);
  }
  const delta = basis === null ? vector : vectorDifference(vector, basis);
  if (basis === null || countHeads(delta.values()) > whole) return pages(vector, null);
  return pages(delta, vectorHash(basis));
}

function pages(logs: HeadsVector, basis: Uint8Array | null): readonly Uint8Array[] {
  const cut = [...batches(logs.values(), (log) => countHeads([log]), SYNC_HEADS_PER_PAGE)];
  if (cut.length === 0) cut.push([]);
  return cut.map((page, at) =>
    encodeMessage({ type: 'have', basis, logs: page, last: at === cut.length - 1 }),
  );
}

/** A received vector: a difference from the basis with this hash. A null basis means an empty vector. */
export interface ReceivedVectorDifference {
  readonly basis: Uint8Array | null;
  readonly delta: HeadsVector;
}

export class HavePageAssembler {
  private readonly logs = new Array<LogHeads>();
  /** Keeps no page, which would stay in memory for as long as the session follows. */
  private first: Pick<HaveMessage, 'basis'> | null = null;
  private lastKey = '';
  private weight = 0;

  /** Adds a page. Returns the vector after the last page, null before. Throws `invalid`. */
  add(page: HaveMessage): ReceivedVectorDifference | null {
    this.first ??= { basis: page.basis && Uint8Array.from(page.basis) };
    const { basis } = this.first;
    const same =
      basis === null ? page.basis === null : page.basis !== null && equalBytes(basis, page.basis);
    if (!same) throw new WnError('invalid', 'pages on different bases');
    if (!page.last && page.logs.length === 0) throw new WnError('invalid', 'an empty page');
    this.weight += countHeads(page.logs);
    if (this.weight > SYNC_HEADS_MAX) throw new WnError('invalid', `over ${SYNC_HEADS_MAX} heads`);
    for (const log of page.logs) {
      const key = logKey(log);
      if (key <= this.lastKey) throw new WnError('invalid', 'pages out of order');
      this.lastKey = key;
      this.logs.push(log);
    }
    return page.last ? { basis, delta: HeadsVector.of(this.logs.splice(0)) } : null;
  }
}
