/** What updates act upon, for stored samples: machines of clustered services, a bastion, OSISM, operators, Backend.AI, releases. */
import { mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Host } from '../../src/core/hosts/host.ts';
import type { ObtainedBundle } from '../../src/modules/ai-factory/bundles/bundle.ts';
import { KINDS } from '../../src/modules/edpm/edpm.ts';
import type { Kubernetes, Resource, ResourceKind } from '../../src/modules/edpm/kubernetes.ts';
import { rebootRequest } from '../../src/modules/hypervisors/reboot/steps/reboot.ts';
import { OsismSequenceSchema } from '../../src/modules/osism/osism.ts';
import { openInProcessSimulator } from '../../src/simulation/cloud/simulator.ts';
import { Bastion } from '../modules/ai-factory/support/bastion.ts';
import { releaseMail, WatchedSite } from '../modules/ai-factory/support/release-watch.ts';
import { INVENTORY, NIGHTLY } from '../modules/ai-factory/support/releases.ts';
import { BackendAiCluster, MAJOR, MINORS } from '../modules/backend-ai/support/backend-ai-cluster.ts';
import { OpenStackOperators } from '../modules/edpm/support/openstack-operators.ts';
import { SEQUENCE } from '../modules/osism/jobs/support/osism-upgrade.ts';
import { OsismManager } from '../modules/osism/support/osism-manager.ts';
import { withChangedWords } from '../support/detached-requests.ts';
import { ServiceMachines } from '../support/service-machines.ts';
import type { Hold, Site } from './installation.ts';
import { dumpFolder, dumpObject, loadFolder, loadObject } from './sample.ts';

const START = Date.UTC(2026, 10, 23, 12);
/** What the bastion's own folder is called in what is kept: it is another one each time. */
const BASTION = '/bastion';
/** What its machines keep of what was done. */
const OF_BASTION = /^(acts|running|bundles\/|\.nightshift\/)/;
export const OF_MANAGER = /^(state\/|\.nightshift\/)/;

/** A node of the data plane whose package lists are fresh, and on which no update is pending. */
const UPDATED_NODE: Host = {
  run: async (argv) => ({ exit: 0, stdout: argv.includes('packages') ? 'age=0\n' : '', stderr: '' }),
};

export interface UpdatesSite extends Site {
  readonly machines: ServiceMachines;
  readonly bastion: Bastion;
  readonly manager: OsismManager;
  readonly operators: OpenStackOperators;
  readonly cluster: BackendAiCluster;
  readonly releases: WatchedSite;
  keep(): string;
  close(): void;
}

/** What was asked of the operators: `looks` so many times, or a change. */
type Call =
  | { readonly looks: number }
  | { readonly create: Resource; readonly kind: ResourceKind }
  | { readonly patch: object; readonly kind: ResourceKind; readonly name: string };

interface Kept {
  readonly at: number;
  readonly machines: readonly string[];
  readonly calls: readonly Call[];
  readonly bundles: readonly ObtainedBundle[];
  readonly bastion: string;
  readonly manager: string;
  readonly cluster: string;
}

/** A new site, or the one that `kept` describes. */
export async function openUpdatesSite(kept?: string): Promise<UpdatesSite> {
  const known = kept === undefined ? undefined : (loadObject(kept) as Kept);
  const dir = mkdtempSync(join(tmpdir(), 'ns-stored-'));
  const [bastion, manager] = await Promise.all([Bastion.start(), OsismManager.start()]);
  const cluster = new BackendAiCluster(dir, [MINORS[2], MAJOR]);
  const clusterDir = join(dir, readdirSync(dir)[0]!);
  const { world } = openInProcessSimulator({ seed: 7, hypervisors: 1, servers: 0, at: known?.at ?? START });
  const machines = await machinesAfter(known?.machines ?? []);
  const operators = new OpenStackOperators();
  const calls: Call[] = [];
  const kubernetes = noting(operators, calls);
  for (const call of known?.calls ?? []) await repeat(kubernetes, call);
  const releases = new WatchedSite('updates');
  releases.inventory = { ...INVENTORY, tell: { tenants: { before: '1d', at: ['tenants@example.org'] } } };
  releases.mails.push(releaseMail('3.1.0', { date: new Date(START) }));
  releases.publish('3.1.0');
  for (const bundle of known?.bundles ?? []) releases.held.set(bundle.version, bundle);
  if (known !== undefined) {
    loadFolder(bastion.sshd.dir, known.bastion);
    loadFolder(manager.sshd.dir, known.manager);
    loadFolder(clusterDir, known.cluster);
    cluster.installPrograms();
  }

  const hosts: Readonly<Record<string, Host>> = {
    bastion: movedTo(bastion.host, bastion.sshd.dir),
    manager1: manager.host,
    m1: cluster.host('m1'),
    a1: cluster.host('a1'),
  };
  const host = (name: string, hold: Hold): Host => {
    const found = hosts[name] ?? machines.host(name);
    return { run: (argv, options) => hold(found.run(argv, options)) };
  };
  // The installation writes real hand-back files.
  const { handback: _, ...shared } = await releases.clients();

  return {
    world,
    machines,
    bastion,
    manager,
    operators,
    cluster,
    releases,
    schedules: [],
    clients(job, hold) {
      releases.now = new Date(world.now);
      return {
        ...shared,
        host: (name) => (job === 'update-edpm' ? UPDATED_NODE : host(name, hold)),
        kubernetes,
        osism: { manager: 'manager1', sequence: async () => OsismSequenceSchema.parse(SEQUENCE) },
        window: NIGHTLY,
      };
    },
    deliver() {},
    keep: () =>
      dumpObject({
        at: world.now,
        machines: machines.actions,
        calls,
        bundles: [...releases.held.values()],
        bastion: dumpFolder(bastion.sshd.dir, (path) => OF_BASTION.test(path)),
        manager: dumpFolder(manager.sshd.dir, (path) => OF_MANAGER.test(path)),
        cluster: dumpFolder(clusterDir),
      } satisfies Kept),
    close() {
      bastion.close();
      manager.close();
      rmSync(dir, { recursive: true, force: true });
    },
  };
}

/** All run old code, and the second awaits a kernel, too; then that was done to them, and they are well again. */
async function machinesAfter(actions: readonly string[]): Promise<ServiceMachines> {
  const machines = new ServiceMachines();
  for (const machine of machines.machines) machine.runsOld = true;
  machines.host('ctl2').awaitsKernel = true;
  for (const action of actions) {
    const [what, name = ''] = action.split(' ');
    const machine = machines.host(name);
    const request = what === 'reboot' ? rebootRequest('1', '') : ['sh', '-c', '', 'root', 'etcd 1'];
    await machine.run(request).catch(() => {});
    while (!machine.isWell) await machine.run(['sh', '-c', '', 'names']).catch(() => {});
  }
  return machines;
}

/** Writes down what its resources become by. */
function noting(operators: OpenStackOperators, calls: Call[]): Kubernetes {
  return {
    async list(kind) {
      const last = calls.at(-1);
      if (kind.plural === KINDS.versions.plural) {
        if (last !== undefined && 'looks' in last) calls[calls.length - 1] = { looks: last.looks + 1 };
        else calls.push({ looks: 1 });
      }
      return operators.list(kind);
    },
    async create(kind, resource) {
      calls.push({ create: resource, kind });
      return operators.create(kind, resource);
    },
    async patch(kind, name, patch) {
      calls.push({ patch, kind, name });
      return operators.patch(kind, name, patch);
    },
  };
}

async function repeat(kubernetes: Kubernetes, call: Call): Promise<void> {
  if ('looks' in call) for (let n = 0; n < call.looks; n += 1) await kubernetes.list(KINDS.versions);
  else if ('create' in call) await kubernetes.create(call.kind, call.create);
  else await kubernetes.patch(call.kind, call.name, call.patch);
}

/** Its folder has a name that stays. */
function movedTo(host: Host, dir: string): Host {
  const moved = withChangedWords(host, (word) => word.replaceAll(BASTION, dir));
  return {
    async run(argv, options) {
      const { exit, stdout, stderr } = await moved.run(argv, options);
      return { exit, stdout: stdout.replaceAll(dir, BASTION), stderr: stderr.replaceAll(dir, BASTION) };
    },
  };
}
