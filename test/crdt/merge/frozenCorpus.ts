/** Seeded merges in all formats, and one hash of their results. */
import { createHash } from 'node:crypto';
import { Seeded } from '../../sim/random.js';
import { Device } from '../text/storedDocument.js';
import {
  ENTRY_FORMATS,
  newEntries,
  printEntries,
  withAdditions,
  withChange,
  type EntryFormat,
} from './entries.js';
import type { TextMerge } from './inOrder.js';
import { drawEditedFile } from './ordinaryEdits.js';

const FORMATS: readonly EntryFormat[] = [
  ...ENTRY_FORMATS,
  { path: 'rows.csv', head: 'a,b,c|', entry: 'x,%,y|@,%,y|' },
  { path: 'list.json', head: '[|', entry: '{"a": ["@ and more"], "b": "%"},|', foot: '0]|' },
  { path: 'args.yaml', head: 'args:|', entry: '  - -e|  - @|  - %|' },
  { path: 'keys.toml', entry: '[@]|city = "%"|' },
  { path: 'keys.ini', entry: '[@]|city = %|' },
  { path: 'tags.md', head: '---|tags:|', entry: '  - @ %|', foot: '---|Text.|' },
  { path: 'prose.txt', entry: 'We saw @ on the long way to %. It rained. ' },
  { path: 'todo.md', entry: '- [ ] pay the rent for @ in %|' },
];

export function hashOfMerges(merge: TextMerge, rounds: number): string {
  const [hash, random] = [createHash('sha256'), new Seeded(1)];
  for (const format of FORMATS) {
    for (let round = 0; round < rounds; round++) {
      const base = newEntries(random, 'old', 3);
      const [earlier, later] = ['ann', 'ben'].map((author) =>
        printEntries(format, withAdditions(random, withChange(random, base, author), author)),
      );
      const { text, clashes } = merge(format.path, printEntries(format, base), earlier!, later!);
      hash.update(
        JSON.stringify([text, clashes.map(({ range, lost, keptSide }) => [range, lost, keptSide])]),
      );
    }
  }
  return hash.digest('hex').slice(0, 16);
}

/** Moves, rewraps and renames, on which the mark 9 differs from 8. */
export function hashOfOrdinaryEdits(merge: TextMerge): string {
  const [hash, random] = [createHash('sha256'), new Seeded(5)];
  for (let round = 0; round < 300; round++) {
    const type = round % 6 === 0 ? 'yml' : 'md';
    const { path, base, sides } = drawEditedFile(random, type, random.pick([2, 5]));
    const { text, clashes } = merge(path, base, ...sides);
    hash.update(JSON.stringify([text, clashes.map(({ range, lost }) => [range, lost])]));
  }
  return hash.digest('hex').slice(0, 16);
}

/** Each version has one of a few kinds of front matter, or none. */
export function hashOfFencedMerges(merge: TextMerge): string {
  const [hash, random] = [createHash('sha256'), new Seeded(4)];
  const fronts = ['', '', '---\na: 1\n---\n', '---\na: "2\n---\n', '+++\na = 1\n+++\n', '---\n'];
  const bodies = ['', 'Call Cem.\n', 'Call Cem today.\nMilk.\n', 'a: 1\n\n# Plan\nCall Cem.'];
  const version = (): string => random.pick(fronts) + random.pick(bodies);
  for (let round = 0; round < 300; round++) {
    const path = random.pick(['n.md', 'n.txt', 'n.yaml', 'n.sh']);
    const { text, clashes } = merge(path, version(), version(), version());
    hash.update(JSON.stringify([text, clashes.map(({ range, lost }) => [range, lost])]));
  }
  return hash.digest('hex').slice(0, 16);
}

/** Each of these names leads to other rules since mark 5 or 6. */
const NAMED_FORMATS: readonly EntryFormat[] = [
  ...FORMATS.filter(({ path }) => /^(?:code\.py|rows|list\.json|args|keys|inbox|todo)/.test(path)),
  { path: 'users.csv', head: 'name,city,floor|', entry: '@,%,1|' },
  { path: 'events.jsonl', entry: '{"id": "@", "city": "%"}|' },
  { path: 'requirements.txt', entry: '@==1.%|' },
  { path: 'backup.out', entry: '@ went to %|' },
  { path: 'example.org', entry: 'server {|  server_name @;|  root %;|}|' },
  { path: 'run.sh', entry: 'cp @ %|' },
  { path: 'plot.ipynb', head: '{"cells": [|', entry: '{"id": "@", "source": "%"},|', foot: '0]}|' },
];

/** Three devices save and exchange at random. This also covers how conflicts pass through later edits. */
export function hashOfHistories(rules: number, prepare?: (device: Device) => void): string {
  const [hash, random] = [createHash('sha256'), new Seeded(2)];
  for (const format of NAMED_FORMATS) {
    for (let round = 0; round < 3; round++) {
      const devices = ['a', 'b', 'c'].map((log) => new Device(log, 100, rules, format.path));
      const old = newEntries(random, 'old', 4);
      devices[0]!.save(printEntries(format, old), 0);
      for (const [at, device] of devices.entries()) {
        prepare?.(device);
        device.take(devices[0]!.ops.slice(0, 1));
        const changed = withChange(random, old, device.log);
        const entries = withAdditions(random, changed, random.pick(['new', device.log]));
        device.save(printEntries(format, entries), at + 1);
      }
      for (let seq = 4; seq < 8; seq++) {
        const device = random.pick(devices);
        const { document } = device;
        device.take(random.pick(devices).ops);
        const clashes = document.clashes().map(({ range, lost }) => [range, lost]);
        hash.update(JSON.stringify([document.text(), clashes]));
        device.save(document.text().replace(random.pick(old).name, `edit${seq}`), seq);
      }
    }
  }
  return hash.digest('hex').slice(0, 16);
}

/** Three devices also undo and restore, in files whose changes only blank lines separate. */
export function hashOfReverts(rules: number): string {
  const [hash, random] = [createHash('sha256'), new Seeded(3)];
  for (const path of ['app.conf', 'app.yaml', 'notes.md']) {
    const devices = ['a', 'b', 'c'].map((log) => new Device(log, 100, rules, path));
    const texts = [Array.from({ length: 6 }, (_, at) => `k${at}: old\n`).join('\n')];
    devices[0]!.save(texts[0]!, 0);
    for (const device of devices) device.take(devices[0]!.ops);
    for (let seq = 1; seq < 30; seq++) {
      const device = random.pick(devices);
      if (random.bool()) device.take(random.pick(devices).ops);
      const before = device.document.text();
      const keys = new RegExp(`(k[${random.int(0, 5)}${random.int(0, 5)}]): \\w+`, 'g');
      if (seq % 5 === 0) device.save(random.pick(texts), seq, true, { isRestore: true });
      else device.save(before.replace(keys, `$1: new${seq}`), seq);
      texts.push(device.document.text());
      if (seq % 3 === 0) device.save(before, (seq += 1), true, { undoes: device.document.heads() });
      const clashes = device.document
        .clashes()
        .map((each) => [each.range, each.lost, each.waiting]);
      hash.update(JSON.stringify([device.document.text(), clashes]));
    }
  }
  return hash.digest('hex').slice(0, 16);
}
