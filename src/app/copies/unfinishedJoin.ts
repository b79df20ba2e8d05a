/** Marks a copy until its `wn join` has ended, so that the same ticket can go on with it. */
import type { Ticket } from '../../caps/ticket.js';
import { equalBytes } from '../../core/bytes.js';
import { hashEncoded } from '../../core/model/crypto.js';
import type { Storage } from '../../core/ports.js';

const PATH = 'unfinished-join';

/** A hash, because the ticket is a secret. */
function markOf({ seed }: Ticket): Uint8Array {
  return hashEncoded('wn/file/1', [PATH, seed]);
}

export function noteJoinBegun(storage: Storage, ticket: Ticket): Promise<void> {
  return storage.replace(PATH, markOf(ticket));
}

export function noteJoinFinished(storage: Storage): Promise<void> {
  return storage.remove(PATH);
}

export async function isJoinUnfinished(storage: Storage, ticket: Ticket): Promise<boolean> {
  const mark = await storage.read(PATH);
  return mark !== null && equalBytes(mark, markOf(ticket));
}
