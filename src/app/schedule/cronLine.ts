/**
 * Writes and reads a schedule's line for cron. Users edit it: they change the times, put a program
 * in front, redirect the output, or drop the comment. So the line has these parts, of which `wn`
 * owns only the command and the mark:
 *
 *     TIMES [BEFORE] COMMAND [AFTER] [# wn-schedule:ID every=… jitter=…] [MORE]
 */
import { orNull, WnError } from '../../core/errors.js';
import { CRON_LINE_BYTES_MAX, SCHEDULE_EVERY_MS_MAX } from '../../core/limits.js';
import { splitWords } from '../../core/text/shellWords.js';
import { parseDuration } from '../../tree/fields/dates.js';
import { cronIntervalMs, DAY_MS, HOUR_MS, MINUTE_MS } from './cronTimes.js';
import { jobOfPlan, showDuration, wordAfter, type SchedulePlan } from './plan.js';

/** With `env`, the command is still one program, which can follow `nice` or `flock`. */
const ENV = '/usr/bin/env';
const MARK = /# ?wn-schedule:([0-9a-f]{16})(?: every=(\d+[smhd]) jitter=(\d+[smhd]))?/;
/** Identifies a line that has lost its mark. */
const VARIABLES_FILE = /--variables[ =].*?\/schedules\/([0-9a-f]{16})\.json/;
const TIMES = /^([ \t#]*)(@\w+|[\d*~]\S*(?:[ \t]+\S+){4})[ \t]+/;

/**
 * Cron reads a line before the shell does, and knows no quotes. BusyBox ends the line at `#`, most
 * other crons end it at `%`, and Debian's makes one backslash of two. No escape works in all of them,
 * so the line has the character's octal code, and the shell prints the character.
 */
const SPECIAL_TO_CRON = /[#%]|\\(?=\\)/g;
const PRINTED = `"\\$\\(printf '\\\\([0-7]{3})'\\)"`;

const BLANK = '[ \\t]+';
const PLAIN = `[^ \\t'"\`\\\\;&|<>()#%]`;
const WORD = `(?:${PLAIN}+(?!${PLAIN})|'[^']*'(?:(?:\\\\'|${PRINTED})'[^']*')*|"[^"]*")`;
const START_VARIABLE = `(?:WN_(?:HOME|DIR|UNPACK_DIR)|NODE_(?:EXTRA_CA_CERTS|USE_SYSTEM_CA))=${WORD}`;
const NODE = `(?=(?:${PLAIN}*/|'.*?/)?node[\\w.-]*'?[ \\t])${WORD}`;
const COMMAND = new RegExp(
  `(?<![^ \\t'"(;&|])(?:(?:(?:${ENV}|env)${BLANK})?(?<variables>(?:${START_VARIABLE}${BLANK})+))?` +
    `(?:(?<node>${NODE})(?<nodeFlags>(?:${BLANK}--${PLAIN}+)*)${BLANK})?` +
    `(?<rest>${WORD}${BLANK}-C${BLANK}${WORD}${BLANK}schedule${BLANK}run` +
    // The 2 of `2>&1` is no argument.
    `(?<flags>(?:${BLANK}(?!\\d[<>])${WORD})*))`,
);
const OWN_FLAG = new RegExp(
  `${BLANK}--(?:(?:quiet|commit)(?!${PLAIN})|(?:tolerate|variables|jitter)(?:=|${BLANK})${WORD})`,
  'g',
);

export interface CronLine {
  readonly text: string;
  readonly id: string;
  /** False if the line is a comment. */
  readonly isActive: boolean;
  readonly every: string;
  readonly jitter: string;
  /** Null unless the user has changed the times. */
  readonly usersTimes: string | null;
  /** The command of `wn` without its variables. All words of the line, if `parts` is null. */
  readonly words: readonly string[];
  /** Null if the command of `wn` can't be told from the rest. */
  readonly parts: CronLineParts | null;
  /** True if the line has anything that `wn` didn't write. */
  readonly isEdited: boolean;
  /** What the user has put after the mark, where the shell takes it for a comment. */
  readonly afterMark: string;
}

/** Each is text of the line, with its blanks. */
interface CronLineParts {
  readonly before: string;
  readonly variables: string;
  readonly nodeFlags: string;
  /** Without the variables and the flags of Node.js. */
  readonly command: string;
  /** The flags that the user has added, and the rest of the line. */
  readonly after: string;
}

/** Null for a line that `wn schedule` hasn't made. */
export function parseCronLine(text: string): CronLine | null {
  const mark = MARK.exec(text);
  const id = mark?.[1] ?? VARIABLES_FILE.exec(text)?.[1];
  if (id === undefined) return null;
  const [start = '', , times = ''] = TIMES.exec(text) ?? [];
  const parts = times === '' ? null : partsOf(text.slice(start.length));
  // A line with an unclosed quote runs nothing, so it counts as having no words.
  const words = orNull(() => splitWords(withoutCodes(parts?.command ?? text))) ?? [];
  const markedMs = orNull(() => parseDuration(mark?.[2] ?? '')) ?? SCHEDULE_EVERY_MS_MAX;
  const isAsMarked = times === timesOrNull(id, markedMs);
  const everyMs = (isAsMarked ? null : cronIntervalMs(times)) ?? markedMs;
  const usersTimes = times === '' || times === timesOrNull(id, everyMs) ? null : times;
  const additions = parts && parts.before + parts.nodeFlags + parts.after.replace(MARK, '');
  return {
    text,
    id,
    isActive: !/^[ \t]*#/.test(text),
    every: showDuration(Math.min(everyMs, SCHEDULE_EVERY_MS_MAX)),
    jitter: wordAfter('--jitter', words) ?? (parts ? undefined : mark?.[3]) ?? '0s',
    usersTimes,
    words,
    parts,
    isEdited: usersTimes !== null || additions?.trim() !== '',
    afterMark: mark ? text.slice(mark.index + mark[0].length).trim() : '',
  };
}

function partsOf(script: string): CronLineParts | null {
  const found = COMMAND.exec(script);
  if (found === null) return null;
  const { variables = '', node = '', nodeFlags = '', rest = '', flags = '' } = found.groups ?? {};
  return {
    before: script.slice(0, found.index),
    variables: withoutCodes(variables),
    nodeFlags,
    command: `${node} ${rest}`,
    after: flags.replace(OWN_FLAG, '') + script.slice(found.index + found[0].length),
  };
}

/** The line as cron passes it to /bin/sh. Throws `usage` if cron can't take it. */
export function cronLine(plan: SchedulePlan): string {
  return checkedLength(`${timesOf(plan)} ${commandOf(plan)} ${markOf(plan)}`);
}

/**
 * Puts a new command into the user's line. Keeps the user's times unless the interval changes. Null
 * if the user's additions can't be kept. Throws `usage`.
 */
export function rewriteCronLine(line: CronLine, plan: SchedulePlan): string | null {
  const { parts, usersTimes, every } = line;
  if (parts === null || parts.after.includes('--variables')) return null;
  const command = commandOf(plan, parts);
  // As in `flock -c '…'`, where a quote of ours would end the user's.
  const isInQuotes = orNull(() => splitWords(parts.before)) === null;
  if (isInQuotes && command.includes("'")) return null;
  const times = (every === showDuration(plan.everyMs) ? usersTimes : null) ?? timesOf(plan);
  const after = parts.after.replace(MARK, markOf(plan));
  return checkedLength(`${times} ${parts.before}${command}${after}`);
}

function commandOf(plan: SchedulePlan, kept?: CronLineParts): string {
  const variables = Object.entries(plan.env)
    .map(([name, value]) => `${name}=${quoted(value)}`)
    .filter((each) => kept?.before.includes(`${each} `) !== true);
  const [node = '', ...words] = jobOfPlan(plan).words.map(quoted);
  // `env` would take a path with `=` for a variable.
  const env = variables.length === 0 || node.includes('=') ? [] : [ENV];
  return [...env, ...variables, node + (kept?.nodeFlags ?? ''), ...words].join(' ');
}

function markOf({ id, everyMs, jitterMs }: SchedulePlan): string {
  return `# wn-schedule:${id} every=${showDuration(everyMs)} jitter=${showDuration(jitterMs)}`;
}

function checkedLength(line: string): string {
  if (Buffer.byteLength(line) <= CRON_LINE_BYTES_MAX) return line;
  throw new WnError('usage', 'the line is too long for cron', {
    safe: 'nothing was scheduled',
    hint: 'take a timer: --using systemd',
  });
}

function timesOf({ id, everyMs }: SchedulePlan): string {
  const times = timesOrNull(id, everyMs);
  if (times !== null) return times;
  throw new WnError('usage', `cron can’t start something every ${showDuration(everyMs)}`, {
    safe: 'nothing was changed',
    hint: 'a part of an hour or a day that is even (15m, 6h), or: --using systemd',
  });
}

/**
 * The five time fields. Each workspace has an offset of its own, so that they don't all start on the
 * full hour.
 */
function timesOrNull(id: string, everyMs: number): string | null {
  const offset = parseInt(id.slice(0, 8), 16);
  const minute = offset % 60;
  if (everyMs === MINUTE_MS) return '* * * * *';
  if (everyMs < HOUR_MS && HOUR_MS % everyMs === 0 && everyMs % MINUTE_MS === 0) {
    const step = everyMs / MINUTE_MS;
    return `${offset % step}-59/${step} * * * *`;
  }
  if (everyMs === HOUR_MS) return `${minute} * * * *`;
  if (everyMs < DAY_MS && DAY_MS % everyMs === 0 && everyMs % HOUR_MS === 0) {
    const step = everyMs / HOUR_MS;
    return `${minute} ${offset % step}-23/${step} * * *`;
  }
  return everyMs === DAY_MS ? `${minute} ${offset % 24} * * *` : null;
}

function quoted(word: string): string {
  if (/^[\w./:=@+-]+$/.test(word)) return word;
  const withCodes = (text: string): string =>
    text.replace(SPECIAL_TO_CRON, (char) => {
      const code = char.charCodeAt(0).toString(8).padStart(3, '0');
      return `'"$(printf '\\${code}')"'`;
    });
  return `'${word.split("'").map(withCodes).join(`'\\''`)}'`;
}

/** Puts the characters back that `quoted` has written as codes. */
function withoutCodes(text: string): string {
  return text.replace(new RegExp(`'${PRINTED}'`, 'g'), (_, code: string) =>
    String.fromCharCode(parseInt(code, 8)),
  );
}
