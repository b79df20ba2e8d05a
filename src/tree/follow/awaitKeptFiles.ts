/**
 * The order of `wn purge --keep` reaches a server before the commit with the kept files does. A server
 * that carried it out at once would run without these files meanwhile, so it waits for both.
 */
import { settingOf } from '../../repo/config/api.js';
import type { Replica } from '../../repo/replica.js';
import { findTag, keepingOrders } from '../../repo/tags/api.js';
import type { TreeState } from '../snapshot/state.js';
import { elsewhere, wn } from '../../core/hints/commandLine.js';
import { say } from '../../core/phrase.js';
import type { UnwrittenPath } from '../paths/holds.js';

/** Earlier versions never send the record, and without a tag no move can end the wait. */
const WAIT_WITHOUT_TAG_MS = 10 * 60_000;

/** Says why this copy's files must stay as they are. Null if they needn't. `tag` is the followed one. */
export function awaitedKeptFiles(
  replica: Replica,
  state: TreeState,
  tag: string | null,
): UnwrittenPath | null {
  if (tag === null && settingOf(replica.config, 'publish.link') === '') return null;
  const known = tag === null ? 0 : findTag(replica, tag)?.state.purges;
  if (known === undefined) return null;
  const sinceMs = tag === null ? replica.ports.clock.wallMs() - WAIT_WITHOUT_TAG_MS : 0;
  const awaited = new Set(
    [...keepingOrders(replica, known)].flatMap(([{ targets, timeMs, author }, record]) =>
      record === null && timeMs > sinceMs && author !== replica.device ? targets.nodes : [],
    ),
  );
  if (![...state.entries.values()].some(({ node }) => awaited.has(node))) return null;
  const release = tag === null ? '' : say`${wn('tag', { force: true }, [tag])}, `;
  return {
    path: '.',
    reason: 'waits_for_purge',
    why: say`the files that a purge keeps haven’t arrived, so all files wait; if that lasts, run on the device that purged: ${elsewhere(wn('commit'))}, ${release}${elsewhere(wn('sync'))}`,
  };
}
