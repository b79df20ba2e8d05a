/** The two parts of the build that rewrite code: lazy modules, and the plugins for packages. */
import assert from 'node:assert/strict';
import { runInThisContext } from 'node:vm';
import { build } from 'esbuild';
import { mustApply } from '../../scripts/bundlePlugins.js';
import { plainConstantIn, toLazyModule } from '../../scripts/lazyModule.js';

type Exports = Record<string, unknown>;

const CONSTANTS = `
export const SUM = 2 + 1_000;
export const BYTES = 3 * MIB;
export const NAME = 'a.md';
export const one = 1 * SUM;`;

describe('a lazy module', () => {
  /** Every import gives the same exports. `loaded` lists the specifiers in the order of loading. */
  async function evaluate(source: string): Promise<{ exports: Exports; loaded: string[] }> {
    const code = await toLazyModule(
      source,
      'a.ts',
      (specifier) => `load('${specifier}')`,
      (_specifier, name) => plainConstantIn(CONSTANTS, name),
    );
    const [exports, loaded]: [Exports, string[]] = [{}, []];
    const load = (specifier: string): Exports => {
      loaded.push(specifier);
      return { one: 1, Thing: Map };
    };
    (runInThisContext(`(exports, load) => {${code}}`) as (...args: unknown[]) => void)(
      exports,
      load,
    );
    return { exports, loaded };
  }

  it('loads each imported name once, at its first use', async () => {
    const { exports, loaded } = await evaluate(`
      import { one as first, Thing } from './used.js';
      import { one } from './later.js';
      export { one as again } from './again.js';
      export const unused = (): number => one;
      export default () => [first, first, new Thing().size];`);
    assert.deepEqual([...loaded], []);
    assert.deepEqual((exports['default'] as () => unknown)(), [1, 1, 0]);
    assert.equal(exports['again'], 1);
    assert.deepEqual(loaded, ['./used.js', './used.js', './again.js']);
  });

  it('loads no module for a plain constant', async () => {
    const { exports, loaded } = await evaluate(`
      import { BYTES, SUM, NAME } from './limits.js';
      export const found = [2 * SUM, 1 / BYTES, { NAME }];`);
    assert.deepEqual([exports['found'], loaded], [[2_004, 1 / (3 << 20), { NAME: 'a.md' }], []]);
  });

  it('leaves texts, properties and shadowing names alone', async () => {
    const { exports } = await evaluate(`
      import * as fs from 'node:fs';
      export const found = [{ fs }.fs.one, 'see fs, or fs.one', ((fs) => fs)(2), "import('x')"];`);
    assert.deepEqual(exports['found'], [1, 'see fs, or fs.one', 2, "import('x')"]);
  });

  it('gets a package that it imports dynamically as the default export', async () => {
    const { exports } = await evaluate(
      `export const both = async () => [(await import('ssh2')).default.one, (await import('./a.js')).default];`,
    );
    assert.deepEqual(await (exports['both'] as () => Promise<unknown>)(), [1, undefined]);
  });

  it('refuses what it would get wrong', async () => {
    for (const source of [
      'export let a = 1;',
      "export * from './b.js';",
      "import './b.js';",
      'import(name);',
    ]) {
      await assert.rejects(evaluate(source), /^Error: a\.ts: /, source);
    }
  });
});

describe('a plugin of the build', () => {
  it('fails the build if its pattern no longer matches', async () => {
    const plugin = mustApply({
      name: 'left-out',
      setup: (builder) => builder.onResolve({ filter: /^old$/ }, () => ({ external: true })),
    });
    const bundle = (contents: string): Promise<unknown> =>
      build({
        stdin: { contents },
        bundle: true,
        write: false,
        logLevel: 'silent',
        plugins: [plugin],
      });
    await bundle("require('old')");
    await assert.rejects(bundle('1'), /no longer matches/);
  });
});
