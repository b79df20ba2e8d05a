/** Each command that a message, a hint or a page names exists, with the flags that stand there. */
import assert from 'node:assert/strict';
import { readdirSync, readFileSync } from 'node:fs';
import { join, relative } from 'node:path';
import type { BinaryExpression, Node } from 'typescript/ast';
import * as ts from 'typescript/ast';
import { API } from 'typescript/sync';
import { WnCommand } from '../../src/cli/command.js';
import { TABLE } from '../../src/main/bundle.js';
import { ROOT } from '../support/program.js';
import { typeErrorsIn } from '../support/typeErrors.js';

let compiler: API;

/** `wn` and two words, where a command may follow it, and the rest of the command. */
const COMMAND =
  /(?:^|[:(`'"“,;&|$=] ?|\b(?:with|see|run|first|then|by|or|and|use|also|but) )wn (?:-C \S+ )?([a-z][a-z-]*(?: [a-z-]+)?)((?: (?!wn )[^\s;:,)`]*[^\s;:,.)`])*)/g;
/** Words other than verbs that follow `wn` as the subject of a sentence. */
const IN_SENTENCES = new Set(
  'also can doesn first hasn itself never on refused repository then'.split(' '),
);

/** In “wn commits nothing”, the word is a verb. A command that ends in `s` stays a command. */
function isSentence(word: string): boolean {
  const isCommand = TABLE.ids.has(word) || TABLE.below(word).length > 0;
  return IN_SENTENCES.has(word) || (word.endsWith('s') && !isCommand);
}

/** Stands for what is filled in. */
const VALUE = '§';

function isSum(node: Node): node is BinaryExpression {
  return ts.isBinaryExpression(node) && node.operatorToken.kind === ts.SyntaxKind.PlusToken;
}

function textOf(node: Node): string {
  if (ts.isStringLiteralLikeNode(node)) return node.text;
  if (isSum(node)) return textOf(node.left) + textOf(node.right);
  if (!ts.isTemplateExpression(node)) return VALUE;
  return [node.head, ...node.templateSpans.map(({ literal }) => literal)]
    .map(({ text }) => text)
    .join(VALUE);
}

/** What the program says, without its comments: strings, templates, and their sums. */
function* textsIn(file: string, skips?: (node: Node) => boolean): Iterable<string> {
  const text = readFileSync(file, 'utf8');
  if (!text.includes('wn ')) return;
  using parsed = compiler.createSourceFile(file, text);
  const found: string[] = [];
  const visit = (node: Node): void => {
    if (skips?.(node)) return;
    const text = textOf(node);
    if (text.includes('wn ')) found.push(text);
    node.forEachChild(visit);
  };
  visit(parsed.sourceFile);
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

/** Their commands are no hints that a user follows here, with these flags. */
const WITH_COMMANDS_IN_STRINGS = [
  // Help texts, and usage errors, which name the command whose help to read.
  'src/cli/help/',
  'src/cli/helpTopics.ts',
  'src/cli/unknownCommand.ts',
  'src/cli/usageError.ts',
  'src/repo/config/setting.ts',
  'src/repo/dataFiles.ts',
  // Stored in files or commits.
  'src/app/schedule/windowsTask.ts',
  'src/app/tasks/setUp.ts',
  'src/app/workspace/afterPurge.ts',
  'src/caps/recovery.ts',
  // Sent to peers.
  'src/consensus/strong/draws.ts',
  'src/tree/hold/heldFiles.ts',
  // These only look like commands: what the board signs or hashes.
  'src/board/cards/strongEdits.ts',
  'src/board/serveBoard.ts',
];

/** A command's help is in the static fields of its class, and in the descriptions of its flags. */
function isHelp(node: Node): boolean {
  if (ts.isPropertyDeclaration(node))
    return node.modifiers?.some(({ kind }) => kind === ts.SyntaxKind.StaticKeyword) ?? false;
  if (!ts.isPropertyAssignment(node) || !ts.isIdentifier(node.name)) return false;
  return ['summary', 'description'].includes(node.name.text);
}

/** Also true if a value stands in place of the command's name. */
function namesCommand(text: string): boolean {
  if (/(?:: |\b(?:run|with|see) )wn §|\bwn -C /.test(text)) return true;
  return [...text.matchAll(/(?<![\w./-]|\blet )wn ([a-z][a-z-]*)/g)].some(
    ([, word = '']) => TABLE.ids.has(word) || TABLE.below(word).length > 0,
  );
}

describe('cli: commands named in messages', function () {
  before(() => (compiler = new API()));
  after(() => compiler.close());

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

  it('are typed values, never strings', () => {
    const found = files('src', '.ts').flatMap((file) => {
      const name = relative(ROOT, file).replaceAll('\\', '/');
      if (WITH_COMMANDS_IN_STRINGS.some((start) => name.startsWith(start))) return [];
      return [...textsIn(file, isHelp)].filter(namesCommand).map((text) => `${name}: ${text}`);
    });
    assert.deepEqual(found, []);
  });

  it('are recognised in a string', () => {
    const refused = [
      'run: wn commit §',
      'see wn tag --show § --strong',
      'wn job show §',
      'run wn § revoke §',
      'wn -C § pull',
      'run wn sync in §',
      '§: wn commit PATH',
      'take an id from wn log',
    ];
    const allowed = [
      'wn commits nothing',
      'it doesn’t let wn list them',
      'wn § merges by older rules',
    ];
    assert.deepEqual([...refused, ...allowed].filter(namesCommand), refused);
  });

  it('don’t compile with an unknown command or flag, or without an argument', () => {
    const lines = [
      "wn('set', [workspacePath('a.md'), 'n=1'], { strong: true });",
      "wn('sett', [workspacePath('a.md'), 'n=1']);",
      "wn('set', [workspacePath('a.md'), 'n=1'], { stronk: true });",
      "wn('set', [workspacePath('a.md')]);",
      "wn('set', ['a.md', 'n=1']);",
      "wn('job show');",
    ];
    const file = join(ROOT, 'src/core/hints/example.ts').replaceAll('\\', '/');
    const text = ["import { wn, workspacePath } from './commandLine.js';", ...lines].join('\n');
    const wrong = typeErrorsIn(file, text).map(({ line }) => lines[line - 1]);
    assert.deepEqual(wrong, lines.slice(1));
  });

  it('exist in the pages, too', async () => {
    const pages = [join(ROOT, 'README.md'), ...files('docs', '.md')];
    const code = pages.flatMap((page) =>
      [...readFileSync(page, 'utf8').matchAll(/`[^`\n]+`/g)].map(([text]) => text),
    );
    assert.deepEqual(await faults(code), []);
  });
});
