/** A workspace that one device serves to another, which may write strongly there. */
import { once } from 'node:events';
import { connect, createServer, type AddressInfo, type Server, type Socket } from 'node:net';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { startWn } from '../../support/program.js';
import { type Device, discard, scratch } from '../../support/device.js';
import { InProcessDevice } from '../../support/inProcessDevice.js';

export interface ServedGroup {
  readonly folder: string;
  readonly desk: Device;
  readonly lap: Device;
  readonly address: string;
  readonly stop: () => void;
}

/** `wire` returns the address at which the other device reaches it, if that differs. */
export async function serveGroup(
  wire = (address: string): Promise<string> => Promise.resolve(address),
): Promise<ServedGroup> {
  const folder = scratch();
  const desk = new InProcessDevice(join(folder, 'desk'), 'desk');
  const lap = new InProcessDevice(join(folder, 'lap'), 'lap');
  for (const name of ['a', 'b', 'c', 'd', 'e']) desk.write(`${name}.md`, `${name}\n`);
  await desk.json(['init']);
  await desk.json(['commit']);
  const line = ['-C', desk.root, '--json', 'serve', '--listen', '127.0.0.1:0'];
  const server = startWn(line, { env: { WN_HOME: desk.home } });
  const [text] = (await once(createInterface({ input: server.stdout }), 'line')) as [string];
  const address = await wire((JSON.parse(text) as { address: string }).address);
  const ticket = join(folder, 'ticket');
  await desk.json(['invite', '--act', 'write,strong', '--via', address, '--out', ticket]);
  await lap.in(folder).json(['join', ticket, lap.root]);
  const stop = (): void => {
    server.kill('SIGKILL');
    discard(folder);
  };
  return { folder, desk, lap, address, stop };
}

/** Listens in front of a server, and passes each connection, with one to the server, to `meet`. */
export async function wireTo(
  address: string,
  meet: (near: Socket, far: Socket) => void,
): Promise<{ readonly server: Server; readonly address: string }> {
  const port = Number(/:(\d+)\//.exec(address)?.[1]);
  const server = createServer((near) => meet(near, connect(port, '127.0.0.1')));
  server.listen(0, '127.0.0.1');
  await once(server, 'listening');
  const at = (server.address() as AddressInfo).port;
  return { server, address: address.replace(/:\d+\//, `:${at}/`) };
}
