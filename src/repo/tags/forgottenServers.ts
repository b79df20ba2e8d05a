/** The servers that somebody has taken off a tag's list. */
import { stampTime, type Hlc } from '../../core/model/hlc.js';
import { liveOpsOnNode } from '../fold/nodeOps.js';
import { indexIdOfTag } from '../fold/tagIndex.js';
import type { ReplicaState } from '../replicaState.js';
import { forgottenInOp, serverListName, type ForgottenServers } from './format.js';
import { hadRightToTag } from './moves.js';

export type ForgottenServer = ForgottenServers['servers'][number] & { readonly hlc: Hlc };

/** Newest first. Leaves out the records of authors without the right `execute`. */
export function* forgottenServers(replica: ReplicaState, tag: string): Generator<ForgottenServer> {
  const { history, root } = replica;
  const listedAt = indexIdOfTag(root, serverListName(tag));
  for (const { op, ref, at } of liveOpsOnNode(replica, listedAt, 'newest first')) {
    const stored = forgottenInOp(op);
    const [author, hlc] = [history.log(ref.log)?.dev ?? '', stampTime(at)];
    if (stored !== null && hadRightToTag(replica, { cap: stored.cap, author, hlc, ref }))
      for (const server of stored.servers) yield { ...server, hlc };
  }
}
