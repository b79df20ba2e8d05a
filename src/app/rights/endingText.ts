/** Words for the end of a right, for the terminal and the board. They fit a screen with any number of members. */
import { elsewhere, wn } from '../../core/hints/commandLine.js';
import { say, type UserText } from '../../core/phrase.js';
import { shortTime } from '../results/authorship.js';
import { rightText } from '../results/capabilities.js';
import { countWithNoun } from '../results/counted.js';
import { firstFew } from '../../core/text/firstFew.js';
import { quarantineText } from '../results/quarantined.js';
import type { RemoteLogin } from './endingPreview.js';
import type { RevokeResult } from './endRights.js';
import { holderText, type CapHolder } from './holders.js';

const ENDED_LINES_MAX = 6;
const LINES_MAX = 3;
const NAMES_MAX = 20;

export interface EndingWords {
  /** True if this device gives up its own rights. */
  readonly isOwn?: boolean;
  readonly time?: (iso: string) => string;
  /** How the user repeats this with more flags. */
  readonly again?: string;
}

/** What ends and what stays, but not what the user has to do next. */
export function endingLines(result: RevokeResult, given: EndingWords = {}): readonly UserText[] {
  const words = { isOwn: false, time: shortTime, again: 'run this again', ...given };
  const { isOwn, time } = words;
  const { revoked, left = [], logins = [], dryRun } = result;
  // The user knows devices by name, and tickets only by their number.
  const ended = revoked.toSorted((a, b) => +(a.kind === 'ticket') - +(b.kind === 'ticket'));
  return [
    ...atMost(
      ended,
      (cap) => `${dryRun ? 'would end' : 'ended'}: ${holderText(cap)}, ${rightText(cap, time)}`,
      ENDED_LINES_MAX,
    ),
    ...atMost(
      left,
      (cap) =>
        `not ended: ${rightText(cap, time)}; the device could still use it with its clock set back; an administrator can end it`,
    ),
    ...stayingLines(result, words),
    ...unknownLines(result),
    ...workLines(result, words),
    ...groupLines(result, isOwn),
    ...atMost(logins, loginText),
    ...atMost(
      result.cutOff ?? [],
      ({ name, url }) =>
        say`${name} has no right, so it never learns of this, and devices whose right has ended can still pull what it has; by hand: delete the copy at ${url}; here: ${wn('remote remove', [name])}`,
    ),
    ...atMost(
      result.unaware ?? [],
      (name) =>
        say`${name} is no remote of this copy, so it hasn’t heard of this, and still accepts the ended rights; to tell it: ${wn('remote add', [name, 'ADDRESS'])}, then: ${wn('sync')}`,
    ),
  ];
}

function stayingLines(
  { kept, sameTicket = [], inviters = [], remaining = [] }: RevokeResult,
  { isOwn, time, again }: Required<EndingWords>,
): readonly UserText[] {
  const staying = (devices: readonly CapHolder[], which: string): string =>
    `${countWithNoun(devices.length, 'device')} that ${which} ${devices.length === 1 ? 'stays' : 'stay'}: ${firstFew(devices.map(holderText))}`;
  return [
    ...(kept.length > 0 ? [staying(kept, 'it invited')] : []),
    // wn can't tell whether an invited device belongs to the same person, so the user must decide.
    ...(kept.length > 0 && !isOwn
      ? [`if the same person has those, such as agents on its disk, ${again} with --with-invited`]
      : []),
    ...atMost(
      [...Map.groupBy(sameTicket, ({ ticket }) => ticket)],
      ([ticket, devices]) =>
        say`${staying(devices, 'joined with the same ticket')}; to end ${devices.length === 1 ? 'it' : 'them'}, too: ${wn('cap revoke', [ticket.slice(0, 10)], { 'with-invited': true })}`,
    ),
    ...atMost(
      inviters,
      (inviter) =>
        say`${holderText(inviter)} let it in, and stays; if the same person has both: ${wn('device revoke', [inviter.device])}`,
    ),
    ...atMost(remaining, (cap) =>
      cap.kind === 'ticket'
        ? say`the ticket that it joined with stays, and lets anybody join again; its maker or an administrator can end it: ${elsewhere(wn('cap revoke', [cap.cap.slice(0, 10)]))}`
        : `stays: ${holderText(cap)}, ${rightText(cap, time)}`,
    ),
  ];
}

/** The person who loses a right may have one of these, too. */
function unknownLines({ unknown = [] }: RevokeResult): readonly UserText[] {
  const devices = [...new Set(unknown.filter(({ kind }) => kind === 'device').map(holderText))];
  const tickets = unknown
    .filter(({ kind }) => kind === 'ticket')
    .map(({ cap }) => cap.slice(0, 10));
  const line = (names: readonly string[], what: string, command: UserText): readonly UserText[] =>
    names.length === 0
      ? []
      : [
          say`${what}: ${firstFew(names, NAMES_MAX)}; ${names.length > NAMES_MAX ? say`to see all: ${wn('member list')}; ` : ''}to end one: ${command}`,
        ];
  return [
    ...line(
      devices,
      'devices of no member stay, and wn can’t know who has them',
      wn('device revoke', ['NAME']),
    ),
    ...line(tickets, 'tickets stay, and wn can’t know who has them', wn('cap revoke', ['ID'])),
  ];
}

function workLines(
  result: RevokeResult,
  { isOwn, again }: Required<EndingWords>,
): readonly UserText[] {
  const { fetched, voids, quarantined, unreached = [], dryRun } = result;
  const lines: UserText[] = [];
  if (fetched !== undefined && !isOwn) {
    lines.push(
      `fetched ${countWithNoun(fetched, 'new commit')} that it made, which ${fetched === 1 ? 'stays' : 'stay'}; if it was stolen, ${again} with --since TIME`,
    );
  }
  if (voids !== undefined && dryRun)
    lines.push(`${countWithNoun(voids, 'commit')} after that point would become void`);
  if (quarantined !== undefined) lines.push(quarantineText(quarantined));
  lines.push(...voidedEarlierLines(result), ...repairLines(result));
  const [first] = unreached;
  if (first !== undefined) {
    const names = firstFew(unreached.map(({ name }) => name));
    const wayBack = dryRun
      ? 'to avoid that, run this when they answer'
      : say`${wn('quarantine adopt', ['COMMIT'])} brings such work back`;
    lines.push(
      `nothing was fetched from ${names} (${first.why})`,
      say`work under these rights that this copy lacks ${dryRun ? 'would become' : 'becomes'} void, and leaves the files of others; ${wayBack}`,
    );
  }
  return lines;
}

function repairLines({ repaired = [], toCheck = [], dryRun }: RevokeResult): readonly string[] {
  const line = (what: string, paths: readonly string[]): readonly string[] =>
    paths.length === 0 ? [] : [`${what}: ${firstFew(paths, NAMES_MAX)}`];
  return [
    ...line(
      `${dryRun ? 'would be repaired' : 'repaired'}, because they were edited on top of void work`,
      repaired,
    ),
    ...line(
      `read these${dryRun ? ' afterwards' : ''}, because a later edit may have kept some of the void work`,
      toCheck,
    ),
  ];
}

function voidedEarlierLines({ voidedEarlier = [] }: RevokeResult): readonly UserText[] {
  if (voidedEarlier.length === 0) return [];
  const ids = voidedEarlier.slice(0, ENDED_LINES_MAX).map(({ commit }) => commit.slice(0, 10));
  const more = voidedEarlier.length - ids.length;
  return [
    'these are stamped before that point, but void, because a thief can set the clock back:',
    ...ids.map((id, at) => `  ${id} ${firstFew(voidedEarlier[at]!.paths)}`),
    ...(more > 0 ? [say`  and ${more} more in ${wn('quarantine list')}`] : []),
    say`check each with ${wn('show', ['COMMIT'])}; to bring them back: ${wn('quarantine adopt', [...ids])}`,
  ];
}

function groupLines(result: RevokeResult, isOwn: boolean): readonly UserText[] {
  const { strong = [], claims = [], voters = [], needsRecovery, dryRun } = result;
  return [
    ...atMost(
      strong,
      ({ commit, paths }) =>
        say`a strong commit stays: ${commit.slice(0, 10)}, ${firstFew(paths)}; to see how to take it back: ${wn('undo', [commit.slice(0, 10)])}`,
    ),
    ...atMost(claims, ({ path, token }) =>
      dryRun && isOwn
        ? `would release: ${path}`
        : say`still claimed: ${path}; to free it: ${wn('release', { token })}`,
    ),
    ...voters.map(({ device, votes }) => {
      if (dryRun) return `${device} would no longer vote on strong commits`;
      if (!votes) return `${device} no longer votes on strong commits`;
      const next = needsRecovery ? wn('anchors recover') : wn('anchors remove', [device]);
      return say`${device} still votes on strong commits; to end that: ${next}`;
    }),
  ];
}

const LOGIN_ADVICE: Readonly<Record<RemoteLogin['kind'], string>> = {
  ssh: 'remove its SSH key, if it has one, at',
  bucket: 'replace the access keys that it had for',
  git: 'remove its login at the Git host of',
  folder: 'end its access to the folder',
};

export function loginText({ kind, url }: RemoteLogin): string {
  return `by hand: ${LOGIN_ADVICE[kind]} ${url}`;
}

function atMost<T>(
  items: readonly T[],
  line: (item: T) => UserText,
  max = LINES_MAX,
): readonly UserText[] {
  if (items.length <= max) return items.map(line);
  return [...items.slice(0, max - 1).map(line), `and ${items.length - max + 1} more`];
}
