/**
 * Compiles one source file to a CommonJS module that loads each import on its first use. A command
 * then evaluates only the modules that it calls: `wn status` needs about one in six.
 */
import { init, parse } from 'es-module-lexer';
import { transform } from 'esbuild';

/** Returns the expression that loads a module, for the specifier in an import. */
export type Linker = (specifier: string) => string;

/** Returns the expression for an export that is a plain constant, or undefined. */
export type ConstantFinder = (specifier: string, name: string) => string | undefined;

/** Finds `export const NAME = …` with a number, arithmetic on numbers, or a text. */
export function plainConstantIn(source: string, name: string): string | undefined {
  const plain = String.raw`[\d(][\d_ .*+()]*(?: \* [KM]IB)?|0[xo][\da-f_]+|'[\w ./:-]*'`;
  const found = new RegExp(`^export const ${name} = (${plain});$`, 'm').exec(source)?.[1];
  return found?.replace(/KIB$/, '1024').replace(/MIB$/, '1024 * 1024');
}

export const OUTPUT_OPTIONS = {
  target: 'node26',
  // Each start reads this code. Names stay, for stack traces.
  minifyWhitespace: true,
  minifySyntax: true,
  lineLimit: 160,
  legalComments: 'none',
} as const;

/** Our sources load a package synchronously on demand with `createRequire(import.meta.url)('x')`. */
export const REQUIRE_ON_DEMAND = /createRequire\(import\.meta\.url\)\(["']([^"']+)["']\)/g;

/**
 * Throws for syntax whose meaning it can't keep. The values that `findConstant` gives replace their
 * imports, so that no module is loaded just for a number.
 */
export async function toLazyModule(
  source: string,
  file: string,
  link: Linker,
  findConstant: ConstantFinder = () => undefined,
): Promise<string> {
  await init();
  // Removes the types. It also prints all imports in one form, and all exports as one list at the end.
  const { code } = await transform(source, { loader: 'ts', format: 'esm', sourcefile: file });
  const [imports, exports] = parse(code, file);
  // Each export is copied once, so importers would miss a later assignment.
  if (/^export (let|var) /m.test(source)) throw new Error(`${file}: export only constants`);

  /** Replaces each imported name with a placeholder, which esbuild does only where it isn't shadowed. */
  const define: Record<string, string> = {
    'import.meta.dirname': '__dirname',
    'import.meta.url': '__filename',
  };
  const expressions: string[] = [];
  const placeholder = (expression: string): string => `$import${expressions.push(expression) - 1}`;
  /** The placeholder for an expression that is evaluated once, at its first use. */
  const lazily = (loader: string): string => placeholder(`$${expressions.length}??=${loader}`);
  let body = '';
  let copied = 0;
  for (const { type, specifier, importStart, importEnd } of imports) {
    if (type === 'import-meta') continue;
    if (specifier === undefined) throw new Error(`${file}: can't bundle a computed import`);
    body += code.slice(copied, importStart);
    copied = importEnd;
    if (type === 'dynamic') {
      // Node.js gives a CommonJS package as the default export.
      const isPackage = !/^(\.|node:)/.test(specifier);
      const loaded = isPackage
        ? `((m) => ({ ...m, default: m }))(${link(specifier)})`
        : link(specifier);
      body += `Promise.resolve().then(() => ${loaded})`;
      continue;
    }
    const module = link(specifier);
    for (const [local, imported] of bindingsOf(code.slice(importStart, importEnd), file)) {
      const constant = imported === '*' ? undefined : findConstant(specifier, imported);
      if (constant !== undefined) define[local] = placeholder(constant);
      else if (imported === '*') define[local] = lazily(module);
      else if (imported !== 'default') define[local] = lazily(`${module}.${imported}`);
      else define[local] = lazily(`((m) => (m.__esModule ? m.default : m))(${module})`);
    }
  }
  body += code.slice(copied, exports[0]?.exportStart);
  for (const each of exports) {
    if (each.type === 'reexport-all') throw new Error(`${file}: export each name by itself`);
    const local = localNameOf(each.name, code.slice(each.exportStart));
    body += Object.hasOwn(define, local)
      ? `Object.defineProperty(exports, '${each.name}', { enumerable: true, get: () => ${local} });`
      : `exports.${each.name} = ${local};`;
  }
  body = body.replace(REQUIRE_ON_DEMAND, (_call, specifier: string) => link(specifier));

  const output = await transform(body, { ...OUTPUT_OPTIONS, define, sourcefile: file });
  const used = new Set<string>();
  const lazy = output.code.replace(/\$import(\d+)/g, (_name, index: string) => {
    const expression = expressions[Number(index)]!;
    if (expression.startsWith('$')) used.add(`$${index}`);
    return `(${expression})`;
  });
  return `"use strict";${used.size > 0 ? `var ${[...used].join()};` : ''}${lazy}`;
}

/** The names that an import statement declares, each with the export that it stands for. */
function bindingsOf(
  statement: string,
  file: string,
): (readonly [local: string, imported: string])[] {
  const match = /^import (?:([\w$]+),? )?(?:\* as ([\w$]+) |\{([^}]*)\} )?from /.exec(statement);
  if (match === null) throw new Error(`${file}: can't load lazily: ${statement}`);
  const [, byDefault, namespace, list = ''] = match;
  const named = [...list.matchAll(/([\w$]+)(?: as ([\w$]+))?/g)];
  return [
    ...(byDefault === undefined ? [] : [[byDefault, 'default'] as const]),
    ...(namespace === undefined ? [] : [[namespace, '*'] as const]),
    ...named.map(([, imported = '', local = imported]) => [local, imported] as const),
  ];
}

/** Finds `local as name` in the list of exports. */
function localNameOf(name: string, list: string): string {
  return new RegExp(`([\\w$]+) as ${name}\\b`).exec(list)?.[1] ?? name;
}
