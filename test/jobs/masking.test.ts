/** The worker masks secrets in all that it stores of a job, and no script computes with a mask. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { SECRET_CHARS_MAX } from '../../src/core/text/secretPatterns.js';
import { JOB_STEP_OUTPUT_CHARS_MAX } from '../../src/jobs/model/limits.js';
import { BoundedOutput } from '../../src/jobs/model/output.js';
import { secretValuesOf } from '../../src/jobs/worker/logins.js';
import { workspaceOfOne, type Machine, type Server } from '../commands/machine.js';
import { inWorld } from '../world/load.js';

const LOGIN = 'mUp4 zQ!w "k7&r';
const TOKEN = `ghp_${'a1B2'.repeat(9)}`;

describe('the secret values of a worker', () => {
  const valuesOf = (env: Record<string, string>) =>
    secretValuesOf({ env, cwd: import.meta.dirname });

  it('are those whose names mark a secret', () => {
    const secret = `AWS_SECRET_ACCESS_KEY AWS_ACCESS_KEY_ID PGPASSWORD MYSQL_PWD DB_PASS SSHPASS
      NPM_TOKEN npm_config__authToken OPENAI_KEY_PROD APIKEY TF_VAR_dbPass SECRET_KEY_BASE
      REDISCLI_AUTH GITHUB_PAT RESTIC_PASSPHRASE GOOGLE_CREDENTIALS SLACK_WEBHOOK_URL`;
    const other = `USER PATH GIT_AUTHOR_NAME KEYBOARD MONKEY BYPASS_FOR PASSENGER_APP_ENV GIT_ASKPASS
      TOKENIZERS_CACHE SECRET_NAME AUTH_PROVIDER TOKEN_FILE GIT_CONFIG_KEY_0`;
    const found = `${secret} ${other}`
      .split(/\s+/)
      .filter((name) => valuesOf({ [name]: LOGIN })[0]);
    assert.deepEqual(found, secret.split(/\s+/));
  });

  it('are not short, and no path, number or switch', () => {
    const paths = [
      '/run/secrets/db',
      '~/Keys/db',
      './Keys/db',
      'C:\\Keys\\db',
      import.meta.filename,
    ];
    for (const API_KEY of ['seven77', '86400000', 'Disabled', ...paths])
      assert.deepEqual(valuesOf({ API_KEY }), []);
    for (const API_KEY of ['eight888', `/${'mUp4'.repeat(4)}/${'k7Zr'.repeat(5)}xy`])
      assert.deepEqual(valuesOf({ API_KEY }), [API_KEY]);
  });

  it('include the login in a URL', () => {
    const env = {
      https_proxy: 'http://ann:p@ssword@proxy:3128',
      SITE: 'https://a.example:80/@ann',
    };
    assert.deepEqual(valuesOf(env), ['ann:p@ssword']);
  });
});

describe('a log', () => {
  function logOf(values: readonly string[], printed: Uint8Array): string {
    const output = new BoundedOutput(values);
    output.add(printed);
    output.end();
    return output.text();
  }

  const encodings = {
    'UTF-8': (text: string) => Buffer.from(text),
    'UTF-16LE': (text: string) => Buffer.from(text, 'utf16le'),
    'UTF-16BE': (text: string) => Buffer.from(text, 'utf16le').swap16(),
  };
  for (const [name, encode] of Object.entries(encodings))
    it(`shows no part of a value in ${name}, wherever its chunks end`, () => {
      for (const value of [LOGIN, 'mÜp4 пароль mÜ'])
        for (const before of [0, 3 * SECRET_CHARS_MAX - 9, 4 * SECRET_CHARS_MAX - 9]) {
          const output = new BoundedOutput([value]);
          const shown = () => output.text().replace(/[ \ufffd]+/g, '');
          output.add(Buffer.alloc(before, ' '));
          for (const byte of encode(`A=${value};`)) {
            output.add(Uint8Array.of(byte));
            assert.ok('A=[masked];'.startsWith(shown()), shown());
          }
          output.add(Buffer.alloc(4 * SECRET_CHARS_MAX - before, ' '));
          output.end();
          assert.equal(shown(), 'A=[masked];');
        }
    });

  it('masks a value in JSON, each of its lines, and values that overlap', () => {
    const values = [LOGIN, 'first line\nsecond line', 'abcd-efgh', 'efgh-ijkl'];
    const printed = `${JSON.stringify(LOGIN)} > first line\r\n> second line abcd-efgh-ijkl`;
    assert.equal(
      logOf(values, Buffer.from(printed)),
      '"[masked]" > [masked]\r\n> [masked] [masked]',
    );
  });

  it('masks a value that is longer than any token', () => {
    const value = Array.from({ length: SECRET_CHARS_MAX }, (_, at) => at).join('x');
    const output = new BoundedOutput([value]);
    for (const chunk of value.match(/.{1,4000}/g)!) output.add(Buffer.from(chunk));
    output.end();
    assert.equal(output.text(), '[masked]');
  });

  it('keeps a text that only begins like a value', () => {
    assert.equal(logOf([LOGIN], Buffer.from('mUp4 zQ')), 'mUp4 zQ');
  });
});

describe('a job with secrets', () => {
  let desk: Machine;
  let dispose: () => void;
  let engine: Server;

  before(async () => {
    const files = { '.wnignore': '*.local\n', 'known.txt': 'password: postgres' };
    ({ desk, dispose } = await workspaceOfOne(files));
    Object.assign(desk.env, { DB_PASSWORD: LOGIN, PGPASSWORD: 'postgres' });
    engine = await desk.serve('engine', '--listen', '127.0.0.1:0');
  });

  after(async () => {
    await engine.stop();
    dispose();
  });

  const printing = (code: string) => [process.execPath, '-e', `process.stdout.write(${code})`];
  const run = (code: string, options = {}) =>
    `job.run(${JSON.stringify(printing(code))}, ${JSON.stringify(options)})`;

  async function ended(name: string, ...words: readonly string[]) {
    await desk.ok('job', 'submit', '--name', name, ...words);
    await desk.ok('worker', '--once', '--engine', engine.address);
    const job = await desk.ok('job', 'show', name);
    const log = await desk.text('job', 'logs', name);
    assert.doesNotMatch(JSON.stringify(job) + log, /mUp4|a1B2a1B2/);
    return { ...job, log };
  }

  /** In the script, `tried` returns the name of the error that its function throws. */
  function script(name: string, body: string) {
    const tried =
      'const tried = (read) => { try { return read(); } catch ({ name }) { return name; } }';
    desk.write(`${name}.js`, `${tried};\nexport default async (job) => { ${body} };`);
    return ended(name, `${name}.js`);
  }

  it('gets the worker’s login, but its log doesn’t', async () => {
    const code = '`${process.env.DB_PASSWORD},${process.env.DB_PASSWORD.length}`';
    const { log } = await ended('prints', '--', ...printing(code));
    assert.equal(log.trim(), `[masked],${LOGIN.length}`);
  });

  for (const [name, code] of [
    ['token', `'ghp_' + 'a1B2'.repeat(9) + ',4'`],
    ['login', `process.env.DB_PASSWORD + ',4'`],
  ] as const)
    it(`fails instead of writing a masked ${name} into a file`, async () => {
      const body = `const ran = await ${run(code)}; await job.write('report.csv', ran.output);`;
      const { state, reason, steps, log } = await script(name, body);
      assert.deepEqual(
        [state, desk.has('report.csv'), log.trim()],
        ['failed', false, '[masked],4'],
      );
      assert.match(reason, /^Masked: the worker has masked a secret in the step's output/);
      assert.deepEqual(steps[0].result, { exit: 0, output: '[masked],4' });
    });

  it('goes on if it doesn’t use the masked output as data', async () => {
    const { result, log } = await script(
      'ignores',
      `const ran = await ${run('process.env.DB_PASSWORD')};
       job.log(ran);
       const error = await ${run('process.env.DB_PASSWORD, () => process.exit(3)')}.catch((e) => e);
       return [ran, ran.exit, tried(() => JSON.stringify(ran)), error.exit, tried(() => error.output)];`,
    );
    assert.deepEqual(result, [{ exit: 0, output: '[masked]' }, 0, 'Masked', 3, 'Masked']);
    assert.match(log, /\{"exit":0,"output":"\[masked\]"\}/);
  });

  it('reads an output that no mask has changed', async () => {
    const padded = (chars: number) => run(`process.env.DB_PASSWORD + ' '.repeat(${chars})`);
    const { result } = await script(
      'reads',
      `const all = [await ${run(`'[masked]'`)}, await ${padded(JOB_STEP_OUTPUT_CHARS_MAX)},
         await ${padded(JOB_STEP_OUTPUT_CHARS_MAX - 1)}];
       return all.map((ran) => tried(() => ran.output.length));`,
    );
    assert.deepEqual(result, [8, JOB_STEP_OUTPUT_CHARS_MAX, 'Masked']);
  });

  it('reads a file with a login only if the history has that login', async () => {
    desk.write('env.local', `DB=${LOGIN}`);
    const { result } = await script(
      'files',
      `return [await job.read('env.local').catch(({ code }) => code), (await job.read('known.txt')).text];`,
    );
    assert.deepEqual(result, ['secret', 'password: postgres']);
  });

  it('can’t read a masked body or header of a response', async () => {
    const page = `AIza${'Sy'.repeat(17)}x`;
    const server = createServer(({ url, headers }, response) => {
      const bodies: Record<string, unknown> = { '/token': TOKEN, '/gone': TOKEN, '/login': LOGIN };
      response.writeHead(url === '/gone' ? 410 : 200, {
        'content-type': 'application/json',
        ...(url === '/header' && { etag: TOKEN }),
      });
      response.end(JSON.stringify({ value: headers.authorization ?? bodies[url!] ?? page }));
    });
    await once(server.listen(0, '127.0.0.1'), 'listening');
    const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}/`;
    const secrets = `HOOK: { value: Bearer mUp4, for: ['${url}'] }`;
    writeFileSync(join(desk.home, 'secrets.yaml'), secrets, { mode: 0o600 });
    const { result } = await script(
      'requests',
      `const seen = [];
       for (const path of ['token', 'gone', 'login', 'echo', 'header']) {
         const secret = path === 'echo' ? { authorization: 'HOOK' } : {};
         const got = await job.http.get('${url}' + path, { secret }).catch((error) => error);
         seen.push([got.status, tried(() => got.body.value.length), tried(() => typeof got.headers)]);
       }
       return seen;`,
    ).finally(() => server.close());
    assert.deepEqual(result, [
      [200, 'Masked', 'object'],
      [410, 'Masked', 'object'],
      [200, 'Masked', 'object'],
      [200, 'Masked', 'object'],
      [200, page.length, 'Masked'],
    ]);
  });

  it('can’t read a mask after it was resumed, or in another job’s result', () =>
    inWorld(async (world) => {
      const ann = world.machine('ann');
      const token = `'ghp_' + 'a1B2'.repeat(9)`;
      ann.write('object.js', `export default () => ({ rows: 4, token: ${token} });`);
      ann.write('text.js', `export default () => ${token};`);
      ann.write(
        'parent.js',
        `const tried = async (read) => { try { return await read(); } catch ({ name }) { return name; } };
        export default async (job) => {
          const ran = await job.run(['echo', ${token}]);
          await job.sleep('10s');
          const child = await job.submit('object.js');
          return Promise.all([() => ran.output, () => child.rows, () => child.token,
            () => job.submit('text.js')].map(tried));
        };`,
      );
      await ann.ok('init', '--no-recovery-key');
      await ann.ok('commit');
      await ann.ok('job', 'submit', '--name', 'parent', 'parent.js');
      const worker = ann.start('worker');
      await world.until(() => /parent \(1\): (succeeded|failed)/.test(worker.output), 600_000);
      const { result } = await ann.ok('job', 'show', 'parent');
      assert.deepEqual(result, ['Masked', 4, 'Masked', 'Masked']);
    }));
});
