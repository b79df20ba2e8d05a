import assert from 'node:assert/strict';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Device, discard, scratch } from '../support/device.js';
import { skip, whyNo } from '../support/skip.js';

describe('WN_BUILD in the hooks of a server', () => {
  let top: string;
  afterEach(() => discard(top));

  for (const publishes of [false, true]) {
    it(`names the build whose files they see, ${publishes ? 'behind' : 'without'} a link`, async function () {
      top = scratch();
      const why = whyNo('sh', '-ctrue', 'a POSIX shell');
      if (why !== null) skip(this, why);
      const desk = new Device(join(top, 'desk'), 'desk');
      const web = desk.in(join(top, 'web'));
      const log = join(top, 'log');
      const say = (hook: string) => `echo "${hook} [$WN_BUILD] $(cat site/page)" >> '${log}'`;
      const release = async (build: string): Promise<void> => {
        mkdirSync(join(top, 'dist'), { recursive: true });
        writeFileSync(join(top, 'dist/page'), `page ${build}`);
        await desk.json(['deploy', '../dist', '--to', 'site', '--build', build, '--wait', '0']);
      };
      desk.write('notes.md', 'Notes.\n');
      await desk.json(['init', '--no-recovery-key']);
      await desk.json(['commit']);
      await release('1');
      await desk.json(['clone', '.', web.root, '--as', 'web', '--act', 'read']);
      await web.json(['config', 'receive.tag', 'live']);
      if (publishes) await web.json(['config', 'publish.link', join(top, 'live')]);
      await web.json(['config', 'hooks.check', say('check')]);
      await web.json(['config', 'hooks.arrived', say('arrived')]);
      writeFileSync(log, '');
      for (const step of [
        () => release('2; $(x)'),
        () => desk.json(['deploy', '--undo', '2; $(x)', '--wait', '0']),
        () => desk.json(['tag', '--force', 'live', 'live@{1}']),
      ]) {
        await step();
        await web.json(['sync']);
      }
      const seen = ['[2; $(x)] page 2; $(x)', '[1] page 1', '[] page 2; $(x)'];
      const hooks = publishes ? ['check', 'arrived'] : ['arrived'];
      assert.deepEqual(
        readFileSync(log, 'utf8').trimEnd().split('\n'),
        seen.flatMap((line) => hooks.map((hook) => `${hook} ${line}`)),
      );
    });
  }
});
