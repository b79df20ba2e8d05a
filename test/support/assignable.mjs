/**
 * Makes the constants of `thresholdTable.mjs` assignable while a test loads their file. The source and
 * the built program keep their constants.
 */
import { join, relative, sep } from 'node:path';
import { THRESHOLDS } from './thresholdTable.mjs';

const SOURCE = join(import.meta.dirname, '../../src');

/** In the order of loading, so a derived constant comes after those that it is computed from. */
const assignments = [];
let smallValues = new Map();

/** The code of `withAssignableThresholds` calls this. A file may be loaded in the middle of a test. */
globalThis.followThreshold = (key, assign) => {
  assignments.push(() => assign(smallValues.get(key)));
  assign(smallValues.get(key));
};

/** Takes values by `FILE NAME`. All other thresholds get their real values. */
export function setThresholds(values) {
  smallValues = values;
  for (const assign of assignments) assign();
}

export function declarationOf(name) {
  return new RegExp(`^(export )?const ${name} =([^;]+);`, 'm');
}

/** Keeps the numbers of all lines, for stack traces and coverage. */
export function withAssignableThresholds(path, source) {
  const file = relative(SOURCE, path).replaceAll(sep, '/');
  return Object.keys(THRESHOLDS[file] ?? {}).reduce(
    (text, name) =>
      text.replace(declarationOf(name), (_, exported = '', real) => {
        const assign = `(small) => (${name} = small ?? (${real}))`;
        return `${exported}let ${name}; globalThis.followThreshold('${file} ${name}', ${assign});`;
      }),
    source,
  );
}
