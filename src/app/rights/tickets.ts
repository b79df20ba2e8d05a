/** Issues tickets, and reads them from command arguments. */
import { isAbsolute } from 'node:path';
import { rmSync } from 'node:fs';
import { RIGHT_BITS, hasRights } from '../../caps/acts.js';
import { leafOf, verifyChain, withExtraCaps } from '../../caps/attenuate.js';
import { encodeSignedCap, GUEST_TICKET_NBF } from '../../caps/cap.js';
import { decodeTicket, encodeTicket, createTicket, type Ticket } from '../../caps/ticket.js';
import { repositoryFormat } from '../../repo/config/api.js';
import { orNull, WnError, safeAndNext } from '../../core/errors.js';
import { showId, type CapId } from '../../core/model/ids.js';
import { wn } from '../../core/hints/commandLine.js';
import { say, type UserText } from '../../core/phrase.js';
import type { Replica } from '../../repo/replica.js';
import type { Context } from '../workspace/context.js';
import { withRepositoryAt, type Repository } from '../workspace/repository.js';
import { writeSecretFile } from '../workspace/secretFile.js';
import { readTextArgument, type TextArgument } from '../workspace/input.js';
import { showTimeOrNull } from '../results/capabilities.js';
import type { GrantEnd } from '../results/grantEnd.js';
import { planDelegation, type DelegationPlan, type DelegationOptions } from './delegation.js';
import { toWnError } from '../workspace/failure.js';
import type { RepositoryLocation } from '../workspace/location.js';
import { capByPrefix } from './chains.js';
import { endRights } from './endRights.js';

export { encodeTicket };

/** The default lifetime of a ticket. */
export const DEFAULT_TICKET_LIFETIME_MS = 7 * 86_400_000;

const OTHER_FILE = safeAndNext(
  'nothing was changed',
  say`name another file: ${wn('invite', { out: 'FILE' })}`,
);

export interface TicketOptions extends DelegationOptions {
  readonly via: readonly string[];
  readonly name: string | null;
  /** True for the ticket of a browser or an agent, which then belongs to the maker's member. */
  readonly isForGuest?: boolean;
}

export interface IssuedTicket extends GrantEnd {
  readonly ticket: string;
  readonly cap: CapId;
  readonly addresses: readonly string[];
  readonly warnings: readonly string[];
}

/** Makes a ticket without committing its capability. Throws `denied`. */
export async function makeUncommittedTicket(
  repository: Repository,
  options: TicketOptions,
): Promise<Ticket> {
  const { replica, location } = repository;
  const { chain, terms } = planDelegation(replica, options);
  const addresses = options.via.length > 0 ? options.via : [location.root];
  const nbf = terms.nbf ?? (options.isForGuest === true ? GUEST_TICKET_NBF : null);
  const invitation = { ...terms, nbf, name: options.name ?? replica.config.name, addresses };
  return createTicket(chain, invitation, await repository.signer(), replica.ports.rng);
}

/** Commits a ticket's capability, so that every member's lists show it. */
export async function commitTicketCap({ own }: Repository, ticket: Ticket): Promise<void> {
  await own.change(null, (draft) =>
    draft.add({ op: 'grant', ...encodeSignedCap(leafOf(ticket.caps)) }),
  );
}

/** The capability that `commitTicketCap` commits. */
export function ticketCapId(ticket: Ticket): CapId {
  return leafOf(ticket.caps).id;
}

/** Reads a ticket that a browser brought. Null for anything else, and for one that has expired. */
export function readBrowserTicket(text: string, nowMs: number): Ticket | null {
  return orNull(() => decodeTicket(text, nowMs));
}

/** Whether the members would let in a device that has this ticket. */
export function wouldAdmitTicket({ authority, ws }: Replica, ticket: Ticket): boolean {
  const carried = ticket.caps.map((cap) => ({ known: true, ...cap }) as const);
  const verified = verifyChain(leafOf(ticket.caps), withExtraCaps(authority, carried));
  return ticket.ws === ws && verified.ok && !authority.isRevoked(verified.chain, null);
}

/** Issues a ticket, and writes it to a file if one is given. Throws `denied` or `exists`. */
export async function issueTicket(
  repository: Repository,
  options: TicketOptions,
  file: string | null,
): Promise<IssuedTicket> {
  const { end } = planDelegation(repository.replica, options);
  const ticket = await makeUncommittedTicket(repository, options);
  const line = encodeTicket(ticket, repositoryFormat(repository.replica.ports.storage) ?? 1);
  // Writes the file before it commits the capability, because a committed capability without its
  // ticket would be useless.
  if (file !== null) await writeSecretFile(file, `${line}\n`, OTHER_FILE);
  try {
    await commitTicketCap(repository, ticket);
  } catch (error) {
    if (file !== null) rmSync(file, { force: true });
    throw error;
  }
  const { id, cap } = leafOf(ticket.caps);
  const { addresses } = ticket;
  return {
    ticket: line,
    cap: id,
    addresses,
    ...end,
    expires: showTimeOrNull(cap.exp),
    warnings: grantWarnings({ ...cap, act: ticket.act }, addresses, options.via.length === 0),
  };
}

/** Warnings about a grant's terms and addresses. */
export function grantWarnings(
  { scope, act }: DelegationPlan['terms'],
  addresses: readonly string[],
  guessed: boolean,
  noun: 'ticket' | 'invitation' = 'ticket',
): readonly string[] {
  const readsAll =
    scope.length > 1 && hasRights(act, RIGHT_BITS.read)
      ? [
          `anybody who joins with this ${noun} can read the whole workspace; --path limits only changes`,
        ]
      : [];
  const onlyHere = `the ${noun} works only on this machine, because its address is this folder; name other addresses with --via`;
  if (guessed) return [onlyHere, ...readsAll];
  const onlyPaths = `the ${noun} works only where the same disk is, because every address is a path`;
  const isLocal = addresses.every((one) => isAbsolute(one) || one.startsWith('file://'));
  return isLocal ? [onlyPaths, ...readsAll] : readsAll;
}

/** Reads a ticket from a file, from standard input for `-`, or from the argument itself. */
export function readTicketArgument(context: Context, argument: string): Promise<TextArgument> {
  const hint = safeAndNext(
    'nothing was changed',
    'give the file with the ticket or invitation, or - for standard input',
  );
  return readTextArgument(context, argument, 'ticket', hint);
}

const ALONE = { since: null, withInvited: false, withTickets: false, force: true } as const;

/**
 * Notes a committed ticket that the command is about to print. If printing fails, wn revokes it.
 */
export function revokeTicketIfPrintFails(
  context: Context,
  location: RepositoryLocation,
  cap: CapId,
): void {
  context.shared.unprinted ??= [];
  context.shared.unprinted.push({ revoke: (why) => revokeLost(context, location, cap, why) });
}

async function revokeLost(
  context: Context,
  location: RepositoryLocation,
  cap: CapId,
  failure: WnError,
): Promise<WnError> {
  const id = showId(cap);
  let hint: UserText =
    'nobody got the ticket, so wn revoked it; mend the output, then run the command again';
  try {
    await withRepositoryAt({ ...context, inBatch: false }, location, (repository) => {
      const lost = { caps: [capByPrefix(repository.replica, id)], what: 'a lost ticket', ...ALONE };
      // Nobody has the ticket, so no remote has work under it.
      return endRights(context, repository, () => lost, { offline: true });
    });
  } catch (error) {
    const why = toWnError(error).message;
    hint = say`nobody got the ticket, but its right is still listed (${why}); to end it: ${wn('cap revoke', [id])}`;
  }
  return new WnError(failure.code, failure.message, { hint, cause: failure });
}

export const LITERAL_TICKET_WARNING =
  'the ticket is a secret, and is now in your shell’s history; next time, use a file';
