/**
 * Tells the peer that this side holds a purge's order, but hasn't erased everything. Without the
 * notice, the peer takes the order in this side's vector for proof of the erasure.
 */
import type { ErasureState } from '../../repo/purge/api.js';
import { sendMessage, type SyncEffect } from './effects.js';
import type { MessageOf } from './frames.js';
import type { SyncStoreQueries } from './store.js';

/** Notices take no credit, so this bounds what a session sends if the state keeps changing. */
const NOTICES_MAX = 5;

export class ErasureNotices {
  ofPeer: ErasureState = 'erased';
  private sent: ErasureState = 'erased';
  private left = NOTICES_MAX;

  constructor(private readonly store: Pick<SyncStoreQueries, 'erasureState'>) {}

  /** A notice, if something has changed since the last one. */
  due(): readonly SyncEffect[] {
    if (this.left === 0) return [];
    // The last notice can't be corrected, so it must not say "erased".
    const state = this.store.erasureState?.() ?? 'erased';
    if (state === this.sent || (state === 'erased' && this.left === 1)) return [];
    this.sent = state;
    this.left -= 1;
    const [isErasing, hasLeftovers] = [state === 'erasing', state === 'partly'];
    return [sendMessage({ type: 'erasing', isErasing, hasLeftovers })];
  }

  take({ isErasing, hasLeftovers }: MessageOf<'erasing'>): readonly SyncEffect[] {
    this.ofPeer = isErasing ? 'erasing' : hasLeftovers ? 'partly' : 'erased';
    return [];
  }

  stop(): void {
    this.left = 0;
  }
}
