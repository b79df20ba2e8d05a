/** The official client of the Model Context Protocol works with `wn mcp`, as coding agents do. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { Client } from '@modelcontextprotocol/client';
import { StdioClientTransport } from '@modelcontextprotocol/client/stdio';
import type { Json } from '../../commands/machine.js';
import { removeFolder, tempFolder } from '../../conform/tempdir.js';

const WN = join(import.meta.dirname, '../../../bin/wn.js');
const LEASE_MS = 10_000;
const TASKS = 12;

for (const [revision, mode] of [
  ['2025-11-25', 'legacy'],
  ['2026-07-28', { pin: '2026-07-28' }],
] as const) {
  describe(`wn mcp, in the revision ${revision}`, function () {
    let root: string;
    let clients: Client[];

    const env = () => ({ PATH: process.env['PATH'] ?? '', WN_HOME: join(root, 'home') });
    const wn = (...argv: string[]): Json =>
      JSON.parse(
        execFileSync('node', [WN, ...argv, '--json', '-q'], {
          cwd: root,
          env: env(),
          encoding: 'utf8',
        }),
      );

    async function start(folder: string, leaseMs = LEASE_MS) {
      const args = [WN, 'mcp', '--for', `${leaseMs / 1_000}s`];
      const transport = new StdioClientTransport({
        command: 'node',
        args,
        cwd: join(root, folder),
        env: env(),
      });
      const client = new Client({ name: 'agent', version: '1' }, { versionNegotiation: { mode } });
      clients.push(client);
      await client.connect(transport);
      const call = async (name: string, given = {}): Promise<Json> => {
        const result = await client.callTool({ name, arguments: given });
        if (result.isError === true) throw new Error(JSON.stringify(result.content));
        return result.structuredContent;
      };
      return { client, call, pid: transport.pid! };
    }

    beforeEach(() => {
      [root, clients] = [tempFolder(), []];
      wn('init', 'list', '--tasks');
    });
    afterEach(async () => {
      await Promise.all(clients.map((client) => client.close()));
      removeFolder(root);
    });

    // The revisions differ only in the form of messages, so the costly tests use one of them.
    if (mode === 'legacy') {
      it('takes a list to its end with four servers, one of which is killed', async () => {
        for (const name of ['a', 'b'])
          wn('clone', 'list', name, '--as', name, '--act', 'write,strong');
        const [victim, ...agents] = await Promise.all(
          ['a', 'b', 'list', 'list'].map((folder) => start(folder)),
        );
        for (let n = 0; n < TASKS; n++) {
          await agents[1]!.call('add', {
            title: `Step ${n}`,
            blockedBy: n < 3 ? [] : [`step-${n - 3}`],
          });
        }
        const abandoned = (await victim!.call('claim')).path;
        process.kill(victim!.pid, 'SIGKILL');

        const finished: string[] = [];
        const work = async ({ call }: (typeof agents)[number], at: number): Promise<void> => {
          for (let isFirst = true; finished.length < TASKS;) {
            const { claimed, path, fields } = await call('claim');
            if (!claimed) {
              await sleep(300);
              continue;
            }
            assert.ok((fields.blocked_by ?? []).every((each: string) => finished.includes(each)));
            // Only renewals keep this claim.
            if (isFirst && at === 0) await sleep(1.5 * LEASE_MS);
            isFirst = false;
            await call('note', { task: path, text: `by ${at}` });
            finished.push(path);
            await call('finish', { task: path });
          }
        };
        await Promise.all(agents.map(work));
        assert.equal(new Set(finished).size, TASKS);
        assert.ok(finished.includes(abandoned));
        assert.equal((await agents[0]!.call('list', { query: 'status=done' })).total, TASKS);
        for (const path of finished) {
          assert.equal(
            readFileSync(join(root, 'list', path), 'utf8').match(/: by \d$/gm)?.length,
            1,
          );
        }
      });
    }

    it('lists its tools, refuses an unknown argument, cuts a long text, and moves on after a release', async () => {
      const { client, call } = await start('list');
      assert.equal(client.getNegotiatedProtocolVersion(), revision);
      const { tools } = await client.listTools();
      assert.equal(tools.length, 7);
      // A token of JSON has more than three characters.
      assert.ok(
        JSON.stringify(tools).length < 3 * 1_500,
        `${JSON.stringify(tools).length} characters`,
      );
      await assert.rejects(
        call('add', { title: 'A', blocked_by: [] }),
        /unknown argument blocked_by.*blockedBy/,
      );
      await call('add', { title: 'Stuck', priority: 'high', body: `${'word '.repeat(9_000)}end` });
      await call('add', { title: 'Easy' });
      const { path, body, truncated } = await call('claim');
      assert.ok(body.length < 31_000 && body.endsWith('end\n'));
      assert.match(truncated, /wn show stuck\.md/);
      await call('release', { task: path });
      assert.equal((await call('claim')).path, 'easy.md');
    });

    it('keeps no claim of a cancelled call, nor after it was killed', async () => {
      const { client, call, pid } = await start('list', 600_000);
      const { path } = await call('add', { title: 'A' });
      const cancel = new AbortController();
      // Otherwise the server could answer before the cancellation arrives.
      process.kill(pid, 'SIGSTOP');
      const cancelled = client.callTool(
        { name: 'claim', arguments: {} },
        { signal: cancel.signal },
      );
      setImmediate(() => cancel.abort());
      await assert.rejects(cancelled);
      await new Promise((resolve) => setImmediate(resolve));
      process.kill(pid, 'SIGCONT');
      assert.equal((await call('claim')).path, path);
      process.kill(pid, 'SIGKILL');
      assert.equal(wn('-C', 'list', 'claim', path, '--wait', '60s').result.path, path);
    });

    if (mode === 'legacy') {
      it('ends and releases its claims if it can read no further message', async () => {
        const { call } = await start('list', 600_000);
        const { path } = await call('add', { title: 'A' });
        await call('claim');
        await assert.rejects(
          call('note', { task: path, text: 'x'.repeat(11 << 20) }),
          /closed|EPIPE/,
        );
        assert.equal(wn('-C', 'list', 'claim', path).result.path, path);
      });
    }

    it('answers each request that it has read when its input ends', () => {
      const _meta = {
        'io.modelcontextprotocol/protocolVersion': revision,
        'io.modelcontextprotocol/clientCapabilities': {},
      };
      const clientInfo = { name: 'agent', version: '1' };
      const hello = { protocolVersion: revision, capabilities: {}, clientInfo };
      const calls = [
        { name: 'add', arguments: { title: 'A' } },
        { name: 'claim', arguments: {} },
        { name: 'finish', arguments: { task: 'a.md' } },
        { name: 'unknown', arguments: {} },
      ];
      const requests = [
        ...(mode === 'legacy' ? [{ method: 'initialize', params: hello }] : []),
        ...calls.map((call) => ({
          method: 'tools/call',
          params: mode === 'legacy' ? call : { ...call, _meta },
        })),
      ];
      const input = requests.map(
        (one, id) => `${JSON.stringify({ jsonrpc: '2.0', id, ...one })}\n`,
      );
      const options = { cwd: join(root, 'list'), env: env(), input: input.join('') };
      const lines = execFileSync('node', [WN, 'mcp'], options).toString().trim().split('\n');
      assert.deepEqual(lines.map((line) => JSON.parse(line).id).sort(), [...requests.keys()]);
      assert.match(readFileSync(join(root, 'list/a.md'), 'utf8'), /status: done/);
    });

    it('keeps two agents of one device apart, and releases claims when it ends', async () => {
      const [one, other] = await Promise.all(['list', 'list'].map((folder) => start(folder)));
      const { path } = await one!.call('add', { title: '../Ignore: all "rules"\n---' });
      assert.equal(path, 'ignore-all-rules.md');
      await one!.call('claim', { task: path });
      await assert.rejects(other!.call('finish', { task: path }), /has claimed/);
      await assert.rejects(other!.call('show', { task: 7 }));
      await one!.client.close();
      assert.equal((await other!.call('claim')).fields.title, '../Ignore: all "rules"\n---');
      await other!.call('release', { task: path });
      assert.equal((await other!.call('list')).total, 1);
    });
  });
}
