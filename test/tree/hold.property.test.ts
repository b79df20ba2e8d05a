/** Up to three authors change settings at random, and copies that may only read receive them. */
import assert from 'node:assert/strict';
import { hashOfFiles } from '../../src/app/workspace/publishedFiles.js';
import {
  formerState,
  undisputedState,
  type ShownState,
} from '../../src/app/workspace/publishedState.js';
import { parseRights } from '../../src/caps/acts.js';
import { listConflicts } from '../../src/tree/conflicts/conflicts.js';
import { resolveConflicts } from '../../src/tree/conflicts/resolve.js';
import { Seeded } from '../sim/random.js';
import { settle, treeOf } from '../simulation/agreement.js';
import type { Device } from '../simulation/device.js';
import { World } from '../simulation/world.js';
import { firstSeeds } from '../support/seed.js';
import { varyThresholds } from '../support/thresholds.js';

const SEEDS = Array.from({ length: 9 }, (_, at) => at + 2);
const STEPS = 24;
const FILES = ['a/app.conf', 'a/env.sh', 'b/run.sh', 'b/site.yml', 'main.tf'];

/** Each change writes a word that occurs nowhere else. */
function wordsOf({ files }: Device): Set<string> {
  return new Set(
    pathsOf(files)
      .flatMap((path) => files.text(path)!.match(/w\d+x/g) ?? [])
      .sort(),
  );
}

function pathsOf(files: Device['files']): string[] {
  return Object.keys(treeOf(files)).filter((path) => !path.endsWith('/'));
}

class Team {
  /** The words that somebody has removed from their own files, or has decided against. */
  readonly removed = new Set<string>();
  /** For each commit, the words that it wrote. */
  readonly commits: string[][] = [];
  private count = 0;

  constructor(private readonly random: Seeded) {}

  word(): string {
    return `w${(this.count += 1)}x`;
  }

  async change(author: Device): Promise<void> {
    const { random } = this;
    const { files } = author;
    const [before, rivals] = [wordsOf(author), this.rivalsAt(author)];
    for (let left = random.int(1, 2); left > 0; left--) {
      const path = random.pick(pathsOf(files));
      const lines = files.text(path)!.split(/(?<=\n)/);
      const [at, kind] = [random.int(0, lines.length - 1), random.int(0, 19)];
      const line = `k${this.count}: ${this.word()}\n`;
      if (kind < 9) files.overwrite(path, lines.with(at, line).join(''));
      else if (kind < 14) files.overwrite(path, lines.toSpliced(at, 0, line).join(''));
      else if (kind < 16) files.overwrite(path, lines.toSpliced(at, 1).join(''));
      else if (kind < 18) files.save(`n${this.count % 3}.conf`, line);
      else if (kind < 19) files.move(path, path.replace(/\w+(?=\.)/, `m${this.count}`));
      else if (pathsOf(files).length > 3) files.rm(path);
    }
    const folder = pathsOf(files)
      .find((path) => path.includes('/'))
      ?.split('/')[0];
    if (folder !== undefined && random.chance(0.05)) files.move(folder, `d${this.count}`);
    await author.work.commit({ message: null, force: true });
    const after = wordsOf(author);
    for (const word of before) if (!after.has(word)) this.removed.add(word);
    // An edit of a disputed place decides its conflict, too.
    const open = new Set(this.rivalsAt(author));
    for (const word of rivals) if (!open.has(word) && !after.has(word)) this.removed.add(word);
    this.commits.push([...after].filter((word) => !before.has(word)));
  }

  async decide(author: Device): Promise<void> {
    const { replica, work } = author;
    if (listConflicts(replica).length === 0) return;
    const known = [...wordsOf(author), ...this.rivalsAt(author)];
    const choice = { take: this.random.pick(['mine', 'theirs'] as const) };
    await resolveConflicts(work, { path: '', matches: () => true, choice }, work);
    const after = wordsOf(author);
    for (const word of known) if (!after.has(word)) this.removed.add(word);
  }

  checkDelivery(before: ReadonlySet<string>, after: ReadonlySet<string>, when: string): void {
    const lacking = (words: Iterable<string>): string[] =>
      [...words].filter((word) => !after.has(word) && !this.removed.has(word));
    assert.deepEqual(lacking(before), [], `${when} took lines away`);
    for (const words of this.commits.filter((all) => all.some((word) => after.has(word))))
      assert.deepEqual(lacking(words), [], `${when} left half of a commit`);
  }

  /** The words that conflicts keep out of a device's files. */
  private rivalsAt({ replica }: Device): readonly string[] {
    return listConflicts(replica).flatMap(({ node }) =>
      replica.fold.documents.clashes(node).flatMap(({ lost }) => lost.match(/w\d+x/g) ?? []),
    );
  }
}

/** What `publish.link` would show on a device. */
class Link {
  words = new Set<string>();
  private shown: ShownState | undefined;

  publish({ replica }: Device): void {
    const { state, files, later } = undisputedState(replica, this.shown, null);
    const { frontier, strongIndex } = state;
    this.shown = {
      link: '',
      hash: hashOfFiles(files),
      frontier: [...frontier],
      strongIndex,
      later,
    };
    assert.deepEqual(formerState(replica, this.shown).files, files);
    this.words = new Set(files.flatMap(({ node }) => state.view.text(node).match(/w\d+x/g) ?? []));
  }
}

describe('a copy that holds conflicts', () => {
  varyThresholds();

  for (const seed of firstSeeds(SEEDS)) {
    it(`loses no line to a conflict, and has everybody’s files in the end (seed ${seed})`, async () => {
      const random = new Seeded(seed);
      const world = await World.begin(seed, 2 + (seed % 2));
      const [authors, team] = [[...world.devices], new Team(random)];
      const server = await world.admit(world.first, parseRights('read'));
      for (const folder of ['a', 'b']) world.first.files.mkdir(folder);
      for (const path of FILES) {
        const lines = Array.from({ length: 3 }, (_, at) => `key${at}: ${team.word()}\n`);
        world.first.files.save(path, lines.join(''));
      }
      await settle(world);
      const link = new Link();
      link.publish(server);
      let timesHeld = 0;
      for (let step = 0; step < STEPS; step++) {
        world.passTime();
        const [author, other] = [random.pick(authors), random.pick(authors)];
        if (author !== other && random.chance(0.2)) await world.sync(author, other);
        await (random.chance(0.2) ? team.decide(author) : team.change(author));
        if (random.chance(0.5)) continue;
        const [inFolder, behindLink] = [wordsOf(server), link.words];
        await world.sync(server, author);
        link.publish(server);
        team.checkDelivery(inFolder, wordsOf(server), `step ${step}`);
        team.checkDelivery(behindLink, link.words, `step ${step}, behind the link,`);
        const { unwritten, waiting } = await server.work.updateFiles();
        assert.deepEqual(waiting, []);
        assert.deepEqual((await server.work.status()).changes, []);
        if (listConflicts(server.replica).length === 0) assert.deepEqual(unwritten, []);
        timesHeld += Number(unwritten.length > 0);
      }
      assert.ok(timesHeld > 0, 'this seed never makes the server hold a file');
      await settle(world);
      const late = await world.admit(world.first, parseRights('read'));
      await world.sync(late, world.first);
      team.checkDelivery(new Set(), wordsOf(late), 'a new copy');
      assert.deepEqual((await late.work.status()).changes, []);
      await team.decide(random.pick(authors));
      await settle(world);
      assert.deepEqual(listConflicts(server.replica), []);
      for (const author of authors) assert.deepEqual(treeOf(server.files), treeOf(author.files));
      assert.deepEqual(treeOf(late.files), treeOf(server.files));
      link.publish(server);
      assert.deepEqual(link.words, wordsOf(server));
    });
  }
});
