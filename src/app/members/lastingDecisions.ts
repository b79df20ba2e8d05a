/**
 * `--since` voids commits, but no decision of the group. This finds the decisions of a stolen device
 * that outlast its removal, and the command that takes each back.
 */
import { isDeepStrictEqual } from 'node:util';
import { formatRights } from '../../caps/acts.js';
import type { MemberNumber, RosterMember } from '../../caps/roster/records.js';
import type { Roster } from '../../caps/roster/roster.js';
import { ROLE_RIGHTS, type MemberTerms } from '../../caps/roster/terms.js';
import { hlcMs, showTime, type Hlc } from '../../core/model/hlc.js';
import { showDevice, type DeviceId } from '../../core/model/ids.js';
import { wn, workspacePath, type CommandFlags } from '../../core/hints/commandLine.js';
import type { UserText } from '../../core/phrase.js';
import type { Replica } from '../../repo/replica.js';
import type { MemberDecision } from '../../repo/strong/api.js';
import {
  decisionText,
  keysChangedBy,
  memberChangesOf,
  type MemberChange,
} from '../results/decisionSteps.js';

export interface LastingDecision {
  readonly time: string;
  readonly text: UserText;
  /** The commands that take it back. Empty if those of an earlier decision do. */
  readonly undo: readonly UserText[];
}

export interface LastingDecisions {
  /** Oldest first. Only with `--since`. */
  readonly lasting?: readonly LastingDecision[];
  /** Present if the recovery key still works, and a removed device has made it or it was used since. */
  readonly exposedRecoveryKey?: 'made' | 'used';
}

const DAY_MS = 86_400_000;

/** `after` is the roster without the `removed` keys. */
export function lastingDecisions(
  replica: Replica,
  after: Roster,
  removed: readonly DeviceId[],
  since: { readonly time: Hlc } | null,
): LastingDecisions {
  const { roster } = replica.authority;
  const all = replica.strong.decisions.all().toSorted((a, b) => a.index - b.index);
  const suspects = new Set(removed);
  const lasting: LastingDecision[] = [];
  const used = new Set<DeviceId>();
  const [changed, open] = [new Set<MemberNumber>(), new Set<MemberNumber>()];
  for (const decision of all) {
    const { author, hlc, timeMs } = decision;
    if (since === null || (hlc <= since.time && timeMs <= hlcMs(since.time))) continue;
    // The thief may have found the recovery key on the device.
    if (roster.key(author)?.kind === 'recovery') used.add(author);
    else if (
      !suspects.has(author) &&
      !keysChangedBy(decision).some(({ addedBy }) => suspects.has(addedBy))
    )
      continue;
    for (const { key } of keysChangedBy(decision)) if (key !== replica.device) suspects.add(key);
    const undo = undoCommands(replica, after, decision, { suspects, changed });
    const text = decisionText(replica, decision);
    // A later change of the same member goes with the command for the first.
    const isLater = memberChangesOf(decision).some(
      ({ before, after: { number, terms } }) =>
        before !== null && !isDeepStrictEqual(before.terms, terms) && open.has(number),
    );
    if (undo.length > 0)
      for (const change of memberChangesOf(decision)) open.add(change.after.number);
    if (undo.length > 0 || isLater) lasting.push({ time: showTime(hlc), text, undo });
  }
  const key = after.head?.recovery?.key ?? '';
  const isMade = suspects.has(makerOfRecoveryKey(replica, all, key) ?? '');
  const exposedRecoveryKey =
    key === '' ? null : isMade ? 'made' : used.has(key) || suspects.has(key) ? 'used' : null;
  return {
    ...(lasting.length > 0 && { lasting }),
    ...(exposedRecoveryKey && { exposedRecoveryKey }),
  };
}

/** The first owner who votes for a key has its file. */
function makerOfRecoveryKey(
  { authority }: Replica,
  decisions: readonly MemberDecision[],
  key: DeviceId,
): DeviceId | undefined {
  const genesis = authority.genesis();
  if (key === genesis?.recovery) return genesis.creator;
  const proposals = decisions
    .flatMap(({ records }) => records)
    .flatMap(({ after }) => (after.record === 'head' ? after.proposals : []));
  const proposal = proposals.find(({ changes }) =>
    changes.some((one) => one.change === 'replaceRecoveryKey' && one.key === key),
  );
  return proposal?.votes[0] ?? authority.roster.key(key)?.addedBy;
}

interface Theft {
  /** The removed keys, and those that they have added. */
  readonly suspects: ReadonlySet<DeviceId>;
  /** The members whose terms the thief has changed so far. Only the first change has the honest terms. */
  readonly changed: Set<MemberNumber>;
}

/** Empty if nothing of the decision is left. */
function undoCommands(
  replica: Replica,
  roster: Roster,
  decision: MemberDecision,
  { suspects, changed }: Theft,
): readonly UserText[] {
  const undoOfMember = ({ before, after }: MemberChange): readonly UserText[] => {
    const now = roster.member(after.number)!;
    const { name } = now;
    if (now.removedMs !== null) {
      const isByIt = before?.removedMs === null && after.removedMs !== null;
      const isBack = roster.memberNamed(now.name)?.removedMs === null;
      return isByIt && !isBack && !before.keys.some((key) => suspects.has(key))
        ? [addAgain(replica, now)]
        : [];
    }
    if (before === null) return [wn('member remove', [name])];
    const isOwn = ({ member }: { readonly member: number }): boolean => member === now.number;
    const isIn = (key: DeviceId): boolean => roster.key(key)?.endedMs === null;
    const added = keysChangedBy(decision)
      .filter(isOwn)
      .filter(({ key }) => isIn(key) && key !== replica.device);
    const lost = keysChangedBy(decision, true)
      .filter(isOwn)
      .filter(({ key, kind }) => kind !== 'invitation' && !isIn(key) && !suspects.has(key));
    const isFirst = !isDeepStrictEqual(before.terms, after.terms) && !changed.has(now.number);
    if (isFirst) changed.add(now.number);
    const isChanged = isFirst && !isDeepStrictEqual(now.terms, before.terms);
    const isRenamed = before.name !== after.name && now.name === after.name;
    return [
      ...(isChanged
        ? [wn('member set', [name], flagsBetween(replica, now.terms, before.terms))]
        : []),
      ...added.flatMap(({ key, kind }) =>
        kind === 'device' ? wn('device revoke', [showDevice(key)]) : [],
      ),
      ...(added.some(({ kind }) => kind === 'ticket')
        ? [
            wn('member invite', [name], { out: 'FILE' }),
            wn('member set', [name], { 'end-old-secrets': true }),
          ]
        : []),
      ...lost.map(({ key, kind }) =>
        wn('member invite', [name], kind === 'device' ? { key: showDevice(key) } : { out: 'FILE' }),
      ),
      ...(isRenamed ? [wn('member set', [name], { name: before.name })] : []),
    ];
  };
  return memberChangesOf(decision).flatMap(undoOfMember);
}

function addAgain(replica: Replica, { name, kind, terms }: RosterMember): UserText {
  if (kind === 'anchor') return wn('anchors add', ['ADDRESS']);
  const usual = {
    ...terms,
    act: ROLE_RIGHTS[terms.role],
    scope: terms.scope.slice(0, 1),
    exp: null,
  };
  const flags = { ci: kind === 'ci', ...flagsBetween(replica, usual, terms) };
  return wn('member add', [name], { ...flags, out: 'FILE' });
}

function flagsBetween(
  { view, ports }: Replica,
  from: MemberTerms,
  to: MemberTerms,
): CommandFlags<'member set'> {
  const path = view.pathOf(to.scope.at(-1)!) || '.';
  const days = to.exp === null ? null : Math.ceil((to.exp - ports.clock.wallMs()) / DAY_MS);
  const expires = days === null ? '0' : days > 0 ? `${days}d` : '1s';
  const isUsual = to.act === ROLE_RIGHTS[to.role] && from.role !== to.role;
  const isSameAct = isUsual || (from.act === to.act && from.role === to.role);
  return {
    role: to.role,
    act: isSameAct ? null : formatRights(to.act),
    path: isDeepStrictEqual(from.scope, to.scope) ? null : workspacePath(path),
    expires: from.exp === to.exp ? null : expires,
  };
}
