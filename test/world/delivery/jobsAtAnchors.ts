/** Three anchors, a server for each tag, and a job whose calls a test can watch and change. */
import fs from 'node:fs';
import { join } from 'node:path';
import { filesOn } from '../folders/devices.js';
import { tap } from '../runner/tap.js';
import type { SimCommand, SimWorld } from '../world.js';
import { startSite } from './site.js';

export const TAGS = ['canary', 'live'];
export const BOTH = TAGS.flatMap((tag) => ['--tag', tag]);
export type Files = Record<string, string>;

export const filesOfBuild = (build: number): Files => ({
  [build % 2 === 0 ? 'docs' : 'docs/index.html']: 'Docs.\n',
  [`js/${build}.js`]: `run(${build});\n`,
  'index.html': `${build}\n`,
  empty: '',
  'private/.htaccess': 'deny\n',
  'private/plan.html': 'Plan.\n',
});

export const hasMadeCopy = ({ output }: SimCommand): boolean =>
  output.includes('making a temporary copy');

/** What a job has printed, without its debug log. */
export const saidBy = ({ output }: SimCommand): string => output.replace(/^\d{4}-\S+Z .*\n/gm, '');

export async function startJobs(world: SimWorld, anchorCount = 3) {
  const wire = tap(world);
  const site = await startSite(world, anchorCount);
  const { desk } = site;
  desk.write('conf/auth.conf', 'deny all\n');
  desk.write('deploy.md', 'Whoever has the claim on this file may deploy.\n');
  await desk.ok('commit');
  for (const tag of TAGS) await desk.ok('tag', '--force', tag);
  const servers = {
    canary: await site.addServer('web0', { settings: ['receive.tag=canary'] }),
    live: await site.addServer('web1'),
  };
  for (const web of Object.values(servers)) web.start('sync', '--follow');
  const job = world.machine('job');
  const start = (files: Files, ...words: string[]): SimCommand => {
    fs.rmSync(join(job.folder, 'dist'), { recursive: true, force: true });
    for (const [path, text] of Object.entries(files)) job.write(`dist/${path}`, text);
    const env = { WN_LOG: 'debug', WN_TICKET: fs.readFileSync(site.ticket, 'utf8') };
    const argv = ['deploy', ...words, '--wait', '30s', '--ticket', 'env:WN_TICKET'];
    return job.startWith({ cwd: job.folder, env }, argv);
  };
  const run = async (files: Files, ...words: string[]): Promise<SimCommand> => {
    const command = start(files, ...words);
    await command.wait();
    return command;
  };
  const wordsOf = (build: number): string[] => ['dist', '--to', 'site', '--build', `${build}`];
  return {
    ...{ ...site, wire, start, run, wordsOf },
    release: (build: number, ...words: string[]) =>
      run(filesOfBuild(build), ...wordsOf(build), ...words),
    served: (tag: string): Files => filesOn(servers[tag]),
  };
}
