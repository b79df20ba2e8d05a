/**
 * Asks before a request turns a counter back, and warns afterwards if nobody could be asked. All
 * commands that write through the group come here: set, commit, restore and the others.
 */
import type { Ledger } from '../../consensus/ledger/ledger.js';
import { isLowering } from '../../consensus/strong/draws.js';
import type { Action } from '../../consensus/strong/types.js';
import { lastStrongWrite } from '../../consensus/strong/worknodes.js';
import { rethrowIfBug, WnError } from '../../core/errors.js';
import { wn, workspacePath } from '../../core/hints/commandLine.js';
import { say, type UserText } from '../../core/phrase.js';
import type { Replica } from '../../repo/replica.js';
import type { LostFile } from '../../tree/commit/lostRace.js';
import { StrongDraft } from '../../tree/commit/strongDraft.js';
import { lastKnownPath } from '../../tree/paths/lastPath.js';
import type { ConsensusClient } from '../group/client.js';
import { countersOf, isCounter } from '../group/counters.js';
import { newNonce } from '../group/requests/requests.js';
import { currentValue } from '../group/void/voidState.js';
import { messageLine } from '../workspace/context.js';
import { addSavesToDraft } from './savedEdits.js';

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

/** What to offer instead of `--force`, if a forced commit of the file would turn a counter back. */
export async function keepCountersAdvice(
  group: ConsensusClient,
  { node, path }: LostFile,
): Promise<string | undefined> {
  const { own, replica } = group.repository;
  const ledger = await group.route.copy.open();
  if (countersOf(replica, ledger, replica.view.entry(path)?.node ?? node).length === 0) return;
  const draft = new StrongDraft(replica, newNonce(replica));
  const forced = { message: null, under: [path], force: true };
  const abandon = async (): Promise<never> => {
    await addSavesToDraft(replica, draft, forced);
    // A finished plan would record the file as sent.
    throw new WnError('interrupted', 'this plan is only a preview');
  };
  await group.write(() => own.plan(draft, forced, abandon)).catch(rethrowIfBug);
  const counters = loweredNumbers(replica, ledger, draft.writes).filter((one) => one.isCounter);
  if (counters.length === 0) return;
  const turns = counters.map(({ field, from, to }) => `${field} back from ${from} to ${to}`);
  const fields = counters.map(({ field }) => field).join(' and ');
  const harm = `yours would turn ${turns.join(' and ')}, so numbers would go out twice`;
  // If only a save has the old number, the file shows the new one, and has no edit to undo.
  if (counters.every(({ field }) => !draft.writesTo(node, field.split('.'))))
    return `${harm}; your other saved edits stay in any case, as ordinary commits`;
  return `${harm}; to keep your other edits, undo your edit of ${fields} in the file; this command then commits them, or shows the next step`;
}

/** Returns the warnings to give once the group has accepted the actions. Throws `interrupted`. */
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
  }
  return (warnsOfAnyNumber ? lowered : counters).map(({ file, field, from, to }) => {
    const undo = wn('set', [workspacePath(file), `${field}+=${from - to}`], { strong: true });
    return say`${field} in ${file} goes back from ${from} to ${to}; if jobs draw from it, numbers go out twice, unless you run: ${undo}`;
  });
}
