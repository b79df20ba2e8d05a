/** A simulation that finds nothing proves little. So it must find each of these bugs. */
import assert from 'node:assert/strict';
import type { PlantedFault } from '../load.js';
import type { ClusterShape } from './cluster.js';
import type { Change } from './operator.js';
import { operatedShapeOf, runApplication } from './run.js';

export interface KnownFault extends PlantedFault {
  readonly symptom: RegExp;
  /** By default three people and one anchor, which is quick. */
  readonly shape?: ClusterShape;
  readonly steps?: number;
}

export const QUICK: ClusterShape = { people: 3, anchors: 1, hasWorkers: false };
/** For bugs that the checks at the end of a run show, whatever has happened before. */
const AT_THE_END = { shape: { people: 3, anchors: 0, hasWorkers: true }, steps: 4 };

/** Bugs that most runs show. */
export const COMMON_FAULTS: Readonly<Record<string, KnownFault>> = {
  'a lease that isn’t renewed': {
    file: 'app/claims/keeper.ts',
    pattern: 'leftMs / RENEWALS_PER_LEASE',
    replacement: 'leftMs * 2',
    symptom: /a command can outlive its first lease/,
    ...AT_THE_END,
  },
  'a command that goes on after its claim is lost': {
    file: 'app/claims/keeper.ts',
    pattern: 'this.stop(Math.min(this.stopMs, this.leftMs));',
    replacement: '',
    symptom: /work on \S+ at the same time/,
    ...AT_THE_END,
  },
  'a file that a follower doesn’t write': {
    file: 'app/live/liveWorkspace.ts',
    pattern: 'repository.own.updateFiles()',
    replacement: 'Promise.resolve()',
    symptom: /the follower writes a change/,
    ...AT_THE_END,
  },
  'a request that is sent twice': {
    file: 'app/group/send.ts',
    pattern: /^ {2}const signed = (.*);$/m,
    replacement: `
      const signed = $1;
      const copy = { ...options, nonce: newNonce(replica) };
      if (expects.length > 0) {
        const first = signProposal(replica, await group.ledger(), await signer(), copy);
        await settleRequest(group, first, timeoutMs);
      }`,
    symptom: /property 2/,
  },
  'a counter or set that the group takes under a token': {
    file: 'app/strong/fencing.ts',
    pattern: '!this.mustMerge(draft, write),',
    replacement: 'true,',
    symptom: /property 4|lacks its own write/,
  },
  'a request that names none of its author’s commits': {
    file: 'app/group/requests/requests.ts',
    pattern: 'handsIn || restsOnCommits(wanted.actions)',
    replacement: 'false',
    symptom: /property [35]/,
  },
};

/** These undo the other rules behind the guarantees. Some need many runs to show. */
export const RARE_FAULTS: Readonly<Record<string, KnownFault>> = {
  'a lost answer that is taken for a refusal': {
    file: 'app/group/askMembers.ts',
    pattern: `isConclusive = error.code === 'unknown_outcome'`,
    replacement: 'isConclusive = false',
    symptom: /property 2/,
  },
  'a write through the group that expects no earlier entry': {
    file: 'app/strong/sendWrites.ts',
    pattern: 'marked.includes(write) ?',
    replacement: 'false ?',
    symptom: /property 2/,
  },
  'an overruled write that isn’t listed': {
    file: 'repo/fold/unseen.ts',
    pattern: 'return !hadSeen(marked, ref);',
    replacement: 'return false;',
    symptom: /property 4/,
  },
  'a delete that hides the group’s write': {
    file: 'tree/commit/keepEdited.ts',
    pattern: 'if (replica.strong.index === 0) return;',
    replacement: 'return;',
    symptom: /property 7/,
  },
  'a request that overtakes its commits': {
    file: 'app/group/remote.ts',
    pattern: 'if (commits.size === 0) return submit(false);',
    replacement: 'return submit(false);',
    symptom: /property 5/,
  },
  'an entry that is fetched without its commits': {
    file: 'app/group/remote.ts',
    pattern: 'if (await carrier.shared.read(isHere)) return records;',
    replacement: 'return records;',
    symptom: /property 5/,
  },
  'an entry that a one-way sync stores without its commits': {
    file: 'app/workspace/ledgerSync.ts',
    pattern: 'isWithoutCommits ? recordsBeforeWaitingEntry',
    replacement: 'false ? recordsBeforeWaitingEntry',
    symptom: /property 5/,
  },
  'a commit that doesn’t wait for the entry that its author had seen': {
    file: 'repo/intake.ts',
    pattern: 'this.entryWait.holds(commit)',
    replacement: 'false',
    symptom: /property 5/,
  },
  'a commit under a token that isn’t handed in': {
    file: 'app/claims/handIn.ts',
    pattern: 'if (isHandedIn()) return;',
    replacement: 'return;',
    symptom: /property 5: with the claim/,
  },
  'a commit that doesn’t name its claim': {
    file: 'repo/fold/ownMarks.ts',
    pattern: 'return [...marks.values()];',
    replacement: 'return [];',
    symptom: /property 3/,
  },
  'late work that isn’t listed': {
    file: 'repo/fold/claimHistory.ts',
    pattern: 'return this.handedIn(log, entry) >= seq;',
    replacement: 'return true;',
    symptom: /property 3/,
  },
  'a commit without content that counts as whole': {
    file: 'repo/history/incomplete.ts',
    pattern: `if (groups.includes(null)) return 'its content was left out on the way';`,
    replacement: '',
    symptom: /property [568]|properties 4 and 8/,
  },
};

/** A short run, in which the operator makes only the changes that bring a fault to light. */
function operated(anchors: number, ...changes: Change[]): Pick<KnownFault, 'shape' | 'steps'> {
  return { shape: { ...operatedShapeOf(0), anchors, changes }, steps: 4 };
}

/** These undo the rules that let anchors and storages come and go. */
export const OPERATOR_FAULTS: Readonly<Record<string, KnownFault>> = {
  'anchors that don’t follow each other': {
    file: 'app/servers/anchorPeers.ts',
    pattern: 'peer)).wake();',
    replacement: 'peer));',
    symptom: /property 9/,
    ...operated(1, 'addAnchor'),
  },
  'a removal that leaves last copies behind': {
    file: 'app/anchors/lastCopies.ts',
    pattern: 'const { context, repository } = group;',
    replacement: 'if (group) return null; $&',
    symptom: /property 9: the old version/,
    ...operated(3, 'replaceAnchor'),
  },
  'a join that tries only the ticket’s first address': {
    file: 'app/copies/ticketSources.ts',
    pattern: 'withLearnedRemotes([origin], urls)',
    replacement: '[origin]',
    symptom: /stuck at wn join/,
    ...operated(2, 'replaceAnchor'),
  },
  'a copy that learns of no new anchor': {
    file: 'app/remotes/learnedRemotes.ts',
    pattern: 'anchors.length > 0 &&',
    replacement: 'false &&',
    symptom: /property 10/,
    ...operated(1, 'replaceAnchor'),
  },
  'a new anchor that is refused at the old one’s address': {
    file: 'app/remotes/successor.ts',
    pattern: 'learned !== true ||',
    replacement: 'true ||',
    symptom: /property 10/,
    ...operated(3, 'wipeEachAnchor'),
  },
  'a sync that needs every learned remote': {
    file: 'app/remotes/exchangeVerdict.ts',
    pattern: '!isLearned(known, name)',
    replacement: 'true',
    symptom: /property 10/,
    ...operated(0, 'moveToStorage'),
  },
  'a ticket that names no anchor': {
    file: 'app/rights/fetchAddresses.ts',
    pattern: '...(await anchorAddresses(replica)),',
    replacement: '',
    symptom: /a ticket doesn’t name/,
    ...operated(1),
  },
  'a storage’s entries that are uploaded without their move': {
    file: 'sync/storage/publish.ts',
    pattern: 'if (unvouched !== undefined)',
    replacement: 'if (false)',
    symptom: /property 10/,
    ...operated(0, 'moveToStorage'),
  },
  'a recovery that ignores a storage’s new address': {
    file: 'app/anchors/collectDecisions.ts',
    pattern: 'inPlaceOf: strong.storage?.address',
    replacement: 'inPlaceOf: undefined',
    symptom: /property (2|10)/,
    ...operated(0, 'recoverRenamed'),
  },
  'a storage that can’t get a new address': {
    file: 'app/anchors/moveDecisions.ts',
    pattern: 'return { ...remote, inPlaceOf: storage.address };',
    replacement: 'return undefined;',
    symptom: /stuck at wn anchors add/,
    ...operated(0, 'renameStorage'),
  },
  'a claim that doesn’t look for a move': {
    file: 'app/group/storage/storageDecider.ts',
    pattern: '!(await this.lookForMove(timeoutMs))',
    replacement: 'true',
    symptom: /can claim/,
    ...operated(0, 'renameStorage'),
  },
  'a copy that doesn’t learn of the deciding storage': {
    file: 'app/remotes/learnedRemotes.ts',
    pattern: '? learnAnchors : learnStorage',
    replacement: '? learnAnchors : async () => undefined',
    symptom: /property 10/,
    ...operated(0, 'moveToStorage'),
  },
  'a join that doesn’t follow the moves since its ticket': {
    file: 'app/copies/adopt.ts',
    pattern: 'await followMoves(context, repository, ticket)',
    replacement: '[]',
    symptom: /property 10/,
    ...operated(1, 'joinDuringMove'),
    steps: 0,
  },
  'a former place that isn’t told of the move': {
    file: 'app/anchors/moveDecisions.ts',
    pattern: 'if (places.length === 0) return [];',
    replacement: 'return [];',
    symptom: /property 10/,
    ...operated(1, 'moveToStorage'),
  },
};

/** Tries seeds from 0 until one shows the fault, and returns the finding. */
export async function findFault(fault: KnownFault, seeds: number): Promise<string> {
  const options = { fault, steps: fault.steps ?? 40, shape: fault.shape ?? QUICK };
  for (let seed = 0; seed < seeds; seed++) {
    const failure = await runApplication(seed, options).then(
      () => null,
      (error: Error) => error,
    );
    if (failure === null) continue;
    assert.match(failure.message, fault.symptom);
    return failure.message.trim();
  }
  assert.fail(`none of ${seeds} seeds shows the fault`);
}
