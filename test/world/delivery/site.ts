/** A desk with the tag live, anchors, servers that follow the tag, and jobs that have only a ticket. */
import fs from 'node:fs';
import { join } from 'node:path';
import type { SimMachine, SimWorld } from '../world.js';

const hookOf = ({ world, name }: SimMachine): string =>
  `test ! -e ${join(world.root, `broken-${name}`)}`;

/** Refuses the release `typo`. */
export const CHECK = 'hooks.check=test ! -e typo.html';

export async function startSite(world: SimWorld, anchorCount: number) {
  const desk = world.machine('desk');
  desk.write('index.html', 'v1\n');
  await desk.ok('init', '--no-recovery-key');
  await desk.ok('commit', '-m', 'v1');
  await desk.ok('tag', 'live');
  const anchors = new Map<string, Awaited<ReturnType<SimMachine['serveAnchor']>>>();
  for (let n = 1; n <= anchorCount; n++) {
    anchors.set(`a${n}`, await world.machine(`a${n}`).serveAnchor());
    await desk.ok('anchors', 'add', anchors.get(`a${n}`)!.address);
  }
  const invite = async (name: string, ...words: string[]): Promise<string> => {
    const file = join(world.root, `${name}.ticket`);
    await desk.ok('invite', ...words, '--out', file);
    await desk.run('sync');
    return file;
  };
  const ticket = anchorCount > 0 ? await invite('ci', '--act', 'write,strong,execute') : '';
  const jobWords = (words: string[]) => ['tag', ...words, '--ticket', ticket];

  /** `settings` replace the tag and the hook. `via` is the address in the server's ticket. */
  const addServer = async (name: string, { via = '', settings = [] as string[] } = {}) => {
    const machine = world.machine(name);
    const file = await invite(name, '--act', 'read', ...(via ? ['--via', via] : []));
    const all = ['receive.tag=live', `hooks.arrived=${hookOf(machine)}`, ...settings];
    const given = new Map(all.map((each) => [each.split('=')[0], each]));
    const flags = [...given.values()].flatMap((each) =>
      each.endsWith('=') ? [] : ['--config', each],
    );
    await machine.ok('join', file, '.', ...flags);
    await machine.ok('sync');
    return machine;
  };
  const setBroken = ({ name }: SimMachine, isBroken = true): void => {
    const file = join(world.root, `broken-${name}`);
    if (isBroken) fs.writeFileSync(file, '');
    else fs.rmSync(file, { force: true });
  };
  const commit = async (text: string): Promise<void> => {
    desk.write('index.html', `${text}\n`);
    if (text === 'typo') desk.write('typo.html', '');
    else if (desk.has('typo.html')) desk.remove('typo.html');
    await desk.ok('commit', '-m', text);
    await desk.run('sync');
  };
  /** Returns the id of the state. */
  const release = async (text: string): Promise<string> => {
    await commit(text);
    const { state } = await desk.ok('tag', '--force', 'live');
    await desk.run('sync');
    return state;
  };
  /** A running anchor ages its reports by the monotonic clock, which `world.jump` doesn't move. */
  const skipTime = async (ms: number): Promise<void> => {
    for (const anchor of anchors.values()) await anchor.stop();
    world.jump(ms);
    for (const name of anchors.keys()) anchors.set(name, await world.machine(name).serveAnchor());
  };
  return {
    ...{ desk, anchors, ticket, addServer, setBroken, commit, release, skipTime },
    job: (...words: string[]) => world.machine('ci').run(...jobWords(words)),
    startJob: (...words: string[]) => world.machine('ci').start(...jobWords(words)),
  };
}

/** The exit code of a wait, and `NAME STATUS OUTCOME` for each server. */
export function verdictOf({ exit, result }): readonly (string | number)[] {
  const rows = (result?.servers ?? []).map(
    ({ deviceName, status, outcome }) => `${deviceName} ${status} ${outcome ?? '-'}`,
  );
  return [exit, ...rows];
}
