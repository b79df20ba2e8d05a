/**
 * Reads `wn.yaml`. Errors name their line and column. An unknown key is an error, too, since a
 * misspelt `transitoins:` would otherwise allow everything.
 */
import { isMap, isScalar, isSeq, type Pair } from 'yaml';
import { WnError } from '../../core/errors.js';
import { parseRelativeTimeMs } from './dates.js';
import { isValidFieldKey, isList, type FieldValue } from './field.js';
import { FIELD_KINDS, whyValueRefused, type FieldSpec } from './fieldSpec.js';
import { compilePatterns, isPatternWithinLimits } from './patterns.js';
import { ENDED_JOB_STATES, Schema, type WorknodeTypeSpec } from './schema.js';
import { defaultTaskRules, STATUS, type Statuses, type TaskRules } from './taskRules.js';
import { yamlKeyText, yamlNodeValue, parseYaml, parsePlainScalar } from './yaml.js';
import { flowText, valueForMessage } from './yamlText.js';

/** A value in the file, with its text and its position for messages. */
interface Node {
  readonly source: string;
  readonly node: unknown;
  readonly at: number;
}

/** Throws `invalid` for text that isn't a schema. Empty text declares no types. */
export function parseSchema(text: string): Schema {
  const source = text.replace(/^\ufeff/, '');
  // Most workspaces have no schema, and the parser takes longer to load than a short command runs.
  if (source === '') return new Schema([]);
  const parsed = parseYaml(source);
  if (!parsed.ok) throw schemaError({ source, node: null, at: parsed.at }, parsed.why);
  const top: Node = { source, node: parsed.doc.contents, at: 0 };
  if (top.node === null) return new Schema([]);
  const parts = entriesOf(top, 'wn.yaml', ['types', 'jobs']);
  const [types, jobs] = [parts.get('types'), parts.get('jobs')];
  const declared = types === undefined ? [] : [...entriesOf(types, 'types')];
  const keep = jobs && entriesOf(jobs, 'jobs', ['keep']).get('keep');
  return new Schema(
    declared.map(([name, node]) => readType(name, node)),
    keep && readKeepTimes(keep),
  );
}

/** Reads one duration for all ended jobs, or one for each state. */
function readKeepTimes(node: Node): ReadonlyMap<string, number> {
  const byState = isMap(node.node)
    ? [...entriesOf(node, 'keep', ENDED_JOB_STATES)]
    : ENDED_JOB_STATES.map((state) => [state, node] as const);
  return new Map(
    byState.map(([state, part]) => {
      const value = valueOf(part, 'keep');
      const ms = typeof value === 'string' ? parseRelativeTimeMs(value) : null;
      if (ms !== null && ms > 0) return [state, ms];
      throw schemaError(part, 'keep needs a duration above 0, such as 12h or 7d');
    }),
  );
}

function readType(name: string, node: Node): WorknodeTypeSpec {
  const parts = entriesOf(node, `type ${name}`, ['match', 'fields', 'merge', 'task']);
  const match = parts.get('match');
  if (match === undefined) throw schemaError(node, `type ${name} needs \`match: "tasks/**/*.md"\``);
  const merge = parts.get('merge');
  const fields = parts.get('fields');
  const declared = fields === undefined ? [] : [...entriesOf(fields, `fields of ${name}`)];
  const patterns = readPatterns(match);
  const specs = new Map(
    declared.map(([key, spec]) => [key, readField(`${name}.${key}`, key, spec)]),
  );
  const defaults = defaultTaskRules(specs.get(STATUS)?.values ?? []);
  const task = parts.get('task');
  return {
    name,
    match: patterns,
    patterns: compilePatterns(patterns),
    fields: specs,
    task: task === undefined ? defaults : readTaskRules(`task of ${name}`, task, defaults),
    merge: merge && oneOf(merge, 'merge', ['text', 'whole', 'log', 'lines'] as const),
  };
}

const TASK_KEYS =
  'id blocked_by parent not_before open doing done never_ready missing_blockers'.split(' ');

function readTaskRules(what: string, node: Node, defaults: TaskRules): TaskRules {
  const parts = entriesOf(node, what, TASK_KEYS);
  const read = <T>(key: string, reader: (node: Node, what: string) => T): T | undefined => {
    const part = parts.get(key);
    return part && reader(part, key);
  };
  const statusesOf = (part: Node, key: string): Statuses =>
    valueOf(part, key) === 'any' ? 'any' : listOf(part, key);
  const valuesByField = (part: Node, key: string): TaskRules['neverReady'] =>
    new Map([...entriesOf(part, key)].map(([field, values]) => [field, listOf(values, field)]));
  const missing = read('missing_blockers', (part, key) => oneOf(part, key, ['block', 'ignore']));
  return {
    id: read('id', fieldNameOf) ?? defaults.id,
    blockedBy: read('blocked_by', fieldNameOf) ?? defaults.blockedBy,
    parent: read('parent', fieldNameOf) ?? defaults.parent,
    notBefore: read('not_before', fieldNameOf) ?? defaults.notBefore,
    open: read('open', statusesOf) ?? defaults.open,
    doing: read('doing', listOf) ?? defaults.doing,
    done: read('done', statusesOf) ?? defaults.done,
    neverReady: read('never_ready', valuesByField) ?? defaults.neverReady,
    missingBlocks: missing !== 'ignore',
  };
}

function fieldNameOf(node: Node, what: string): string {
  const value = valueOf(node, what);
  if (typeof value === 'string' && isValidFieldKey(value)) return value;
  throw schemaError(node, `${what} must be the name of a field`);
}

function readPatterns(node: Node): readonly string[] {
  const value = valueOf(node, 'match');
  const patterns = isList(value) ? value : [value];
  return patterns.map((pattern) => {
    if (typeof pattern !== 'string' || pattern === '')
      throw schemaError(node, 'match isn’t a pattern');
    if (pattern.includes('{'))
      throw schemaError(node, 'match doesn’t support braces; give a list of patterns');
    if (!isPatternWithinLimits(pattern))
      throw schemaError(node, `the pattern ${pattern} would take too long`);
    return pattern;
  });
}

function readField(what: string, key: string, node: Node): FieldSpec {
  if (!isValidFieldKey(key)) throw schemaError(node, 'a field can’t have this name');
  const known = ['type', 'values', 'transitions', 'default', 'strong', 'latest'];
  const parts = entriesOf(node, what, known);
  const [kind, values, transitions, preset, strong, latest] = known.map((key) => parts.get(key));
  const listed = values === undefined ? null : listOf(values, `values of ${what}`);
  const spec: FieldSpec = {
    kind: kind === undefined ? 'register' : oneOf(kind, `type of ${what}`, FIELD_KINDS),
    values: listed,
    transitions: transitions === undefined ? new Map() : readTransitions(what, transitions, listed),
    default: preset === undefined ? null : asListed(valueOf(preset, `default of ${what}`), listed),
    strong: strong !== undefined && booleanOf(strong, `strong of ${what}`),
    latest: latest === undefined ? null : booleanOf(latest, `latest of ${what}`),
  };
  if (latest !== undefined && spec.kind !== 'date') {
    throw schemaError(latest, `latest is for dates: give ${what} \`type: date\``);
  }
  const allowed = whyValueRefused(spec, spec.default);
  if (preset !== undefined && spec.default !== null && allowed !== null) {
    throw schemaError(
      preset,
      `default of ${what} is ${valueForMessage(spec.default)}, not ${allowed}`,
    );
  }
  return spec;
}

function readTransitions(
  what: string,
  node: Node,
  listed: FieldSpec['values'],
): ReadonlyMap<string, readonly FieldValue[]> {
  const steps = [...entriesOf(node, `transitions of ${what}`)];
  return new Map(
    steps.map(([from, to]) => [
      flowText(asListed(parsePlainScalar(from), listed)),
      listOf(to, `transitions of ${what}`).map((next) => asListed(next, listed)),
    ]),
  );
}

/** The spelling that a value has in `values`, if exactly one of them differs only in letter case. */
function asListed(value: FieldValue, listed: FieldSpec['values']): FieldValue {
  if (listed === null || listed.includes(value)) return value;
  if (isList(value)) return value.map((item) => asListed(item, listed));
  if (typeof value !== 'string') return value;
  const [first, second] = listed.filter(
    (each) => typeof each === 'string' && each.toLowerCase() === value.toLowerCase(),
  );
  return first !== undefined && second === undefined ? first : value;
}

/** A mapping's values by key. Throws for a key that isn't in `known`, or occurs twice. */
function entriesOf(
  { source, node, at }: Node,
  what: string,
  known?: readonly string[],
): ReadonlyMap<string, Node> {
  if (!isMap<unknown, unknown>(node))
    throw schemaError({ source, node, at }, `${what} is no mapping`);
  const entries = new Map<string, Node>();
  for (const pair of node.items) {
    const key = yamlKeyText(pair.key);
    const here: Node = { source, node: pair.value, at: startOf(pair) };
    if (key === undefined) throw schemaError(here, `a key of ${what} is no word`);
    if (entries.has(key)) throw schemaError(here, `${what} has ${key} twice`);
    if (known !== undefined && !known.includes(key)) {
      throw schemaError(here, `${what} has no \`${key}\`; it has ${known.join(', ')}`);
    }
    entries.set(key, here);
  }
  return entries;
}

function startOf({ key, value }: Pair<unknown, unknown>): number {
  const node = isScalar(value) || isMap(value) || isSeq(value) ? value : key;
  return (node as { range?: readonly number[] | null }).range?.[0] ?? 0;
}

function valueOf(node: Node, what: string): FieldValue {
  const value = yamlNodeValue(node.node);
  if (value === undefined) throw schemaError(node, `${what} is nothing that a field can hold`);
  return value;
}

function listOf(node: Node, what: string): readonly FieldValue[] {
  const value = valueOf(node, what);
  if (!isList(value)) throw schemaError(node, `${what} is no list`);
  return value;
}

function booleanOf(node: Node, what: string): boolean {
  const value = valueOf(node, what);
  if (typeof value !== 'boolean') throw schemaError(node, `${what} is neither true nor false`);
  return value;
}

function oneOf<Word extends string>(node: Node, what: string, words: readonly Word[]): Word {
  const value = valueOf(node, what);
  const word = words.find((each) => each === value);
  if (word === undefined) throw schemaError(node, `${what} is none of ${words.join(', ')}`);
  return word;
}

function schemaError({ source, at }: Node, why: string): WnError {
  const before = source.slice(0, at).split('\n');
  const column = (before.at(-1)?.length ?? 0) + 1;
  return new WnError('invalid', `wn.yaml:${before.length}:${column}: ${why}`, {
    safe: 'nothing was changed',
    hint: 'correct wn.yaml',
  });
}
