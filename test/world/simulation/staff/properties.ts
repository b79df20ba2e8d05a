/**
 * The three properties of a run with staff. `docs/design/threats.md` states each exception as a limit.
 *
 * 1. Each command that changes the roster is done, counted as a vote, or refused, as the model says.
 *    Once the network is whole and all have synced, each device with a right lists the model's
 *    members, roles, devices, guests and votes, may commit exactly if its role allows that, and has
 *    the same notes as all others.
 * 2. A device whose right has ended gets no byte of a note whose author had heard of that end, and
 *    its keys open no such note in the bucket. That also holds for a new device that joins with its
 *    secrets. A copy that hasn't heard of the end may still serve it, and show its later notes. But
 *    no copy that has heard shows a note that the device made after the command that ended its right.
 *    The group's decisions are final, though. So after a removal that exits with 3, the device's
 *    strong commits and changes of the roster count until the voters have heard of the removal.
 *    And a voter that is cut off from the leader may get such a note from another anchor first.
 * 3. A note stays if its author had the right to write, and keeps it. If that right ends without
 *    `--since`, the note stays if the ending device had it, or a remote which that device could reach.
 *    A bucket's files are sealed for the devices that their writer knows. If the ending device isn't
 *    among those, the command must warn instead.
 */
import assert from 'node:assert/strict';
import type { Json } from '../../../commands/machine.js';
import {
  filesBelow,
  findSecrets,
  storageKeysIn,
  type NamedBytes,
} from '../../../support/findSecrets.js';
import type { Device, Note, StaffModel } from './model.js';
import type { Office } from './office.js';

/** Property 2, for reading. A bundle has no lock, so nobody gives one to a former member here. */
export function checkNothingLeaked({ model, world }: Office, devices: readonly Device[]): void {
  const stored = world.network.buckets.flatMap(({ files }) =>
    [...files].map(([name, { bytes }]): NamedBytes => [name, bytes]),
  );
  for (const device of devices) {
    const { folder, name } = device.machine;
    const hidden = model.notes.filter(({ hiddenFrom }) => hiddenFrom.has(device.heirOf ?? device));
    if (hidden.length === 0) continue;
    const pattern = new RegExp(hidden.map(({ path }) => path.replace('.', '\\.')).join('|'));
    const keys = storageKeysIn(folder);
    const found = [...filesBelow(folder), ...stored].flatMap((file) => {
      try {
        return findSecrets([file], pattern, keys);
      } catch (error) {
        // The device has no key for this file.
        if (error instanceof assert.AssertionError) return [];
        throw error;
      }
    });
    assert.ok(found.length === 0, `property 2: ${name} has no right, but can read ${found[0]}`);
  }
}

/** Property 2, for writing. */
export function checkInformedCopies(model: StaffModel): void {
  for (const device of model.present) {
    const ends = model.endsKnownTo(device);
    for (const note of model.notesIn(device)) {
      const { fate, author } = note;
      assert.ok(fate !== 'void' || !ends.has(author.heirOf ?? author), voidNoteText(note, device));
    }
  }
}

function voidNoteText({ author, path }: Note, { machine }: Device): string {
  return `property 2: ${author.machine.name} wrote ${path} without a right, and ${machine.name} shows it`;
}

/** Call this once all devices with a right have synced. */
export async function checkSettled(office: Office): Promise<void> {
  const { model } = office;
  const pathsIn = (device: Device): string[] => model.notesIn(device).map(({ path }) => path);
  const [first] = model.present as [Device];
  for (const device of model.present) {
    const { machine } = device;
    for (const note of model.notes) {
      const { fate, path, author } = note;
      assert.ok(fate !== 'void' || !machine.has(path), voidNoteText(note, device));
      assert.ok(
        fate !== 'stays' || machine.has(path),
        `property 3: ${machine.name} lacks ${path} of ${author.machine.name}`,
      );
    }
    const names = `${machine.name} and ${first.machine.name}`;
    assert.deepEqual(pathsIn(device), pathsIn(first), `property 1: ${names} have other notes`);
    await checkRoster(model, device);
  }
  for (const device of model.present) {
    const mayWrite = (await office.write(device)) !== null;
    const text = `property 1: ${device.machine.name} may ${mayWrite ? '' : 'not '}commit`;
    assert.equal(mayWrite, model.mayWrite(device), text);
  }
}

async function checkRoster(model: StaffModel, { machine }: Device): Promise<void> {
  const { items, votes, otherRights } = await machine.ok(
    'member',
    'list',
    '--removed',
    '--limit',
    '0',
  );
  const listed = (items as Json[])
    .filter(({ kind, state }) => kind !== 'anchor' || state !== 'active')
    .map(({ name, role, state, devices }) => `${name} ${role} ${state} ${devices.length}`);
  const expected = model.members.map((member) => {
    const { name, kind, role, state } = member;
    return `${name} ${role} ${state} ${kind === 'ci' ? 0 : model.devicesOf(member).length}`;
  });
  const guests = model.present.filter(({ member }) => member === null);
  assert.deepEqual(
    (otherRights as Json[])
      .filter(({ kind }) => kind === 'device')
      .map(({ deviceName, member }) => `${deviceName} of ${member}`)
      .sort(),
    guests.map((one) => `${one.machine.name} of ${one.sponsor?.member!.name ?? 'server'}`).sort(),
    `property 1: ${machine.name} lists other guests`,
  );
  const voters = [...model.votes.values()].map((all) => all.map(({ member }) => member!.name));
  const textOf = (members: string[], voted: string[][]): string =>
    [...members.sort(), ...voted.map((names) => `vote of ${names.sort().join()}`).sort()].join(
      '; ',
    );
  const [is, must] = [
    textOf(
      listed,
      (votes as Json[]).map(({ voted }) => voted as string[]),
    ),
    textOf(expected, voters),
  ];
  assert.ok(is === must, `property 1: ${machine.name} lists ${is}\ninstead of ${must}`);
}
