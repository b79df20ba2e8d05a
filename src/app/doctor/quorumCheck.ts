/** The check of `wn doctor` that strong commits and claims can be decided. */
import { isMajorityOf } from '../../consensus/strong/configuration.js';
import { RAFT_ELECTION_TICKS, STRONG_TICK_MS } from '../../consensus/limits.js';
import { WnError, rethrowIfBug } from '../../core/errors.js';
import { commandName } from '../../core/hints/commandName.js';
import { showDevice } from '../../core/model/ids.js';
import { isOverloaded, sleep } from '../../core/retry.js';
import { elsewhere, wn } from '../../core/hints/commandLine.js';
import { say, type UserText } from '../../core/phrase.js';
import { isFoundersFolder } from '../../repo/strong/api.js';
import {
  fetchGroupStatus,
  rightlessAdvice,
  whyVoteless,
  type GroupStatusResult,
  type MemberStatusResult,
} from '../anchors/groupStatus.js';
import { anchorLagText } from '../anchors/holdings.js';
import { decideAgainHint } from '../group/sshVoter.js';
import { ConsensusClient } from '../group/client.js';
import { RENEWAL_BY_RECOVERY_TEXT } from '../group/voterRenewal.js';
import { LOST_VOTE_TEXT } from '../group/membership.js';
import { decidingRemoteOf } from '../remotes/decidingStorage.js';
import { deviceNameOrShortKey } from '../results/authorship.js';
import { countWithNoun } from '../results/counted.js';
import type { Context } from '../workspace/context.js';
import { isForked } from '../workspace/ledgerForks.js';
import type { Repository } from '../workspace/repository.js';
import { forkFinding } from '../findings/historyFindings.js';
import { fromList, ok, orOk, problem, warning, withKind, type Finding } from './finding.js';
import type { RemoteProbe } from '../remotes/probe.js';
import { fullRemotes } from '../remotes/noRoom.js';
import { remoteNamesOf, type RemoteNames } from '../remotes/remoteNames.js';

const STOPPED = 'strong commits and claims don’t work';
const COMPARE = 'stop the pipelines that draw numbers; a sync repairs this, or names the repair';
/** A voter begins an election after at most two time-outs. The third is for the election itself. */
const ELECTION_MS = 3 * RAFT_ELECTION_TICKS * STRONG_TICK_MS;

export async function checkQuorum(
  context: Context,
  here: Repository,
  probes: readonly RemoteProbe[],
  timeoutMs: number,
  remoteNames: RemoteNames,
): Promise<readonly Finding[]> {
  const deciding = decidingRemoteOf(here);
  const storage = probes.find(({ name }) => name === deciding?.name);
  const found = storage
    ? [storageFinding(storage)]
    : await voterFindings(
        context,
        here,
        await statusAfterElection(context, here, timeoutMs),
        probes,
        timeoutMs,
        remoteNames,
      );
  const differing = probes.filter(({ decisions }) => decisions?.differs === true);
  if (differing.length === 0 || isForked(here.replica)) return found;
  return [
    ...found.filter(({ level }) => level !== 'ok'),
    ...differing.map(({ name }) =>
      problem(`${name} has other decisions than this copy`, say`${COMPARE}: ${wn('sync', [name])}`),
    ),
  ];
}

function storageFinding({ name, error }: RemoteProbe): Finding {
  return error === null
    ? ok(`${name} decides`)
    : noMajority(
        `${STOPPED}: ${name} decides, and can’t be reached`,
        `see the repair for the remote ${name}`,
      );
}

function noMajority(message: UserText, repair: UserText): Finding {
  return withKind('no_majority', problem(message, repair));
}

export async function voterFindings(
  context: Context,
  here: Repository,
  { members, leader, commit, leaderCommit, needsRecovery, forked, cannotAsk }: GroupStatusResult,
  probes: readonly RemoteProbe[],
  timeoutMs: number,
  remoteNames: RemoteNames = new Map(),
): Promise<readonly Finding[]> {
  const nameOf = (member: MemberStatusResult): string => nameOfMember(member, remoteNames);
  if (cannotAsk) return [problem(cannotAsk.message, cannotAsk.repair)];
  // The status may only just have found the fork, after the list of findings was made.
  if (forked) return [fromList(forkFinding())];
  if (needsRecovery) {
    const renewal = members.find((member) => member.renewal !== undefined)?.renewal;
    const repair =
      renewal === undefined ? wn('anchors recover') : say`${RENEWAL_BY_RECOVERY_TEXT}: ${renewal}`;
    return [noMajority('most voters have lost their right to vote', repair)];
  }
  const storage = members.find((member) => member.storage === true);
  if (storage?.problem !== undefined)
    return [noMajority(`${STOPPED}: ${nameOf(storage)} decides, and can’t be used`, wn('doctor'))];
  const away = members.find(({ ssh, state }) => ssh === true && state === 'unreachable');
  if (away !== undefined) {
    const repair = say`repair the login to ${away.address}; if that copy was lost, restored or made again, ${decideAgainHint({ url: away.address })}`;
    return [
      noMajority(
        say`${STOPPED}: ${nameOf(away)} decides, and can’t be used: ${away.problem ?? 'no answer'}`,
        repair,
      ),
    ];
  }
  const voters = members.filter(({ role }) => role === 'voter');
  const answering = voters.filter(isAnswering);
  const count = `${answering.length} of ${countWithNoun(voters.length, 'voter')} reached`;
  const busy = members.filter((member) => isBusy(here, member, probes));
  const others = withoutLagForRoom(
    here,
    members.filter((member) => !busy.includes(member)),
  );
  if (leader !== null && isMajorityOf(voters, isAnswering))
    return orOk(
      [
        ...rollbackFindings(leaderCommit ?? commit, commit, probes),
        ...others.flatMap((member) => memberFindings(member, remoteNames, true, members.length)),
      ],
      count,
    );
  if (busy.length > 0) {
    const names = busy.map(nameOf).join(', ');
    return [
      warning(`${count}; too busy to answer: ${names}`, say`run ${wn('doctor')} again later`),
    ];
  }
  // A remote may pass requests on to voters that this copy can't call.
  const passedOn = await new ConsensusClient(context, here).status(timeoutMs).catch(rethrowIfBug);
  if (answering.length === 0 && !(passedOn instanceof WnError) && passedOn.leader !== null)
    // Among several voters, the one that has answered may only lag.
    return orOk(
      voters.length === 1 ? rollbackFindings(passedOn.commit, commit, probes) : [],
      'the group answers through a remote',
    );
  const [founder] = voters.filter(({ address }) => address === '');
  const isOwnDevice = members.length === 1 && founder?.device === showDevice(here.replica.device);
  if (isOwnDevice && (await isFoundersFolder(here.replica.ports)))
    return [noMajority(`${STOPPED}: ${LOST_VOTE_TEXT}`, wn('anchors recover'))];
  const ifLost = isOwnDevice
    ? say`; only if that copy is lost for good: ${wn('anchors recover')}`
    : '';
  const repair = founder
    ? say`add or repair a remote that leads to ${nameOf(founder)}: ${wn('remote add', ['NAME', 'ADDRESS'])}; or let an anchor or a storage decide, by running there: ${elsewhere(wn('anchors add', ['ADDRESS']))}${ifLost}`
    : say`more than half of the voters must run and reach each other; to see them: ${wn('anchors status')}`;
  // Many workspaces never need a decision.
  const finding = commit === 0 ? warning : problem;
  return [
    withKind('no_majority', finding(`${STOPPED}: ${count}, and no leader`, repair)),
    ...members.flatMap((member) => memberFindings(member, remoteNames, false, members.length)),
  ];
}

/** `decided` is the leader's last entry, and `own` this copy's. The probes are older than both. */
function rollbackFindings(
  decided: number,
  own: number,
  probes: readonly RemoteProbe[],
): readonly Finding[] {
  const ahead = probes.find(({ decisions }) => (decisions?.peerIndex ?? 0) > decided);
  if (own <= decided && ahead === undefined) return [];
  const who = own > decided ? 'this copy' : ahead?.name;
  const message = `the voters lack decisions that ${who} has, as after a rollback`;
  return [problem(message, say`${COMPARE}: ${wn('sync')}`)];
}

/**
 * A healthy group has no leader for a moment after its leader has left or restarted. A new leader
 * needs a moment for the last entries, too.
 */
export async function statusAfterElection(
  context: Context,
  here: Repository,
  timeoutMs: number,
): Promise<GroupStatusResult> {
  const status = await fetchGroupStatus(context, here, timeoutMs);
  const voters = status.members.filter(({ role }) => role === 'voter');
  const isLed = status.leader !== null && status.leaderCommit === undefined;
  if (isLed || !isMajorityOf(voters, isAnswering)) return status;
  await sleep(context.clock, Math.min(ELECTION_MS, timeoutMs));
  return fetchGroupStatus(context, here, timeoutMs);
}

/** True for a member that didn't answer because it has too many callers. */
function isBusy(
  { replica }: Repository,
  { address, state }: MemberStatusResult,
  probes: readonly RemoteProbe[],
): boolean {
  const remote = replica.config.remotes.find(({ url }) => url === address);
  const error = probes.find(({ name }) => name === remote?.name)?.error;
  return state === 'unreachable' && error != null && isOverloaded(error);
}

/** A full anchor neither has the chunks nor passes them on. The finding `no_room` has the repair. */
function withoutLagForRoom(
  here: Repository,
  members: readonly MemberStatusResult[],
): readonly MemberStatusResult[] {
  if (members.every(({ lacks }) => lacks === undefined)) return members;
  const [names, full] = [remoteNamesOf(here), fullRemotes(here)];
  const isFull = ({ device }: MemberStatusResult): boolean =>
    full.some(({ name }) => name === names.get(device));
  if (!members.some(isFull)) return members;
  return members.map((member) => {
    const { lacks, ...rest } = member;
    return isFull(member) || lacks?.commits === 0 ? rest : member;
  });
}

function isAnswering({ state }: MemberStatusResult): boolean {
  return state === 'leader' || state === 'follower';
}

function memberFindings(
  member: MemberStatusResult,
  remoteNames: RemoteNames,
  hasQuorum: boolean,
  groupSize: number,
): readonly Finding[] {
  const { device, address, state, hint, rightless, lacks } = member;
  const [name, remote] = [nameOfMember(member, remoteNames), remoteNames.get(device)];
  const remove = wn('anchors remove', [remote ?? device]);
  if (rightless) {
    const { what, command } = rightlessAdvice(member, false);
    return [withKind('rightless_voter', problem(`${name} ${what}`, command, device))];
  }
  if (hint !== undefined)
    return [cannotVote(`${name} answers, but can’t vote: ${whyVoteless(member)}`, hint)];
  if (lacks !== undefined) {
    const connect = groupSize > 1 ? 'let the anchors reach each other, and ' : '';
    const repair = say`if that lasts, ${connect}run on the device that committed it: ${elsewhere(wn('sync'))}`;
    return [warning(`${name} lacks ${anchorLagText(lacks)}`, repair)];
  }
  if (state !== 'unreachable' || address === '') return [];
  const [what, start] =
    member.problem === undefined
      ? [
          `${name} doesn’t answer${remote ? '' : ` at ${address}`}`,
          `start ${commandName('anchor')} there, or repair the network`,
        ]
      : [
          say`${name} counts as away: ${member.problem}`,
          `check the disk there, then restart ${commandName('anchor')}`,
        ];
  const repair = hasQuorum ? say`${start}; if it is lost for good: ${remove}` : start;
  return [cannotVote(what, repair, remote)];
}

function cannotVote(message: UserText, repair: UserText, subject?: string): Finding {
  return withKind('cannot_vote', problem(message, repair, subject));
}

function nameOfMember({ device, name }: MemberStatusResult, remoteNames: RemoteNames): string {
  return remoteNames.get(device) ?? deviceNameOrShortKey(device, name);
}
