/** What Placement's allocation candidates add to the search for room. */
import { expect, it } from 'vitest';
import { withCandidates } from '../../../../src/modules/openstack/fleet/candidates.ts';
import type { Fleet, RequestShape } from '../../../../src/modules/openstack/fleet/cloud.ts';
import { findRoom } from '../../../../src/modules/openstack/fleet/find-room.ts';
import { hypervisor, server, size } from '../../../support/builders.ts';

const licensed = { resources: { CUSTOM_LICENCE: 1 }, traits: ['!CUSTOM_OLD'] };
const FLEET: Fleet = {
  takenAt: '',
  hypervisors: [hypervisor('hv1'), hypervisor('hv2'), hypervisor('full', { used: size(128) })],
  servers: [
    server('a', 'hv1', { size: size(8) }),
    server('b', 'hv1', { size: size(8) }),
    server('c', 'hv1', { size: size(8), extraRequest: licensed }),
    server('d', 'hv2', { size: size(16) }),
  ],
  groups: [],
};

async function ask(answer: (shape: RequestShape) => string[] | undefined) {
  const asked: RequestShape[] = [];
  const candidates = async (shapes: readonly RequestShape[]) => {
    asked.push(...shapes);
    return shapes.map(answer);
  };
  return { asked, fleet: await withCandidates({ candidates }, FLEET, (one) => one.hypervisor === 'hv1') };
}

it('requests allocation candidates once for each distinct size of movable server', async () => {
  const { asked } = await ask(() => []);

  expect(asked.map(({ extraRequest }) => extraRequest)).toEqual([undefined, licensed]);
});

it('excludes a hypervisor that has room but is not an allocation candidate, and explains why', async () => {
  const { fleet } = await ask(({ extraRequest }) => (extraRequest ? ['hv1'] : ['hv1', 'hv2']));

  expect(fleet.servers.map(({ rejectedBy }) => rejectedBy)).toEqual([
    undefined,
    undefined,
    ['hv2'],
    undefined,
  ]);
  expect(findRoom(fleet, fleet.hypervisors[0]!, fleet.servers.slice(0, 3))).toEqual({
    found: false,
    why: expect.stringMatching(
      /does not offer hv2 for c, .*its flavor asks for CUSTOM_LICENCE and no CUSTOM_OLD$/,
    ),
  });
});

it('excludes no hypervisors if Placement does not return allocation candidates', async () => {
  expect((await ask(() => undefined)).fleet).toBe(FLEET);
});
