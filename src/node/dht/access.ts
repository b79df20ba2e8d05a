/**
 * The user's permission to use a DHT. Joining a DHT takes a `DhtAccess`, and only `DhtAccess.of`
 * can make one. So no code reaches the public DHT unless the device's settings say yes.
 */
import { WnError } from '../../core/errors.js';
import { commandName } from '../../core/hints/commandName.js';
import type { Environment } from '../../core/ports.js';
import { readDeviceSettings } from '../deviceSettings.js';
import type { HostPort } from '../net/tcp.js';

export class DhtAccess {
  readonly #privateNode: HostPort | null;

  private constructor(
    privateNode: HostPort | null,
    /** True if `wn` may ask the router to open a port. */
    readonly mayMapPort: boolean,
  ) {
    this.#privateNode = privateNode;
  }

  /** Null unless the user has said yes, or has named a private DHT. Throws `usage`. */
  static of(env: Environment): DhtAccess | null {
    const answer = readDeviceSettings(env)['discovery.internet'];
    const { WN_DHT: named = '' } = env;
    if (named !== '') return new DhtAccess(parseNode(named), answer !== false);
    return answer === true ? new DhtAccess(null, true) : null;
  }

  /** Null for the public DHT. Throws for an object that only looks like a `DhtAccess`. */
  static privateNodeOf(access: DhtAccess): HostPort | null {
    return access.#privateNode;
  }

  /** Equal for two permissions that allow the same. */
  get id(): string {
    return `${this.name} ${this.mayMapPort}`;
  }

  /** The DHT's name in messages. */
  get name(): string {
    const node = this.#privateNode;
    return node === null ? 'the public DHT' : `the DHT at ${node.host}:${node.port}`;
  }
}

function parseNode(text: string): HostPort {
  const [, host, port = 0] = /^([a-z\d][a-z\d.-]*):(\d{1,5})$/i.exec(text) ?? [];
  if (host !== undefined && Number(port) > 0 && Number(port) < 65_536) {
    return { host, port: Number(port) };
  }
  throw new WnError('usage', `WN_DHT is not the address of a DHT: ${text}`, {
    hint: `give the HOST:PORT that ${commandName('relay')} --dht prints, with a name or an IPv4 address`,
  });
}
