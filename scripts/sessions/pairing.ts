/**
 * Runs the three commands of the README on two devices behind their home routers, in the lab. A
 * private DHT stands for the public one, so `wn` doesn't ask for the user's yes.
 */
import { execFileSync } from 'node:child_process';
import { discard, scratch } from '../../test/support/device.js';
import { Lab } from '../../test/system/support/lab.js';
import { startPrivateDht } from '../../test/system/support/privateDht.js';
import { Terminal } from './terminal.js';

/** The private DHT is also a relay, which the public one isn't. */
const NO_RELAY = `table inet no_relay { chain input {
  type filter hook input priority filter; meta l4proto tcp reject with tcp reset
}
}\n`;
const PROMPT_COLOURS: Readonly<Record<string, number>> = { desk: 36, lap: 33 };

export async function pairingScreen(): Promise<string[]> {
  const [lab, folder] = [new Lab('usual', 'usual'), scratch()];
  let terminal: Terminal | undefined;
  try {
    const dht = await startPrivateDht(folder, lab.internet);
    const [command, ...args] = [...lab.internet.launcher, 'nft', NO_RELAY];
    execFileSync(command, args);
    terminal = new Terminal({
      launchers: { desk: lab.a.launcher, lap: lab.b.launcher },
      env: { WN_DHT: dht.ready['dht']!, DISPLAY: ':0' },
    });
    return await pairAndSave(terminal);
  } finally {
    lab.close();
    terminal?.close();
    discard(folder);
  }
}

async function pairAndSave(terminal: Terminal): Promise<string[]> {
  const lines: string[] = [];
  const show = (device: string, line: string, printed: string): void => {
    const prompt = `\x1b[${PROMPT_COLOURS[device]}m${device}$\x1b[0m`;
    lines.push(`${prompt} \x1b[1m${line}\x1b[0m`, ...(printed === '' ? [] : printed.split('\n')));
  };
  const run = async (device: string, line: string): Promise<void> =>
    show(device, line, await terminal.start(device, line).ended);
  terminal.run('desk', "mkdir notes && echo '# Party' > notes/party.md");

  const up = terminal.start('desk', 'cd notes && wn up');
  await up.printed(/\[y\/N\] /);
  up.type('y\n');
  show('desk', 'cd notes && wn up', await up.ended);

  const pair = terminal.start('desk', 'wn pair');
  const [invitation, join] = await pair.printed(/On the other device.*(wn join .*)(?=\r)/);
  show('desk', 'wn pair', invitation);
  lines.push('');
  await run('lap', join!);
  await pair.ended;

  lines.push('');
  await run('desk', "echo '- Ann brings cake' >> party.md");
  await terminal.start('lap', 'until grep -q cake notes/party.md; do sleep 0.1; done').ended;
  await run('lap', 'cat notes/party.md');
  return lines;
}
