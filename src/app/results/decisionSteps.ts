/** Says in words what a decision about the members has changed. */
import { isDeepStrictEqual } from 'node:util';
import type { MemberRole } from '../../caps/enrolment.js';
import type { RosterHead, RosterKey, RosterMember } from '../../caps/roster/records.js';
import { showDevice, type DeviceId } from '../../core/model/ids.js';
import { printText } from '../../core/phrase.js';
import type { Replica } from '../../repo/replica.js';
import type { MemberDecision } from '../../repo/strong/api.js';
import { deviceLabel, shortTime } from './authorship.js';
import { countWithNoun } from './counted.js';
import { firstFew } from '../../core/text/firstFew.js';
import { ownNameOf } from './memberNames.js';
import { commandOfVote, memberTermsResult, roleText } from './memberTerms.js';

export interface DecisionStep {
  readonly step:
    | 'added'
    | 'changed'
    | 'renamed'
    | 'removed'
    | 'keys added'
    | 'keys removed'
    | 'recovery key replaced'
    | 'recovery key ended'
    | 'group recovered'
    | 'voted'
    | 'vote withdrawn';
  readonly text: string;
  /** The member's name and role after the decision. */
  readonly member?: string;
  readonly role?: MemberRole;
  readonly formerRole?: MemberRole;
  readonly keys?: readonly string[];
}

export interface MemberChange {
  readonly before: RosterMember | null;
  readonly after: RosterMember;
}

export function memberChangesOf({ records }: MemberDecision): readonly MemberChange[] {
  return records.filter(({ after }) => after.record === 'member') as MemberChange[];
}

/** The keys that the decision has let in, or with `ended` has shut out. */
export function keysChangedBy({ records }: MemberDecision, ended = false): readonly RosterKey[] {
  return records.flatMap(({ before, after }) => {
    if (after.record !== 'key') return [];
    const wasIn = before?.record === 'key' && before.endedMs === null;
    return wasIn === ended && (after.endedMs !== null) === ended ? [after] : [];
  });
}

export function decisionText(replica: Replica, decision: MemberDecision): string {
  const texts = decisionSteps(replica, decision).map(({ text }) => text);
  // A repeated vote or removal changes no record that has a text.
  return texts.join('; ') || 'repeated an earlier request';
}

export function decisionSteps(replica: Replica, decision: MemberDecision): readonly DecisionStep[] {
  if (decision.records.length === 0)
    return [{ step: 'group recovered', text: 'recovered the consensus group' }];
  const [added, ended] = [keysChangedBy(decision), keysChangedBy(decision, true)];
  const ofMembers = memberChangesOf(decision).flatMap((change) => {
    const own = (keys: readonly RosterKey[]): RosterKey[] =>
      keys.filter(({ member }) => member === change.after.number);
    return stepsOfMember(replica, change, own(added), own(ended), decision.author);
  });
  const head = decision.records.find(({ after }) => after.record === 'head');
  if (head?.before?.record !== 'head' || head.after.record !== 'head') return ofMembers;
  const steps = [...ofMembers, ...stepsOfRecoveryKey(head.before, head.after)];
  return steps.length > 0 ? steps : stepsOfVotes(replica, head.before, head.after);
}

function stepsOfMember(
  replica: Replica,
  { before, after }: MemberChange,
  added: readonly RosterKey[],
  ended: readonly RosterKey[],
  author: DeviceId,
): readonly DecisionStep[] {
  const { name, terms } = after;
  const step = (
    kind: DecisionStep['step'],
    text: string,
    keys: readonly RosterKey[] = [],
  ): DecisionStep => ({
    step: kind,
    text,
    member: name,
    role: terms.role,
    ...(kind === 'changed' && before !== null && { formerRole: before.terms.role }),
    ...(keys.length > 0 && { keys: keys.map(({ key }) => showDevice(key)) }),
  });
  if (before === null)
    return [step('added', `added ${name} as ${termsText(replica, after)}`, added)];
  if (after.removedMs !== null) return [step('removed', `removed ${name} (${terms.role})`, ended)];
  if (added.some(({ key }) => key === author))
    return [step('keys added', `joined as a device of ${name}`, added)];
  const steps: DecisionStep[] = [];
  if (before.name !== name) steps.push(step('renamed', `renamed ${before.name} to ${name}`));
  if (!isDeepStrictEqual(before.terms, terms)) {
    const [from, to] = [termsText(replica, before), termsText(replica, after)];
    steps.push(step('changed', `changed ${name} from ${from} to ${to}`));
  }
  if (added.length > 0)
    steps.push(step('keys added', `added ${keysText(replica, added)} to ${name}`, added));
  if (ended.length > 0)
    steps.push(step('keys removed', `removed ${keysText(replica, ended)} from ${name}`, ended));
  return steps;
}

function termsText(replica: Replica, member: RosterMember): string {
  const shown = memberTermsResult(replica, member);
  return roleText(shown) + (shown.expires === null ? '' : ` until ${shortTime(shown.expires)}`);
}

function keysText(replica: Replica, keys: readonly RosterKey[]): string {
  const ofKind = (kind: RosterKey['kind']): RosterKey[] => keys.filter((one) => one.kind === kind);
  const devices = ofKind('device').map(
    ({ key }) => ownNameOf(replica, key) ?? deviceLabel(replica, key),
  );
  const [secrets, invitations] = [ofKind('ticket').length, ofKind('invitation').length];
  return [
    devices.length === 0
      ? []
      : `the ${devices.length === 1 ? 'device' : 'devices'} ${firstFew(devices)}`,
    secrets === 0 ? [] : countWithNoun(secrets, 'secret'),
    invitations === 0 ? [] : countWithNoun(invitations, 'invitation'),
  ]
    .flat()
    .join(' and ');
}

function stepsOfRecoveryKey(before: RosterHead, { recovery }: RosterHead): readonly DecisionStep[] {
  if (recovery?.key === before.recovery?.key) return [];
  if (recovery === null) return [{ step: 'recovery key ended', text: 'ended the recovery key' }];
  const text = before.recovery === null ? 'made a recovery key' : 'replaced the recovery key';
  return [{ step: 'recovery key replaced', text, keys: [showDevice(recovery.key)] }];
}

/** Other changes end votes, too, and so does their age. So a new vote comes first. */
function stepsOfVotes(
  replica: Replica,
  before: RosterHead,
  after: RosterHead,
): readonly DecisionStep[] {
  const withMoreVotes = (one: RosterHead, than: RosterHead): RosterHead['proposals'] =>
    one.proposals.filter(({ id, votes, timeMs }) => {
      const other = than.proposals.find((each) => each.id === id && each.timeMs === timeMs);
      return votes.length > (other?.votes.length ?? 0);
    });
  const [[voted], [withdrawn]] = [withMoreVotes(after, before), withMoreVotes(before, after)];
  if (voted !== undefined)
    return [{ step: 'voted', text: `voted for: ${printText(commandOfVote(replica, voted))}` }];
  if (withdrawn === undefined) return [];
  const text = `withdrew the vote for: ${printText(commandOfVote(replica, withdrawn))}`;
  return [{ step: 'vote withdrawn', text }];
}
