/** Shows the decisions that a recovery has made void, and makes up for them. */
import { showNumber, raisedText, type ShownNumber } from '../../app/anchors/settleFork.js';
import type { ConsensusClient } from '../../app/group/client.js';
import { onePerField, openNumbers, voidBranches } from '../../app/group/void/voidState.js';
import {
  deviceIdAndName,
  deviceNameOrShortKey,
  shortTime,
  type DeviceIdAndName,
} from '../../app/results/authorship.js';
import { countWithNoun } from '../../app/results/counted.js';
import { raiseNumbers } from '../../app/strong/raiseNumbers.js';
import {
  createdPaths,
  dismissVoidDecisions,
  findVoidDecision,
  ownVoidDecisions,
  recommitVoidDecision,
  unreviewedDecisions,
  VOID_ID_CHARS,
  voidDecisionResults,
  type VoidChange,
  type VoidDecisionResult,
} from '../../app/strong/voidDecisions.js';
import { openLedger } from '../../app/workspace/ledger.js';
import { ownVoidBranches } from '../../app/workspace/voidRecord.js';
import { Args, Flags, WnCommand, type TextOutput } from '../../cli/command.js';
import { timeoutFlag } from '../../cli/options/groupFlags.js';
import { WnError } from '../../core/errors.js';
import { elsewhere, wn, workspacePath } from '../../core/hints/commandLine.js';
import { say } from '../../core/phrase.js';

const VALUE_CHARS_MAX = 40;

const STATE_MARKS: Readonly<Record<VoidDecisionResult['state'], string>> = {
  open: '',
  recommitted: ' (committed again)',
  draw: ' (a draw: nothing to commit again)',
  manual: ' (to repeat it, run its command again)',
};

interface VoidResult {
  readonly decisions: readonly VoidDecisionResult[];
  /** Void decisions whose content only other copies have. */
  readonly elsewhere: readonly (DeviceIdAndName & { readonly count: number })[];
  /** Numbers that are in use, and above their counters. Only the proven ones stop the draws. */
  readonly numbers: readonly (ShownNumber & DeviceIdAndName & { readonly proven: boolean })[];
  readonly raised?: readonly ShownNumber[];
  /** The entry that has committed the decision again. */
  readonly index?: number;
  readonly dismissed?: number;
}

export default class AnchorsVoid extends WnCommand<typeof AnchorsVoid, VoidResult> {
  static override readonly summary = 'Show and redo decisions that a recovery has dropped';
  static override readonly purpose = 'decisions';
  static override readonly description =
    'A recovery drops the decisions that the recovering device lacks. Each copy that had some keeps ' +
    'them, and tells the others at its next sync. This command lists the ones that are here, and ' +
    'the devices that have others.\n\n' +
    'That sync also raises each counter to the highest number that the copy has seen drawn, also in a ' +
    'file that somebody has created again. If the copy lacks the right to write the counter, the group ' +
    'refuses draws from it until a device with that right uses --raise.\n\n' +
    '--recommit replaces the values that the fields have now, but never lowers a counter. For a claim, a tag, ' +
    'a purge or a change of the members, run the original command again.';
  static override readonly args = {
    id: Args.string({ description: 'Show this decision, with its whole values.' }),
  };
  static override readonly flags = {
    recommit: Flags.boolean({
      description: 'Commit that decision again.',
      exclusive: ['raise', 'dismiss'],
    }),
    raise: Flags.boolean({ description: 'Raise the stopped counters, so that draws go on.' }),
    dismiss: Flags.boolean({
      description: 'Dismiss the decisions that are listed here, for all copies.',
    }),
    force: Flags.boolean({
      description:
        'Also end the findings about decisions that only other devices can read. They stay listed there.',
      dependsOn: ['dismiss'],
    }),
    timeout: timeoutFlag,
  };
  static override readonly examples = [
    'wn anchors void',
    'wn anchors void 4fy0q2ne7k --recommit',
    'wn anchors void --raise',
  ];
  static override readonly result =
    '{decisions: [{id, device, deviceName, time, state, changes: [{change, path?, field?, value?}]}], elsewhere: [{device, deviceName, count}], numbers: [{path, field, value, device, deviceName, proven}], raised?: [{path, field, value}], index?, dismissed?}';

  protected async execute(): Promise<VoidResult> {
    const { id } = this.args;
    const { recommit, raise, dismiss, force, timeout } = this.flags;
    if (id === undefined ? recommit : raise || dismiss) {
      throw new WnError('usage', '--recommit needs an id, and --raise and --dismiss take none', {
        safe: 'nothing was changed',
        hint: say`to list the ids: ${wn('anchors void')}`,
      });
    }
    const group = await this.group();
    const { replica } = group.repository;
    const all = await ownVoidDecisions(replica);
    const created = createdPaths(replica, all);
    const one = id === undefined ? null : findVoidDecision(all, id);
    const done = {
      ...(recommit && one && { index: await recommitVoidDecision(group, one, all, timeout) }),
      ...(raise && { raised: await raiseNumbers(group, ({ trust }) => trust !== null, timeout) }),
      ...(dismiss && { dismissed: await dismissVoidDecisions(group, all, force) }),
    };
    const listed = one ? [one] : unreviewedDecisions(replica, all);
    const decisions = voidDecisionResults(replica, listed, created);
    return { decisions, ...(await notedBy(group)), ...done };
  }

  protected render(result: VoidResult, out: TextOutput): void {
    const { decisions, elsewhere, numbers, raised, index, dismissed } = result;
    if (index !== undefined && out.style.isPlain) return out.line('Committed it again.');
    if (index !== undefined) return out.line`committed it again, as strong entry ${index}`;
    if (raised?.length === 0) out.line('no counter is stopped, as far as this copy knows');
    for (const number of raised ?? []) out.line(raisedText(number));
    if (dismissed !== undefined) {
      const unread = this.flags.force
        ? ', and ended the findings about those on other devices'
        : '';
      out.line`dismissed ${countWithNoun(dismissed, 'void decision')} of this copy${unread}; ${wn('sync')} tells the others`;
      renderElsewhere(elsewhere, out);
    }
    if (raised !== undefined || dismissed !== undefined) return;
    const isWhole = this.args.id !== undefined;
    for (const { id, device, deviceName, time, changes, state } of decisions) {
      const by = deviceNameOrShortKey(device, deviceName);
      out.line`${out.style.bold(id.slice(0, VOID_ID_CHARS))} ${by}, ${shortTime(time)}${STATE_MARKS[state]}`;
      for (const change of changes) renderChange(change, isWhole, out);
      if (changes.length === 0) out.line('  a tag, a purge, or the step of a job');
    }
    if (isWhole) return;
    renderElsewhere(elsewhere, out);
    for (const { path, field, value, device, deviceName, proven } of numbers) {
      const seen = `${deviceNameOrShortKey(device, deviceName)} has seen ${field} in ${path} at ${value}`;
      const set = wn('set', [workspacePath(path), `${field}=${value}`], { strong: true });
      if (proven)
        out.prose`${seen}, so its draws have stopped; to go on: ${wn('anchors void', { raise: true })}`;
      else out.prose`${seen}, but has no proof, so draws go on; if you believe it: ${set}`;
    }
    if (decisions.some(({ state }) => state === 'open'))
      out.nextStep('To commit one again', wn('anchors void', ['ID'], { recommit: true }));
    if (decisions.length > 0)
      out.nextStep('When you are done', wn('anchors void', { dismiss: true }));
    else if (elsewhere.length > 0)
      out.nextStep(
        'For an anchor or a lost device',
        wn('anchors void', { dismiss: true, force: true }),
      );
    else out.line('no void decisions');
  }
}

async function notedBy(group: ConsensusClient): Promise<Pick<VoidResult, 'elsewhere' | 'numbers'>> {
  const { replica } = group.repository;
  const here = new Set(ownVoidBranches(replica).map(({ branch }) => branch));
  const open = openNumbers(replica, await openLedger(replica));
  const highest = [true, false].flatMap((proven) =>
    onePerField(open.filter(({ trust }) => (trust !== null) === proven)),
  );
  return {
    elsewhere: voidBranches(replica)
      .filter(({ branch }) => !here.has(branch))
      .map(({ by, count }) => ({ ...deviceIdAndName(replica, by), count })),
    numbers: highest.map((number) => ({
      ...showNumber(replica, number),
      ...deviceIdAndName(replica, number.by),
      proven: number.trust !== null,
    })),
  };
}

function renderElsewhere(devices: VoidResult['elsewhere'], out: TextOutput): void {
  for (const { device, deviceName, count } of devices)
    out.prose`${deviceNameOrShortKey(device, deviceName)} has ${countWithNoun(count, 'void decision')}; to read them, run ${elsewhere(wn('anchors void'))} there`;
}

function renderChange(
  { change, path, field, value }: VoidChange,
  isWhole: boolean,
  out: TextOutput,
): void {
  if (change === 'members') return out.line('  a change of the members');
  if (change === 'claim') return out.line`  claimed ${path}`;
  if (change !== 'set') return out.line`  ${change}d ${path}`;
  if (isWhole && typeof value === 'string' && value.includes('\n')) {
    out.line`  ${path}: ${field}=`;
    return out.block(value);
  }
  const text = value === undefined ? '' : JSON.stringify(value);
  const isCut = !isWhole && text.length > VALUE_CHARS_MAX;
  out.line`  ${path}: ${field}=${isCut ? `${text.slice(0, VALUE_CHARS_MAX)}…` : text}`;
}
