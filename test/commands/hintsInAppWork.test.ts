/** Jobs, schedules, batches and boards that refuse something. Their hints lead to it. */
import assert from 'node:assert/strict';
import { createServer } from 'node:http';
import { once } from 'node:events';
import * as fs from 'node:fs';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import type { Board } from '../../src/board/api.js';
import { SCHEDULE_RUN_MS } from '../../src/core/limits.js';
import { splitWords } from '../../src/core/text/shellWords.js';
import { nodeClock } from '../../src/node/clock.js';
import { openStorage } from '../../src/node/disk/storage.js';
import { JOB_MODULE_BYTES_MAX, JOB_PROGRAM_BYTES_MAX } from '../../src/jobs/model/limits.js';
import { Browser } from '../support/browser.js';
import { memoryContext } from '../cli/memory.js';
import { onlyDocument, type Document } from '../support/program.js';
import { expectFollowed } from './followHints.js';
import { workspaceOfOne, type Json, type Machine, type Server } from './machine.js';

const TASK = '---\nstatus: todo\n---\nBody.\n';
const script = (step: string): string => `export default (job, input) => ${step};\n`;
const EMPTY_MODULE = Buffer.from('\0asm\x01\0\0\0', 'latin1');

describe('a hint on work', function () {
  this.timeout(20_000);
  let desk: Machine;
  let dispose = (): void => undefined;

  beforeEach(async () => {
    ({ desk, dispose } = await workspaceOfOne({ 'a.md': TASK, 'b.md': TASK }));
  });
  afterEach(() => dispose());

  /** Programs that are alone in their PATH. */
  const programs =
    (texts: Readonly<Record<string, string>>) =>
    ({ root, env }: Machine): void => {
      const bin = (env['PATH'] = join(root, 'bin'));
      env['XDG_CONFIG_HOME'] = join(root, 'config');
      fs.rmSync(bin, { recursive: true, force: true });
      fs.mkdirSync(bin);
      for (const [name, text] of Object.entries({ systemctl: '#!/bin/sh\n', ...texts })) {
        fs.writeFileSync(join(bin, name), text, { mode: 0o755 });
      }
    };

  it('leads to a schedule', async () => {
    const forgets = '#!/bin/sh\n[ "$1" = -l ] || exec /bin/cat > /dev/null\n';
    await expectFollowed(desk, [
      programs({ crontab: forgets }),
      ['schedule', 'failed', /or take a timer: --using systemd/, 'schedule --using systemd'],
      programs({ crontab: '#!/bin/sh\necho "not allowed" >&2\nexit 1\n' }),
      ['schedule', 'failed', /or: --using systemd/, 'schedule --using systemd'],
      ['schedule --list'],
      programs({ crontab: '#!/none\n' }),
      ['schedule', 'failed', /install cron, or: --using systemd/, 'schedule --using systemd'],
      programs({ crontab: forgets }),
      ({ env }) => (env['HTTPS_PROXY'] = `http://127.0.0.1/${'x'.repeat(1_000)}`),
      ['schedule', 'usage', /take a timer: --using systemd/, 'schedule --using systemd'],
      ({ env }) => delete env['HTTPS_PROXY'],
      ['clone . "../a\tb"'],
      [
        '-C "../a\tb" schedule --using systemd',
        'usage',
        /rename the folder/,
        ({ root }) => {
          fs.renameSync(join(root, 'a\tb'), join(root, 'ab'));
          return '-C ../ab schedule --using systemd';
        },
      ],
    ]);
    assert.equal((await desk.ok('schedule', '--list')).items[0].using, 'systemd');
    let release: (() => void) | null = null;
    await expectFollowed(desk, [
      async ({ folder }) => {
        release = await openStorage(join(folder, '.wn')).lock('schedule.lock');
        fs.writeFileSync(join(folder, '.wn/schedule.begun'), `${Date.now() - 2 * SCHEDULE_RUN_MS}`);
      },
      ['schedule run', 'busy', /if it hangs, end its process/, () => release?.()],
    ]);
  });

  it('leads to a program that a job can have, and to its end', async () => {
    const calls = createServer((_, response) => response.end('called')).listen(0, '127.0.0.1');
    await once(calls, 'listening');
    const url = `http://127.0.0.1:${(calls.address() as AddressInfo).port}/`;
    const path = process.env['PATH'];
    let engine: Server | undefined;
    const noise = Buffer.alloc(2 * JOB_PROGRAM_BYTES_MAX);
    for (let at = 0, state = 1; at < noise.length; at++) {
      state = (state * 48_271) % 0x7fff_ffff;
      noise[at] = state >> 8;
    }
    const secrets = (text: string): void =>
      fs.writeFileSync(join(desk.home, 'secrets.yaml'), text, { mode: 0o600 });
    /** Runs the script again with other secrets. */
    const withSecrets = (code: string, text: string) => async (): Promise<string> => {
      assert.equal((await desk.ok('job', 'show', 'call')).steps[0].error.code, code);
      secrets(text);
      await desk.ok('job', 'retry', 'call');
      return 'worker --once';
    };
    const options = `{ secret: { authorization: 'TOKEN' } }`;
    try {
      await expectFollowed(desk, [
        () => desk.write('big.wasm', ''),
        () => fs.truncateSync(join(desk.folder, 'big.wasm'), JOB_MODULE_BYTES_MAX + 1),
        [
          'job submit big.wasm --queue modules',
          'too_large',
          /a module may have 32 MiB/,
          () => desk.write('big.wasm', EMPTY_MODULE),
        ],
        () => desk.write('big.js', `return '${noise.toString('base64')}';\n`),
        [
          'job submit big.js --name big',
          'too_large',
          /leave the larger work to a program, and call that with job\.run/,
          () => desk.write('big.js', script(`job.run(['true'])`)),
        ],
        [
          'worker --once --engine ssh://far/engine',
          'usage',
          /take the address that it prints: wn engine --listen/,
          async () => {
            engine = await desk.serve('engine', '--listen', '127.0.0.1:0');
            return `worker --once --engine ${engine.address}`;
          },
        ],
        ['job submit --name plain -- true'],
        () => (process.env['PATH'] = '/none'),
        ['worker --once --sandbox', 'failed', /or leave out --sandbox/, 'worker --once'],
        () => (process.env['PATH'] = path),
        () => desk.write('call.js', script(`job.http.get(input.url, ${options})`)),
        () => secrets('[]\n'),
        [`job submit call.js --name call --input url=${url}`],
        ['worker --once'],
        [
          'job show call',
          /write NAME: \{value: TEXT, for: \[ADDRESS\]\}/,
          withSecrets('invalid', `OTHER: {value: abc, for: ['${url}']}\n`),
        ],
        [
          'job show call',
          /the user of this worker can add it to .*secrets\.yaml/,
          withSecrets('denied', `TOKEN: {value: abc, for: ['${url}']}\n`),
        ],
      ]);
      for (const job of ['big', 'plain', 'call']) {
        assert.equal((await desk.ok('job', 'show', job)).state, 'succeeded', job);
      }
    } finally {
      await engine?.stop();
      process.env['PATH'] = path;
      calls.close();
    }
  });

  it('leads to what a batch and a watch are for', async () => {
    const { runBatch } = await import('../../src/cli/batch.js');
    const batch = async (line: string): Promise<Document> => {
      const [cwd, env] = [desk.folder, { WN_HOME: desk.home }];
      const context = memoryContext({ cwd, env, clock: nodeClock, lockTimeoutMs: 10_000 });
      await runBatch(context, Readable.from([Buffer.from(`${line}\n`)]));
      return onlyDocument(context.stdout.text);
    };
    const { error } = await batch('new t.md --body -');
    assert.equal(error?.code, 'usage');
    assert.match(error.hint ?? '', /give the text on the line itself, or in a file/);
    assert.equal((await batch('new t.md --body text')).ok, true);
    assert.equal(desk.read('t.md'), 'text\n');
    await expectFollowed(desk, [
      [
        'watch a.md --once --timeout 100ms',
        'condition_not_met',
        /wait longer: --timeout 15m/,
        async () => {
          const [{ commit }] = (await desk.ok('log', '--limit', '1')).items as [Json];
          await desk.ok('set', 'a.md', 'k=1');
          return `watch a.md --once --timeout 15m --since ${commit}`;
        },
      ],
    ]);
  });

  it('leads on from a board', async () => {
    const server = await desk.serve('board');
    const browser = await Browser.signedIn(server.address);
    const refused = async (code: string, ...asked: Parameters<Browser['ask']>): Promise<string> => {
      const { error } = JSON.parse((await browser.ask(...asked)).text) as Document;
      assert.equal(error?.code, code);
      return error.hint ?? '';
    };
    try {
      const { columns } = await browser.get<Board>('api/cards');
      const loadCard = (wanted: string): string => {
        const cards = columns.flatMap(({ cards }) => cards);
        return `api/cards/${cards.find(({ path }) => path === wanted)?.id}`;
      };
      const [card, other] = [loadCard('a.md'), loadCard('b.md')];
      const { version } = await browser.get<{ version: string }>(card);
      const set = { ' k': 1 };
      assert.match(await refused('invalid', 'POST', card, { version, set }), /choose another name/);
      await browser.post(card, { version, set: { k: 1 } });
      assert.match(desk.read('a.md'), /^k: 1$/m);

      await desk.ok('set', 'a.md', 'k=2', '--strong');
      const [{ commit }] = (await desk.ok('log', '--limit', '1')).items as [Json];
      const [, ...undo] = splitWords(
        /wn undo \S+/.exec(await refused('invalid', 'POST', `${card}/undo`, { commit }))?.[0] ?? '',
      );
      const { failure } = await desk.run(...undo);
      const [, ...back] = splitWords(/wn set [^;]+/.exec(failure?.hint ?? '')?.[0] ?? '');
      await desk.ok(...back);
      assert.match(desk.read('a.md'), /^k: 1$/m);

      await desk.ok('rm', 'b.md');
      assert.match(await refused('not_found', 'GET', other), /to look for it: wn log/);
      const [last] = (await desk.ok('log')).items as [Json];
      await desk.ok('undo', last.commit);
      await browser.get(other);
    } finally {
      await server.stop();
    }
  });
});
