/**
 * `npm run coverage` prints the share of branches in `src` that all tiers of tests reach, and lists
 * the others in `coverage/missed.txt`. With test files as arguments, it runs only those.
 *
 * It marks the branches in a copy of the checkout. V8's own coverage would miss the bundled program
 * and every process that a test kills. Here each process notes a branch at once, in one shared file.
 * Tests that read the source text fail in the copy; their result doesn't count.
 */
import { execFileSync, spawnSync } from 'node:child_process';
import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join, relative } from 'node:path';

import * as ts from 'typescript/ast';
import { API } from 'typescript/sync';

import { bundlePage } from './page.js';

const ROOT = join(import.meta.dirname, '..');
const { AmpersandAmpersandToken, BarBarToken, QuestionQuestionToken } = ts.SyntaxKind;
const SHORT_CIRCUITS = [AmpersandAmpersandToken, BarBarToken, QuestionQuestionToken];

/** The module that marked sources import. `hitsFile` has one byte for each branch. */
function recorder(hitsFile: string): string {
  return `import { openSync, readFileSync, writeSync } from 'node:fs';
let seen: Uint8Array | undefined;
let file = -1;
export function hit$(branch: number): void {
  if (seen?.[branch] === 1) return;
  try {
    seen ??= readFileSync(${JSON.stringify(hitsFile)});
    if (seen[branch] === 1) return;
    seen[branch] = 1;
    if (file < 0) file = openSync(${JSON.stringify(hitsFile)}, 'r+');
    writeSync(file, seen, branch, 1, branch);
  } catch {
    seen ??= new Uint8Array(0); // a sandbox hides the file
  }
}
`;
}

/** Returns the text with a call of `hit$` in each branch, and adds the branches' places to `branches`. */
function marked(path: string, source: ts.SourceFile, branches: string[]): string {
  const { text } = source;
  const insertions: [at: number, text: string][] = [];
  const hit = (node: ts.Node, kind: string): string => {
    const { line } = source.getLineAndCharacterOfPosition(node.getStart());
    return `hit$(${branches.push(`${path}:${line + 1} ${kind}`) - 1})`;
  };
  const wrapperOf = (node: ts.Node): [before: string, after: string] | undefined => {
    const { parent } = node;
    const isCondition =
      (ts.isIfStatement(parent) && parent.expression === node) ||
      (ts.isConditionalExpression(parent) && parent.condition === node);
    if (isCondition) return ['((', `)?(${hit(node, 'then')},true):(${hit(node, 'else')},false))`];
    const isRight = ts.isBinaryExpression(parent) && parent.right === node;
    if (!isRight || !SHORT_CIRCUITS.includes(parent.operatorToken.kind)) return undefined;
    return [`(${hit(node, 'right operand')},`, ')'];
  };
  const visit = (node: ts.Node): void => {
    const wrapper = wrapperOf(node);
    if (wrapper !== undefined) insertions.push([node.getStart(), wrapper[0]]);
    if (ts.isCaseOrDefaultClause(node)) {
      insertions.push([node.statements.pos, ` ${hit(node, 'case')};`]);
    } else if (ts.isBlock(node) && ts.isCatchClause(node.parent)) {
      insertions.push([node.statements.pos, `${hit(node, 'catch')};`]);
    }
    node.forEachChild(visit);
    if (wrapper !== undefined) insertions.push([node.end, wrapper[1]]);
  };
  source.forEachChild(visit);
  if (insertions.length === 0) return text;
  const pieces = insertions.map(
    ([at, add], n) => text.slice(insertions[n - 1]?.[0] ?? 0, at) + add,
  );
  const from = `./${relative(dirname(path), 'src/core/hits.js')}`;
  return `import { hit$ } from '${from}';${pieces.join('')}${text.slice(insertions.at(-1)?.[0])}`;
}

/** Copies the checkout to `copy`, and returns the places of all branches, except in `unmarked`. */
function markedCopy(copy: string, hitsFile: string, unmarked: object): string[] {
  const listing = execFileSync('git', ['ls-files', '-z'], { cwd: ROOT, encoding: 'utf8' });
  const branches: string[] = [];
  using compiler = new API();
  for (const path of listing.split('\0').slice(0, -1)) {
    fs.cpSync(join(ROOT, path), join(copy, path), { verbatimSymlinks: true });
    if (!/^src\/(?!board\/page\/).*(?<!\.d)\.ts$/.test(path)) continue;
    if (path in unmarked) continue;
    using parsed = compiler.createSourceFileFromFile(join(ROOT, path));
    fs.writeFileSync(join(copy, path), marked(path, parsed.sourceFile, branches));
  }
  fs.symlinkSync(fs.realpathSync(join(ROOT, 'node_modules')), join(copy, 'node_modules'));
  fs.writeFileSync(join(copy, 'src/core/hits.ts'), recorder(hitsFile));
  fs.writeFileSync(hitsFile, new Uint8Array(branches.length));
  fs.chmodSync(hitsFile, 0o666);
  return branches;
}

const top = fs.mkdtempSync(join(tmpdir(), 'wn-coverage-'));
fs.chmodSync(top, 0o755); // some tests run the program as another user
const [copy, hitsFile] = [join(top, 'wn'), join(top, 'hits')];
// A browser can't record hits, and the board's page shares some modules with the program.
const page = await bundlePage(join(top, 'page'));
const branches = markedCopy(copy, hitsFile, page.inputs);
const files = process.argv.slice(2);
for (const args of files.length > 0 ? [files] : [[], ['--long'], ['--system']]) {
  spawnSync(process.execPath, ['scripts/test.mjs', ...args], { cwd: copy, stdio: 'inherit' });
}
const hits = fs.readFileSync(hitsFile);
fs.rmSync(top, { recursive: true });
const missed = branches.filter((_, branch) => hits[branch] === 0);
fs.mkdirSync(join(ROOT, 'coverage'), { recursive: true });
fs.writeFileSync(join(ROOT, 'coverage/missed.txt'), missed.map((place) => `${place}\n`).join(''));
const reached = branches.length - missed.length;
const percent = ((100 * reached) / branches.length).toFixed(2);
console.log(`${reached} of ${branches.length} branches reached (${percent} %)`);
