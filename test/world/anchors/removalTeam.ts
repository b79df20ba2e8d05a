/** A team with anchors, for the tests of `wn anchors remove`. */
import { stripVTControlCharacters } from 'node:util';
import type { SimMachine, SimWorld } from '../world.js';

/** Ann's workspace with an anchor on each host, and Ben, who knows them all. */
export async function team(
  world: SimWorld,
  hosts: string[],
  { members = false, flags = [] as string[] } = {},
) {
  const [ann, ben] = [world.machine('ann'), world.machine('ben')];
  ann.write('t.md', '---\nbuild: 0\n---\n');
  await ann.ok('init', '--no-recovery-key');
  await ann.ok('commit');
  if (members) await ann.ok('member', 'init', '--yes');
  const anchors = [];
  for (const host of hosts) {
    anchors.push(await world.machine(host).serveAnchor());
    await ann.ok('anchors', 'add', anchors.at(-1)!.address, ...flags);
  }
  const invite = members ? ['member', 'add', 'ben'] : ['invite', '--act', 'write,strong'];
  await ann.ok(...invite, '--out', '../ticket');
  await ann.ok('sync');
  await ben.ok('join', '../ticket', '.');
  await ben.ok('sync');
  await ann.ok('sync');
  await world.advance(2_000);
  return { ann, ben, anchors };
}

export async function commit(machine: SimMachine, path: string): Promise<void> {
  machine.write(path, 'Private.\n');
  await machine.ok('commit', '-m', `add ${path}`);
}

/** Whether the anchor on that host has the commit that added `path`, once anchors have had time to pass it on. */
export async function has(world: SimWorld, host: string, path: string): Promise<boolean> {
  await world.advance(10_000);
  const machine = world.machine(host);
  const [{ path: copy }] = (await machine.ok('anchor', 'list', '--root', 'root')).workspaces;
  return JSON.stringify(await machine.ok('log', '-C', copy)).includes(`add ${path}`);
}

/** What a terminal shows, in one line. */
export async function screenOf(machine: SimMachine, ...argv: string[]): Promise<string> {
  const shell = { cwd: machine.folder, env: {}, terminal: { hasStdout: true, answers: [] } };
  const command = machine.startWith(shell, argv);
  await command.wait();
  return stripVTControlCharacters(command.output).replaceAll(/\s+/g, ' ');
}

export const THREE = ['a1', 'a2', 'a3'];
