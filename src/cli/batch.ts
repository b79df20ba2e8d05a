/**
 * `wn batch`: runs many commands in one process, with group commit. Lines that have arrived form a
 * group. Each line runs against the open session, one sync makes the whole group durable, and then
 * all lines get their answers. Files on disk are updated, and other writers admitted, when no more
 * lines have arrived or after `BATCH_LOCK_HELD_MS_MAX`. So a caller that waits for each answer gets it at
 * once. A caller that doesn't wait pays for one sync per thousands of lines.
 */
import { isUtf8 } from 'node:buffer';

import { parseJson } from '../core/encoding/json.js';
import { EXIT, WnError, type ExitCode } from '../core/errors.js';
import {
  BATCH_GROUP_LINES_MAX,
  BATCH_LOCK_HELD_MS_MAX,
  BATCH_LINE_BYTES_MAX,
} from '../core/limits.js';
import {
  closeRepositorySession,
  withoutQuestions,
  type UnprintedTicket,
} from '../app/workspace/context.js';
import type { CommandContext } from './context.js';
import { toWnError } from '../app/workspace/failure.js';
import {
  jsonDocumentOf,
  encodeJson,
  endingOfError,
  type CommandEnding,
} from '../app/workspace/outcome.js';
import { LineEndNormaliser } from './lineEnds.js';
import { printFailure } from './present.js';
import { prepareCommand, isEndless } from './run.js';
import { NULL_SINK } from './sink.js';
import {
  hasUnprintedTickets,
  printOrRevokeTickets,
  revokeUnprintedTickets,
} from './unprintedTickets.js';
import { splitWords } from '../core/text/shellWords.js';

const NEWLINE = 0x0a;
/** For one UTF-16 code unit. */
const UTF8_BYTES_MAX = 3;
const OUTPUT_BYTES = 512 * 1024;
const LINES_ENCODED_TOGETHER = 256;

interface LineGroup {
  readonly lines: readonly Line[];
  /** Returns true if more input has arrived. */
  readonly isFollowed: () => boolean;
}

interface Line {
  readonly number: number;
  /** An error if the line has no valid text. It becomes the line's answer. */
  readonly text: string | WnError;
}

/** Answers every line of `input`. Returns `partly` if one of them failed. */
export async function runBatch(
  context: CommandContext,
  input: AsyncIterable<Uint8Array>,
): Promise<ExitCode> {
  const lineContext: CommandContext = {
    ...withoutQuestions(context),
    env: { ...context.env }, // reading the process's own environment calls out of JavaScript
    json: true,
    inBatch: true,
    stdout: NULL_SINK,
  };
  // Runs all lines even if the reader of the output leaves (`| head -1`), because they are meant to
  // change something.
  context.interruption.ignoreClosedOutput();
  const room = Buffer.allocUnsafeSlow(OUTPUT_BYTES);
  let exit: ExitCode = EXIT.done;
  let flushedMs = context.clock.monotonicMs();
  for await (const { lines, isFollowed } of groups(input)) {
    const answers = await runGroup(lineContext, lines, () => {
      const nowMs = context.clock.monotonicMs();
      if (isFollowed() && nowMs - flushedMs < BATCH_LOCK_HELD_MS_MAX) return false;
      flushedMs = nowMs;
      return true;
    });
    if (answers.some((answer) => answer.exit !== EXIT.done)) exit = EXIT.partly;
    if (!(await print(context, answers, room))) exit = EXIT.partly;
    for (const { markTold } of context.stdout.isClosed ? [] : answers)
      if (markTold) await markTold();
    if (context.interruption.signal.aborted) break;
  }
  return exit;
}

/**
 * Writes the answers. An answer with a ticket is the last of its write, so the ticket stays valid
 * if the reader closes the pipe afterwards. Returns false if a ticket was revoked because the pipe
 * was closed before.
 */
async function print(
  context: CommandContext,
  answers: readonly Answer[],
  room: Buffer,
): Promise<boolean> {
  let isWhole = true;
  let from = 0;
  for (const [at, { tickets }] of answers.entries()) {
    if (tickets === undefined && at < answers.length - 1) continue;
    const lines = linesOf(answers.slice(from, at + 1), room);
    from = at + 1;
    context.shared.unprinted = tickets ?? [];
    try {
      await printOrRevokeTickets(context, () => context.stdout.write(lines));
    } catch (error) {
      if (context.stdout.isClosed !== true) {
        context.shared.unprinted = answers.slice(from).flatMap((later) => later.tickets ?? []);
        throw await revokeUnprintedTickets(context, toWnError(error));
      }
      isWhole = false;
      await printFailure(context, toWnError(error));
    }
  }
  return isWhole;
}

/**
 * Encodes the answers into `room`, or into a larger buffer if needed. A joined string would be
 * copied three times.
 */
function linesOf(answers: readonly Answer[], room: Buffer): Uint8Array {
  let all = room;
  let end = 0;
  for (const { text } of answers) {
    const most = end + UTF8_BYTES_MAX * text.length + 1;
    if (most > all.byteLength) {
      const grown = Buffer.allocUnsafeSlow(2 * most);
      all.copy(grown, 0, 0, end);
      all = grown;
    }
    end += all.write(text, end);
    all[end++] = NEWLINE;
  }
  return all.subarray(0, end);
}

/**
 * The answer to one line. It is encoded at once, because thousands of result objects would survive
 * a collection of V8's young heap.
 */
interface Answer {
  readonly line: number;
  readonly exit: ExitCode;
  readonly text: string;
  readonly markTold?: CommandEnding['markTold'];
  /** The tickets that the line has committed, if any. */
  readonly tickets?: UnprintedTicket[];
  /** Set if the line failed after it had committed its tickets. */
  readonly failure?: WnError | undefined;
}

/**
 * Runs a group of lines and makes their commits durable. Then, if `isLast` returns true, also
 * updates the files and releases the lock.
 */
async function runGroup(
  context: CommandContext,
  lines: readonly Line[],
  isLast: () => boolean,
): Promise<readonly Answer[]> {
  const answers: Answer[] = [];
  for (const line of lines) {
    if (context.interruption.signal.aborted) break;
    const argv = parseLine(line);
    if (argv instanceof WnError) answers.push(answerOf(line.number, endingOfError(argv)));
    else if (argv.length > 0)
      answers.push(answerWithTickets(context, line, await runLine(context, argv)));
    if (answers.length % LINES_ENCODED_TOGETHER === 0) await context.shared.session?.encode();
  }
  try {
    await context.shared.session?.sync();
    if (isLast()) await context.shared.session?.flush();
  } catch (error) {
    return revokeFailed(context, await withdraw(answers, toWnError(error), context));
  }
  return revokeFailed(context, answers);
}

function answerWithTickets(
  context: CommandContext,
  { number }: Line,
  ending: CommandEnding,
): Answer {
  const answer = answerOf(number, ending, context.shared.notices);
  context.shared.notices = undefined;
  if (!hasUnprintedTickets(context)) return answer;
  const tickets = context.shared.unprinted?.splice(0) ?? [];
  return { ...answer, tickets, failure: ending.result === undefined ? ending.failure : undefined };
}

/** Revokes the tickets of failed lines, since an error answer doesn't print its ticket. */
async function revokeFailed(
  context: CommandContext,
  answers: Answer[],
): Promise<readonly Answer[]> {
  for (const [at, { line, tickets, failure }] of answers.entries()) {
    if (tickets === undefined || failure === undefined) continue;
    context.shared.unprinted = tickets;
    answers[at] = answerOf(line, endingOfError(await revokeUnprintedTickets(context, failure)));
  }
  return answers;
}

/**
 * Replaces all successful answers by the failure, because the group may not be durable. Lines that
 * had already failed keep their own errors.
 */
async function withdraw(
  answers: readonly Answer[],
  failure: WnError,
  context: CommandContext,
): Promise<Answer[]> {
  // The next group opens the repository again and reads what is on disk.
  await closeRepositorySession(context).catch(() => undefined);
  return answers.map((answer) =>
    answer.exit === EXIT.done
      ? { ...answer, ...answerOf(answer.line, endingOfError(failure)), failure }
      : answer,
  );
}

/** `{"ok":…,"line":7,"result"|"error":…,"exit":0}`. */
function answerOf(line: number, ending: CommandEnding, warnings?: readonly string[]): Answer {
  const { ok, error, result } = jsonDocumentOf(ending);
  const { exit, markTold } = ending;
  return { line, exit, markTold, text: encodeJson({ ok, line, error, result, warnings, exit }) };
}

async function runLine(context: CommandContext, argv: readonly string[]): Promise<CommandEnding> {
  try {
    const preparing = prepareCommand(argv, context);
    // Avoids needless awaits: each takes as long as a hash, and a line computes only a few.
    const prepared = preparing instanceof Promise ? await preparing : preparing;
    const { id, command, class: commandClass } = prepared;
    if (isEndless(commandClass, argv)) {
      throw new WnError('usage', `wn ${id} does not end by itself and cannot run in a batch`, {
        hint: 'run it on its own',
      });
    }
    return await command.run();
  } catch (error) {
    return endingOfError(toWnError(error));
  }
}

/** The words of a line. Empty for a blank line or a comment. An error is the line's answer. */
function parseLine({ text }: Line): readonly string[] | WnError {
  if (text instanceof WnError) return text;
  const trimmed = text.trim();
  if (trimmed === '' || trimmed.startsWith('#')) return [];
  try {
    return trimmed.startsWith('[') ? parseArray(trimmed) : splitWords(trimmed);
  } catch (error) {
    return toWnError(error);
  }
}

function parseArray(text: string): readonly string[] {
  const words = parseJson(text);
  if (!Array.isArray(words) || !words.every((word) => typeof word === 'string')) {
    throw new WnError('usage', 'the line is not a JSON array of strings');
  }
  if (words.length === 0) throw new WnError('usage', 'the line names no command');
  return words;
}

/**
 * Yields lines as they arrive, in groups of at most `BATCH_GROUP_LINES_MAX`. The last line may lack
 * its newline.
 */
async function* groups(input: AsyncIterable<Uint8Array>): AsyncGenerator<LineGroup> {
  let rest: Uint8Array = new Uint8Array(0);
  let number = 0;
  let skipping = false;
  const lineEnds = new LineEndNormaliser();
  for await (const { chunk, isFollowed } of readAhead(input)) {
    const bytes = lineEnds.join(rest, chunk, skipping);
    const lines: Line[] = [];
    const end = bytes.lastIndexOf(NEWLINE) + 1;
    for (const text of textsOf(bytes.subarray(0, end))) {
      if (skipping) skipping = false;
      else lines.push({ number: ++number, text });
    }
    rest = bytes.subarray(end);
    if (rest.length > BATCH_LINE_BYTES_MAX) {
      if (!skipping) lines.push({ number: ++number, text: textOf(rest) });
      skipping = true;
    }
    if (skipping) rest = rest.subarray(rest.length);
    let from = 0;
    for (; from + BATCH_GROUP_LINES_MAX < lines.length; from += BATCH_GROUP_LINES_MAX) {
      yield { lines: lines.slice(from, from + BATCH_GROUP_LINES_MAX), isFollowed: () => true };
    }
    // Also yields an empty group, because the previous one may have postponed its flush.
    yield { lines: lines.slice(from), isFollowed };
  }
  if (rest.length > 0) {
    yield { lines: [{ number: ++number, text: textOf(rest) }], isFollowed: () => false };
  }
}

interface Chunk {
  readonly chunk: Uint8Array;
  readonly isFollowed: () => boolean;
}

/**
 * Requests the next chunk before it yields this one, so that `isFollowed` can tell whether more has
 * arrived.
 */
async function* readAhead(input: AsyncIterable<Uint8Array>): AsyncGenerator<Chunk> {
  const chunks = input[Symbol.asyncIterator]();
  try {
    let next = chunks.next();
    for (let read = await next; read.done !== true; read = await next) {
      let isHere = false;
      next = chunks.next();
      next.then(
        ({ done }) => (isHere = done !== true),
        () => undefined, // `await next` throws it
      );
      yield { chunk: read.value, isFollowed: () => isHere };
    }
  } finally {
    await chunks.return?.();
  }
}

/** Decodes whole lines. If all are valid, decodes them in one go. */
function textsOf(lines: Uint8Array): readonly Line['text'][] {
  if (lines.length === 0) return [];
  const text = textOf(lines.subarray(0, -1));
  if (typeof text === 'string') return text.split('\n');
  const texts: Line['text'][] = [];
  for (let start = 0; start < lines.length;) {
    const end = lines.indexOf(NEWLINE, start);
    texts.push(textOf(lines.subarray(start, end)));
    start = end + 1;
  }
  return texts;
}

function textOf(bytes: Uint8Array): Line['text'] {
  if (bytes.length > BATCH_LINE_BYTES_MAX) {
    return new WnError('too_large', `the line has more than ${BATCH_LINE_BYTES_MAX} bytes`);
  }
  if (!isUtf8(bytes)) return new WnError('usage', 'the line is not UTF-8');
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).toString('utf8');
}
