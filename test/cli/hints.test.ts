/** Each command that a message, a hint or a page names exists, with the flags that stand there. */
import assert from 'node:assert/strict';
import { readdirSync, readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import type { Node } from 'typescript';
import { WnCommand } from '../../src/cli/command.js';
import { TABLE } from '../../src/main/bundle.js';
import { ROOT } from '../support/program.js';

// `import` would first search the whole compiler for its exports.
const ts = createRequire(import.meta.url)('typescript') as typeof import('typescript');

/** `wn` and two words, where a command may follow it, and the rest of the command. */
const COMMAND =
  /(?:^|[:(`'"“,;&|$=] ?|\b(?:with|see|run|first|then|by|or|and|use|also|but) )wn (?:-C \S+ )?([a-z][a-z-]*(?: [a-z-]+)?)((?: (?!wn )[^\s;:,)`]*[^\s;:,.)`])*)/g;
/** Words other than verbs that follow `wn` as the subject of a sentence. */
const IN_SENTENCES = new Set(
  'also can doesn first itself never on refused repository then'.split(' '),
);

/** In “wn commits nothing”, the word is a verb. A command that ends in `s` stays a command. */
function isSentence(word: string): boolean {
  const isCommand = TABLE.ids.has(word) || TABLE.below(word).length > 0;
  return IN_SENTENCES.has(word) || (word.endsWith('s') && !isCommand);
}

/** What the program says, without its comments: strings, and templates with … for what is filled in. */
function* textsIn(file: string): Iterable<string> {
  const text = readFileSync(file, 'utf8');
  if (!text.includes('wn ')) return;
  const source = ts.createSourceFile(file, text, ts.ScriptTarget.Latest);
  const found: string[] = [];
  const visit = (node: Node): void => {
    if (ts.isStringLiteralLike(node)) found.push(node.text);
    else if (ts.isTemplateExpression(node)) {
      const rest = node.templateSpans.map(({ literal }) => `…${literal.text}`);
      found.push(node.head.text + rest.join(''));
    }
    ts.forEachChild(node, visit);
  };
  visit(source);
  yield* found;
}

async function faultIn(named: string, rest: string): Promise<string | null> {
  const [first = '', second = ''] = named.split(' ');
  const pair = `${first} ${second}`;
  const id = TABLE.ids.has(pair) ? pair : first;
  if (!TABLE.ids.has(id)) {
    return TABLE.below(first).length > 0 && second === '' ? null : `no command: ${named}`;
  }
  const { flags } = await TABLE.load(id);
  const known = new Set(Object.keys({ ...WnCommand.baseFlags, ...flags, help: true }));
  const given = [...rest.matchAll(/ --([a-z][a-z-]*)/g)].map(([, flag = '']) => flag);
  const unknown = given.find((flag) => !known.has(flag));
  return unknown === undefined ? null : `wn ${id} has no --${unknown}`;
}

describe('cli: commands named in messages', function () {
  const files = (folder: string, ending: string): readonly string[] =>
    readdirSync(join(ROOT, folder), { recursive: true, encoding: 'utf8' })
      .filter((name) => name.endsWith(ending))
      .map((name) => join(ROOT, folder, name));

  async function faults(texts: Iterable<string>): Promise<readonly string[]> {
    const found: string[] = [];
    let count = 0;
    for (const text of texts) {
      for (const [, named = '', rest = ''] of text.matchAll(COMMAND)) {
        if (isSentence(named.split(' ')[0] ?? '')) continue;
        count += 1;
        const fault = await faultIn(named, rest);
        if (fault !== null) found.push(`${fault} in: ${text.slice(0, 200)}`);
      }
    }
    assert.ok(count > 100, `only ${count} commands were found`);
    return found;
  }

  it('exist, with their flags', async () => {
    assert.deepEqual(await faults(files('src', '.ts').flatMap((file) => [...textsIn(file)])), []);
  });

  it('exist in the pages, too', async () => {
    const pages = [join(ROOT, 'README.md'), ...files('docs', '.md')];
    const code = pages.flatMap((page) =>
      [...readFileSync(page, 'utf8').matchAll(/`[^`\n]+`/g)].map(([text]) => text),
    );
    assert.deepEqual(await faults(code), []);
  });
});
