/** Reports changes in quarantine: a revocation made them void, and nobody has adopted them. */
import type { Replica } from '../../repo/replica.js';
import { countWithNoun } from './counted.js';

/**
 * Counts all changes in quarantine. Returns 0 if no commit has become void since `before`, an
 * earlier value of `History.voided`.
 */
export async function quarantineCountIfGrown(replica: Replica, before: number): Promise<number> {
  if (replica.history.voided === before) return 0;
  return (await import('../../tree/history/adoptions.js')).quarantineOf(replica).waiting.length;
}

export function quarantineText(count: number): string {
  return `${countWithNoun(count, 'change')} in quarantine, made with a revoked right; if this was honest work, see: wn quarantine list`;
}
