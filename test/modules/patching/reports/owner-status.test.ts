/** An owner's status row is written only when it changes, and deleted with the last finding. */
import { expect, it } from 'vitest';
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
const LATER = { at: '2026-11-23T09:00:00.000Z', run: 'patch-compliance~2' };
const known = new Map([['alice@alpha.example', ALICE]]);

it('stores the status of an owner only if it has changed', () => {
  expect(changedOwnerStatuses(known, [{ ...ALICE, ...LATER }], { partial: false }).size).toBe(0);
  const { held: _, ...free } = ALICE;
  const told = { ...free, ...LATER };
  expect(changedOwnerStatuses(known, [told], { partial: false })).toEqual(
    new Map([['alice@alpha.example', told]]),
  );
});

it('deletes the status of an owner who has no findings left, unless only some servers were checked', () => {
  expect(changedOwnerStatuses(known, [], { partial: false })).toEqual(
    new Map([['alice@alpha.example', null]]),
  );
  expect(changedOwnerStatuses(known, [], { partial: true }).size).toBe(0);
});
