/** Makes the secrets with which a browser becomes a guest, and the addresses that carry them. */
import { inviteDevice } from '../app/members/invitations.js';
import { ownMember } from '../app/members/names.js';
import { planDelegation, type DelegationOptions } from '../app/rights/delegation.js';
import {
  commitTicketCap,
  encodeTicket,
  makeUncommittedTicket,
  revokeTicketIfPrintFails,
  ticketCapId,
} from '../app/rights/tickets.js';
import type { Context } from '../app/workspace/context.js';
import type { Repository } from '../app/workspace/repository.js';
import { WnError } from '../core/errors.js';
import { showId } from '../core/model/ids.js';
import { lastEnd } from '../app/results/grantEnd.js';
import type { BoardSignInUrls } from './serveBoard.js';
import { corrected, wn } from '../core/hints/commandLine.js';
import { say } from '../core/phrase.js';
import { commandName } from '../core/hints/commandName.js';

const INVITATION_TIMEOUT_MS = 10_000;

/**
 * Creates a ticket with these rights, and returns a URL with it that signs in one browser at the
 * anchor's board `at`. Throws `usage` or `denied`.
 */
export async function createAnchorSignInUrl(
  context: Context,
  repository: Repository,
  at: string,
  options: DelegationOptions,
): Promise<BoardSignInUrls> {
  const { replica, location } = repository;
  const addressWith = signInAddressAt(repository, at);
  if (ownMember(replica) !== null && !replica.author.may(['delegate'], [])) {
    throw new WnError('denied', 'your role can’t grant rights to a browser', {
      safe: 'nothing was changed',
      hint: say`to make the browser one of your own devices: ${wn('board', { at: 'URL', 'as-member': true })}`,
    });
  }
  const path = options.path === null ? null : repository.path(options.path);
  const { end } = planDelegation(replica, { ...options, path, isKeptByAnchor: true });
  const ticket = await issueGuestTicket(repository, { ...options, path });
  revokeTicketIfPrintFails(context, location, ticketCapId(ticket));
  return { address: addressWith(encodeTicket(ticket)), end };
}

/** Like `createAnchorSignInUrl`, with an invitation for another device of this device's member. */
export async function createMemberSignInUrl(
  context: Context,
  repository: Repository,
  at: string,
): Promise<BoardSignInUrls> {
  const { replica } = repository;
  const addressWith = signInAddressAt(repository, at);
  if (ownMember(replica)?.kind !== 'person' || replica.author.may(['admin'], [])) {
    throw new WnError('usage', '--as-member is only for members who are writers or readers', {
      safe: 'nothing was changed',
      hint: say`name the browser’s rights: ${corrected('board', { flags: { 'as-member': false, at, phone: true, act: 'write,strong' } })}`,
    });
  }
  const options = { key: undefined, validMs: undefined, via: undefined, file: null };
  const { invitation } = await inviteDevice(context, repository, undefined, {
    ...options,
    timeoutMs: INVITATION_TIMEOUT_MS,
  });
  return {
    address: addressWith(invitation ?? ''),
    end: { expires: lastEnd(replica.author.allHeld) },
  };
}

export async function issueGuestTicket(
  repository: Repository,
  options: DelegationOptions,
): ReturnType<typeof makeUncommittedTicket> {
  const terms = { ...options, via: [], name: null, isForGuest: true };
  const ticket = await makeUncommittedTicket(repository, terms);
  await commitTicketCap(repository, ticket);
  return ticket;
}

/** Checks `at` before any secret is made. Throws `usage`. */
function signInAddressAt({ replica }: Repository, at: string): (key: string) => string {
  const url = URL.canParse(at) ? new URL(at) : null;
  if (url === null || !/^https?:$/.test(url.protocol)) {
    throw new WnError('usage', `not the address of a board: ${at}`, {
      hint: `give the one that ${commandName('anchor')} --board prints, as https://anchor.example:8443`,
    });
  }
  url.pathname = `/${showId(replica.ws)}/`;
  return (key) => Object.assign(url, { search: `?key=${encodeURIComponent(key)}` }).href;
}
