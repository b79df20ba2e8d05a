/** Finds the modules that a script imports among the files that were submitted with it. */
import type { Program } from '../types.js';

/** Resolves `specifier` as the file `from` imports it. Throws if it is a package. */
export function resolveImport(from: string, specifier: string): string {
  if (!/^\.{0,2}\//.test(specifier)) {
    throw guestError(`${from} imports ${specifier}, but a job can import only files: './file.js'`);
  }
  const parts = specifier.startsWith('/') ? [] : from.split('/').slice(0, -1);
  for (const part of specifier.split('/')) {
    if (part === '..') parts.pop();
    else if (part !== '.' && part !== '') parts.push(part);
  }
  return parts.join('/');
}

/** The source of a module. A JSON file becomes a module whose default export is its value. */
export function sourceOf({ files }: Program, path: string): string {
  const bytes = Object.hasOwn(files, path) ? files[path] : undefined;
  if (bytes === undefined) throw guestError(`${path} wasn’t submitted with the job`);
  const text = new TextDecoder().decode(bytes);
  return path.endsWith('.json') ? `export default ${text}` : text;
}

/** An error for the script. Without our own stack, which means nothing to its author. */
export function guestError(message: string): Error {
  return Object.assign(new Error(message), { stack: '' });
}
