/**
 * Reads input: all of standard input, or a ticket or receipt from a file, a pipe or the argument.
 */
import { existsSync, statSync } from 'node:fs';
import { STRONG_RECEIPT_BYTES_MAX } from '../../consensus/limits.js';
import { hasMailedLine, type MailedLineFormat } from '../../core/encoding/mailedLine.js';
import { safeAndNext, WnError } from '../../core/errors.js';
import { elsewhere, wn } from '../../core/hints/commandLine.js';
import type { Context } from './context.js';
import { STDIN_BYTES_MAX } from '../../core/limits.js';
import { interruptedError } from './failure.js';
import { forbidRepeating } from './repeatAction.js';
import { decodeSettingsFile, decodeStrictly } from '../../core/text/encodings.js';
import { say, type UserText } from '../../core/phrase.js';
import { resolveTyped } from '../../node/disk/nativePaths.js';
import { readAtMost } from '../../node/disk/readFile.js';
import { isRecoveryKey } from '../../caps/recovery.js';

export interface TextArgument {
  readonly text: string;
  /** True if the argument itself was the text. The shell's history then contains it. */
  readonly literal: boolean;
}

/** The kinds of text that users paste into commands: each with its name and a hint. */
const KINDS = {
  ticket: [
    'a ticket',
    say`use it on the device that is to join: ${elsewhere(wn('join', ['TICKET']))}`,
  ],
  request: [
    'a request',
    say`a member who may invite others answers it: ${elsewhere(wn('cap grant', ['LINE']))}`,
  ],
  receipt: ['a receipt', say`to check it: ${wn('verify', ['FILE'])}`],
} as const;

type Kind = MailedLineFormat['kind'];

function kindsIn(text: string): readonly Kind[] {
  return (Object.keys(KINDS) as Kind[]).filter((kind) => hasMailedLine(kind, text));
}

/**
 * Reads the file that `argument` names, or standard input for `-`. If `argument` is the pasted text
 * itself, returns that. Throws `not_found` with `hint`, and `invalid` for a line of another kind.
 */
export async function readTextArgument(
  context: Context,
  argument: string,
  kind: Kind,
  hint: UserText,
): Promise<TextArgument> {
  const given = await read(context, argument, kind, hint);
  if (hasMailedLine(kind, given.text)) return given;
  if (kind === 'ticket' && isRecoveryKey(given.text)) {
    const file = argument === '-' || given.literal ? 'FILE' : argument;
    throw new WnError('invalid_ticket', 'this is a recovery key, not an invitation', {
      safe: 'nothing was changed',
      hint: say`if all your devices are lost: ${wn('recover', ['ADDRESS'], { key: file })}; otherwise make an invitation on one of them: ${elsewhere(wn('member invite', { out: 'FILE' }))}`,
    });
  }
  const [other] = kindsIn(given.text);
  if (other === undefined) return given;
  const [name, use] = KINDS[other];
  throw new WnError('invalid', `this is ${name}`, { safe: 'nothing was changed', hint: use });
}

/** Enough for the largest receipt in Base64, also if it was saved in UTF-16. */
const RECEIPT_FILE_BYTES_MAX = 3 * STRONG_RECEIPT_BYTES_MAX;

async function read(
  context: Context,
  argument: string,
  kind: Kind,
  hint: UserText,
): Promise<TextArgument> {
  if (argument === '-') {
    return { text: decodeSettingsFile(await readStdin(context)), literal: false };
  }
  const file = resolveTyped(context.cwd, argument);
  if (argument === '' || !existsSync(file)) {
    const isPath = /[/\\]/.test(argument) && !/\s/.test(argument);
    if (!isPath && kindsIn(argument).length > 0) return { text: argument, literal: true };
    throw new WnError('not_found', `no such file: ${argument}`, { hint });
  }
  if (statSync(file).isDirectory())
    throw new WnError('not_found', `${argument} is a folder`, { hint });
  const bytes = readAtMost(file, kind === 'receipt' ? RECEIPT_FILE_BYTES_MAX : STDIN_BYTES_MAX);
  if (bytes !== null) return { text: decodeSettingsFile(bytes), literal: false };
  const code = kind === 'ticket' ? 'invalid_ticket' : 'invalid';
  throw new WnError(code, `${argument} is too large to be ${KINDS[kind][0]}`, { hint });
}

/** Throws `too_large`, or `usage` in a batch, which reads its own lines from there. */
export async function readStdin(
  context: Context,
  bytesMax: number = STDIN_BYTES_MAX,
): Promise<Uint8Array> {
  if (context.inBatch) {
    throw new WnError('usage', 'a line of a batch cannot read standard input', {
      hint: 'give the text on the line itself, or in a file',
    });
  }
  const chunks: Uint8Array[] = [];
  let bytes = 0;
  for await (const chunk of stdinChunks(context)) {
    bytes += chunk.length;
    if (bytes > bytesMax) {
      throw new WnError('too_large', `standard input holds more than ${bytesMax} bytes`);
    }
    chunks.push(chunk);
  }
  if (context.interruption.signal.aborted) throw interruptedError();
  return Buffer.concat(chunks);
}

/** As `readStdin`. Also throws `usage` for bytes that aren't text, with `next` as the hint. */
export async function readStdinText(
  context: Context,
  next: UserText = 'convert it to UTF-8, for example with iconv',
  bytesMax?: number,
): Promise<string> {
  const hint = safeAndNext('nothing was changed', next);
  return decodeStrictly(await readStdin(context, bytesMax), 'standard input', hint);
}

/** Standard input as it arrives. An interruption ends it. */
export async function* stdinChunks(context: Context): AsyncGenerator<Uint8Array> {
  context.warm?.handBack('it reads standard input');
  forbidRepeating(context);
  const { signal } = context.interruption;
  signal.addEventListener('abort', () => process.stdin.destroy(), { once: true });
  try {
    yield* process.stdin as AsyncIterable<Uint8Array>;
  } catch (error) {
    // Destroying the stream on an interruption causes an error here.
    if (!signal.aborted) throw error;
  }
}
