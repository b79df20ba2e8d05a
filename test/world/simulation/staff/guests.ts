/** The ways by which a device gets a right without becoming a member's. */
import assert from 'node:assert/strict';
import type { SimMachine } from '../../world.js';
import type { Device } from './model.js';
import { SERVER_URL, type Office } from './office.js';

const PARTLY = 3;
const FOR_EVER = ['--expires', '0'];

/** Only the storage itself has its decisions, so such a copy is whole after its first sync there. */
async function copyFromDevice(office: Office, guest: SimMachine, ...argv: string[]): Promise<void> {
  const { exit, failure } = await guest.run(...argv);
  assert.ok(exit === 0 || (exit === PARTLY && office.shape.decider === 'bucket'), failure?.message);
}

/** Each returns the files of the secrets that it has made. */
const WAYS = {
  async ticket(office, by, guest) {
    const ticket = office.newFile('ticket');
    await office.insist(by, 'invite', ...FOR_EVER, '--via', office.hub.url, '--out', ticket);
    await office.join(guest.name, ticket);
    return [ticket];
  },
  async grant(office, by, guest) {
    const { request } = await guest.ok('request');
    await by.ok('cap', 'grant', request, ...FOR_EVER, '--via', office.hub.url);
    await office.insist(guest, 'clone', office.hub.url, '.');
    return [];
  },
  async pairing(office, by, guest) {
    const words = office.newFile('words');
    const pairing = by.start('pair', '--act', 'write', '--via', office.hub.url, '--out', words);
    await office.world.until(() => pairing.output.includes('wn join') || !pairing.isRunning);
    await copyFromDevice(office, guest, 'join', words, '.');
    assert.equal((await pairing.wait()).exit, 0, pairing.output);
    return [];
  },
  async agent(_office, by, guest) {
    await by.ok('clone', '.', guest.folder, '--as', guest.name);
    return [];
  },
  /** A browser can't sync by itself. So the machine joins with the secret in the browser's address. */
  async board(office, by, guest) {
    const { text } = await by.run('board', '--at', 'https://a1', '--phone', '--for', '0', '--json');
    const ticket = new URL(JSON.parse(text.split('\n')[0]!).address).searchParams.get('key')!;
    // By its name, since another remote may be the laptop of a former member.
    if (office.hub.device?.machine !== by)
      await office.insist(by, 'sync', await office.nameOf({ machine: by }, office.hub));
    await office.join(guest.name, ticket, '--via', office.hub.url);
    return [];
  },
  async login(office, by, guest) {
    await office.insist(by, 'sync', await office.nameOf({ machine: by }, office.remotes.at(-1)!));
    await copyFromDevice(office, guest, 'clone', SERVER_URL, '.', '--grant');
    return [];
  },
} satisfies Record<
  string,
  (office: Office, by: SimMachine, guest: SimMachine) => Promise<string[]>
>;

type GuestWay = keyof typeof WAYS;

export function guestWaysOf({ shape }: Office): GuestWay[] {
  return (Object.keys(WAYS) as GuestWay[]).filter((way) => way !== 'login' || shape.hasServer);
}

export async function admitGuest(office: Office, sponsor: Device, way: GuestWay): Promise<Device> {
  // A ticket alone needs no connection between the two.
  if (way !== 'ticket') office.heal();
  // Otherwise the sponsor may not know of its role yet.
  await office.sync(sponsor, office.hub, { insists: true });
  const machine = office.machine(office.newName('guest'));
  const secrets = await WAYS[way](office, sponsor.machine, machine);
  sponsor.secrets.push(...secrets);
  const guest = office.addDevice(machine, null, { secrets, ...(way !== 'login' && { sponsor }) });
  if (way === 'ticket') return guest;
  // The others know the right only once its giver has sent it.
  if (way === 'login') await office.sync(sponsor, office.remotes.at(-1)!, { insists: true });
  await office.sync(sponsor, office.hub, { insists: true });
  if (way === 'pairing' || way === 'login') await office.sync(guest, office.hub, { insists: true });
  return guest;
}
