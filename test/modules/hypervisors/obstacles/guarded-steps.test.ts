/** The acts that no quick story reaches. Each is run alone, once undisturbed, and once after a claim or a stop. */
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { z } from 'zod';
import { PermanentError } from '../../../../src/common/errors.ts';
import { type Context, defineJob } from '../../../../src/context.ts';
import type { Json } from '../../../../src/core/engine/job.ts';
import { reserve } from '../../../../src/modules/hypervisors/machine/compute-service/steps/reserve.ts';
import type { BootLoader } from '../../../../src/modules/hypervisors/machine/next-boot/boot-loader.ts';
import { ALL_REBOOTS } from '../../../../src/modules/hypervisors/names/breakers.ts';
import { withoutUpdate } from '../../../../src/modules/hypervisors/obstacles/steps/ask-guards.ts';
import { rebootSettings } from '../../../../src/modules/hypervisors/options/reboot-options.ts';
import { drainForRemoval } from '../../../../src/modules/hypervisors/reboot/maintenance/steps/drain-for-removal.ts';
import { finishUpdate } from '../../../../src/modules/hypervisors/updates/install/steps/finish-update.ts';
import { removeOldKernels } from '../../../../src/modules/hypervisors/updates/install/steps/remove-old-kernels.ts';
import { liftPin, setPin } from '../../../../src/modules/hypervisors/updates/pins/steps/change-pin.ts';
import { hypervisor } from '../../../support/builders.ts';
import { openTestBed, type TestBed } from '../../../support/engine.ts';
import { FakeCloud } from '../../../support/fake-cloud.ts';
import { openProcess, work } from '../../../support/run-job.ts';

type Ctx = Context<ReturnType<typeof readOptions>>;
type Act = (ctx: Ctx) => Promise<unknown>;

const [OLD, NEW] = ['6.1.0-18-amd64', '6.1.0-28-amd64'];
const KIM = { by: 'kim', why: 'a test' };
const CLAIM = { table: 'claims', key: 'hv1', value: { by: 'ali', reason: 'disks', since: 0, until: 4e12 } };
const STOP = { table: 'breakers', key: ALL_REBOOTS, value: { state: 'open', since: 0, why: 'a loss' } };

/** What the steps before the acts have found. */
const FOUND: Record<string, Json> = {
  'list old kernels of hv1': { manager: 'apt', names: [`linux-image-${OLD}`] },
  'check the update of hv1': { changes: [], mitigations: [{ id: 'nested', apply: 'disable-nested-kvm' }] },
};

const readOptions = () => ({
  ...z.object(rebootSettings).parse({ install: 'needed', removeOldKernels: true }),
  outsideWindow: false,
});

let testBed: TestBed;
let places = 0;
beforeAll(async () => {
  testBed = await openTestBed();
});
afterAll(() => testBed.close());

/** Whether the act has sent a command to hv1 or has disabled it. The host turns every command away. */
async function hasActed(
  act: Act,
  { isDisabled, row }: { isDisabled: boolean; row?: typeof CLAIM | typeof STOP },
) {
  const cloud = new FakeCloud([
    hypervisor('hv1', isDisabled ? { disabled: 'an update' } : {}),
    hypervisor('hv2'),
  ]);
  const reached = Promise.withResolvers<true>();
  const run = async (): Promise<never> => {
    reached.resolve(true);
    throw new PermanentError('no command is expected');
  };
  const job = defineJob({
    summary: 'Do one act',
    async run(ctx) {
      const step = ((key, ...rest) => FOUND[key] ?? ctx.step(key, ...rest)) as Ctx['step'];
      await act({ ...ctx, step, options: readOptions() });
    },
  });
  const world = { cloud, handback: new Map(), armed: true, site: new Map([['hv1', { run }]]) };
  places += 1;
  const daemon = await openProcess(testBed, { job }, world, { place: `guarded-${places}` });
  const { engine } = daemon;
  if (row !== undefined) await engine.control.setRow(row, KIM);
  const id = await engine.create({
    job: 'job',
    options: {},
    trigger: { kind: 'cli', by: 'kim' },
    acting: true,
  });
  const ended = work(daemon, id).then(() => cloud.calls.includes('cordon hv1'));
  const answer = await Promise.race([reached.promise, ended]);
  engine.abandonRuns();
  return answer;
}

describe('a claim', () => {
  const loader = { kind: 'grub', lastImage: NEW } as BootLoader;
  const subject = ({ options }: Ctx) => ({ name: 'hv1', settings: options, loader });
  const pin = { kernel: OLD, insteadOf: NEW, newest: NEW };
  const once = { effect: 'idempotent', retry: { tries: 1 } } as const;
  const host = {
    name: 'hv1',
    mandate: withoutUpdate('unattended'),
    bootId: 'boot',
    next: NEW,
    whyUnprepared: async () => undefined,
  };

  it.each<[string, Act]>([
    [
      'a mitigation',
      (ctx) => finishUpdate(ctx, host, { manager: 'apt', updates: [], fixes: ['nested'], versions: {} }),
    ],
    ['the removal of old kernels', (ctx) => removeOldKernels(ctx, 'hv1')],
    ['a new pin', (ctx) => ctx.step('pin', once, (scope) => setPin(ctx, scope, subject(ctx), pin))],
    ['the end of a pin', (ctx) => ctx.step('lift', once, (scope) => liftPin(ctx, scope, subject(ctx), NEW))],
  ])('holds %s', async (_, act) => {
    expect(await hasActed(act, { isDisabled: true })).toBe(true);
    expect(await hasActed(act, { isDisabled: true, row: CLAIM })).toBe(false);
  });
});

describe('the stop of everything', () => {
  it.each<[string, Act]>([
    ['a reservation', (ctx) => reserve(ctx, 'hv1', 4e12)],
    ['the drain of a node that scale-osism removes', (ctx) => drainForRemoval(ctx, 'hv1')],
  ])('holds %s', async (_, act) => {
    expect(await hasActed(act, { isDisabled: false })).toBe(true);
    expect(await hasActed(act, { isDisabled: false, row: STOP })).toBe(false);
  });
});
