/**
 * Notifies workers of runs that are due. Built on BullMQ, whose jobs are called deliveries here. A delivery
 * may be lost, duplicated or late without harm: the state of a run is in its record, and the script
 * `acquire-run` decides who may execute it.
 */
import type { ConnectionOptions, Queue, Worker } from 'bullmq';
import type { Redis } from 'ioredis';

export interface RunQueueOptions {
  /** Opens a connection that this class closes: BullMQ does not close connections that it was given. */
  readonly connect: () => QueueConnection;
  /**
   * For a command: the connection on which it asks the daemons to add its deliveries. Loading BullMQ would be a
   * quarter of its time.
   */
  readonly relay?: Redis | undefined;
  /** Prefix of BullMQ's keys; its hash tag keeps them in one slot. */
  readonly prefix: string;
  /** Number of runs that this process executes concurrently; may be infinite. */
  readonly concurrency: number;
  readonly lockMs: number;
  readonly stalledMs: number;
  /** Executes the run as far as possible; resolves when the run has left this process. */
  readonly onRun: (run: string, isNewWork?: boolean) => Promise<void>;
  readonly onError: (error: Error) => void;
}

type QueuedRun = { readonly run: string; readonly isNewWork?: boolean };
type QueueConnection = ConnectionOptions & Redis;
type Delivery = Parameters<RunQueue['notify']>;

const QUEUE = 'runs';

/**
 * A worker that stops or dies may have consumed BullMQ's wake-up marker, so the others poll without one after
 * this time.
 */
const POLL_EVERY_S = 1;

/** BullMQ is loaded on first use, so processes that only read do not pay for it. */
export class RunQueue {
  readonly #options: RunQueueOptions;
  readonly #connections: QueueConnection[] = [];
  #queue: Promise<Queue> | undefined;
  #worker: Worker | undefined;
  #subscriber: Redis | undefined;

  constructor(options: RunQueueOptions) {
    this.#options = options;
  }

  /**
   * `delivery` identifies the notification: one that is still pending is not sent twice. New work waits behind work
   * that has begun, because BullMQ hands out the deliveries without a priority first.
   */
  async notify(run: string, delivery: string, isNewWork: boolean): Promise<void> {
    if (await this.#relay(run, delivery, isNewWork)) return;
    this.#queue ??= this.#openQueue();
    const queue = await this.#queue;
    await queue.add(
      'ring',
      { run, isNewWork },
      {
        jobId: `${run}.${delivery}`,
        removeOnComplete: true,
        removeOnFail: true,
        priority: isNewWork ? 1 : 0,
      },
    );
  }

  /** Starts to receive notifications. */
  async listen(): Promise<void> {
    const { Worker } = await import('bullmq');
    const { prefix, concurrency, lockMs, stalledMs, onRun, onError } = this.#options;
    this.#worker = new Worker<QueuedRun>(QUEUE, ({ data }) => onRun(data.run, data.isNewWork), {
      connection: this.#connect(),
      prefix,
      concurrency: Math.min(concurrency, Number.MAX_SAFE_INTEGER),
      lockDuration: lockMs,
      stalledInterval: stalledMs,
      // Stalled deliveries do not count: the run record counts its owners.
      maxStalledCount: 1_000_000,
      drainDelay: POLL_EVERY_S,
    });
    this.#worker.on('error', onError);
    this.#subscriber = this.#subscribe();
  }

  /** Stops receiving notifications. The caller hands over the runs in progress. */
  async stopListening(): Promise<void> {
    this.#subscriber?.removeAllListeners('message');
    await this.#worker?.close(true);
  }

  async close(): Promise<void> {
    await this.stopListening();
    await (await this.#queue)?.close();
  }

  /** Closes all connections, even if Redis does not respond. */
  disconnect(): void {
    for (const connection of this.#connections) connection.disconnect();
  }

  /** False if this process must add the delivery itself. A site's Redis user may lack the permission for channels. */
  async #relay(...delivery: Delivery): Promise<boolean> {
    const { relay } = this.#options;
    const receivers = await relay
      ?.publish(this.#channelOn(relay), JSON.stringify(delivery))
      .catch(() => undefined);
    return receivers !== undefined;
  }

  /** Adds the deliveries that commands relay. */
  #subscribe(): Redis {
    const subscriber = this.#connect();
    const add = async (message: string) => this.notify(...(JSON.parse(message) as Delivery));
    return subscriber
      .on('ready', () => void subscriber.subscribe(this.#channelOn(subscriber)).catch(() => {}))
      .on('message', (_: string, message: string) => void add(message).catch(this.#options.onError));
  }

  /** Unlike keys, channels are shared by all databases of a server. */
  #channelOn({ options }: Redis): string {
    return `${this.#options.prefix}:${options.db ?? 0}`;
  }

  async #openQueue(): Promise<Queue> {
    const { Queue } = await import('bullmq');
    const queue = new Queue(QUEUE, { connection: this.#connect(), prefix: this.#options.prefix });
    queue.on('error', this.#options.onError);
    return queue;
  }

  #connect(): QueueConnection {
    const connection = this.#options.connect();
    this.#connections.push(connection);
    return connection;
  }
}
