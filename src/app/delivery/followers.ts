/**
 * Which copies follow a tag. Each says so once, in a commit that changes nothing, so that an anchor
 * knows all servers before any of them has called it (docs/design/reports.md).
 */
import { fromHex, toHex } from '../../core/bytes.js';
import type { Hlc } from '../../core/model/hlc.js';
import type { DeviceId, LogId } from '../../core/model/ids.js';
import { followedTagName } from '../../repo/config/api.js';
import { frontierNow } from '../../repo/history/api.js';
import { isRunner } from '../../repo/introduction.js';
import type { Replica } from '../../repo/replica.js';
import { checkSignerOwnsCopy } from '../../repo/rights/api.js';
import { forgottenServers, type ForgottenServer } from '../../repo/tags/api.js';
import { PLACE_BYTES, serverKey } from '../../sync/reports/format.js';
import type { Repository } from '../workspace/repository.js';
import { placeOf } from './place.js';
import { markedSalt, saltAfterMark } from '../../core/model/saltMarks.js';

const FOLLOWS = 'follow the tag ';
const FOLLOWS_NONE = 'follow no tag';

export interface FollowAnnouncement {
  readonly device: DeviceId;
  readonly place: string;
  /** Null if the copy has stopped following, or has moved to another folder. */
  readonly tag: string | null;
  readonly hlc: Hlc;
}

const scanned = new WeakMap<Replica, Map<LogId, readonly [head: string, FollowAnnouncement[]]>>();

/** The newest announcement of each server, by `serverKey`. With `device`, only of that device. */
export function announcements(
  replica: Replica,
  device?: DeviceId,
): ReadonlyMap<string, FollowAnnouncement> {
  const { history } = replica;
  const byLog = scanned.getOrInsertComputed(replica, () => new Map());
  const newest = new Map<string, FollowAnnouncement>();
  for (const [log, seq] of frontierNow(history)) {
    if (device === undefined ? history.isRunnerLog(log) : history.log(log)?.dev !== device)
      continue;
    const head = history.record({ log, seq })?.id ?? '';
    if (byLog.get(log)?.[0] !== head) byLog.delete(log);
    const [, found] = byLog.getOrInsertComputed(
      log,
      () => [head, scanLog(replica, log, seq)] as const,
    );
    for (const each of found)
      if (each.hlc > (newest.get(serverKey(each))?.hlc ?? -1n)) newest.set(serverKey(each), each);
  }
  return newest;
}

/**
 * A copy that follows a tag commits no files. So the search ends at the first commit with any, which
 * keeps it short in a long log. If a server does make such a commit, it announces itself again.
 */
function scanLog({ history, fold }: Replica, log: LogId, last: number): FollowAnnouncement[] {
  const found: FollowAnnouncement[] = [];
  for (let seq = last; history.record({ log, seq }) !== null; seq--) {
    const commit = history.commit({ log, seq });
    const { dev: device, hlc } = commit.header;
    const groups = fold.groups.of(commit);
    const isPlain = (at: number): boolean => commit.header.groups[at]?.form !== 'control';
    if (groups.some((group, at) => isPlain(at) && group?.ops.length !== 0)) break;
    for (const group of groups) {
      const marked = group && saltAfterMark(group.salt, 'server');
      if (!marked) continue;
      const place = toHex(marked.subarray(0, PLACE_BYTES));
      const tag = group.msg?.startsWith(FOLLOWS) ? group.msg.slice(FOLLOWS.length) : null;
      // One log belongs to one copy, so a later announcement also ends those for other folders.
      const [later] = found;
      found.push({ device, place, tag: later ? null : tag, hlc: later?.hlc ?? hlc });
    }
  }
  return found;
}

/** When each server was last taken off the tag's list, by `serverKey`. It may be back since. */
export function lastForgotten(
  replica: Replica,
  tag: string | null,
): ReadonlyMap<string, ForgottenServer> {
  const oldestFirst = tag === null ? [] : [...forgottenServers(replica, tag)].reverse();
  return new Map(oldestFirst.map((each) => [serverKey(each), each]));
}

/** Commits which tag this copy follows, unless the history says so already. Throws as a commit does. */
export async function announceFollowedTag(
  repository: Repository,
  lockTimeoutMs: number,
): Promise<void> {
  const { replica } = repository;
  const { author, authority, device } = replica;
  const place = placeOf(repository);
  const key = serverKey({ device, place });
  const isDue = (): boolean => {
    const { tag = null, hlc = 0n } = announcements(replica, device).get(key) ?? {};
    if (tag !== followedTagName(replica.config)) return true;
    return hlc <= (lastForgotten(replica, tag).get(key)?.hlc ?? -1n);
  };
  // A device without a name has yet to introduce itself.
  const { name } = authority.deviceOf(device);
  if (name === null || isRunner(replica) || !isDue()) return;
  const signer = await repository.signer();
  checkSignerOwnsCopy(replica, signer);
  await replica.transact(async () => {
    // Checked again, because another process may have done it meanwhile.
    if (!isDue()) return;
    const tag = followedTagName(replica.config);
    await commitAnnouncement(author, authority.deviceOf(device).name ?? name, { place, tag });
    await replica.flush(signer);
  }, lockTimeoutMs);
}

/** Call it under the lock. `name` is the device's present one. */
export async function commitAnnouncement(
  author: Replica['author'],
  name: string,
  { place, tag }: Pick<FollowAnnouncement, 'place' | 'tag'>,
): Promise<void> {
  const draft = await author.draft(tag === null ? FOLLOWS_NONE : FOLLOWS + tag);
  draft.beginSaltWith(markedSalt('server', fromHex(place)));
  // Repeats the name. Every version allows a reader that op, and leaves it out of `HEAD`.
  draft.add({ op: 'device', name });
  author.commit(draft);
}
