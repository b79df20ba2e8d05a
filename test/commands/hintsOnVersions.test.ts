/** Versions of wn that have no common protocol, or can’t read each other’s files. */
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { startWn } from '../support/program.js';
import { expectFollowed, type Row } from './followHints.js';
import { Machine, workspaceOfOne, workspaceOfTwo } from './machine.js';

/** A file in the format of a later version. */
const newer =
  (name: string) =>
  ({ root }: Machine): void => {
    const file = join(root, name);
    const text = readFileSync(file, 'latin1');
    writeFileSync(file, text.replace(/^(wn-[a-z-]+[-/])1/, '$12'), 'latin1');
  };
/** That version reads it. This one can only do so in its own format. */
const updated =
  (name: string) =>
  ({ root }: Machine): void => {
    const file = join(root, name);
    const text = readFileSync(file, 'latin1');
    writeFileSync(file, text.replace(/^(wn-[a-z-]+[-/])2/, '$11'), 'latin1');
  };

const FILES: readonly Row[] = [
  ['init ../safe --recovery-key ../key'],
  newer('key'),
  [
    '-C ../safe recover --key ../key',
    'unknown_format',
    /update wn, then try again/,
    updated('key'),
  ],
  ['backup ../backup'],
  newer('backup'),
  [
    'restore-backup ../backup ../restored',
    'unknown_format',
    /restore it with the version of wn that made it, or a newer one/,
    updated('backup'),
  ],
  ['bundle ../bundle'],
  newer('bundle'),
  [
    'unbundle ../bundle',
    'unknown_format',
    /unbundle it with the version of wn that made it, or a newer one/,
    updated('bundle'),
  ],
  ['set a.md k=1 --strong'],
  async (desk) =>
    desk.write('../receipt', await desk.text('show', 'a.md', '--strong', '--receipt')),
  newer('receipt'),
  [
    'verify ../receipt',
    'unknown_format',
    /update wn on this machine, then verify it again/,
    updated('receipt'),
  ],
  async ({ root }) => {
    const { request } = await new Machine(root, 'eve').ok('request');
    writeFileSync(join(root, 'request'), request);
  },
  newer('request'),
  [
    'cap grant ../request',
    'unknown_format',
    /update wn on this machine, then answer it again/,
    updated('request'),
  ],
  ['invite --out ../ticket --via .'],
  newer('ticket'),
];

const TICKET: readonly Row[] = [
  [
    'join ticket bob',
    'unknown_format',
    /update wn on this machine, then join again/,
    updated('ticket'),
  ],
];

describe('a hint on versions', function () {
  this.timeout(20_000);

  it('leads to files of a newer one', async () => {
    const { desk, dispose } = await workspaceOfOne({ 'a.md': '---\nk: 0\n---\nBody.\n' });
    try {
      await expectFollowed(desk, FILES);
      await expectFollowed(new Machine(desk.root, 'bob'), TICKET);
    } finally {
      dispose();
    }
  });

  it('leads to an exchange once both sides are up to date', async () => {
    const { desk, lap, dispose } = await workspaceOfTwo({ 'a.md': 'one\n' });
    // The same module instance that commands use.
    const { SYNC_VERSIONS } = await import('../../src/sync/session/frames.js');
    const all = [...SYNC_VERSIONS];
    /** This process has a wn that speaks only these versions. */
    const speak = (versions: readonly number[]) => (): void => {
      (SYNC_VERSIONS as number[]).splice(0, SYNC_VERSIONS.length, ...versions);
    };
    const update = speak(all);
    const line = ['-C', desk.folder, '--json', 'serve', '--listen', '127.0.0.1:0'];
    const server = startWn(line, { env: { WN_HOME: desk.home } });
    try {
      const [ready] = await once(createInterface({ input: server.stdout }), 'line');
      await expectFollowed(lap, [
        [`remote add served ${JSON.parse(String(ready)).address}`],
        speak([99]),
        ['sync served', /update wn on the side that has the older one/, update],
        speak(all.slice(0, -1)),
        ['sync served', /update wn on the side that has the older one/, update],
      ]);
    } finally {
      update();
      server.kill('SIGKILL');
      dispose();
    }
  });
});
