/** Reads what `wn join` was given: a ticket, or the four words of `wn pair`. */
import { existsSync } from 'node:fs';
import { resolve } from 'node:path';
import type { Context } from '../../app/workspace/context.js';
import { checkIsFolder } from '../../app/copies/folderArgument.js';
import { readTextArgument, type TextArgument } from '../../app/workspace/input.js';
import { isTicketUnfinished } from '../../caps/ticket.js';
import { hasMailedLine } from '../../core/encoding/mailedLine.js';
import { WnError, safeAndNext } from '../../core/errors.js';
import { escapeTerminal } from '../../core/text/escapeTerminal.js';
import { PAIRING_WORD_LIST, type PairingWords } from '../../sync/pairing/words.js';
import { askForPaste } from '../prompt.js';
import { nearestWord } from '../suggest.js';
import { wn } from '../../core/hints/commandLine.js';
import { say } from '../../core/phrase.js';
import { commandName } from '../../core/hints/commandName.js';

type WordsOrTicket = { readonly words: PairingWords } | { readonly ticket: TextArgument };
export type JoinArgument = WordsOrTicket & { readonly dir: string | undefined };

const WORDS_CHARS_MAX = 200;
const HINT = safeAndNext(
  'nothing was changed',
  `give the four words of ${commandName('pair')}, the file with the ticket or invitation, or - for standard input`,
);

/** Takes all positional arguments. Throws `invalid` for a mistyped word, before any try is made. */
export async function readJoinArgument(
  context: Context,
  given: readonly string[],
): Promise<JoinArgument> {
  const [first, dir] = given;
  if (first === undefined) return { ...(await askForWords(context)), dir };
  checkIsFolder(given.slice(1).at(-1));
  if (given.length > 2) return spacedWords(given);
  const isWords = looksLikeWords(first) && !existsSync(resolve(context.cwd, first));
  if (isWords) return { words: parseWords(first), dir };
  const ticket = await readTextArgument(context, first, 'ticket', HINT);
  return looksLikeWords(ticket.text) ? { words: parseWords(ticket.text), dir } : { ticket, dir };
}

/** Reads `wn join lemon river guitar sunset [DIR]`. */
function spacedWords(given: readonly string[]): JoinArgument {
  const hasDir = splitWords(given.slice(0, -1).join(' ')).length === 4;
  const text = (hasDir ? given.slice(0, -1) : given).join(' ');
  if (looksLikeWords(text))
    return { words: parseWords(text), dir: hasDir ? given.at(-1) : undefined };
  const extra = given.slice(2);
  const message = `unexpected argument${extra.length > 1 ? 's' : ''}: ${extra.join(', ')}`;
  throw new WnError('usage', message, { hint: say`see ${wn('join', { help: true })}` });
}

/** Asks again after a typing error. */
async function askForWords(context: Context): Promise<WordsOrTicket> {
  if (!context.interactive) {
    throw new WnError('usage', 'missing argument: TICKET', { hint: HINT });
  }
  const question = {
    text: `The four words of ${commandName('pair')}, or an invitation:`,
    flag: 'WORDS',
  };
  const mayContinue = (text: string): boolean =>
    hasMailedLine('ticket', text)
      ? isTicketUnfinished(text)
      : text.includes('\n') && !looksLikeWords(text);
  for (;;) {
    const text = await askForPaste(context, question, mayContinue);
    if (hasMailedLine('ticket', text)) return { ticket: { text, literal: false } };
    try {
      return { words: parseWords(text) };
    } catch (error) {
      if (!(error instanceof WnError) || text.trim() === '') throw error;
      await context.stderr.write(`${error.message}\n`);
    }
  }
}

/** Ignores case, and takes spaces, commas and the dashes of mail programs for hyphens. */
function splitWords(text: string): readonly string[] {
  return text
    .normalize('NFKC')
    .toLowerCase()
    .split(/[\s\p{Pd},]+/u)
    .filter((word) => word !== '');
}

/** Tells words with a typing error, or with one word too few or too many, from a file's name. */
function looksLikeWords(text: string): boolean {
  if (text.length > WORDS_CHARS_MAX || /[/\\]|wn-(ticket|request|receipt)-/i.test(text))
    return false;
  const words = splitWords(text);
  const known = words.filter((word) => PAIRING_WORD_LIST.includes(word)).length;
  return known >= (words.length === 4 ? 2 : 3);
}

function parseWords(text: string): PairingWords {
  const words = splitWords(text.slice(0, WORDS_CHARS_MAX));
  const hint = safeAndNext(
    'nothing was changed, and no try was used',
    `type the words as ${commandName('pair')} shows them`,
  );
  if (words.length !== 4) {
    const message = say`${commandName('pair')} shows four words, not ${words.length}`;
    throw new WnError('invalid', message, { hint });
  }
  const typos = words.flatMap((word, index) =>
    PAIRING_WORD_LIST.includes(word) ? [] : [typoText(word, index)],
  );
  if (typos.length > 0) throw new WnError('invalid', typos.join(' '), { hint });
  return words as PairingWords;
}

function typoText(word: string, index: number): string {
  const guess =
    nearestWord(word, PAIRING_WORD_LIST) ??
    PAIRING_WORD_LIST.find((known) => word.length >= 4 && known.startsWith(word.slice(0, 4)));
  const typo = `word ${index + 1}, “${escapeTerminal(word)}”, is no word of ${commandName('pair')}`;
  return guess === undefined ? `${typo}.` : `${typo}; did you mean ${guess}?`;
}
