/** The secrets that the configuration grants to jobs. Every value is known to the redactor before a job receives it. */

import { messageOf, PermanentError } from '../../common/errors.ts';
import { joinClauses } from '../../common/text/sentence.ts';
import { unknownNameMessage } from '../../common/validation-messages.ts';
import type { Config } from '../config/read-config.ts';
import { Secret } from '../config/secret.ts';
import { MIN_SECRET_LENGTH } from '../config/secret-parts.ts';

export class JobSecrets {
  readonly #grants: ReadonlyMap<string, Config['secrets'][string]>;
  readonly #masked: Secret[];
  readonly #latest = new Map<string, string>();
  readonly #secrets = new Map<string, Secret>();
  /** The targets of a batch share one read. */
  readonly #reading = new Map<string, Promise<string>>();

  /** `masked`: the list that the redactor uses. */
  constructor(grants: Config['secrets'], masked: Secret[]) {
    this.#grants = new Map(Object.entries(grants));
    this.#masked = masked;
  }

  /** See `Clients.secret`. */
  async reveal(job: string, name: string): Promise<string> {
    const grant = this.#grants.get(name);
    if (grant === undefined)
      throw new PermanentError(
        unknownNameMessage('entry in `secrets` named', name, [...this.#grants.keys()]),
      );
    if (!grant.jobs.includes(job))
      throw new PermanentError(
        `the job ${job} is not allowed to use the secret ${name}; add the job to \`secrets.${name}.jobs\``,
      );
    return this.#reading.getOrInsertComputed(name, () =>
      this.#read(name, grant.read).finally(() => this.#reading.delete(name)),
    );
  }

  /** Reads the job's secrets in advance: a host may print one that an earlier daemon gave it. */
  async preload(job: string): Promise<void> {
    const unread = [...this.#grants].filter(
      ([name, { jobs }]) => jobs.includes(job) && !this.#secrets.has(name),
    );
    // The step that needs an unreadable secret reports it.
    await Promise.allSettled(unread.map(([name]) => this.reveal(job, name)));
  }

  async #read(name: string, read: () => Promise<Secret>): Promise<string> {
    const current = await read().catch((error: unknown) => {
      throw new PermanentError(joinClauses(`the secret ${name} cannot be read`, messageOf(error)));
    });
    const value = current.reveal();
    if (value.length < MIN_SECRET_LENGTH)
      throw new PermanentError(
        `the secret ${name} is too short to be masked in logs; it needs at least ${MIN_SECRET_LENGTH} characters`,
      );
    this.#latest.set(name, value);
    const known = this.#secrets.get(name);
    if (known !== undefined) return known.refresh();
    const secret = new Secret(value, async () => this.#latest.get(name));
    this.#secrets.set(name, secret);
    this.#masked.push(secret);
    return value;
  }
}
