/**
 * Tells notes and plain lists from code and settings. Only in the first two is it known that
 * neighbouring lines are independent. These choices are part of `MERGE_RULES.cautious`, so a further
 * name needs a new mark.
 */
import { linesOf } from '../../diff/lines.js';
import type { ThreeWay } from '../common/merged.js';
import { isProse } from '../common/units.js';
import { isCsv } from '../tables/readCsv.js';

/** How the entries of a plain list are named: by the cells of a table, or by a part of each line. */
export type ListFormat = 'table' | ((line: string) => readonly string[]);

const NOTE =
  /(?:^|\/)(?:README|TODO|NOTES?|CHANGELOG|CHANGES|NEWS|AUTHORS|CONTRIBUTORS)$|\.(?:rmd|qmd|mdown|mkd|taskpaper|norg)$/i;
const REQUIREMENTS = /(?:^|[/_-])(?:requirements|constraints)[\w.-]*\.(?:txt|in)$/i;
/** Files for programs that are named like prose. */
const PROGRAM_TEXT = /(?:^|\/)(?:CMakeLists|robots|conanfile|config|cmdline)\.txt$/i;
const SETTINGS =
  /\.(?:conf|cfg|cnf|ini|properties|tf|tfvars|hcl|nomad|service|socket|timer|mount|network|netdev|desktop|repo|cron|vcf|ics)$|(?:^|[/.])env(?:\.(?:local|example|prod|production))?$|(?:config|crontab|Caddyfile)$/i;

const UNNAMED_LIST =
  /\.(?:\w*ignore|lst|list|log)$|(?:^|\/)(?:authorized_keys|known_hosts|\.\w+_history)$/i;
const PATTERN_LIST = /\.gitattributes$|(?:^|\/)CODEOWNERS$/;
const JSON_LINES = /\.(?:jsonl|ndjson)$/i;
const HOSTS = /(?:^|[/.])hosts$/;

const PINNED_PACKAGE = /^[\w.-]+(?:\[[\w,-]+\])?\s*[=<>~!]=\s*\d/;
const SINGLE_WORD = /^[\w@./*:+-]+\s*$/;
/** A line that belongs to the line above it, or that begins a section. */
const NESTED = /^(?:[ \t]+\S|\[.*\]\s*$)/;

export function isNote(path: string): boolean {
  return isProse(path) ? !REQUIREMENTS.test(path) && !PROGRAM_TEXT.test(path) : NOTE.test(path);
}

/** Checks for a file in which a key or a block has a name, which should occur only once. */
export function isSettingsFile(path: string): boolean {
  return SETTINGS.test(path);
}

/** Undefined unless each line or row of the file is an entry of its own. */
export function listFormatOf(path: string, texts: ThreeWay<string>): ListFormat | undefined {
  const eachLine = (holds: (line: string) => boolean): boolean =>
    Object.values(texts).every((text) => {
      for (const line of linesOf(text)) if (!isBlankOrComment(line) && !holds(line)) return false;
      return true;
    });
  const ifFlat = (format: ListFormat): ListFormat | undefined =>
    eachLine((line) => !NESTED.test(line)) ? format : undefined;
  if (isCsv(path)) return 'table';
  if (JSON_LINES.test(path)) return idOfObject;
  if (UNNAMED_LIST.test(path)) return () => [];
  if (PATTERN_LIST.test(path)) return ifFlat(firstWord);
  if (HOSTS.test(path)) return ifFlat(namesOfHost);
  if (REQUIREMENTS.test(path)) return ifFlat(nameOfPackage);
  if (/\.txt$/i.test(path))
    return eachLine((line) => PINNED_PACKAGE.test(line)) ? nameOfPackage : undefined;
  const hasEnding = /[^/]\.[^/]*$/.test(path);
  return !hasEnding && eachLine((line) => SINGLE_WORD.test(line)) ? () => [] : undefined;
}

/** Checks for a list whose entries have no names or guessed ones, unlike packages or hosts. */
export function holdsRecords(path: string): boolean {
  return isCsv(path) || JSON_LINES.test(path) || UNNAMED_LIST.test(path);
}

/** `#!` begins a script. */
function isBlankOrComment(line: string): boolean {
  return /^\s*(?:$|#(?!!))/.test(line);
}

function firstWord(line: string): readonly string[] {
  return /^[^\s#]+/.exec(line) ?? [];
}

function idOfObject(line: string): readonly string[] {
  return /"(?:_?id|uuid)"\s*:\s*("[^"]*"|\d+)/.exec(line)?.slice(1) ?? [];
}

/** A host may have one address in each version of IP. An inventory begins its lines with the name. */
function namesOfHost(line: string): readonly string[] {
  const [first = '', ...others] = line.split('#')[0]!.trim().split(/\s+/);
  if (first.includes(':')) return others.map((name) => `${name} 6`);
  return /^[\d.]+$/.test(first) ? others : firstWord(line);
}

/** For pip, `Foo_Bar` and `foo-bar` are one package. */
function nameOfPackage(line: string): readonly string[] {
  const name = /^\w[\w.-]*(?=\s*(?:$|[[=<>~!@;#]))/.exec(line)?.[0];
  return name === undefined ? [] : [name.toLowerCase().replace(/[-_.]+/g, '-')];
}
