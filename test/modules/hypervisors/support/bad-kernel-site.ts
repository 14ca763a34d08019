/** A simulated site on which the first hypervisors run a bad kernel, and an operator who goes back from it. */

import { HOUR_MS } from '../../../../src/common/time/duration.ts';
import type { CallScript } from '../../../../src/core/engine/redis/scripts.ts';
import {
  GO_BACK_FROM_KERNEL,
  type GoBackRequest,
} from '../../../../src/modules/hypervisors/actions/go-back.ts';
import { nextKernelOf } from '../../../../src/simulation/cloud/hosts/boot-loader.ts';
import type { HostSetup } from '../../../../src/simulation/cloud/state.ts';
import { type Edit, openConfiguredSite } from '../../../support/campaigns/configured-site.ts';
import { smallFleet } from '../../../support/campaigns/patch-site.ts';

export const [GOOD, BAD, CORRECTED] = ['6.1.0-50-amd64', '6.1.0-51-amd64', '6.1.0-52-amd64'];

const SET_KERNEL = [
  { on: '{{ machine }}', run: ['sudo', 'grub-set-default', '1>Debian GNU/Linux, with Linux {{ kernel }}'] },
];
export const LOADERS = [
  ['GRUB', {}],
  ['grubby', { setup: { grubby: 'followed' } }],
  ['setKernel', { options: { setKernel: SET_KERNEL } }],
] as const;

interface Shape {
  readonly hypervisors?: number;
  readonly each?: number;
  readonly gpus?: readonly number[];
  /** Default: all. */
  readonly onBad?: number;
  readonly setup?: HostSetup;
  /** What is installed on the hosts that run the last one, which is bad. */
  readonly kernels?: readonly string[];
  readonly around?: (call: CallScript) => CallScript;
}

export type BadKernelSite = Awaited<ReturnType<typeof openBadKernelSite>>;

/** It is noon, and the window opens at 22:00. */
export async function openBadKernelSite({
  hypervisors = 1,
  each = 0,
  gpus,
  onBad,
  setup,
  kernels = [GOOD, BAD],
  around,
  top,
  job,
  options,
}: Shape & Edit = {}) {
  const windows = { nightly: { open: '22:00', startBy: '04:00', backBy: '05:00' } };
  const site = await openConfiguredSite(
    {
      top: {
        dryRun: false,
        patchWithin: '14d',
        windows,

        ...top,
      },
      job: { window: 'nightly', ...job },
      options: { install: 'needed', rings: [{ hypervisors: 1 }, 'all'], ...options },
    },
    smallFleet({ hypervisors, each, gpus }),
    { around },
  );
  const { world, hosts, engine } = site;
  world.state.events.length = 0;
  function offer(kernel: string): void {
    for (const host of hosts) host.packages = { ...host.packages, mirror: { kernel } };
    world.changed();
  }
  const bad = kernels.at(-1)!;
  for (const host of hosts) host.setup = setup;
  for (const host of hosts.slice(0, onBad))
    Object.assign(host, { kernels: [...kernels], boot: { ...host.boot, kernel: bad } });
  offer(bad);
  await site.dryRun();

  return {
    ...site,
    offer,
    running: () => hosts.map(({ boot }) => boot.kernel),
    next: () => hosts.map(nextKernelOf),
    files: () => [...site.handback.keys()],
    statusOf: async (name = 'hv1') => (await site.view()).hypervisors.find((host) => host.name === name)!,
    /** Returns the run as it is two hours later. */
    async goBack(request: GoBackRequest = { go: true }, kernel = bad) {
      const { run } = await GO_BACK_FROM_KERNEL.run({ kernel, ...request }, site.context());
      await site.pass(2 * HOUR_MS);
      return (await engine.runs.get(run))!;
    },
  };
}
