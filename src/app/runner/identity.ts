/**
 * Who a CI job is while it works with a ticket and without a copy. Its key follows from the ticket's
 * key and the job's name. So all such jobs are one device: the list of devices doesn't grow with
 * them, and a command can go on under a claim that an earlier command has made.
 */
import { formatRights, hasRights, parseRights, RIGHT_BITS } from '../../caps/acts.js';
import { leafOf, type CapChain } from '../../caps/attenuate.js';
import { decodeTicket, redeemTicket, type Ticket } from '../../caps/ticket.js';
import { utf8 } from '../../core/bytes.js';
import { WnError, safeAndNext } from '../../core/errors.js';
import { hash, signerFromSeed, type Signer } from '../../core/model/crypto.js';
import { wn, elsewhere } from '../../core/hints/commandLine.js';
import { say, type UserText } from '../../core/phrase.js';
import { capAllowsTags } from '../../repo/tags/api.js';
import { checkDeviceName } from '../rights/devices.js';
import type { Context } from '../workspace/context.js';
import { readTextArgument } from '../workspace/input.js';

export const DEFAULT_RUNNER_NAME = 'ci';

export interface Runner {
  readonly ticket: Ticket;
  readonly ticketText: string;
  readonly name: string;
  /** 32 bytes: the device's key. */
  readonly seed: Uint8Array;
  readonly signer: Signer;
  /** The ticket's capabilities, then the device's own. */
  readonly caps: CapChain;
}

const SOURCE_HINT = safeAndNext(
  'nothing was changed',
  'give a file, - for standard input, or env:NAME for a variable',
);

/** `source` is the value of `--ticket`. Throws `invalid_ticket`, `expired` and `not_found`. */
export async function runnerOfTicket(
  context: Context,
  source: string,
  name: string = context.env['WN_RUNNER'] || DEFAULT_RUNNER_NAME,
): Promise<Runner> {
  checkDeviceName(name);
  const ticketText = await readTicket(context, source);
  const nowMs = context.clock.wallMs();
  const ticket = decodeTicket(ticketText, nowMs);
  const seed = hash('wn/runner/1', ticket.seed, utf8(name));
  const signer = signerFromSeed(seed);
  const caps = redeemTicket(ticket, signer.publicKey, nowMs, context.rng, true);
  return { ticket, ticketText, name, seed, signer, caps };
}

async function readTicket(context: Context, source: string): Promise<string> {
  if (source.startsWith('env:')) {
    const name = source.slice('env:'.length);
    const text = context.env[name] ?? '';
    if (text.trim() !== '') return text;
    // After `env:$WN_TICKET`, the name is the secret itself.
    const variable = /^\w{1,64}$/.test(name) ? `the variable ${name}` : 'that variable';
    throw new WnError('invalid_ticket', `${variable} is empty or not set; nothing was changed`, {
      hint: 'write its name without $, as in env:WN_TICKET, and check that the job gets the secret',
    });
  }
  const { text, literal } = await readTextArgument(context, source, 'ticket', SOURCE_HINT);
  if (!literal) return text;
  throw new WnError('usage', 'other users of this machine can see a ticket in an argument', {
    hint: SOURCE_HINT,
  });
}

/** Throws `denied`. Every copy would ignore the move of a job that lacks the right. */
export function requireRightToTag(runner: Runner, isStrong: boolean): void {
  const { cap } = leafOf(runner.caps);
  if (capAllowsTags(cap) && (!isStrong || hasRights(cap.act, RIGHT_BITS.strong))) return;
  const right = capAllowsTags(cap) ? 'strong' : 'execute';
  throw new WnError('denied', `the ticket lacks the right ${right} in the whole workspace`, {
    safe: 'nothing was changed',
    hint: say`servers deploy what a tag names, so make a ticket with that right: ${newTicketCommand(runner, 'write,strong,execute')}`,
    details: { reason: 'right_to_tag' },
  });
}

/** How to replace the runner's ticket, with these rights if given. A member's secret comes from the list of members. */
export function newTicketCommand({ ticket }: Runner, act?: string): UserText {
  if (leafOf(ticket.caps).cap.isMember !== true) return elsewhere(wn('invite', { act }));
  const wanted = ticket.act | (act === undefined ? 0 : parseRights(act));
  const set =
    wanted === ticket.act
      ? ''
      : say`${elsewhere(wn('member set', ['NAME'], { act: formatRights(wanted) }))}, then `;
  return say`${set}${elsewhere(wn('member invite', ['NAME'], { out: 'FILE' }))}`;
}
