/**
 * Agents in several Git worktrees share one copy, and so one device. The group can't tell them
 * apart, so the copy notes which worktree made a claim. Without that, an agent whose lease ran out
 * would close or release the task under its successor's token.
 */
import { basename } from 'node:path';
import { utf8 } from '../../core/bytes.js';
import type { NodeId } from '../../core/model/ids.js';
import { gitFolder, gitWorkTreeRoot } from '../../node/workDir/gitCheckout.js';
import type { ActiveClaim } from '../group/requests/claimsHere.js';
import type { Repository } from '../workspace/repository.js';
import { deviceLabel } from '../results/authorship.js';

type Claim = Pick<ActiveClaim['claim'], 'owner' | 'token'>;

/** Has a file for each worknode, with the token of its last noted claim and the worktree's name. */
const FOLDER = 'worktree-claims';

export async function noteWorktreeOfClaim(
  repository: Repository,
  { node, claim }: ActiveClaim,
): Promise<void> {
  const name = currentWorktree(repository);
  if (name === null) return;
  await repository.replica.ports.storage.replace(
    `${FOLDER}/${node}`,
    utf8(`${claim.token} ${name}`),
  );
}

/** True if this device made the claim, from the worktree that the command runs in. */
export function isClaimedHere(repository: Repository, node: NodeId, claim: Claim): boolean {
  if (claim.owner !== repository.replica.device) return false;
  return worktreeOfClaim(repository, node, claim) === currentWorktree(repository);
}

/** The owner of a claim, for messages. */
export function holderName(repository: Repository, node: NodeId, claim: Claim): string {
  const { replica, location } = repository;
  const name = deviceLabel(replica, claim.owner);
  if (claim.owner !== replica.device || isClaimedHere(repository, node, claim)) return name;
  const own = basename(gitWorkTreeRoot(location.root) ?? location.root);
  return `${name} (worktree ${worktreeOfClaim(repository, node, claim) ?? own})`;
}

/** Git's name for the worktree, which survives a move. Null in the one that has the workspace. */
export function currentWorktree({ location: { root, seenFrom } }: Repository): string | null {
  if (seenFrom === undefined || seenFrom.top === gitWorkTreeRoot(root)) return null;
  return basename(gitFolder(seenFrom.top) ?? seenFrom.top);
}

function worktreeOfClaim({ replica }: Repository, node: NodeId, { token }: Claim): string | null {
  const noted = Buffer.from(replica.ports.storage.readSync(`${FOLDER}/${node}`) ?? []).toString();
  return noted.startsWith(`${token} `) ? noted.slice(noted.indexOf(' ') + 1) : null;
}
