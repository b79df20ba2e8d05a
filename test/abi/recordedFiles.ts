/** Unpacks a recording that has each file deflated and in Base64, by its path. */
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { inflateSync } from 'node:zlib';

export function unpackFiles(recording: string, top: string, home: string): void {
  const recorded: Record<string, string> = JSON.parse(
    readFileSync(join(import.meta.dirname, recording), 'utf8'),
  );
  for (const [name, packed] of Object.entries(recorded)) {
    const isKey = name.startsWith('home/');
    const path = isKey ? join(home, name.slice('home/'.length)) : join(top, name);
    mkdirSync(dirname(path), { recursive: true, mode: 0o700 });
    writeFileSync(path, inflateSync(Buffer.from(packed, 'base64')), { mode: isKey ? 0o600 : 0o644 });
  }
}

