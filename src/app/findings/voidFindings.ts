/** Decisions that a recovery has made void, here or on other copies, and what stops because of them. */
import type { Replica } from '../../repo/replica.js';
import {
  CLAIMS_STOPPED_TEXT,
  drawsStoppedText,
  RAISE_REPAIR,
  TOKENS_REPAIR,
} from '../group/void/stopRequests.js';
import {
  stoppingNumbers,
  unpassedVoidToken,
  VOID_REPAIR,
  voidBranches,
  voidDecisionsText,
} from '../group/void/voidState.js';
import { deviceLabel } from '../results/authorship.js';
import { openLedger } from '../workspace/ledger.js';
import { hasVoidNotes } from '../workspace/voidRecord.js';
import { finding, type CopyFinding } from './finding.js';
import { named, type UserText } from '../../core/phrase.js';

export interface VoidStatus {
  /** `holder` names a copy that has their content. */
  readonly decisions: readonly { readonly holder: string; readonly count: number }[];
  readonly stopped: readonly { readonly message: string; readonly repair: UserText }[];
}

/** Null if nobody needs to act. */
export async function readVoidStatus(replica: Replica): Promise<VoidStatus | null> {
  if (!hasVoidNotes(replica)) return null;
  const decisions = voidBranches(replica).map(({ by, count }) => ({
    holder: by === replica.device ? 'this copy' : deviceLabel(replica, by),
    count,
  }));
  const stopped = stoppingNumbers(replica, await openLedger(replica)).map((number) => ({
    message: drawsStoppedText(replica, number),
    repair: RAISE_REPAIR,
  }));
  if (unpassedVoidToken(replica) !== null)
    stopped.push({ message: CLAIMS_STOPPED_TEXT, repair: TOKENS_REPAIR });
  return decisions.length + stopped.length === 0 ? null : { decisions, stopped };
}

export function voidFindings(status: VoidStatus | null): readonly CopyFinding[] {
  if (status === null) return [];
  return [
    ...status.stopped.map((wording) => finding('draws_stopped', wording)),
    ...status.decisions.map(({ holder, count }) =>
      finding('void_decisions', {
        subject: holder,
        message: voidDecisionsText(named(holder), count),
        repair: VOID_REPAIR,
      }),
    ),
  ];
}
