/** The connection to the agent, on standard input and output. */
import type { JSONRPCMessage } from '@modelcontextprotocol/server';
import { StdioServerTransport } from '@modelcontextprotocol/server/stdio';

/**
 * The SDK's transport closes as soon as the input ends, and drops the answers to requests that are
 * still running or queued. This one sends those answers first.
 */
export class AgentTransport extends StdioServerTransport {
  private readonly whenClosed = Promise.withResolvers<void>();
  /** Also resolves after a failed write or too large a message, when the input hasn't ended. */
  readonly closed = this.whenClosed.promise;
  private readonly unanswered = new Set<unknown>();
  private onAllAnswered = (): void => undefined;
  private closing: Promise<void> | undefined;

  override start(): Promise<void> {
    const deliver = this.onmessage;
    this.onmessage = (message): void => {
      if ('method' in message) {
        // A subscription gets its answer only when the server ends.
        if ('id' in message && message.method !== 'subscriptions/listen')
          this.unanswered.add(message.id);
        if (message.method === 'notifications/cancelled')
          this.settle(message.params?.['requestId']);
      }
      deliver?.(message);
    };
    return super.start();
  }

  override send(message: JSONRPCMessage): Promise<void> {
    const sent = super.send(message);
    return 'method' in message ? sent : sent.finally(() => this.settle(message.id));
  }

  override close(): Promise<void> {
    this.closing ??= new Promise<void>((resolve) => {
      this.onAllAnswered = resolve;
      if (!process.stdin.readableEnded || this.unanswered.size === 0) resolve();
    })
      .then(() => super.close())
      .finally(this.whenClosed.resolve);
    return this.closing;
  }

  /** Lets `close` go on without the remaining answers. */
  stopWaiting(): void {
    this.unanswered.clear();
    this.onAllAnswered();
  }

  private settle(id: unknown): void {
    this.unanswered.delete(id);
    if (this.unanswered.size === 0) this.onAllAnswered();
  }
}
