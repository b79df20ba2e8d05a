/**
 * Tells the peer that this side has damaged data, and later that it has healed. The healing itself
 * needs no message. But a server has nobody else to tell, and only the dialler can repeat a session.
 */
import { sendMessage, type SyncEffect } from './effects.js';
import type { MessageOf } from './frames.js';
import type { SyncStoreQueries } from './store.js';

/** `found` means that the peer met the damage during the session, too late to ask for the data. */
export type PeerDamage = 'known' | 'found' | 'healed';

/** Notices take no credit, so this bounds what a session sends if the state keeps changing. */
const NOTICES_MAX = 4;

export class DamageNotices {
  /** `KnownDamage.stage` when the session began. */
  readonly stage: string | undefined;
  ofPeer: PeerDamage | null = null;
  private sent = { isKnown: false, isSuspected: false };
  private left = NOTICES_MAX;

  constructor(private readonly store: Pick<SyncStoreQueries, 'knownDamage'>) {
    this.stage = store.knownDamage?.stage;
  }

  /** A notice, if something has changed since the last one. */
  due(): readonly SyncEffect[] {
    const { knownDamage } = this.store;
    if (knownDamage === undefined || this.left === 0) return [];
    const [isKnown, isSuspected] = [knownDamage.isAny, knownDamage.hasSuspects];
    if (isKnown === this.sent.isKnown && isSuspected === this.sent.isSuspected) return [];
    this.sent = { isKnown, isSuspected };
    this.left -= 1;
    return [sendMessage({ type: 'damage', ...this.sent })];
  }

  take({ isKnown, isSuspected }: MessageOf<'damage'>): readonly SyncEffect[] {
    this.ofPeer = isSuspected ? 'found' : isKnown ? 'known' : 'healed';
    return [];
  }

  stop(): void {
    this.left = 0;
  }
}
