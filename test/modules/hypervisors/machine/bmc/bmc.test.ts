/** The section `bmc` and the Redfish client. All three protocols meet real servers in platforms/bmc.platform.ts. */
import { expect, it } from 'vitest';
import { isSameMachine } from '../../../../../src/modules/hypervisors/machine/bmc/bmc.ts';
import { LOGIN_KEYS, openBmc } from '../../../../support/bmc.ts';
import { startRedfish } from '../../../../support/redfish.ts';

it.each([
  [{}, 'ForceRestart'],
  [{ offers: ['On', 'PowerCycle'] }, 'PowerCycle'],
  [{ power: 'Off' }, 'On'],
])('resets a machine whose BMC has the state %j by sending the reset type %s', async (state, type) => {
  const { machine, url } = await startRedfish();
  Object.assign(machine, state);

  await (await openBmc({ redfish: url, ...LOGIN_KEYS })).reset();

  expect(machine.resets).toEqual([type]);
});

it.each([
  { why: 'manages 2 systems', state: { systems: ['/redfish/v1/Systems/1', '/redfish/v1/Systems/2'] } },
  { why: 'power state PoweringOn', state: { power: 'PoweringOn' } },
  { why: 'supports neither ForceRestart nor PowerCycle', state: { offers: ['GracefulRestart'] } },
  { why: '401', keys: { password: 'env:WRONG' } },
  { why: 'this is a dry run', acting: false },
])(
  'does not reset a machine through its BMC, and gives the reason: $why',
  async ({ why, state, keys, acting }) => {
    const { machine, url } = await startRedfish();
    Object.assign(machine, state);
    const bmc = await openBmc({ redfish: url, ...LOGIN_KEYS, ...keys }, acting);

    await expect(bmc.reset()).rejects.toThrow(why);
    expect(machine.resets).toEqual([]);
  },
);

it.each([
  [{ hypervisors: 'hv*', ipmi: 'bmc.invalid' }, 'would all be reset through bmc.invalid'],
  [{ redfish: 'http://{{ shortname }}.invalid' }, 'is not encrypted'],
  [{ ipmi: '{{ host }}.invalid' }, 'not a known placeholder'],
  [{ ipmi: 'ipmi://bmc.invalid' }, 'host or host:port'],
  [{ ipmi: 'bmc.invalid', redfish: 'https://bmc.invalid' }, 'cannot be combined with redfish'],
  [{ ironic: { node: 'hv01' } }, 'set one of cloud or url'],
])('rejects the BMC entry %j', async (entry, fault) => {
  await expect(openBmc({ ...entry, ...LOGIN_KEYS })).rejects.toThrow(fault);
});

it.each([
  ['4C4C4544-0042-3510-8052-B4C04F4D4D32', true],
  ['44454c4c420010358052b4c04f4d4d32', true],
  ['324d4d4fc0b452801035420044454c4c', true],
  ['4c4c4544-0042-3510-8052-b4c04f4d4d33', false],
  ['4c4c4544-0035-4210-8052-b4c04f4d4d32', false],
  ['00000000-0000-0000-0000-000000000000', undefined],
  ['', undefined],
])('decides whether the UUID %j that a BMC reports belongs to the expected machine: %s', (uuid, isSame) => {
  expect(isSameMachine('4c4c4544-0042-3510-8052-b4c04f4d4d32\n', uuid)).toBe(isSame);
});
