/**
 * Tells the peer which chunks this side has no room for, so that the peer doesn't take a finished
 * session for stored files. The rest of the session goes on: it may bring the purge that frees space.
 *
 * An earlier version ignores NO_ROOM. So a side on which the caller relies then asks for some of those
 * chunks. A peer that has understood sends none. If one arrives, the session ends with an error.
 */
import { equalBytes } from '../../core/bytes.js';
import type { WnError } from '../../core/errors.js';
import type { SyncEffect } from './effects.js';
import { encodeMessage, NO_ROOM_SAMPLES_MAX, type MessageOf } from './frames.js';
import { noRoomThereText, refusalError } from './refusal.js';
import type { SyncStoreQueries } from './store.js';

/** Chunks that the peer has no room for. */
export interface PeerRoom extends Omit<MessageOf<'noRoom'>, 'type'> {
  /** False if this side lacks all of them, too. */
  readonly isHeldHere: boolean;
}

const PROBED_CHUNKS_MAX = 16;
/** Earlier versions take each notice for an unknown message, and allow only so many of those. */
const NOTICES_MAX = 256;

export class RoomNotices {
  ofPeer: PeerRoom | null = null;
  /** The chunks of the peer's notice that this side lacked, too. Another session may bring them. */
  lackedByBoth: readonly string[] = [];
  /** True if this side has left out chunks when it last chose some. */
  isDeclining = false;
  private declinedByPeer: ReadonlySet<string> = new Set();
  private last: Uint8Array | null = null;
  private left = NOTICES_MAX;
  private readonly askedFor = new Set<string>();
  private probed: readonly string[] | null = null;

  constructor(private readonly store: Pick<SyncStoreQueries, 'declinedBlobs' | 'holdsBlob'>) {}

  /** A notice, if something has changed since the last one. Call it once nothing else is wanted. */
  due(): readonly SyncEffect[] {
    const declined = this.store.declinedBlobs?.() ?? null;
    this.isDeclining = declined !== null;
    if (declined === null && this.last === null) return [];
    return this.notice(declined?.samples ?? [], declined?.quotaBytes ?? null);
  }

  /**
   * Tells a peer that only fetches why chunks that it asks for aren't here. Names no other chunks,
   * because version 0.4 would fail its pull for a chunk that it holds.
   */
  answer(wanted: readonly string[]): readonly SyncEffect[] {
    const declined = this.store.declinedBlobs?.() ?? null;
    if (declined === null) return [];
    const samples = new Set(declined.samples);
    for (const hash of wanted) if (samples.has(hash)) this.askedFor.add(hash);
    return this.askedFor.size === 0 ? [] : this.notice([...this.askedFor], declined.quotaBytes);
  }

  private notice(samples: readonly string[], quotaBytes: number | null): readonly SyncEffect[] {
    if (this.left === 0) return [];
    const hashes = samples.slice(0, NO_ROOM_SAMPLES_MAX);
    const frame = encodeMessage({ type: 'noRoom', hashes, quotaBytes });
    if (this.last !== null && equalBytes(frame, this.last)) return [];
    this.last = frame;
    this.left -= 1;
    return [{ do: 'send', frame }];
  }

  /** The chunks to ask for after the notice. Empty from the second call on. */
  takeProbe(): readonly string[] {
    if (!this.isDeclining || this.probed !== null) return [];
    const samples = new Set(this.store.declinedBlobs?.()?.samples.slice(0, PROBED_CHUNKS_MAX));
    return (this.probed = [...samples]);
  }

  isProbed(hash: string): boolean {
    return this.probed?.includes(hash) === true;
  }

  /** For a peer that has sent a chunk of the probe. */
  refusal(): WnError {
    const { quotaBytes = null, paths = [] } = this.store.declinedBlobs?.() ?? {};
    const files = paths.length === 0 ? '' : `; it has no room for ${paths.join(', ')}`;
    return refusalError('failed', noRoomThereText(quotaBytes !== null) + files);
  }

  take({ hashes, quotaBytes }: MessageOf<'noRoom'>): void {
    this.declinedByPeer = new Set(hashes);
    this.lackedByBoth = hashes.filter((hash) => !this.store.holdsBlob(hash));
    const isHeldHere = this.lackedByBoth.length < hashes.length;
    this.ofPeer = hashes.length === 0 ? null : { hashes, quotaBytes, isHeldHere };
  }

  readonly isDeclinedByPeer = (hash: string): boolean => this.declinedByPeer.has(hash);
}
