/**
 * Reads YAML 1.2 (core schema) from files that anybody may have written. Size and nesting are
 * checked before the `yaml` library reads a text, because deep input exhausts its stack and V8 then
 * ends the process. Values come out as fields hold them. Things that a field can't hold (anchors,
 * aliases, tags, keys that aren't text) have no value here. `yamlText.ts` writes YAML, and
 * `frontMatter.ts` finds it in files.
 */
import { isMap, isScalar, isSeq, parseDocument, type Document, type Node } from 'yaml';
import {
  VALUE_DEPTH_MAX,
  YAML_BRACKETS_MAX,
  YAML_CHARS_MAX,
  YAML_INDENT_MAX,
  YAML_INDICATORS_MAX,
} from '../../core/limits.js';
import type { FieldValue, Scalar } from './field.js';

export type YamlParseResult =
  | { readonly ok: true; readonly doc: Document.Parsed }
  /** `at`: the position in the source, in UTF-16 units. */
  | { readonly ok: false; readonly why: string; readonly at: number };

/**
 * A key with a no-break space after its colon, as Mac keyboards and web pages produce. YAML doesn't
 * treat it as whitespace.
 */
const NO_BREAK_SPACE = /^[ -]*[\w-]+:[\u00a0\u2007\u202f]/m;

/** Parses one document. Duplicate keys are let through; the caller sees both. */
export function parseYaml(source: string): YamlParseResult {
  const why = tooComplex(source);
  if (why !== null) return { ok: false, why, at: 0 };
  const doc = parseDocument(source, {
    schema: 'failsafe',
    uniqueKeys: false,
    keepSourceTokens: true,
    prettyErrors: false,
    logLevel: 'error',
  });
  const error = doc.errors[0];
  const noBreak = error === undefined && isMap(doc.contents) ? -1 : source.search(NO_BREAK_SPACE);
  if (noBreak >= 0) return { ok: false, why: 'a no-break space after the colon', at: noBreak };
  if (error !== undefined) {
    const fence = source.search(/^```/m);
    if (fence >= 0)
      return { ok: false, why: 'a code fence, copied with the text; delete it', at: fence };
    return { ok: false, why: error.message, at: error.pos[0] };
  }
  return { ok: true, doc };
}

const DEEP_INDENT = new RegExp(`^[ \\t?:-]{${YAML_INDENT_MAX + 1}}`, 'm');

/**
 * Counts nesting by brackets, by indicators in one line, and by indentation. Quotes are ignored, so
 * that nothing is missed.
 */
function tooComplex(source: string): string | null {
  if (source.length > YAML_CHARS_MAX) return `over ${YAML_CHARS_MAX} characters of YAML`;
  if (DEEP_INDENT.test(source)) return `a line indented by over ${YAML_INDENT_MAX}`;
  let brackets = 0;
  let indicators = 0;
  for (let index = 0; index < source.length; index++) {
    const char = source[index];
    if (char === '\n') indicators = 0;
    else if (char === '[' || char === ']' || char === '{' || char === '}') brackets++;
    else if (char === ':' || char === '-' || char === '?') {
      const next = source[index + 1];
      if (next === ' ' || next === '\t') indicators++;
    }
    if (indicators > YAML_INDICATORS_MAX) return `over ${YAML_INDICATORS_MAX} keys in one line`;
  }
  return brackets > 2 * YAML_BRACKETS_MAX ? `over ${YAML_BRACKETS_MAX} lists and maps` : null;
}

const NULL = /^(?:|~|null|Null|NULL)$/;
const BOOLEAN = /^(?:true|True|TRUE|false|False|FALSE)$/;
const INTEGER = /^[-+]?[0-9]+$/;
const BASED_INTEGER = /^0(?:o[0-7]+|x[0-9a-fA-F]+)$/;
const FLOAT = /^[-+]?(?:\.[0-9]+|[0-9]+(?:\.[0-9]*)?)(?:[eE][-+]?[0-9]+)?$/;
const NUMBER_CHARS_MAX = 64;

/**
 * The value of a plain (unquoted) scalar by YAML 1.2.2 §10.3.2, with one difference. A number that
 * wouldn't print the same (`1.10`, `007`, `+1`, an integer beyond 2^53) is a string, so that it
 * keeps every digit. `numeral` still counts with it.
 */
export function parsePlainScalar(source: string): Scalar {
  if (NULL.test(source)) return null;
  if (BOOLEAN.test(source)) return source.toLowerCase() === 'true';
  const number = numberIn(source);
  return number !== null && String(number) === source ? number : source;
}

function numberIn(source: string): number | null {
  if (source.length > NUMBER_CHARS_MAX) return null;
  const isInteger = INTEGER.test(source) || BASED_INTEGER.test(source);
  if (!isInteger && !FLOAT.test(source)) return null;
  const number = Number(source);
  if (isInteger ? !Number.isSafeInteger(number) : !Number.isFinite(number)) return null;
  return number === 0 ? 0 : number;
}

/** A number, even one that is a string to keep its spelling; null for anything else. */
export function numericValueOf(value: FieldValue): number | null {
  if (typeof value === 'number') return value;
  return typeof value === 'string' && parsePlainScalar(value) === value ? numberIn(value) : null;
}

/** The value of a node; undefined if a field can't hold it. */
export function yamlNodeValue(node: unknown, depth = 0): FieldValue | undefined {
  if (node === null) return null;
  if (!isPlainNode(node)) return undefined;
  if (isScalar(node)) {
    const text = typeof node.value === 'string' ? node.value : '';
    return node.type === 'PLAIN' ? parsePlainScalar(text) : text;
  }
  if (depth === VALUE_DEPTH_MAX) return undefined;
  if (isSeq(node)) {
    const list = node.items.map((item) => yamlNodeValue(item, depth + 1));
    return list.every((value) => value !== undefined) ? list : undefined;
  }
  if (!isMap(node)) return undefined;
  const map = new Map<string, FieldValue>();
  for (const pair of node.items) {
    const key = yamlKeyText(pair.key);
    const value = yamlNodeValue(pair.value, depth + 1);
    if (key === undefined || value === undefined || map.has(key)) return undefined;
    map.set(key, value);
  }
  return map;
}

/** A key as text: `1` and `"1"` are one key, though plain scalars differ. */
export function yamlKeyText(node: unknown): string | undefined {
  return isPlainNode(node) && isScalar(node) && typeof node.value === 'string'
    ? node.value
    : undefined;
}

/** Whether a node is no alias, and has neither anchor nor tag. */
function isPlainNode(node: unknown): node is Node {
  if (!isScalar(node) && !isSeq(node) && !isMap(node)) return false;
  return node.anchor === undefined && node.tag === undefined;
}
