/** Reports changes in quarantine: a revocation made them void, and nobody has adopted them. */
import type { Replica } from '../../repo/replica.js';
import { countWithNoun } from './counted.js';
import { quarantineOf } from '../../tree/history/adoptions.js';

/**
 * Counts all changes in quarantine. Returns 0 if no commit has become void since `before`, an
 * earlier value of `History.voided`.
 */
export function quarantineCountIfGrown(replica: Replica, before: number): number {
  if (replica.history.voided === before) return 0;
  return quarantineOf(replica).waiting.length;
}

export function quarantineText(count: number): string {
  return `${countWithNoun(count, 'change')} in quarantine, made with a revoked right; if this was honest work, see: wn quarantine list`;
}
