/** Says in people's words what the operations of a change did: “moved it to done”. */
import { STATUS } from '../../tree/fields/taskRules.js';
import { opText, type OpResult } from '../../app/results/operations.js';
import { LABEL_FIELDS, ORDER_FIELD, OWNER_FIELDS } from '../common/fields.js';
import type { ChangePhrase } from './types.js';

const VALUE_CHARS_MAX = 80;
const EDITED = phrase('edited the text', 'of');

/** `ops` are those on one file, oldest first. Of several writes of a field, the last one counts. */
export function describeFileOps(ops: readonly OpResult[]): readonly ChangePhrase[] {
  const existence = ops.findLast(({ op }) => op === 'create' || op === 'delete' || op === 'revive');
  if (existence !== undefined) {
    return [phrase({ create: 'created', delete: 'deleted' }[existence.op as string] ?? 'restored')];
  }
  const phrases = new Map<string, ChangePhrase>();
  for (const op of ops) {
    for (const one of describeOp(op))
      phrases.set('value' in op || 'unset' in op ? `=${String(op['field'])}` : one.verb, one);
  }
  // A card that is dragged to another column also gets a place there.
  if (phrases.size > 1) phrases.delete(`=${ORDER_FIELD}`);
  return [...phrases.values()];
}

/** Of a job's many fields and files, people want to know only that it came, started and ended. */
export function describeJobOps(
  ops: readonly OpResult[],
  isJobFile: boolean,
): readonly ChangePhrase[] {
  if (!isJobFile) return [];
  if (ops.some(({ op }) => op === 'create')) return [phrase('submitted the job')];
  if (ops.some(({ op }) => op === 'delete')) return [phrase('removed the job')];
  const state = ops.findLast(({ field }) => field === 'state')?.['value'];
  if (typeof state !== 'string') return [];
  if (state === 'running') return [phrase('started the job')];
  return [phrase('reported the job', '', `as ${state}`)];
}

/** Describes a commit that changes no file. Null if people needn't know of it. */
export function describeWorkspaceOps(
  ops: readonly OpResult[],
  isFirstOfLog: boolean,
): string | null {
  const find = (kind: OpResult['op']): OpResult | undefined => ops.find(({ op }) => op === kind);
  if (find('genesis')) return 'created the workspace';
  const tag = find('tag');
  if (tag) return opText(tag);
  const device = find('device');
  if (device) return isFirstOfLog ? 'joined' : `took the name ${String(device['name'])}`;
  if (find('revoke')) return 'revoked a device or an invitation';
  return find('grant') ? 'invited somebody' : null;
}

function describeOp(op: OpResult): readonly ChangePhrase[] {
  if (op.op === 'text') return [EDITED];
  if (op.op === 'field') return describeField(String(op['field']), op);
  if (op.op === 'release')
    return [phrase(`let everybody change ${label(String(op['field']))}`, 'of')];
  if (op.op !== 'place') return [];
  return [phrase('renamed', '', `to ${op.path}`)];
}

function describeField(field: string, op: OpResult): readonly ChangePhrase[] {
  const { value, delta, adds, removes } = op;
  if (field === 'wn:body')
    return [typeof value === 'string' ? EDITED : phrase('replaced the content', 'of')];
  if (field.startsWith('wn:')) return [];
  if (field === ORDER_FIELD) return [phrase('moved', '', 'within its column')];
  const name = label(field);
  if (op['unset'] === true) return [phrase(`removed ${name}`, 'of')];
  if (typeof delta === 'number')
    return [phrase(`${delta < 0 ? 'lowered' : 'raised'} ${name}`, 'of', `by ${Math.abs(delta)}`)];
  if (Array.isArray(adds) && Array.isArray(removes)) return describeItems(field, adds, removes);
  if (field === STATUS) return [phrase('moved', '', `to ${show(value)}`)];
  if (field === 'title') return [phrase('renamed', '', `to “${show(value)}”`)];
  if (OWNER_FIELDS.includes(field)) return [phrase('assigned', '', `to ${show(value)}`)];
  return [phrase(`set ${name}`, 'of', `to ${show(value)}`)];
}

function describeItems(
  field: string,
  adds: readonly unknown[],
  removes: readonly unknown[],
): readonly ChangePhrase[] {
  const describe = (
    verb: string,
    to: string,
    items: readonly unknown[],
  ): readonly ChangePhrase[] => {
    if (items.length === 0) return [];
    if (!LABEL_FIELDS.includes(field))
      return [phrase(`${verb} ${show(items)} ${to} ${label(field)}`, 'of')];
    const noun = items.length === 1 ? field.slice(0, -1) : field;
    return [phrase(`${verb} the ${noun} ${show(items)}`, to)];
  };
  return [...describe('added', 'to', adds), ...describe('removed', 'from', removes)];
}

function phrase(verb: string, preposition = '', rest = ''): ChangePhrase {
  return { verb, preposition, rest };
}

function label(field: string): string {
  if (field === 'due') return 'the due date';
  return /^\p{L}+$/u.test(field) ? `the ${field}` : `“${field.replaceAll('_', ' ')}”`;
}

function show(value: unknown): string {
  if (Array.isArray(value)) return value.map(show).join(', ');
  const text = typeof value === 'string' ? value : JSON.stringify(value ?? null);
  return text.length > VALUE_CHARS_MAX ? `${text.slice(0, VALUE_CHARS_MAX)}…` : text;
}
