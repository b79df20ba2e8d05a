/** Finds out whether this device's right has expired, and who can renew it. */
import type { UserText } from '../../core/phrase.js';
import type { Replica } from '../../repo/replica.js';
import { readFilesStatus } from '../findings/fileFindings.js';
import { ownMember } from './names.js';
import { requestRight } from './request.js';
import { newestSentSeq } from '../remotes/remotes.js';
import { deviceLabel } from '../results/authorship.js';
import { widestCapOf } from '../results/capabilities.js';
import type { Context } from '../workspace/context.js';
import type { Repository } from '../workspace/repository.js';
import { ownPathsAfter } from '../sync/changedFiles.js';

export interface ExpiredAccess {
  /** Who can run `command`. */
  readonly grantor: string;
  /** Gives the same right again. */
  readonly command: UserText;
  /** The paths with changes that no remote has, whether committed or not. */
  readonly unsent: readonly string[];
}

/** Null unless the right has expired. */
export async function endedAccessOf(
  context: Context,
  repository: Repository,
): Promise<ExpiredAccess | null> {
  const { replica } = repository;
  const { renewal } = await requestRight(context);
  if (renewal === undefined) return null;
  const { changes } = await readFilesStatus(repository);
  const committed = ownPathsAfter(replica, (await newestSentSeq(replica)) ?? -1);
  return {
    grantor: ownMember(replica) === null ? giverOf(replica) : 'an admin',
    command: renewal,
    unsent: [...new Set([...committed, ...changes.map(({ path }) => path)])].sort(),
  };
}

/** Passes over the key of a ticket, which has no name. */
function giverOf(replica: Replica): string {
  const { authority, device } = replica;
  const last = widestCapOf(replica, device);
  const issuers = ((last && authority.chainOf(last.id)) ?? []).map(({ cap }) => cap.iss);
  const giver = issuers.findLast((key) => key !== device && authority.deviceOf(key).name !== null);
  return giver === undefined ? 'a member who may invite others' : deviceLabel(replica, giver);
}
