/**
 * What must hold under damage, purges, `wn gc --old-versions` and full disks:
 *
 * 1. Once "erased" is said, no file of that copy has the secret.
 * 2. Every version that nobody purged is still somewhere.
 * 3. `wn fsck` reports only damage that was planted.
 */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Json } from '../../../commands/machine.js';
import type { CopyStore, DamageKind, Store } from './stores.js';
import type { Team, Version } from './team.js';

export async function commitsIn(copy: CopyStore): Promise<ReadonlySet<string> | null> {
  const { result, exit } = await copy.run('log', '--all', '--each', '-n', '1000');
  return exit === 0 ? new Set(result.items.map(({ commit }: Json) => commit)) : null;
}

export class Erasures {
  /** By place: the markers that must never be there again. */
  readonly #erased = new Map<Store, Set<string>>();

  constructor(private readonly team: Team) {}

  /** Checks each "erased" in a result of `wn purge`. Returns true if it says that of all places. */
  async checkStatus(speaker: CopyStore, status: Json): Promise<boolean> {
    const { team } = this;
    const said = [
      { kind: 'this copy', place: speaker as Store, erased: status.left.length === 0 },
      ...status.remotes.map(({ name, erased }: Json) => {
        return { kind: 'a remote', place: team.remoteOf(speaker, name), erased };
      }),
      ...status.devices.map(({ name, erased }: Json) => {
        return { kind: 'a device', place: team.devices.find((each) => each.name === name), erased };
      }),
    ];
    for (const { kind, place, erased } of status.purges.length === 0 ? [] : said) {
      team.count(`status: ${kind} has ${erased ? 'erased' : 'not erased'}`);
      if (erased) await this.#checkErased(speaker, place, status.purges.length);
    }
    return said.every(({ erased }) => erased);
  }

  async #checkErased(speaker: CopyStore, place: Store, purges: number): Promise<void> {
    const purged = this.team.secrets.filter(
      ({ purgeNumber }) => (purgeNumber ?? Infinity) <= purges,
    );
    for (const [marker, file] of place.search('SECRET')) {
      const secret = purged.find(({ id }) => marker.startsWith(`SECRET-${id}-`));
      if (secret === undefined) continue;
      const { author, commit } = secret.edits.get(marker) ?? {};
      // No device can speak of a late edit that has reached another place, but not the device itself.
      const isPassedOn = commit && place !== speaker && place !== author;
      if (isPassedOn && !secret.known.includes(marker) && !(await commitsIn(speaker))?.has(commit))
        continue;
      assert.fail(
        `property 1: ${speaker.name} says that ${place.name} has erased, but ${file} has ${marker}`,
      );
    }
    const markers = purged.flatMap(({ known }) => known);
    this.#erased.set(place, new Set([...(this.#erased.get(place) ?? []), ...markers]));
  }

  checkNothingIsBack(): void {
    for (const [place, erased] of this.#erased)
      for (const [marker, file] of place.search('SECRET'))
        assert.ok(!erased.has(marker), `property 1: ${marker} is back in ${place.name}’s ${file}`);
  }
}

export async function checkVersions(team: Team): Promise<void> {
  for (const version of team.versions) {
    if (version.mayBeLost) team.count('end: a version may have been destroyed by damage');
    else {
      assert.ok(
        await canRestore(team, version),
        `property 2: no device can restore version ${version.id} of ${version.path}`,
      );
      team.count('end: a version is restored');
    }
  }
}

async function canRestore({ devices, world }: Team, version: Version): Promise<boolean> {
  const { id, path, commit, content } = version;
  for (const { machine } of devices) {
    const folder = join(world.root, `version-${id}-${machine.name}`);
    const { exit } = await machine.run('restore', path, '--at', commit, '--to', folder);
    if (exit === 0 && readFileSync(join(folder, path)).equals(content)) return true;
  }
  return false;
}

/** The damage that explains a problem, by the first folder of the problem's file. */
const CAUSES: Readonly<Record<string, DamageKind>> = {
  logs: 'log',
  blobs: 'chunk',
  strong: 'ledger',
  tree: 'tree',
};

/** Runs `wn fsck --full`. Returns true if the copy is whole. */
export async function checkFsck(team: Team, copy: CopyStore, ...flags: string[]): Promise<boolean> {
  const { exit, result, failure } = await copy.run('fsck', '--full', ...flags);
  const isPlanted = copy.damaged.size > 0;
  assert.ok(
    failure?.code !== 'damage' || isPlanted,
    `property 3: wn fsck on ${copy.name} fails: ${failure?.message}`,
  );
  for (const { file, what } of result?.problems ?? []) {
    const isExplained = copy.hasDamage(CAUSES[file.split('/')[0]]!);
    assert.ok(isExplained, `property 3: wn fsck on ${copy.name} reports ${file}: ${what}`);
  }
  assert.deepEqual(result?.unknown, undefined, `property 3: ${copy.name} has unknown files`);
  const finding = exit === 0 ? (isPlanted ? 'healed' : 'whole') : `exit ${exit}`;
  team.count(`${['fsck', ...flags].join(' ')}: ${finding}`);
  if (exit === 0) copy.damaged.clear();
  return exit === 0;
}
