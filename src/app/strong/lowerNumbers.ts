/**
 * Asks before a request turns a counter back. If nobody can be asked, only a typed value may do that.
 * All commands that write through the group come here: set, commit, restore and the others.
 */
import type { Ledger } from '../../consensus/ledger/ledger.js';
import { fieldAddressKey, isLowering, numberWritesIn } from '../../consensus/strong/draws.js';
import type { Action } from '../../consensus/strong/types.js';
import { lastStrongWrite } from '../../consensus/strong/worknodes.js';
import { rethrowIfBug, WnError } from '../../core/errors.js';
import { wn, workspacePath } from '../../core/hints/commandLine.js';
import { say, type UserText } from '../../core/phrase.js';
import type { Replica } from '../../repo/replica.js';
import type { LostSaveError } from '../../tree/commit/lostRace.js';
import { StrongDraft } from '../../tree/commit/strongDraft.js';
import { lastKnownPath } from '../../tree/paths/lastPath.js';
import type { ConsensusClient } from '../group/client.js';
import { countersOf, isCounter } from '../group/counters.js';
import { newNonce } from '../group/requests/requests.js';
import { currentValue } from '../group/void/voidState.js';
import { messageLine } from '../workspace/context.js';
import { addSavesToDraft } from './savedEdits.js';
import { drawHint } from './lostRaces.js';

export interface LoweredNumber {
  readonly file: string;
  readonly field: string;
  readonly from: number;
  readonly to: number;
  readonly isCounter: boolean;
}

/** The decided whole numbers that these actions lower. Call it before they are decided. */
export function loweredNumbers(
  replica: Replica,
  ledger: Ledger,
  actions: readonly Action[],
): readonly LoweredNumber[] {
  return actions.flatMap((write) => {
    if (write.action !== 'set' || typeof write.path[0] !== 'string') return [];
    const last = lastStrongWrite(ledger.state.nodes, write.node, write.path);
    if (last === null) return [];
    const from = currentValue(replica, ledger, write);
    if (!Number.isSafeInteger(from) || !isLowering(from, write.value)) return [];
    const counts = isCounter(replica, ledger, write);
    if (last.released && !counts) return [];
    return {
      file: lastKnownPath(replica.view, write.node),
      field: write.path.join('.'),
      from: from as number,
      to: (write.value ?? 0) as number,
      isCounter: counts,
    };
  });
}

/** Throws `conflict` if the saves of a file have typed a number that its counter has given out by now. */
export async function refuseTakenSave(
  group: ConsensusClient,
  { file: { path }, message, details }: LostSaveError,
): Promise<void> {
  const { replica } = group.repository;
  const ledger = await group.route.copy.open();
  const counters = countersOf(replica, ledger, replica.view.entry(path)?.node ?? replica.root);
  if (counters.length === 0) return;
  const draft = new StrongDraft(replica, newNonce(replica));
  await addSavesToDraft(replica, draft, { under: [path], keepsLostSaves: true }).catch(
    rethrowIfBug,
  );
  for (const typed of numberWritesIn(draft.writes)) {
    const counter = counters.find((each) => fieldAddressKey(each) === fieldAddressKey(typed));
    if (counter === undefined || typed.value > counter.value) continue;
    const hint = drawHint(path, typed.path.join('.'), typed.value);
    throw new WnError('conflict', message, { safe: 'nothing was changed', hint, details });
  }
}

function unmeantLowering({ file, field, from, to }: LoweredNumber): WnError {
  const lower = wn('set', [workspacePath(file), `${field}=${to}`], { strong: true });
  const message = `this would turn ${field} in ${file} back from ${from} to ${to}, and numbers would go out twice`;
  return new WnError('partly', message, {
    safe: 'nothing was committed',
    hint: say`write ${field}: ${from} into the file, and commit again; if you mean to turn it back, first run: ${lower}`,
  });
}

/** Returns the warnings to give once the group has accepted the actions. Throws `interrupted` or `partly`. */
export async function confirmLowering(
  { context, repository, route, mayAskUser }: ConsensusClient,
  actions: readonly Action[],
  warnsOfAnyNumber: boolean,
): Promise<readonly UserText[]> {
  const lowered = loweredNumbers(repository.replica, await route.copy.open(), actions);
  const counters = lowered.filter((one) => one.isCounter);
  if (counters.length > 0 && mayAskUser) {
    for (const { file, field, from, to } of counters) {
      const text = `This turns ${field} in ${file} back from ${from} to ${to}. The numbers in between were drawn, and would go out again.`;
      await context.stderr.write(messageLine(context.stderr, text));
    }
    if (!(await context.prompter.confirm(context, { text: 'Go on', flag: '--json' })))
      throw new WnError('interrupted', 'the counter stays as it is', {
        hint: 'the group has changed nothing; any edits are still in your files',
      });
  } else if (counters[0] !== undefined && warnsOfAnyNumber) throw unmeantLowering(counters[0]);
  return (warnsOfAnyNumber ? lowered : counters).map(({ file, field, from, to }) => {
    const undo = wn('set', [workspacePath(file), `${field}+=${from - to}`], { strong: true });
    return say`${field} in ${file} goes back from ${from} to ${to}; if jobs draw from it, numbers go out twice, unless you run: ${undo}`;
  });
}
