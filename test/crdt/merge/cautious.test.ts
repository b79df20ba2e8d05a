/** Outside of notes and plain lists, changes that touch conflict unless a parser separates them. */
import assert from 'node:assert/strict';
import { applyTextReplacements } from '../../../src/crdt/merge/common/merged.js';
import { isProse } from '../../../src/crdt/merge/common/units.js';
import { Seeded } from '../../sim/random.js';
import { ENTRY_FORMATS, newEntries, printEntries, withAdditions, withChange } from './entries.js';
import { mergeByUnits, mergeFile } from './inOrder.js';

/** A `¶` stands for a line end. Without a result, the changes must be one side's or the other's. */
type Example = readonly [path: string, base: string, one: string, other: string, result?: string];

function textsOf([, ...texts]: Example): string[] {
  return texts.map((text) => text!.replaceAll('¶', '\n'));
}

function conflict(what: string, examples: readonly Example[]): void {
  for (const example of examples) {
    it(`${what} in ${example[0]}`, () => {
      const [base, one, other] = textsOf(example) as [string, string, string];
      for (const [earlier, later] of [
        [one, other],
        [other, one],
      ] as const) {
        const { text, clashes } = mergeFile(example[0], base, earlier, later);
        const lost = clashes.map(({ range, lost }) => ({ range, by: lost }));
        assert.deepEqual([text, applyTextReplacements(text, lost)], [later, earlier]);
      }
    });
  }
}

/** The result shows a conflict as `«shown¦other»`. */
function merge(what: string, examples: readonly Example[]): void {
  for (const example of examples) {
    it(`${what} in ${example[0]}`, () => {
      const [base, earlier, later, wanted] = textsOf(example);
      const { text, clashes } = mergeFile(example[0], base!, earlier!, later!);
      const marks = clashes.map(({ range, lost }) => ({
        range,
        by: `«${text.slice(...range)}¦${lost}»`,
      }));
      assert.equal(applyTextReplacements(text, marks), wanted);
    });
  }
}

/** Both sides add to the end of a text. */
function added(path: string, base: string, one: string, other: string, result?: string): Example {
  return result === undefined
    ? [path, base, base + one, base + other]
    : [path, base, base + one, base + other, base + result];
}

// prettier-ignore
describe('a conflict shows one side, and lists the other,', () => {
  conflict('for two additions at one place', [
    added('sshd_config', 'Port 22¶', 'PermitRootLogin no¶', 'PermitRootLogin yes¶'),
    added('rules.v4', '*filter¶', '-A INPUT -p tcp -j ACCEPT¶', '-A INPUT -j DROP¶'),
    added('crontab', '0 2 * * * backup¶', '# a¶0 6 * * * bill¶', '# b¶0 6 * * * bill¶'),
    added('Dockerfile', 'FROM debian¶', 'USER app¶', 'RUN apt-get update¶'),
    added('deploy', '#!/bin/sh¶build¶', 'exit¶', 'upload¶'),
    added('.env', 'A=1', '¶B=2', '¶C=3'),
    added('app.service', '[Service]¶', 'User=app¶', '¶[Install]¶WantedBy=a¶'),
    added('CMakeLists.txt', 'project(a)¶', 'return()¶', 'add_library(b)¶'),
    added('hosts', '[web]¶a¶', 'b¶', '[db]¶c¶'),
    added('example.org', 'server {¶}¶', 'server {¶ a;¶}¶', 'server {¶ b;¶}¶'),
    added('allowed-ips', 'allow a;¶', 'allow b;¶', 'deny all;¶'),
    added('backups', '0 2 * * * root a¶', '0 3 * * * root b¶', '0 3 * * * root c¶'),
    ['firewall', 'a on¶commit now¶', 'a on¶b on¶commit now¶', 'a on¶c off¶commit now¶'],
    added('helm.yaml', 'a: 1¶{{- end }}¶', 'b: 1¶', '{{- if .x }}¶'),
  ]);
  conflict('for changes of neighbouring lines', [
    ['a.sh', 'cd tmp¶ls¶', 'cd /¶ls¶', 'cd tmp¶rm -r .¶'],
    ['db.example.org', '$TTL 60¶* IN A 10.0.0.1¶ns IN A 10.0.0.2¶', '$TTL 60¶* IN A 10.0.0.3¶ns IN A 10.0.0.2¶', '$TTL 60¶* IN A 10.0.0.1¶ns IN A 10.0.0.4¶'],
    ['a.py', 'a()¶b()¶', 'a()¶c()¶b()¶', 'if x:¶  a()¶  b()¶'],
    ['a.yml', 'x: 1¶y: 2¶', 'prod:¶  x: 1¶  y: 2¶', 'x: 1¶z: 3¶y: 2¶'],
    ['play.yml', '- apt: a¶', '- block:¶  - apt: a¶  when: p¶', '- apt: a¶- apt: b¶'],
    ['a.js', 'f() {¶ a¶}¶', 'f() {¶ a¶}¶¶g() {¶}¶', 'f() {¶ a¶}¶¶h() {¶}¶'],
  ]);
  conflict('for all parts of one change', [
    ['site', 'l {¶ a;¶¶ b;¶}¶', '#l {¶# a;¶¶# b;¶#}¶', 'l {¶ a;¶¶ b;¶ deny;¶}¶'],
    ['a.py', 'def a():¶ x¶ y¶ z¶', 'def b():¶ x¶ q¶ z¶', 'def a():¶ x¶ y¶ w¶'],
    ['moved.py', 'def a():¶ x¶def b():¶ y¶ v¶ w¶', 'def b():¶ y¶ v¶ w¶def a():¶ x¶', 'def a():¶ z¶def b():¶ y¶ v¶ w¶'],
    ['a.c', 'a;¶b;¶c;¶d;¶', 'a;¶if (x) {¶b;¶c;¶}¶d;¶', 'a;¶e;¶b;¶c;¶d;¶'],
  ]);
  conflict('for an edit of a replaced record', [
    ['main.tf', 'resource "b" "tmp" {¶ acl = 1¶ destroy = false¶}¶', 'resource "b" "bills" {¶ acl = 1¶ destroy = false¶}¶', 'resource "b" "tmp" {¶ acl = 1¶ destroy = true¶}¶'],
    ['a.ini', '[cache]¶host = a¶ttl = 60¶', '[session]¶host = a¶ttl = 60¶', '[cache]¶host = a¶ttl = 5¶'],
    ['config', 'Host a¶ Port 1¶ User x¶Host c¶', 'Host b¶ Port 1¶ User x¶Host c¶', 'Host a¶ Port 1¶ User root¶Host c¶'],
    ['a.vcf', 'BEGIN:VCARD¶FN:A¶ORG:x¶TEL:1¶END:VCARD¶', 'BEGIN:VCARD¶FN:B¶ORG:x¶TEL:1¶END:VCARD¶', 'BEGIN:VCARD¶FN:A¶ORG:x¶TEL:2¶END:VCARD¶'],
    ['pod.yaml', 'metadata:¶  name: a¶spec:¶  n: 1¶', 'metadata:¶  name: b¶spec:¶  n: 1¶', 'metadata:¶  name: a¶spec:¶  n: 0¶'],
    ['pods.yaml', 'a: 1¶---¶metadata:¶  name: a¶n: 1¶', 'a: 1¶---¶metadata:¶  name: b¶n: 1¶', 'a: 1¶---¶metadata:¶  name: a¶n: 0¶'],
    ['a.toml', '[bucket]¶name = "tmp"¶destroy = false¶', '[bucket]¶name = "bills"¶destroy = false¶', '[bucket]¶name = "tmp"¶destroy = true¶'],
    ['a.json', '{"id": 1, "admin": false}', '{"id": 2, "admin": false}', '{"id": 1, "admin": true}'],
  ]);
  conflict('for two new records with one name', [
    added('compose.yml', 'env:¶  - A=1¶', '  - LOG=debug¶', '  - LOG=warn¶'),
    added('pip.yml', 'p:¶  - a¶', '  - b==1¶', '  - b[x]>=2¶'),
    added('ports.yml', 'ports:¶  - "1:1"¶', '  - "80:81"¶', '  - "80:82"¶'),
    added('volumes.yml', 'v:¶  - a:/a¶', '  - ./b:/data¶', '  - ./c:/data:ro¶'),
    added('pod.yaml', 'env:¶  - name: A¶    value: a¶', '  - name: L¶    value: b¶', '  - name: L¶    value: c¶'),
    added('services.yml', 'web: 1¶', 'db:¶  image: a¶', 'db:¶  build: b¶'),
    added('all.yaml', 'kind: A¶metadata:¶  name: a¶', '---¶kind: A¶metadata:¶  name: b¶x: 1¶', '---¶kind: A¶metadata:¶  name: b¶y: 1¶'),
    added('a.toml', '[[bin]]¶name = "a"¶', '[[bin]]¶name = "b"¶x = 1¶', '[[bin]]¶name = "b"¶y = 1¶'),
    added('tables.toml', 'a = 1¶', '[b]¶x = 1¶', '[b]¶y = 1¶'),
    ['a.json', '[{"id":1}]', '[{"id":1},{"id":2,"a":1}]', '[{"id":1},{"id":2,"b":1}]'],
    ['renamed.json', '["A=1","B=1"]', '["C=1","B=1"]', '["A=1","B=1","C=2"]'],
    added('requirements.txt', 'a==1¶', 'Foo_Bar==1.26¶', 'foo-bar>=2¶'),
    added('base.txt', 'a==1¶', 'b==1¶', 'b==2¶'),
    added('hosts', '127.0.0.1 localhost¶', '10.0.0.1 db¶', '10.0.0.2 db¶'),
    added('CODEOWNERS', '* @a¶', '/src @b¶', '/src @c¶'),
  ]);
  conflict('for one name at two places', [
    ['sshd_config', 'A 1¶B 1¶', 'C no¶A 1¶B 1¶', 'A 1¶B 1¶C yes¶'],
    ['a.conf', 's {¶ a 1;¶ b 1;¶}¶', 's {¶ location /x {¶  c;¶ }¶ a 1;¶ b 1;¶}¶', 's {¶ a 1;¶ b 1;¶ location /x {¶  d;¶ }¶}¶'],
    ['a.ini', '[a]¶x=1¶', '[b]¶y=1¶[a]¶x=1¶', '[a]¶x=1¶[b]¶z=1¶'],
    ['.env', 'A=1¶B=1¶', 'export C=1¶A=1¶B=1¶', 'A=1¶B=1¶C=2¶'],
    ['crontab', '0 1 * * * a¶', '0 2 * * * bill¶0 1 * * * a¶', '0 1 * * * a¶@daily bill¶'],
  ]);
  conflict('for two new steps or rules at one place', [
    added('ci.yml', 'script:¶  - build¶', '  - cd docs¶', '  - make¶'),
    added('acl.yml', 'in:¶  - do: ALLOW¶', '  - do: DROP¶', '  - port: 22¶'),
    added('fw.yml', 'rules:¶  - allow: lo¶', '  - deny: all¶', '  - allow: ssh¶'),
    ['a.json', '{"args":["a"]}', '{"args":["a","b"]}', '{"args":["a","c"]}'],
  ]);
});

// prettier-ignore
describe('a cautious merge', () => {
  merge('takes changes that are apart', [
    ['a.py', 'def a():¶ x¶ y¶', 'def b():¶ x¶ y¶', 'def a():¶ x¶ z¶', 'def b():¶ x¶ z¶'],
    ['a.conf', 'a {¶ x 1;¶}¶b {¶ x 1;¶}¶', 'a {¶ x 1;¶ y 1;¶}¶b {¶ x 1;¶}¶', 'a {¶ x 1;¶}¶b {¶ x 1;¶ y 2;¶}¶', 'a {¶ x 1;¶ y 1;¶}¶b {¶ x 1;¶ y 2;¶}¶'],
    ['repeated.conf', 'allow a;¶x;¶', 'allow b;¶allow a;¶x;¶', 'allow a;¶x;¶allow c;¶', 'allow b;¶allow a;¶x;¶allow c;¶'],
  ]);
  merge('takes the changes beside a conflict', [
    ['a.sh', 'a¶b¶c¶', 'A¶b¶c¶d¶', 'a¶b¶c¶e¶', 'A¶b¶c¶«e¶¦d¶»'],
    ['a.yml', 'a: 1¶e:¶- A=1¶', 'a: 2¶e:¶- A=1¶- L=1¶- M=1¶', 'a: 1¶e:¶- A=1¶- L=2¶', 'a: 2¶e:¶- A=1¶- «L=2¦L=1»¶- M=1¶'],
    ['a.csv', 'id,a¶1,x¶', 'id,a¶2,y¶1,X¶', 'id,a,b¶1,x,5¶2,z,6¶', 'id,a,b¶1,X,5¶«2,z,6¶¦2,y,¶»'],
  ]);
  merge('takes the changes that only blank lines or brackets separate from a conflict', [
    ['a.conf', 'a 1¶¶b 1¶¶c 1¶', 'a 2¶¶b 2¶¶c 2¶', 'a 1¶¶b 3¶¶c 1¶', 'a 2¶¶«b 3¶¦b 2¶»¶c 2¶'],
    ['a.js', 'f({¶ a: 1¶})¶g(1)¶', 'f({¶ a: 2¶})¶g(2)¶', 'f({¶ a: 3¶})¶g(1)¶', 'f({¶« a: 3¶¦ a: 2¶»})¶g(2)¶'],
  ]);
  merge('takes an addition beside another change', [
    ['package.json', '{"name":"a","d":{}}', '{"name":"b","d":{}}', '{"name":"a","d":{"x":1}}', '{"name":"b","d":{"x":1}}'],
    ['app.yml', 'name: a¶port: 1¶', 'name: b¶port: 1¶', 'name: a¶user: c¶port: 1¶', 'name: b¶user: c¶port: 1¶'],
    added('a.yml', 'e:¶- A=1¶', '- B=1¶', '- C=1¶', '- C=1¶- B=1¶'),
    added('iam.yml', '- s3:List¶', '- s3:Get¶', '- s3:Put¶', '- s3:Put¶- s3:Get¶'),
    added('a.toml', 'a = 1¶', '[t.a]¶x = 1¶', '[t.b]¶x = 1¶', '[t.b]¶x = 1¶[t.a]¶x = 1¶'),
  ]);
  merge('keeps both new entries', [
    added('.gitignore', 'a¶', 'b¶', 'c¶', 'c¶b¶'),
    added('requirements.txt', 'a==1¶', 'b==1¶', 'c==1¶', 'c==1¶b==1¶'),
    added('allowed', 'a.org¶', 'b.org¶', 'c.org¶', 'c.org¶b.org¶'),
    added('TODO', 'Call Al¶', 'Call Bo¶', 'Call Cy¶', 'Call Cy¶Call Bo¶'),
    added('paid.csv', 'day,sum¶2026-01-01,1¶', '2026-01-02,2¶', '2026-01-02,3¶', '2026-01-02,3¶2026-01-02,2¶'),
    added('backup.out', 'Thu 03:00 ok¶', 'Fri 03:00 ok¶', 'Fri 03:05 failed¶', 'Fri 03:05 failed¶Fri 03:00 ok¶'),
    added('times.dat', '1 0.3', '¶2 0.4', '¶2 0.9', '¶2 0.9¶2 0.4'),
    added('events.json', '{"a":1}¶{"a":2}¶', '{"a":3}¶', '{"a":4}¶', '{"a":4}¶{"a":3}¶'),
    ['rotated.out', '1 a¶2 b¶', '2 b¶3 c¶', '1 a¶2 b¶4 d¶', '2 b¶4 d¶3 c¶'],
  ]);
  merge('keeps and lists two appended records with one name', [
    added('users.csv', 'id,who¶1,Al¶2,Bo¶', '3,Cy¶', '3,Di¶', '«3,Di¶3,Cy¶¦3,Cy¶»'),
    added('staff.csv', 'no,name¶7,Al¶', '8,Bo¶9,Cy¶', '9,Di¶', '«9,Di¶8,Bo¶9,Cy¶¦8,Bo¶9,Cy¶»'),
    added('stock.tsv', 'item\tn¶nail\t1', '¶"bolt"\t2', '¶bolt\t3', '¶«bolt\t3¶"bolt"\t2¦"bolt"\t2»'),
    added('a.jsonl', '{"id":1}¶', '{"id":2,"a":1}¶', '{"id":2,"a":2}¶', '«{"id":2,"a":2}¶{"id":2,"a":1}¶¦{"id":2,"a":1}¶»'),
    added('db.example.com', 'ns A 1¶', 'shop A 2¶', 'shop CNAME x¶', '«shop CNAME x¶shop A 2¶¦shop A 2¶»'),
    added('state.log', 'a: 1¶', 'b: 1¶', 'b: 2¶', '«b: 2¶b: 1¶¦b: 1¶»'),
  ]);
  merge('takes neighbouring sentences of a note', [
    ['a.org', '* A¶One.¶Two.¶', '* A¶First.¶Two.¶', '* A¶One.¶Second.¶', '* A¶First.¶Second.¶'],
    ['plain.org', 'One.¶Two.¶', 'First.¶Two.¶', 'One.¶Second.¶', 'First.¶Second.¶'],
  ]);
});

describe('random changes of entries', () => {
  for (const format of ENTRY_FORMATS) {
    it(`merge in ${format.path} as under the mark before, or list each hidden line`, () => {
      const random = new Seeded(1);
      for (let round = 0; round < 12; round++) {
        const old = newEntries(random, 'old', 6);
        const base = printEntries(format, old);
        const [ann, ben] = ['ann', 'ben'].map((author) =>
          printEntries(format, withAdditions(random, withChange(random, old, author), author)),
        ) as [string, string];
        const merged = mergeFile(format.path, base, ann, ben);
        if (isProse(format.path) || merged.clashes.length === 0)
          assert.deepEqual(merged, mergeByUnits(format.path, base, ann, ben));
        const all = merged.text + merged.clashes.map(({ lost }) => lost).join('');
        for (const word of (ann + ben).match(/(?:ann|ben)\w+/g)!)
          assert.ok(all.includes(word), `round ${round} has lost ${word}`);
      }
    });
  }
});
