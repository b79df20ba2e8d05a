/**
 * A delta whose base isn't here can't be stored, so its chunk stays wanted. This asks for it again
 * after all others: first with a list of the bases that are here, and then with an empty list.
 */
import { WnError } from '../../core/errors.js';
import { SYNC_WANTS_PER_PAGE } from '../../core/limits.js';
import { parseFormHead } from '../../repo/blobs/api.js';
import type { SyncStoreQueries } from './store.js';

/** Leaves room for the bases in one frame. */
const RETRIES_PER_PAGE = SYNC_WANTS_PER_PAGE / 2;

export interface ChunkWant {
  readonly hashes: readonly string[];
  /** If set, the peer may send deltas only on these chunks. */
  readonly bases?: readonly string[] | undefined;
}

interface UnstoredDelta {
  readonly bases: readonly string[];
  askedWith: 'any base' | 'some bases' | 'no base';
}

export class DeltaRetries {
  private readonly unstored = new Map<string, UnstoredDelta>();

  constructor(private readonly store: Pick<SyncStoreQueries, 'holdsBlob' | 'similarBlobs'>) {}

  get size(): number {
    return this.unstored.size;
  }

  has(hash: string): boolean {
    return this.unstored.has(hash);
  }

  /** `form` is null for a raw chunk. Throws `invalid` for a delta, if the peer was asked for the whole chunk. */
  noteArrived(hash: string, form: Uint8Array | null): void {
    const { bases = [] } = (form && parseFormHead(form)) ?? {};
    if (bases.length === 0) return void this.unstored.delete(hash);
    const { askedWith = 'any base' } = this.unstored.get(hash) ?? {};
    if (askedWith === 'no base') throw new WnError('invalid', 'a delta instead of a whole chunk');
    this.unstored.set(hash, { bases, askedWith });
  }

  /**
   * Call this with each batch that the store has handled. `wn gc` asks for chunks that are here, so only
   * the bases show whether a delta could be read.
   */
  noteKept(hashes: readonly string[]): void {
    const isHere = (hash: string): boolean => this.store.holdsBlob(hash);
    for (const hash of hashes)
      if (this.unstored.get(hash)?.bases.every(isHere) && isHere(hash)) this.unstored.delete(hash);
  }

  /** The next request for some of `wanted`. Changes nothing until `noteAsked`. */
  nextWant(wanted: readonly string[]): ChunkWant {
    const { unstored, store } = this;
    const untried = wanted.filter((hash) => !unstored.has(hash));
    if (untried.length > 0 || wanted.length === 0)
      return { hashes: untried.slice(0, SYNC_WANTS_PER_PAGE) };
    const triedOnce = wanted.filter((hash) => unstored.get(hash)?.askedWith === 'any base');
    if (triedOnce.length === 0) return { hashes: wanted.slice(0, RETRIES_PER_PAGE), bases: [] };
    const hashes = new Set(triedOnce.slice(0, RETRIES_PER_PAGE));
    const named = [...hashes].flatMap((hash) => unstored.get(hash)!.bases);
    const usable = named.filter((base) => hashes.has(base) || store.holdsBlob(base));
    const bases = new Set([...usable, ...(store.similarBlobs?.(hashes) ?? [])]);
    return { hashes: [...hashes], bases: [...bases].slice(0, SYNC_WANTS_PER_PAGE) };
  }

  noteAsked({ hashes, bases }: ChunkWant): void {
    for (const hash of hashes) {
      const delta = this.unstored.get(hash);
      if (delta === undefined) continue;
      delta.askedWith = bases?.length === 0 ? 'no base' : 'some bases';
    }
  }
}
