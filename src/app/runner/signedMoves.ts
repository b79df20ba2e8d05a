/** Verifies the earlier moves that an anchor shows, with nothing but the job's ticket. */
import { leafOf, withExtraCaps } from '../../caps/attenuate.js';
import { decodeCap } from '../../caps/cap.js';
import { capLookupFromChain } from '../../caps/ticket.js';
import { authorizeSession } from '../../caps/verdict.js';
import { verifyReceipt } from '../../consensus/receipts/receipt.js';
import { decodeReceipt } from '../../consensus/receipts/receiptText.js';
import { decodeEntryData } from '../../consensus/strong/entry.js';
import { decodeRequest } from '../../consensus/strong/request.js';
import { toHex } from '../../core/bytes.js';
import { decodeGroup, verifyCommit, type Commit } from '../../core/model/commit.js';
import { decodePayload } from '../../core/model/frame.js';
import { hlcMs } from '../../core/model/hlc.js';
import { rootNode, type WorkspaceId } from '../../core/model/ids.js';
import { namePlaceholderId } from '../../core/model/strong.js';
import {
  capAllowsTags,
  moveInOp,
  placeholderNameOfTag,
  type StoredMove,
} from '../../repo/tags/api.js';
import { recordInMessage } from '../../tree/follow/moveRecord.js';
import { hashOfListing } from '../../tree/text/taggedFiles.js';
import type { MoveEvidence, ShownMove } from '../deploy/provenMoves.js';
import type { SentEvidence, SignedMove } from '../runnerHost/deployCalls.js';
import { wrongPlan } from './checkPlans.js';
import type { Runner } from './identity.js';

/** Null if only the list of members would prove a signer's right. Throws `invalid`. */
export function verifyEvidence(runner: Runner, sent: SentEvidence): MoveEvidence | null {
  const moves = sent.moves.map((move) => verifyMove(runner, move));
  if (!moves.every((move) => move !== null)) return null;
  const listings = new Map(sent.listings.map((files) => [hashOfListing(files), files]));
  return { moves, listingOf: (id) => listings.get(id) };
}

function verifyMove({ ticket, caps }: Runner, signed: SignedMove): ShownMove | null {
  const { header, groups } = signedCommit(ticket.ws, signed);
  const group = groups
    .map((bytes) => bytes && decodeGroup(bytes))
    .find((each) => moveInOp(each?.ops[0] ?? null) !== null);
  const move = moveInOp(group?.ops[0] ?? null);
  if (!group || !move?.state) throw wrongPlan();
  const shown = signed.caps.map(({ cap, sig }) => decodeCap(cap, sig));
  const view = { ...withExtraCaps(capLookupFromChain(caps), shown), isRevoked: () => false };
  const right = authorizeSession(header.dev, move.cap, view, hlcMs(header.hlc));
  if (!right.ok) return null;
  if (!capAllowsTags(leafOf(right.chain).cap)) throw wrongPlan();
  const decidedAt = signed.isNewest ? decisionOf(ticket.ws, signed, move) : null;
  return { tag: move.name, state: move.state, record: recordInMessage(group.msg), decidedAt };
}

function signedCommit(ws: WorkspaceId, signed: SignedMove): Commit {
  const { device: dev, epoch, seq, payloads } = signed;
  const commits: Commit[] = [];
  for (const [at, payload] of payloads.entries()) {
    const before = commits.at(-1);
    const [prev, cap] = before ? [before.id, before.header.cap] : [signed.prev, null];
    commits.push(decodePayload(payload, { ws, dev, epoch, seq: seq + at, prev, cap }));
  }
  const [first, last] = [commits[0], commits.at(-1)];
  // A stand-in's bytes aren't those that were signed.
  const isWhole = first?.header.groups.every(({ isStandIn }) => isStandIn !== true);
  if (!isWhole || !verifyCommit(last!)) throw wrongPlan();
  return first!;
}

/** The entry by which a majority has accepted the move. 0 for an ordinary move. */
function decisionOf(ws: WorkspaceId, { device, receipt }: SignedMove, move: StoredMove): number {
  if (move.proposal === null) return 0;
  const decoded = receipt === null ? null : decodeReceipt(receipt);
  if (decoded === null || !verifyReceipt(decoded, { from: 'workspace', ws }).ok) throw wrongPlan();
  const { entry, outcome } = decoded.proof;
  const { author, actions } = decodeRequest(decodeEntryData(entry.data).signed.bytes);
  const placeholder = namePlaceholderId(rootNode(ws), placeholderNameOfTag(move.name));
  const isAccepted = actions.some(
    (one) =>
      one.action === 'set' &&
      one.node === placeholder &&
      one.value instanceof Uint8Array &&
      toHex(one.value) === move.proposal!.nonce,
  );
  if (outcome.outcome !== 'accepted' || author !== device || !isAccepted) throw wrongPlan();
  return entry.index;
}
