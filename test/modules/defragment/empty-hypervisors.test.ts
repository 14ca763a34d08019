/** When hypervisors are disabled during defragmentation, and which empty ones stay reserved. */
import { describe, expect, it } from 'vitest';
import { chooseReserved, hypervisorsToDisable } from '../../../src/modules/defragment/empty-hypervisors.ts';
import { hypervisor, server, size } from '../../support/builders.ts';

const move = (server: string, from: string, to: string) => ({ server, from, to });

describe('hypervisorsToDisable', () => {
  const emptied = ['hv1', 'hv2'];

  it('disables a hypervisor before its first server leaves', () => {
    const [a, b] = [move('a', 'hv1', 'hv3'), move('b', 'hv2', 'hv3')];

    expect(hypervisorsToDisable([a], { emptied, left: [a, b] })).toEqual(['hv1']);
    expect(hypervisorsToDisable([a, b], { emptied, left: [a, b] })).toEqual(['hv1', 'hv2']);
  });

  it('if a hypervisor is a temporary stop for servers, disables it only after the last of them has arrived', () => {
    const [a, b] = [move('a', 'hv1', 'hv3'), move('b', 'hv2', 'hv1')];
    const [again, c] = [move('b', 'hv1', 'hv2'), move('c', 'hv1', 'hv3')];

    expect(hypervisorsToDisable([a], { emptied: ['hv1'], left: [a, b, again, c] })).toEqual([]);
    expect(hypervisorsToDisable([again], { emptied: ['hv1'], left: [again, c] })).toEqual(['hv1']);
  });

  it('does not disable hypervisors that are not emptied', () => {
    const a = move('a', 'hv3', 'hv4');

    expect(hypervisorsToDisable([a], { emptied, left: [a] })).toEqual([]);
  });
});

describe('chooseReserved', () => {
  const hypervisors = ['hv1', 'hv2', 'hv3', 'hv10'].map((name) => hypervisor(name));
  const fleet = {
    takenAt: '2026-11-24T22:00:00Z',
    hypervisors,
    servers: [server('a', 'hv1', { size: size(64) })],
    groups: [],
  };

  it('reserves the requested number of empty hypervisors for a reboot campaign, in order of their names', () => {
    const headroom = { hypervisors: 0, pools: [] };

    expect(chooseReserved(fleet, ['hv10', 'hv3', 'hv2'], { most: 2, headroom })).toEqual({
      keep: ['hv2', 'hv3'],
      open: [{ name: 'hv10', why: 'the target number of reserved hypervisors (2) has been reached' }],
    });
  });

  it('enables empty hypervisors again if they are needed as spare capacity for a failure', () => {
    const headroom = { hypervisors: 1, pools: [] };

    const { keep, open } = chooseReserved(fleet, ['hv2', 'hv3', 'hv10'], { most: Infinity, headroom });

    expect(keep).toEqual(['hv2', 'hv3']);
    expect(open).toEqual([
      {
        name: 'hv10',
        why: 'no headroom: only 1 hypervisor would be left in nova, and the option keepEmpty requires spare capacity for 1 failure',
      },
    ]);
  });
});
