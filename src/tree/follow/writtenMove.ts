/**
 * Remembers which move of the followed tag the last update tried to write, and how that ended. A
 * server's report can't afford to look at the files for that.
 */
import { decodeCheckedJson, encodeCheckedJson } from '../../core/encoding/checkedJson.js';
import { rethrowIfBug, unlessDamaged, type ErrorCode } from '../../core/errors.js';
import type { Storage } from '../../core/ports.js';
import type { FollowedTag } from './followedTag.js';

const PATH = 'tree/followed.json';

/** `lacking`: some content hasn't arrived. `blocked`: something in the folder is in the way. */
export type WriteResult = 'whole' | 'lacking' | 'blocked' | 'unreadable';

/** Why the last update of this process threw. It stays in memory, since the disk may be full. */
export interface UpdateFailure {
  readonly code: ErrorCode;
  /** `FollowedTag.key` at the time. */
  readonly key: string | null;
}

export function failureOfUpdate(error: unknown, followed: FollowedTag): UpdateFailure {
  return { code: rethrowIfBug(error).code, key: unlessDamaged(() => followed.key) };
}

export interface WrittenMove {
  readonly result: WriteResult;
  /** Present if the move is written, but a file of the release was changed here. */
  readonly differs?: true;
}

/** Null if no update has tried the move with this `FollowedTag.key`. */
export function lastWrite(storage: Storage, key: string | null): WrittenMove | null {
  const saved = decodeCheckedJson(storage.readSync(PATH)) as
    | (WrittenMove & { readonly key: string })
    | null;
  return saved?.key === key ? saved : null;
}

/** The next update writes the record again, so it needn't be durable, and a full disk may refuse it. */
export async function noteWrite(
  storage: Storage,
  key: string | null,
  result: WriteResult,
  differs = false,
): Promise<void> {
  const last = lastWrite(storage, key);
  if (key === null || (last?.result === result && (last.differs ?? false) === differs)) return;
  const bytes = encodeCheckedJson({ key, result, ...(differs && { differs }) });
  await storage.replace(PATH, bytes, false).catch(rethrowIfBug);
}
