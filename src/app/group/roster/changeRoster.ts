/** Asks the group to change the roster. */
import { encodeSignedCap, type SignedCap } from '../../../caps/cap.js';
import type { RosterCut } from '../../../caps/enrolment.js';
import type { RosterChange } from '../../../caps/roster/changes.js';
import type { RosterProposal } from '../../../caps/roster/records.js';
import { planRosterChanges, proposalId } from '../../../caps/roster/rules.js';
import type { Ledger } from '../../../consensus/ledger/ledger.js';
import { withBasis, mergeBases } from '../../../consensus/strong/basis.js';
import { encodeRequest, signRequests } from '../../../consensus/strong/request.js';
import { rosterRecordsIn } from '../../../consensus/strong/rosterRequest.js';
import type { SignedRequest } from '../../../consensus/strong/types.js';
import { fromHex, toHex } from '../../../core/bytes.js';
import { afterPartialChange, WnError, rethrowIfBug, hasReason } from '../../../core/errors.js';
import { wn } from '../../../core/hints/commandLine.js';
import type { Signer } from '../../../core/model/crypto.js';
import { say } from '../../../core/phrase.js';
import { isUnanswered } from '../../../core/retry.js';
import type { Frontier } from '../../../repo/history/api.js';
import type { Replica } from '../../../repo/replica.js';
import { upgradeFormat } from '../../workspace/upgradeFormat.js';
import type { ConsensusClient } from '../client.js';
import { settleRequest } from '../pendingRequests.js';
import { basisForRequest } from '../requests/basisHere.js';
import { effectsOrThrow } from '../requests/refusals.js';
import { newNonce, requestWithoutCaps } from '../requests/requests.js';
import { commitCut, leavesRightInForce, revocableCaps } from './cut.js';
import { capForRosterRequest, previewRosterChanges } from './plan.js';

export interface RosterChangeOptions {
  /** Such as `remove ben`. Begins the message of a refusal, and is the message of the cut's commit. */
  readonly about: string;
  readonly timeoutMs: number;
  /** The last work under the ended rights that counts. By default, all that this copy has. */
  readonly since?: Frontier | null | undefined;
  /** The recovery key or an invitation's key, if it asks instead of this device. */
  readonly key?: Signer | undefined;
  /** Contacts nobody. Only a removal can take effect then. */
  readonly offline?: boolean | undefined;
}

export type RosterOutcome =
  /** `issued` has the new capabilities. After a vote they only lead to the workspace, as in an invitation. */
  | { readonly state: 'applied'; readonly issued: readonly SignedCap[] }
  | {
      readonly state: 'voted';
      readonly issued: readonly SignedCap[];
      readonly proposal: RosterProposal;
    }
  /** The group didn't answer. The removed keys are revoked by a commit, but the roster still lists them. */
  | { readonly state: 'revoked'; readonly revoked: readonly SignedCap[]; readonly error: WnError };

/** Another change may come between the signing of a request and its entry. */
const TRIES_MAX = 4;
const UPGRADED = say`the workspace now has format 4, for good, so all anchors need this version of wn; ${wn('member list')} shows whether it has members yet`;
const REVOKED = 'a commit here has revoked the rights, and goes out with the next sync';

/**
 * Makes all changes or none; about 100 new members fit into one call. Fetch the remotes' work before
 * a change that ends rights. Throws the errors of the rules, `no_quorum` or `unknown_outcome`.
 */
export async function changeRoster(
  group: ConsensusClient,
  changes: readonly RosterChange[],
  { about, timeoutMs, since = null, key, offline = false }: RosterChangeOptions,
): Promise<RosterOutcome> {
  const { repository } = group;
  const { replica } = repository;
  const signer = key ?? (await repository.signer());
  const silence = offline ? notAsked() : await silenceOf(group.refresh(timeoutMs));
  let cut: RosterCut | null = null;
  let revoked: readonly SignedCap[] = [];
  let isUpgraded = false;
  // The commits before the request stay, whatever the group answers.
  const withWhatStays = (error: WnError): WnError => {
    if (isUpgraded) return afterPartialChange(error, UPGRADED);
    return revoked.length > 0 ? afterPartialChange(error, REVOKED) : error;
  };
  for (let tries = 1; ; tries++) {
    const preview = orError(() => previewRosterChanges(replica, changes, signer.publicKey));
    if (preview instanceof WnError) throw withWhatStays(preview);
    const revocable = revocableCaps(replica, preview, since !== null);
    const needsGroup = leavesRightInForce(replica, preview, revocable);
    if (silence !== null && (revocable.length === 0 || needsGroup)) throw silence;
    if (!replica.authority.roster.isStarted && !isUpgraded)
      ({ upgraded: isUpgraded } = await group.write(() => upgradeFormat(repository)));
    if (preview.after.needsCut && cut === null)
      ({ cut, revoked } = await group.write(() => commitCut(repository, preview, about, since)));
    if (silence !== null) return { state: 'revoked', revoked, error: silence };
    const outcome = await ask(group, { changes, cut, signer }, about, timeoutMs).catch(
      rethrowIfBug,
    );
    if (!(outcome instanceof WnError)) return outcome;
    if (revoked.length > 0 && !needsGroup && isUnanswered(outcome))
      return { state: 'revoked', revoked, error: outcome };
    const isRace = hasReason(outcome, 'roster', 'group');
    if (!isRace || tries === TRIES_MAX) throw withWhatStays(outcome);
  }
}

function orError<T>(read: () => T): T | WnError {
  try {
    return read();
  } catch (error) {
    return rethrowIfBug(error);
  }
}

function notAsked(): WnError {
  return new WnError('no_quorum', 'that needs a decision of the group, which wasn’t asked', {
    safe: 'nothing was changed',
    hint: 'run it without --offline',
  });
}

/** Null if the call succeeds, and its error if the group gives no answer. Throws any other error. */
export async function silenceOf(call: Promise<void>): Promise<WnError | null> {
  const fault = await call.then(() => null, rethrowIfBug);
  if (fault === null || isUnanswered(fault)) return fault;
  throw fault;
}

interface RosterQuestion {
  readonly changes: readonly RosterChange[];
  readonly cut: RosterCut | null;
  readonly signer: Signer;
}

async function ask(
  group: ConsensusClient,
  question: RosterQuestion,
  about: string,
  timeoutMs: number,
): Promise<RosterOutcome> {
  const { replica } = group.repository;
  const { signed, issued } = signRosterRequest(replica, await group.ledger(), question);
  const settled = await settleRequest(group, signed, timeoutMs);
  effectsOrThrow(replica, settled, about);
  await group.updateFiles();
  const head = rosterRecordsIn(settled.outcome).find((one) => one.record === 'head');
  const proposal = head?.proposals.find(({ id }) => id === proposalId(question.changes));
  return proposal === undefined
    ? { state: 'applied', issued }
    : { state: 'voted', issued, proposal };
}

export function signRosterRequest(
  replica: Replica,
  ledger: Ledger,
  { changes, cut, signer }: RosterQuestion,
): { readonly signed: SignedRequest; readonly issued: readonly SignedCap[] } {
  const { group, index } = ledger.state;
  const by = capForRosterRequest(replica, group.roster, signer.publicKey);
  const nonce = newNonce(replica);
  const { issued } = planRosterChanges(group.roster, changes, {
    ...{ index: index + 1, timeMs: replica.ports.clock.wallMs(), by, roots: group.roots, cut },
    nonce: toHex(nonce),
    signatureOf: (id) => signer.sign(fromHex(id)),
  }).after;
  const { hlc } = requestWithoutCaps(replica, ledger, { actions: [], expects: [], nonce });
  const ofCut = new Map(cut === null ? [] : [[cut.at.log, cut.at.seq]]);
  const basis = mergeBases([ofCut, basisForRequest(replica, hlc)]);
  const request = encodeRequest({
    ...{ group: group.id, author: signer.publicKey, hlc, nonce, creationSteps: [] },
    cap: by.id,
    caps: by.sig === null ? [] : [encodeSignedCap(by)],
    actions: [{ action: 'roster', changes, sigs: issued.map(({ sig }) => sig!), cut }],
    ...withBasis({ expects: [] }, basis),
  });
  return { signed: signRequests([request], signer)[0]!, issued };
}
