/** Read-only queries to the OSISM manager. Call them inside a step. */
import { PermanentError } from '../../../common/errors.ts';
import type { Context } from '../../../core/context.ts';
import { type CommandOptions, type CommandResult, lastWords } from '../../../core/hosts/host.ts';
import { dependsOnQueues, needsVaultPassword } from '../checks.ts';
import { type NodeAnswers, onNodes, parseNodeAnswers } from '../node-probes.ts';
import type { OsismCommand, OsismSite } from '../osism.ts';
import { parseNames, parseVersions } from '../output.ts';
import {
  ACCOUNT_PROBE,
  asOperator,
  parseAccount,
  parseMigration,
  parseRepository,
  parseTags,
  parseVaultPassword,
  REPOSITORY,
  REPOSITORY_PROBE,
  type Survey,
  VAULT_PROBE,
} from '../survey.ts';

const QUERY_TIMEOUT_MS = 60_000;
const ALL_NODES_MS = 8 * 60_000;

export function requireOsism({ osism }: Context<unknown>): OsismSite {
  if (osism === undefined)
    throw new PermanentError(
      'this job needs an OSISM manager. Add the `osism` section to the configuration, as shown in config/nightshift.example.yaml',
    );
  return osism;
}

export class ManagerQuery {
  readonly #manager: string;
  readonly #run: (argv: readonly string[], options?: CommandOptions) => Promise<CommandResult>;

  constructor(ctx: Context<unknown>, manager: string, signal: AbortSignal) {
    this.#manager = manager;
    this.#run = (argv, options) =>
      ctx.host(manager).run(argv, { timeoutMs: QUERY_TIMEOUT_MS, ...options, signal });
  }

  /**
   * Reads the information that is needed to check these commands. Throws a permanent error if `osism` does not work at
   * all.
   */
  async survey(commands: readonly OsismCommand[]): Promise<Survey> {
    const [versions, account, roles] = await Promise.all([
      this.versions(),
      this.#read(['sh', '-c', ACCOUNT_PROBE], parseAccount),
      this.#read(['osism', 'apply'], parseNames),
    ]);
    const [repository, images, migration, vault] = await Promise.all([
      this.#read(asOperator(account, ['sh', '-c', REPOSITORY_PROBE]), parseRepository),
      this.#read(asOperator(account, ['cat', `${REPOSITORY}/environments/kolla/images.yml`]), (text) => ({
        tags: parseTags(text),
        sources: parseTags(text, '_image'),
      })),
      commands.some(dependsOnQueues) ? this.#migration() : undefined,
      commands.some(needsVaultPassword)
        ? this.#read(asOperator(account, ['sh', '-c', VAULT_PROBE]), parseVaultPassword)
        : undefined,
    ]);
    return {
      versions,
      account,
      roles: roles?.length ? roles : undefined,
      repository,
      tags: images?.tags,
      sources: images?.sources,
      migration,
      vault,
    };
  }

  async versions(): Promise<readonly string[]> {
    return parseVersions(await this.#osism('get', 'versions', 'manager'));
  }

  /** The hosts of the inventory that match an Ansible pattern. */
  async hosts(pattern: string): Promise<readonly string[]> {
    return parseNames(await this.#osism('get', 'hosts', '-l', pattern));
  }

  /** `fault` is set if no node has answered. */
  async askNodes(probe: string, limit?: string): Promise<{ answers: NodeAnswers; fault?: string }> {
    // SSH shortens the result for a large cloud, but passes on every line.
    const printed = { stdout: '', stderr: '' };
    const result = await this.#run(onNodes(probe, limit), {
      timeoutMs: ALL_NODES_MS,
      onLine: (stream, line) => void (printed[stream] += `${line}\n`),
    });
    const answers = parseNodeAnswers(printed.stdout || result.stdout);
    if (Object.values(answers).some((lines) => lines !== null)) return { answers };
    const lastOutput = lastWords({ ...result, stdout: '' }) ?? lastWords(result) ?? 'nothing';
    return {
      answers,
      fault: `no node answered Ansible in the container osism-ansible on ${this.#manager}, which printed: ${lastOutput}`,
    };
  }

  async #migration(): Promise<Survey['migration']> {
    const { stdout, stderr } = await this.#run(['osism', 'migrate', 'rabbitmq3to4', 'check']);
    return parseMigration(stdout + stderr);
  }

  async #osism(...args: readonly string[]): Promise<string> {
    const { exit, stdout, stderr } = await this.#run(['osism', ...args]);
    if (exit === 0) return stdout;
    const lastLine = stderr.trim().split('\n').at(-1);
    throw new PermanentError(
      `the \`osism\` command failed on ${this.#manager} with exit code ${exit}: ${lastLine}`,
    );
  }

  async #read<T>(argv: readonly string[], parse: (stdout: string) => T): Promise<T | undefined> {
    const { exit, stdout } = await this.#run(argv);
    return exit === 0 ? parse(stdout) : undefined;
  }
}
