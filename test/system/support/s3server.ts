/** A SeaweedFS with an S3 interface on free loopback ports, and a bucket. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, writeFileSync } from 'node:fs';
import { request } from 'node:http';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { signAws } from '../../../src/node/storage/signAws.js';
import { whyNo } from '../../support/skip.js';
import { freePort } from './freePort.js';

const READY_MS = 90_000;
const KEYS = { accessKey: 'tester', secretKey: 'tester-secret' };

/** The reason why there is no S3 server for tests, or null. */
export function whyNoS3Server(): string | null {
  return whyNo('weed', 'version', 'seaweedfs, from conda-forge');
}

export interface S3Server {
  readonly endpoint: string;
  readonly bucket: string;
  /** The environment of a user who may read and write there. */
  readonly env: Readonly<Record<string, string>>;
  stop(): Promise<void>;
}

export async function s3Server(folder: string): Promise<S3Server> {
  const missing = whyNoS3Server();
  if (missing !== null) throw new Error(missing);
  mkdirSync(folder, { recursive: true });
  const config = join(folder, 's3.json');
  const tester = {
    name: 'tester',
    credentials: [KEYS],
    actions: ['Admin', 'Read', 'Write', 'List'],
  };
  writeFileSync(config, JSON.stringify({ identities: [tester] }));
  const named = ['master', 'volume', 'filer', 's3'].flatMap((part) => [part, `${part}.grpc`]);
  const ports: string[] = [];
  for (const part of named) {
    const [name, grpc] = part.split('.');
    ports.push(`-${name}.port${grpc === undefined ? '' : '.grpc'}=${await freePort()}`);
  }
  const port = /\d+$/.exec(ports.find((flag) => flag.startsWith('-s3.port=')) ?? '')?.[0];
  const options = ['-s3', `-s3.config=${config}`, '-s3.iam=false', '-s3.port.iceberg=0'];
  const quiet = ['-master.telemetry=false', '-master.volumeSizeLimitMB=64', '-volume.max=20'];
  const child = spawn(
    'weed',
    ['server', `-dir=${folder}`, '-ip=127.0.0.1', ...options, ...quiet, ...ports],
    { stdio: 'ignore', cwd: folder, env: { PATH: process.env['PATH'], HOME: folder } },
  );
  const endpoint = `http://127.0.0.1:${port}`;
  for (const endMs = Date.now() + READY_MS; ; await pause(100)) {
    const answer = await fetch(endpoint).catch(() => null);
    if (answer !== null && answer.status < 500) break;
    if (Date.now() > endMs || child.exitCode !== null) throw new Error('weed does not start');
  }
  const headers = signAws(
    { method: 'PUT', host: new URL(endpoint).host, path: '/notes', query: {}, body: Buffer.of() },
    { accessKeyId: KEYS.accessKey, secretAccessKey: KEYS.secretKey },
    'us-east-1',
    new Date(),
  );
  await once(request(`${endpoint}/notes`, { method: 'PUT', headers }).end(), 'response');
  return {
    endpoint,
    bucket: 'notes',
    env: {
      PATH: process.env['PATH'] ?? '',
      HOME: folder,
      AWS_ACCESS_KEY_ID: KEYS.accessKey,
      AWS_SECRET_ACCESS_KEY: KEYS.secretKey,
      AWS_ENDPOINT_URL: endpoint,
    },
    async stop() {
      const gone = once(child, 'exit');
      // Otherwise it takes ten seconds to leave in order.
      child.kill('SIGKILL');
      await gone;
    },
  };
}
