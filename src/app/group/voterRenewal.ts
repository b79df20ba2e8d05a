/** Names the steps that bring expired voters back when the group has no majority without them. */
import { membersOf } from '../../consensus/strong/configuration.js';
import type { Configuration } from '../../consensus/strong/types.js';
import { wn } from '../../core/hints/commandLine.js';
import { joinTexts, uniqueTexts, type UserText } from '../../core/phrase.js';
import { expiredMemberOf, renewalCommand } from '../results/expiredMember.js';
import type { Repository } from '../workspace/repository.js';
import { lacksMajorityWithout, membersWithoutVoteRight } from './membership.js';
import { decidingSshRemoteOf } from './sshVoter.js';

/** The gap in each counter that hints suggest for a recovery. */
export const USUAL_SKIP = 100;

/** Goes before the result of `renewalByRecovery`. No copy fetches from a voter without a right. */
export const RENEWAL_BY_RECOVERY_TEXT =
  'the renewal needs a recovery, which drops the decisions that only expired voters have; an owner runs';

/**
 * The commands that bring expired voters back, if too few others are left to decide on a renewal.
 * Null if a majority is left, or if no voter's membership has expired.
 */
export function renewalByRecovery(
  repository: Repository,
  configuration: Configuration,
): UserText | null {
  const { replica } = repository;
  const rightless = membersWithoutVoteRight(replica, configuration);
  const expired = rightless.filter(({ device }) => expiredMemberOf(replica, device) !== null);
  if (expired.length === 0 || !lacksMajorityWithout(configuration, rightless)) return null;
  const others = membersOf(configuration).filter(({ id }) =>
    rightless.every((member) => member.id !== id),
  );
  const server = decidingSshRemoteOf(repository, configuration)?.url;
  const addresses = [...expired, ...others].map(({ address }) => server ?? address);
  return joinTexts(
    [
      wn('anchors recover', { skip: USUAL_SKIP }),
      ...uniqueTexts(
        expired.map(({ device }) => renewalCommand(expiredMemberOf(replica, device)!)),
      ),
      wn('sync'),
      ...addresses.filter(Boolean).map((address) => wn('anchors add', [address])),
    ],
    ' && ',
  );
}
