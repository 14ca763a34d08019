/** An owner's status row is written only when it changes, and deleted with the last finding. */
import { expect, it } from 'vitest';
import type { ServerWithOwner } from '../../../../src/modules/patching/notices/notice-types.ts';
import {
  changedOwnerStatuses,
  type OwnerStatus,
} from '../../../../src/modules/patching/reports/owner-status.ts';

const ALICE: OwnerStatus = {
  email: 'Alice@alpha.example',
  by: 'user',
  servers: [{ id: 'web', name: 'web', projectId: 'alpha' }],
  held: { verdict: 'told later', why: 'others are worse' },
  at: '2026-11-20T09:00:00.000Z',
  run: 'patch-compliance~1',
};
const WEB: ServerWithOwner = {
  server: ALICE.servers[0]!,
  owner: ALICE,
  evaluated: { id: 'web', state: 'unknown', findings: [] },
};
const LATER = { at: '2026-11-23T09:00:00.000Z', run: 'patch-compliance~2' };
const known = new Map([['alice@alpha.example', ALICE]]);

it('stores the status of an owner only if it has changed', () => {
  expect(changedOwnerStatuses(known, [{ ...ALICE, ...LATER }], new Map()).size).toBe(0);
  const { held: _, ...free } = ALICE;
  const told = { ...free, ...LATER };
  expect(changedOwnerStatuses(known, [told], new Map())).toEqual(new Map([['alice@alpha.example', told]]));
});

it('deletes the status of an owner who has no findings left, but not of one whom the run has left out', () => {
  expect(changedOwnerStatuses(known, [], new Map())).toEqual(new Map([['alice@alpha.example', null]]));
  expect(changedOwnerStatuses(known, [], new Map([['alice@alpha.example', [WEB]]])).size).toBe(0);
});

it('keeps what an owner has to do when a poll shows none of the findings of her server', () => {
  const remedies = [{ kind: 'reboot', words: 'Reboot the server', command: 'sudo reboot' }] as const;
  const before = new Map([['alice@alpha.example', { ...ALICE, servers: [{ ...WEB.server, remedies }] }]]);

  expect(changedOwnerStatuses(before, [], new Map([['alice@alpha.example', [WEB]]])).size).toBe(0);
});
