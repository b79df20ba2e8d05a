/** Picks one value out of a command's JSON result, for `--get`. */
import { encodeJson } from '../app/workspace/outcome.js';
import { WnError } from '../core/errors.js';

/** The value as a shell script wants it: a text without quotes, and null as nothing. Undefined if there is none. */
export function resultValueText(result: unknown, keyPath: string): string | undefined {
  const value = valueAt(JSON.parse(encodeJson(result)), keyPath);
  if (value === undefined) return undefined;
  if (value === null) return '';
  return typeof value === 'string' ? value : JSON.stringify(value);
}

/** `hasChanged` says that the command may have changed something, so a script mustn't repeat it. */
export function missingValueError(result: unknown, keyPath: string, hasChanged: boolean): WnError {
  const json: unknown = JSON.parse(encodeJson(result));
  let parent = keyPath;
  do parent = parent.slice(0, Math.max(0, parent.lastIndexOf('.')));
  while (parent !== '' && !isObject(valueAt(json, parent)));
  const keys = Object.keys((parent === '' ? json : valueAt(json, parent)) ?? {});
  const shown = keys.slice(0, KEYS_SHOWN_MAX).map((key) => (parent ? `${parent}.${key}` : key));
  const hint = shown.length === 0 ? 'see it all with --json' : `it has: ${shown.join(', ')}`;
  return hasChanged
    ? new WnError('partly', `the command succeeded, but its result has no ${keyPath}`, { hint })
    : new WnError('not_found', `the result has no ${keyPath}`, { hint });
}

const KEYS_SHOWN_MAX = 20;

/** A key may have dots itself, as the name of a nested field does. */
function valueAt(value: unknown, keyPath: string): unknown {
  if (!isObject(value)) return undefined;
  if (Object.hasOwn(value, keyPath)) return value[keyPath];
  for (let dot = keyPath.indexOf('.'); dot !== -1; dot = keyPath.indexOf('.', dot + 1)) {
    const key = keyPath.slice(0, dot);
    const found = Object.hasOwn(value, key)
      ? valueAt(value[key], keyPath.slice(dot + 1))
      : undefined;
    if (found !== undefined) return found;
  }
  return undefined;
}

function isObject(value: unknown): value is Readonly<Record<string, unknown>> {
  return typeof value === 'object' && value !== null;
}
