/** What a boot during a maintenance has brought, and whether that is stopped. */
import { expect, it } from 'vitest';
import { listNewVersions } from '../../../../../src/modules/hypervisors/names/update.ts';
import {
  findBootedUpdate,
  type LastBoot,
  listStoppedNews,
} from '../../../../../src/modules/hypervisors/reboot/boot-checks/new-boot.ts';

const [OLD, NEW] = ['6.1.0-18-amd64', '6.1.0-51-amd64'];
const OPEN = { state: 'open', since: 0, why: 'guests die' } as const;

it.each<
  [string, Partial<LastBoot>, string, string[], stop: string, news: string[] | undefined, stopped?: string[]]
>([
  ['nothing new', {}, OLD, ['qemu 7'], `kernel ${OLD}`, undefined],
  ['a good kernel', {}, NEW, ['qemu 7'], `kernel ${OLD}`, [`kernel ${NEW}`]],
  ['a stopped kernel', {}, NEW, ['qemu 7'], `kernel ${NEW}`, [`kernel ${NEW}`], [`kernel ${NEW}`]],
  ['a stopped QEMU', {}, OLD, ['qemu 8'], 'update qemu 8', ['qemu 8'], ['qemu 8']],
  ['a good QEMU on the stopped kernel that it ran before', {}, OLD, ['qemu 8'], `kernel ${OLD}`, ['qemu 8']],
  [
    'a stopped rebuild',
    { isKernelRebuilt: true },
    OLD,
    ['qemu 7'],
    `kernel ${OLD}`,
    [`kernel ${OLD}`],
    [`kernel ${OLD}`],
  ],
  ['packages that were not listed before', { kept: undefined }, OLD, ['qemu 8'], 'update qemu 8', undefined],
])('judges a boot with %s', (_, before, kernel, versions, stop, news, stopped = []) => {
  const update = findBootedUpdate(
    { bootId: '1', kernel: OLD, kept: ['qemu 7'], ...before },
    { kernel, versions },
  );

  expect(update && listNewVersions(update)).toEqual(news);
  expect(update ? listStoppedNews({ [stop]: OPEN }, update, undefined) : []).toEqual(stopped);
});
