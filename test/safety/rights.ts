/**
 * Each check of a right by those who admit, decide or run something. The rules in `src/caps` and
 * `src/consensus/strong` have too many for a list; a mutation tool tries those.
 */
import type { ChecksByTest } from './checks.js';

export const RIGHTS: ChecksByTest = {
  'rights/gates': [
    ['sync/replicaStore.ts', 'if (admitted.ok)', 'if (true)'],
    ['sync/replicaStore.ts', 'hasRights(act, RIGHT_BITS.read)'],
    ['sync/replicaStore.ts', '=> authority.isRevoked(chain, at)', '=> false'],
    ['sync/replicaStore.ts', 'device ?? shown', 'shown'],
    ['sync/storage/keyring.ts', 'hasRights(cap.act, RIGHT_BITS.read)'],
    ['sync/storage/keyring.ts', 'revokes(authority.chainOf(signed.id) ?? [])', 'false'],
    ['sync/storage/keyring.ts', 'revokes(chain)', 'false'],
    ['app/group/membership.ts', 'cap !== null && mayVote(cap.cap)', 'cap !== null'],
    ['app/group/membership.ts', 'member.device === device &&', ''],
    ['app/group/requests/rights.ts', 'isWithinScope([root], scope)'],
    ['app/group/requests/rights.ts', 'checkAdmissible(ledger.state, signed, nowMs)'],
    ['app/group/requests/rights.ts', /provesRight\(group, .*wallMs\(\)\)/],
    ['app/group/requests/rights.ts', 'authority.isRevoked(chain, null)', 'false'],
    ['app/remotes/successor.ts', 'hasRights(leafOf(shown.chain).cap.act, RIGHT_BITS.vote)'],
    ['app/remotes/mailbox.ts', 'hasRights(cap.act, RIGHT_BITS.read)'],
    ['app/rights/tickets.ts', 'authority.isRevoked(verified.chain, null)', 'false'],
    ['jobs/client/load.ts', "capPermits(cap, 'execute', chain)"],
    ['jobs/client/submitterRights.ts', /whyRightMissing\(right, .*judge\)/, 'null'],
    ['repo/tags/moves.ts', 'hasRights(act, needed)'],
    ['repo/pendingRights.ts', 'authorizeCommit(commit, lookup).ok'],
  ],
  'sync/reports': [
    ['sync/reports/store.ts', 'device !== from && !hasAnyRight(this.replica, device)', 'false'],
    ['sync/reports/store.ts', '!isNewer(report, held.report)', 'false'],
  ],
  'repo/revocations: had seen stays|no right to revoke|push out': [
    ['repo/rights/authority.ts', 'this.revocations.of(chain, at) !== null', 'false'],
    ['repo/rights/authority.ts', 'if (verdict.ok) return', 'if (true) return'],
    ['repo/intake.ts', 'authority.isRevoked(chain, at)', 'false'],
  ],
  'repo/rights/roster: before its cut|lets no owner': [
    ['repo/rights/authority.ts', 'isEndedByRoster(chain))', 'false)'],
    ['repo/rights/revocations.ts', 'whyMayNotRevoke(by, of, cut !== null)', 'null'],
  ],
  'world/members/moreRights: more rights': [
    ['app/group/roster/moreRights.ts', 'isAdmin && unattended !== null', 'false'],
    ['app/group/roster/moreRights.ts', "giver !== 'owner'", 'false'],
    ['app/group/roster/moreRights.ts', 'managesRole(giver, member.terms.role)'],
    ['app/group/roster/moreRights.ts', 'key.endedMs !== null', 'false'],
    ['app/group/roster/moreRights.ts', '!exceedsTerms(cap, member.terms)'],
  ],
  'repo/startingPoint': [
    ['repo/startingPoint/load.ts', /trustedSigners\(.*includes\(signer\)/],
    ['sync/startingPointCall.ts', 'hasAllRights(replica, caller)'],
    ['sync/startingPointCall.ts', 'hasAllRights(replica, signer)'],
  ],
  'consensus/strong/storage': [
    ['consensus/ledger/stagedAppend.ts', 'this.mayAppend(certificate.appended.by)'],
    ['consensus/receipts/receipt.ts', "provesRight(group, by, 'strong', dated.timeMs)"],
    ['consensus/purge/orderReceipt.ts', 'isByPurger(group, { order, signed, timeMs })'],
  ],
  'workspace/formerOwner': [
    ['app/workspace/purgeLedger.ts', '!hasRight', 'false'],
    ['app/workspace/purgeLedger.ts', 'isRequestRevoked(replica, signed)', 'false'],
  ],
  'remotes/statements': [
    ['app/remotes/secondAddress.ts', "provesRight(group, proof, 'admin', timeMs)"],
  ],
  'history/tags: without the right': [
    ['repo/tags/moves.ts', 'capAllowsTags(leafOf(chain).cap)'],
    ['repo/tags/moves.ts', 'whyHolderMayNotUse(leafOf(chain), author, hlcMs(hlc))', 'null'],
  ],
  'commands/offers': [
    ['jobs/worker/checkOffer.ts', 'mayExecute(replica, creation.author, chain, nowMs)'],
    ['jobs/worker/checkOffer.ts', 'mayExecute(replica, authorOf(request), chain, timeMs)'],
    ['jobs/worker/checkOffer.ts', 'whyHolderMayNotUse(leaf, device, atMs)', 'null'],
    ['jobs/worker/checkOffer.ts', 'authority.isRevoked(verified.chain, null)', 'false'],
    ['jobs/client/load.ts', 'mayExecute(replica, writer, chain, atMs)'],
  ],
  'world/members/revokedFounder': [
    ['app/workspace/revokedFounder.ts', 'startsRoster(data, root.id)', 'false'],
  ],
  'rights/anchorOwner': [
    ['app/servers/anchorFolder.ts', 'this.readOwner() === device'],
    ['app/servers/anchorFolder.ts', 'isSameSecret(secret, sent)'],
  ],
  'world/anchors/removalByAdmin': [['app/servers/anchorHost.ts', 'isAdmin(cap)']],
  'scenarios/anchors/anchors: owners': [
    [
      'app/servers/anchorHost.ts',
      'this.config.owners?.has(device)',
      '(this.config.owners && true)',
    ],
  ],
  'world/anchors/gates': [
    ['app/servers/anchorHost.ts', 'if (this.config.refuse.has(device))', 'if (false)'],
    ['jobs/dispatch/dispatcher.ts', 'hasRights(cap.act, RIGHT_BITS.execute)'],
  ],
  'world/anchors/secondAddress: ends with': [
    ['app/remotes/overStorage.ts', 'replica.authority.isRevoked(chain, null)', 'false'],
  ],
  'consensus/strong/roster: limit of an outcome': [
    ['consensus/strong/rosterRequest.ts', 'bytes <= ROSTER_OUTCOME_BYTES_MAX'],
  ],
  'jobs/engineServer': [['jobs/engineServer/listen.ts', 'await mayUse(channel.peer)']],
  'runner/proofs': [
    ['app/runner/anchorCalls.ts', 'hasRights(leafOf(right.chain).cap.act, RIGHT_BITS.vote)'],
  ],
  'world/lockQueue: no place': [
    ['app/group/waiterQueues.ts', 'hasRights(cap.act, RIGHT_BITS.strong)'],
  ],
};
