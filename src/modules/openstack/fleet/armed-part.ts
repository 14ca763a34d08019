/** Finds out whether a hypervisor, a server or an owner is in the part of the cloud for which a run is armed. */

import { whyNotArmed } from '../../../common/dry-run.ts';
import { isSameHost } from '../../../common/names.ts';
import { topRunOf } from '../../../common/run-names.ts';
import { MINUTE_MS } from '../../../common/time/duration.ts';
import { INSIDE, type Locator, type PartialArming, type Placement } from '../../../core/arming/rules.ts';
import type { StepScope } from '../../../core/context.ts';
import type { HostAccess } from '../../../core/hosts/host.ts';
import type { Cloud, Hypervisor, ListedServer } from './cloud.ts';
import { isInProject, withProjectNames } from './projects.ts';

type Scope = StepScope | undefined;

/** A list of the whole cloud serves all checks for this long, because a drain makes hundreds of them. */
const LIST_MS = 5 * MINUTE_MS;
/** Nova's clock may be behind ours. */
const CLOCK_SKEW_MS = MINUTE_MS;

export class ArmedPart implements Locator {
  readonly #cloud: Cloud;
  readonly #armed: PartialArming;
  readonly #topRun: string;
  readonly #hypervisors: (scope: Scope) => Promise<readonly Hypervisor[]>;
  readonly #owners: (scope: Scope) => Promise<ReadonlySet<string>>;

  constructor(cloud: Cloud, armed: PartialArming, run: string) {
    this.#cloud = 'projects' in armed ? withProjectNames(cloud) : cloud;
    this.#armed = armed;
    this.#topRun = topRunOf(run);
    this.#hypervisors = cached(() => cloud.hypervisors());
    this.#owners = cached(() => this.#listOwners());
  }

  /** A name or an address may belong to several machines, so a server is known only by the id of its host key. */
  async host(name: string, access: HostAccess | undefined, scope: Scope): Promise<Placement> {
    const server = access?.keyName === undefined ? undefined : await this.#cloud.server(access.keyName);
    if (server !== undefined) return this.#place(server, scope);
    const namesakes = (await this.#hypervisors(scope)).filter((known) => isSameHost(known.name, name));
    if (namesakes.length === 0 || access?.address !== undefined)
      return { kind: 'unknown', why: 'Nightshift cannot tell which hypervisor or server that is' };
    for (const hypervisor of namesakes) {
      const placement = await this.hypervisor(hypervisor.name, scope);
      if (placement.kind !== 'inside') return placement;
    }
    return INSIDE;
  }

  /** One that this run has disabled stays inside, so that a change of the arming cannot strand it. */
  async hypervisor(name: string, scope: Scope): Promise<Placement> {
    const { aggregates = [] } = (await this.#hypervisors(scope)).find((known) => known.name === name) ?? {};
    if (whyNotArmed(this.#armed, aggregates) === undefined) return INSIDE;
    const reason = (await this.#cloud.disableReasons()).get(name) ?? '';
    if (reason.split(/:?\s+/).some((word) => topRunOf(word) === this.#topRun)) return INSIDE;
    const why =
      'projects' in this.#armed
        ? 'a hypervisor belongs to no project'
        : `${name} is outside that part of the cloud`;
    return { kind: 'outside', why };
  }

  /** A server that does not exist cannot be changed, and the call itself says what that means. */
  async server(id: string, scope: Scope): Promise<Placement> {
    const server = await this.#cloud.server(id);
    return server === undefined ? INSIDE : this.#place(server, scope);
  }

  async recipient(address: string, scope: Scope): Promise<Placement> {
    if ((await this.#owners(scope)).has(address.toLowerCase())) return INSIDE;
    return { kind: 'outside', why: 'that is neither an operator nor the owner of a server there' };
  }

  async #place(server: ListedServer, scope: Scope): Promise<Placement> {
    const { id, name, hypervisor } = server;
    if ('projects' in this.#armed) {
      const isArmed = this.#isInArmedProject(server);
      return isArmed ? INSIDE : { kind: 'outside', why: `${name} is not in that part of the cloud` };
    }
    if (hypervisor === '') return { kind: 'unknown', why: `${name} is on no hypervisor` };
    if ((await this.hypervisor(hypervisor, scope)).kind === 'inside') return INSIDE;
    // A move may end anywhere, and the run must still be able to confirm it and to start the server.
    const [firstStep] = scope?.journal() ?? [];
    const since = firstStep === undefined ? Infinity : Date.parse(firstStep.startedAt) - CLOCK_SKEW_MS;
    for (const { from, createdAt } of await this.#cloud.migrations(id))
      if (Date.parse(createdAt) >= since && (await this.hypervisor(from, scope)).kind === 'inside')
        return INSIDE;
    return { kind: 'outside', why: `${name} is on ${hypervisor}, which is outside that part of the cloud` };
  }

  /** A name that several projects share arms none of them. */
  #isInArmedProject(server: ListedServer): boolean {
    return (
      'projects' in this.#armed && this.#armed.projects.some((name) => isInProject(server, name, 'permits'))
    );
  }

  async #keepArmedHypervisors(servers: readonly ListedServer[]): Promise<ListedServer[]> {
    const armed = (await this.#cloud.hypervisors()).filter(
      ({ aggregates }) => whyNotArmed(this.#armed, aggregates) === undefined,
    );
    const names = new Set(armed.map(({ name }) => name));
    return servers.filter(({ hypervisor }) => names.has(hypervisor));
  }

  async #listOwners(): Promise<Set<string>> {
    const all = await this.#cloud.allServers();
    const servers =
      'projects' in this.#armed
        ? all.filter((server) => this.#isInArmedProject(server))
        : await this.#keepArmedHypervisors(all);
    const owners = await this.#cloud.owners(servers);
    const contacts = await this.#cloud.projectContacts([
      ...new Set(servers.map(({ projectId }) => projectId)),
    ]);
    return new Set(
      [...Object.values(owners), ...Object.values(contacts)].map(({ email }) => email.toLowerCase()),
    );
  }
}

function cached<T>(read: () => Promise<T>): (scope: Scope) => Promise<T> {
  let latest: { readonly at: number; readonly value: T } | undefined;
  return async (scope) => {
    if (scope === undefined) return read();
    const at = scope.now().getTime();
    if (latest === undefined || Math.abs(at - latest.at) > LIST_MS) latest = { at, value: await read() };
    return latest.value;
  };
}
