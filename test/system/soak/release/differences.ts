/** Compares two runs of a scenario, as a program that was written for the older one sees them. */
import { createHash } from 'node:crypto';
import { Placeholders } from '../../../scenarios/runner/script.js';
import type { CommandRecord, StepRecord } from './record.js';

/** Only the type of these counts: sentences for people, measurements, and numbers from the clock. */
const ANY_VALUE =
  /\.(error\.message|hint|repair|findings\.\d+\.line|why|problem|description|ms|rttMs|heardAgoMs|bytes(\.\w+)?|token|next|commands\.\d+\.(result|summary|examples))$/;
/** Repositories, and the lists of published folders, outside of `.wn`. `test/abi` checks stored data. */
const STORED_DATA =
  /^(old-wn|data|git\/\.git\/wn|(a1\/)?strong)\/|^away\/(config-spare|index-writes|remotes\/|tree\/)|\/\.wn-former\/data\/|^\w+\.states\/[^/]+\.json$/;

/** The text of `wn log` doesn't show the count of operations, so the command counts them only for JSON. */
const UNCOUNTED_OPS = /^json\.result\.items\.\d+\.ops: \d+ → nothing$/;

/** A sync collects these files for its screen, and never with `--json`. */
const SCREEN_ONLY = /^json\.result\.changed\./;
const SYNCS = /^(sync|pull|push)$/;

/** A line that names a command to type is a hint for people, and may be reworded. */
const HINT = /(^|[\s(])wn (?!\d)[a-z-]/;

/** Longer values are shown by their beginning and a hash. */
const VALUE_CHARS_MAX = 90;

export interface Difference {
  /** For a step that only runs a setup, the setup's file, since many scenarios share it. */
  readonly scenario: string;
  /** The step's line, and its number if it repeats an earlier line. */
  readonly step: string;
  readonly what: string;
}

/** Returns each value that is gone or has changed. New JSON fields are no difference. */
export function compareSteps(
  path: string,
  old: readonly StepRecord[],
  fresh: readonly StepRecord[],
): Difference[] {
  let knownOfFiles: readonly string[] = [];
  return old.flatMap((step, at) => {
    const now = fresh[at]!;
    const ofFiles = compareFiles(step, now);
    // A file that differs is reported only at the step that wrote it.
    const found = [
      ...compareCommands(step, now),
      ...ofFiles.filter((each) => !knownOfFiles.includes(each)),
    ];
    knownOfFiles = ofFiles;
    const { line } = step;
    const number = old.slice(0, at + 1).filter((each) => each.line === line).length;
    const scenario = line.startsWith('@use ') ? `setups/${line.slice(5)}.txt` : path;
    return found.map((what) => ({
      scenario,
      step: number > 1 ? `${line} [${number}]` : line,
      what,
    }));
  });
}

function compareCommands(old: StepRecord, fresh: StepRecord): string[] {
  const found = old.commands.flatMap((command, at) => {
    const name = command.argv.find((word) => /^[a-z][\w-]*$/.test(word)) ?? '';
    const which = old.commands.length > 1 ? `command ${at + 1}, wn ${name}: ` : '';
    const isText = !command.argv.some((word) => /^--(json|get)\b/.test(word));
    const isInternal = (what: string): boolean =>
      name === 'log' ? UNCOUNTED_OPS.test(what) : SYNCS.test(name) && SCREEN_ONLY.test(what);
    return compareCommand(command, fresh.commands[at])
      .filter((what) => !(isText && isInternal(what)))
      .map((what) => which + what);
  });
  return [
    ...found,
    ...differences(old.commands.length, fresh.commands.length, 'ended commands'),
    ...(fresh.failure === null ? [] : ['the step fails']),
  ];
}

function compareCommand(old: CommandRecord, now: CommandRecord | undefined): string[] {
  const { exit, json } = old;
  if (exit !== now?.exit) return differences(exit, now?.exit, 'exit');
  const ofJson =
    json.length === 1 && now.json.length === 1
      ? differences(json[0], now.json[0], 'json')
      : differences(json, now.json, 'json');
  return [...ofJson, ...compareOutput(linesForScripts(old), linesForScripts(now))];
}

/** Shows the lines from the first difference to the last. A new line is a difference, too. */
function compareOutput(old: string[], fresh: string[]): string[] {
  const isShared = (at: number): boolean => old.length > 0 && old.at(at) === fresh.at(at);
  while (isShared(0)) for (const lines of [old, fresh]) lines.shift();
  while (isShared(-1)) for (const lines of [old, fresh]) lines.pop();
  return differences(old.join(''), fresh.join(''), 'output');
}

/** The lines of the output, without hints and without the sentences that may differ in JSON, too. */
function linesForScripts({ output, json }: CommandRecord): string[] {
  const text = json
    .flatMap((document) => sentencesIn(document, 'json'))
    .sort((a, b) => b.length - a.length)
    .reduce((rest, sentence) => rest.replaceAll(sentence, '[SENTENCE]'), output);
  return hide(text)
    .split(/(?<=\n)/)
    .map((line) => (HINT.test(line) ? '[HINT]\n' : line))
    .filter((line, at, lines) => line !== '[HINT]\n' || lines[at - 1] !== line);
}

function sentencesIn(value: unknown, path: string): string[] {
  if (isObject(value))
    return Object.entries(value).flatMap(([key, part]) => sentencesIn(part, `${path}.${key}`));
  return typeof value === 'string' && value.includes(' ') && ANY_VALUE.test(path) ? [value] : [];
}

function compareFiles(old: StepRecord, fresh: StepRecord): string[] {
  const [before, now] = [filesByPath(old), filesByPath(fresh)];
  return [...new Set([...before.keys(), ...now.keys()])].flatMap((path) =>
    differences(before.get(path), now.get(path), `file ${path}`),
  );
}

/** Joins the files whose names differ only by an id. */
function filesByPath({ files }: StepRecord): Map<string, string> {
  const contents = new Map<string, string[]>();
  for (const [path, content] of Object.entries(files)) {
    if (STORED_DATA.test(path)) continue;
    contents.set(hide(path), [...(contents.get(hide(path)) ?? []), hide(content)]);
  }
  return new Map([...contents].map(([path, texts]) => [path, texts.sort().join('')]));
}

function differences(old: unknown, fresh: unknown, path: string): string[] {
  if (old === fresh) return [];
  if (ANY_VALUE.test(path) && kindOf(old) !== 'Object' && kindOf(old) === kindOf(fresh)) return [];
  if (Array.isArray(old) && Array.isArray(fresh)) return compareLists(old, fresh, path);
  if (isObject(old) && isObject(fresh) && kindOf(old) === kindOf(fresh)) {
    return Object.keys(old).flatMap((key) => differences(old[key], fresh[key], `${path}.${key}`));
  }
  return show(old) === show(fresh) ? [] : [`${path}: ${show(old)} → ${show(fresh)}`];
}

function compareLists(old: readonly unknown[], fresh: readonly unknown[], path: string): string[] {
  // Rights are in the order of their random ids. Commands, flags, settings and the doctor's findings may
  // get new neighbours; a new problem still shows in the doctor's count and exit code.
  const mayGrow =
    /\.(commands|flags|findings)$/.test(path) || (isObject(old[0]) && 'allowed' in old[0]);
  if (mayGrow || (path.endsWith('.revoked') && old.length === fresh.length)) {
    return old.flatMap((item, at) => {
      const candidates = fresh.map((each) => differences(item, each, `${path}.${at}`));
      return candidates.sort((a, b) => a.length - b.length)[0] ?? [`${path}.${at} is gone`];
    });
  }
  return [
    ...differences(old.length, fresh.length, `${path}.length`),
    ...old
      .slice(0, fresh.length)
      .flatMap((item, at) => differences(item, fresh[at], `${path}.${at}`)),
  ];
}

function kindOf(value: unknown): string {
  return value?.constructor.name ?? String(value);
}

function isObject(value: unknown): value is Record<string, unknown> {
  return typeof value === 'object' && value !== null;
}

function show(value: unknown): string {
  // A server's place depends on the scratch folder, so it would give each run another hash.
  const steady = (key: string, part: unknown): unknown =>
    typeof part !== 'string' ? part : key === 'place' ? '[PLACE]' : hide(part);
  const text = JSON.stringify(value, steady) ?? 'nothing';
  if (text.length <= VALUE_CHARS_MAX) return text;
  return `${text.slice(0, 40)}… #${createHash('sha256').update(text).digest('hex').slice(0, 8)}`;
}

/**
 * Replaces help texts, the program's version, and what differs between runs: ids, keys, times, tickets,
 * receipts, and the hashes in the names of lost decisions and in the comments of `WN-CONFLICTS.md`.
 * Also the sizes of the index and other local files in `wn stats`, which depend on the Node.js version.
 */
function hide(text: string): string {
  if (/^wn .*\n\n(USAGE|EXAMPLES)\n/.test(text)) return '[HELP]';
  if (text.startsWith('wn-recovery-key-1\n')) return '[RECOVERY KEY]';
  // Redirected output, which is compared as the command's JSON.
  if (text.startsWith('{"ok":')) return '[JSON]';
  const plain = text
    .replace(/\b(wn-[a-z]+-\d)\.[\w\n.-]+/g, '[$1]')
    .replace(/^\d+\.\d+\.\d+$|(?<=\bwn )\d+\.\d+\.\d+/g, '[VERSION]')
    .replace(/(?<=^bytes +logs \d+, blobs \d+, .*)\d+/gm, '[SIZE]')
    .replace(/(?<=\bstrong\/lost\/\d+-)[0-9a-f]{16}\b/g, '[HASH]')
    .replace(/(?<=<!-- )[0-9a-f]{12}(?= \w+ -->)/g, '[HASH]');
  return new Placeholders('[ROOT]').hide(plain);
}
