/**
 * Tells which files programs read, and how much of such a file one author's version must cover in a
 * conflict. These choices are part of `MERGE_RULES.whole`, so a change here needs a new mark.
 */
import { linesOf } from '../../diff/lines.js';
import type { ThreeWay } from '../common/merged.js';
import { dataNameOf, isDataFile } from '../data/mergeData.js';
import { isNote, isSettingsFile, listFormatOf } from './fileKinds.js';

export type ConflictUnit = 'file' | 'row' | 'place';

/** People edit these in a program that shows each cell or shape alone. */
const NOTEBOOK_OR_DRAWING = /\.(?:ipynb|canvas|excalidraw|tldr|drawio|svg)$/i;

export function conflictUnitOf(
  path: string,
  texts: ThreeWay<string>,
  isAppended = (): boolean => false,
): ConflictUnit {
  const name = nameByContent(path, texts);
  const list = listFormatOf(name, texts);
  if (list !== undefined) return list === 'table' ? 'row' : 'place';
  if (isNote(name) || NOTEBOOK_OR_DRAWING.test(name)) return 'place';
  return !isKnownAsCode(name, texts) && isAppended() ? 'place' : 'file';
}

/** Endings of prose that also end domains, after which people name sites and zones. */
const DOMAIN = /\.(?:org|wiki)$/i;
const MARKUP = /^(?:\*+ |=+ ?\S|\s*(?:[-+]|\d+[.)]) |\s*\||\s*:\w+:|\[\[)/;
const COMMENT = /^\s*(?:$|[#;]|\/\/)/;
/** An address, a path, an assignment, or the end of a statement. */
const TECHNICAL = /\w[.:]\w|[/=@$_]|[{};>]\s*$|^\s*[\w-]+:\s/;
const SENTENCE = /(?:(?:^| )\p{Ll}+,?){4}(?=[\s.!?])/u;

/** The path, with a neutral ending if only its own ending suggests prose. */
export function nameByContent(path: string, texts: ThreeWay<string>): string {
  return DOMAIN.test(path) && !Object.values(texts).some(looksLikeNote) ? `${path}.file` : path;
}

export function looksLikeNote(text: string): boolean {
  const lines = [...linesOf(text)].filter((line) => !COMMENT.test(line));
  if (/^#\+\w/m.test(text) || MARKUP.test(lines[0] ?? '')) return true;
  const isProse = (line: string): boolean =>
    MARKUP.test(line) || !TECHNICAL.test(line) || SENTENCE.test(line);
  return 2 * lines.filter(isProse).length > lines.length;
}

const CODE_ENDING =
  /\.(?:(?:ba|z|k|c|fi)?sh|ps1|bat|cmd|awk|sed|py|rb|p[lm]|php|lua|tcl|r|jl|[cm]?[jt]sx?|vue|svelte|[ch](?:c|h|pp|xx)?|mm?|cs|fs|go|rs|zig|swift|java|kts?|scala|groovy|gradle|dart|clj|el|lisp|scm|hs|ml|exs?|erl|vim|nix|sql|proto|graphql|mk|cmake|bazel|bzl|[sl]?[ace]ss|x?html?|xml|plist|j2|tmpl|tpl|pot?|rules|v[46]|nft|zone)$/i;
/** Such as `.profile`, `muttrc`, `Makefile`, `fstab`, and the files for programs that end in `.txt`. */
const CODE_NAME =
  /(?:^|\/)(?:\.[^/.]+|[a-z]+rc|[A-Z][a-z]+file(?:\.\w+)?|makefile|[a-z]+tab|sudoers)$|\.(?:txt|in)$/;
/** The first line of a script, a block in braces, a section, or a job in a crontab. */
const CODE_LINE = /^#!\/|^<\?|\{[ \t]*$|^\[[a-z][^\]\n]*\][ \t]*$|^(?:[\d*]\S* ){3}\* [\d*]/im;
const JSON_LINES = /^(?:\{.*\}\s*$\n?){2}/m;

/** False for a file of unknown kind, such as `backup.out`. Not for notes and plain lists. */
export function isKnownAsCode(path: string, texts: ThreeWay<string>): boolean {
  const { earlier, later } = texts;
  if (CODE_LINE.test(earlier) || CODE_LINE.test(later)) return true;
  if ([...linesOf(earlier + later)].every((line) => COMMENT.test(line) || /;\s*$/.test(line)))
    return true;
  // Programs also write one object on each line into files that end in `.json`.
  if ([earlier, later].every((text) => text.search(JSON_LINES) === 0)) return false;
  const isCodeByName = isSettingsFile(path) || CODE_ENDING.test(path) || CODE_NAME.test(path);
  return isCodeByName || isDataFile(dataNameOf(path, texts));
}
