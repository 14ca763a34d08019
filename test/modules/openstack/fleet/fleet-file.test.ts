/** Fleet files are read with defaults, and invalid ones are rejected with a bounded list of faults. */
import { describe, expect, it } from 'vitest';
import { DataFileError } from '../../../../src/common/data-file.ts';
import { parseFleet } from '../../../../src/modules/openstack/fleet/fleet-file.ts';

const hv1 = { name: 'hv1', vcpus: 64, ramMb: 262_144, diskGb: 1000 };
const hv2 = { ...hv1, name: 'hv2', numa: [{ vcpus: 32, ramMb: 131_072 }] };
const s1 = { id: 's1', hypervisor: 'hv1', vcpus: 4, ramMb: 8192, diskGb: 40 };
const s2 = { ...s1, id: 's2', hypervisor: 'hv2' };
const whole = { format: 'fleet/1', name: 'small', hypervisors: [hv1, hv2], servers: [s1, s2] };

function parse(data: unknown): ReturnType<typeof parseFleet> {
  return parseFleet(typeof data === 'string' ? data : JSON.stringify(data), 'small.json');
}

/** The lines of the error message when it cannot be parsed. */
function refusal(data: unknown): string[] {
  try {
    parse(data);
  } catch (error) {
    if (error instanceof DataFileError) return error.message.split('\n');
    throw error;
  }
  throw new Error('nothing was refused');
}

describe('reading a fleet file', () => {
  it('fills in the defaults of a fleet file and ignores unknown keys', () => {
    const fleet = parse({ ...whole, extraResources: ['PGPU'], source: 'elsewhere' });

    expect(fleet).toEqual({
      format: 'fleet/1',
      name: 'small',
      extraResources: ['PGPU'],
      isolatedAggregates: [],
      migrationGbps: 10,
      hypervisors: [hv1, hv2].map((each) => ({
        ...each,
        cpuRatio: 1,
        ramRatio: 1,
        diskRatio: 1,
        reservedVcpus: 0,
        reservedRamMb: 0,
        reservedDiskGb: 0,
        enabled: true,
        up: true,
        aggregates: [],
        traits: [],
        extra: [0],
        cpu: [],
      })),
      servers: [s1, s2].map((each) => ({
        ...each,
        movable: true,
        requiredTraits: [],
        locked: false,
        status: 'ACTIVE',
        localDisk: false,
        dirtyRatio: 0,
        cost: 8192,
        extra: [0],
      })),
      groups: [],
    });
  });

  it('keeps the values that a fleet file specifies', () => {
    const given = {
      ...whole,
      takenAt: '2026-11-24T03:00:00Z',
      extraResources: ['PGPU'],
      isolatedAggregates: ['gpu'],
      migrationGbps: 25,
      hypervisors: [
        {
          ...hv2,
          cpuRatio: 4,
          ramRatio: 1.5,
          diskRatio: 2,
          reservedVcpus: 1,
          reservedRamMb: 4096,
          reservedDiskGb: 100,
          enabled: false,
          up: false,
          az: 'az1',
          rack: 'r1',
          cell: 'cell1',
          aggregates: ['gpu'],
          traits: ['CUSTOM_A'],
          extra: [8],
          cpu: ['HW_CPU_X86_AVX2'],
          kernel: { running: '6.1.0-18', next: '6.1.0-28' },
          disabledReason: 'disk swap',
        },
      ],
      servers: [
        {
          ...s2,
          movable: false,
          pinned: 'pci-passthrough',
          az: 'az1',
          requiredTraits: ['CUSTOM_A'],
          aggregate: 'gpu',
          numa: 1,
          cells: [0],
          locked: true,
          status: 'SHUTOFF',
          project: 'p1',
          createdAt: '2026-01-01T00:00:00Z',
          lastMovedAt: '2026-11-24T02:00:00.123Z',
          localDisk: true,
          dirtyRatio: 0.5,
          cost: 2.875,
          extra: [1],
        },
      ],
      groups: [{ id: 'g1', policy: 'soft-affinity', maxPerHost: 2, members: ['s2'] }],
    };

    expect(parse(given)).toEqual(given);
  });

  it.each([
    ['the format is not supported', { ...whole, format: 'fleet/2' }, 'format: "fleet/2" is not fleet/1'],
    [
      'a size is negative',
      { ...whole, hypervisors: [{ ...hv1, ramMb: -1 }, hv2] },
      'hypervisors[0].ramMb: -1 is too small: it must be at least 0',
    ],
    [
      'an allocation ratio leaves no capacity',
      { ...whole, hypervisors: [{ ...hv1, cpuRatio: 0 }, hv2] },
      'hypervisors[0].cpuRatio: 0 is too small: it must be more than 0',
    ],
    [
      'a required number is missing',
      { ...whole, servers: [{ ...s1, vcpus: undefined }] },
      'servers[0].vcpus: is missing',
    ],
    [
      'a server dirties its memory faster than it can be copied',
      { ...whole, servers: [{ ...s1, dirtyRatio: 1 }] },
      'servers[0].dirtyRatio: 1 is too large: it must be less than 1',
    ],
    [
      'a date is ambiguous',
      { ...whole, takenAt: '03/12/2026' },
      'takenAt: "03/12/2026" is not a valid time in ISO 8601, such as 2026-11-24T03:00:00Z',
    ],
    [
      'two hypervisors have the same name',
      { ...whole, hypervisors: [hv1, hv2, hv1] },
      'hypervisors[2].name: hv1 already exists at hypervisors[0]',
    ],
    [
      'two servers have the same ID',
      { ...whole, servers: [s1, s1] },
      'servers[1].id: s1 already exists at servers[0]',
    ],
    [
      'a server is on an unknown hypervisor',
      { ...whole, servers: [s1, { ...s2, hypervisor: 'hv9' }] },
      'servers[1].hypervisor: there is no hypervisor named hv9',
    ],
    [
      'a group has an unknown member',
      { ...whole, groups: [{ id: 'g1', policy: 'affinity', members: ['s1', 's9'] }] },
      'groups[0].members[1]: no server has the id s9',
    ],
    [
      'a group has a member twice',
      { ...whole, groups: [{ id: 'g1', policy: 'affinity', members: ['s1', 's1'] }] },
      'groups[0].members[1]: s1 is already in the group',
    ],
    [
      'two groups have the same ID',
      {
        ...whole,
        groups: ['affinity', 'anti-affinity'].map((policy) => ({ id: 'g1', policy, members: [] })),
      },
      'groups[1].id: g1 already exists at groups[0]',
    ],
    [
      'a policy is unknown',
      { ...whole, groups: [{ id: 'g1', policy: 'afinity', members: [] }] },
      'groups[0].policy: "afinity" is not one of anti-affinity, affinity, soft-anti-affinity, soft-affinity, did you mean `affinity`?',
    ],
    [
      'there are more extra amounts than names',
      { ...whole, extraResources: ['PGPU'], servers: [{ ...s1, extra: [1, 2] }] },
      'servers[0].extra: has 2 numbers, but extraResources has 1 name',
    ],
    [
      'extra amounts have no names',
      { ...whole, hypervisors: [{ ...hv1, extra: [1] }, hv2] },
      'hypervisors[0].extra: has 1 number, but extraResources has no names',
    ],
    [
      'a server is on fewer cells than it needs',
      { ...whole, servers: [{ ...s2, numa: 2, cells: [0] }] },
      'servers[0].cells: lists 1 cell, but `numa` is 2',
    ],
    [
      'a server lists a NUMA cell twice',
      { ...whole, servers: [{ ...s2, numa: 2, cells: [0, 0] }] },
      'servers[0].cells: lists a cell twice',
    ],
    [
      'a NUMA cell does not exist',
      { ...whole, servers: [{ ...s2, numa: 1, cells: [1] }] },
      'servers[0].cells: there is no cell 1: hv2 has 1 cell, numbered from 0',
    ],
    [
      'a server without NUMA requirements lists a cell',
      { ...whole, servers: [{ ...s2, cells: [0] }] },
      'servers[0].cells: requires `numa`',
    ],
    [
      'an entry is not an object',
      { ...whole, servers: [s1, 7] },
      'servers[1]: must be a mapping (key: value)',
    ],
    ['the top level is a list', [], 'must be a mapping (key: value)'],
  ])('rejects a fleet file in which %s', (_, data, fault) => {
    expect(refusal(data)).toEqual(['small.json', `  ${fault}`, '1 error; nothing was done.']);
  });

  it.each([
    ['a wrong value', '"vcpus": 64', '"vcpus": "many"', 7],
    ['a missing field', '"vcpus": 64,', '', 5],
    ['a missing comma', '"vcpus": 64,', '"vcpus": 64', 8],
    ['a word without quotes', '"hv1"', 'hv1', 6],
    ['a comma at the end of a list', '"small"', '[1,\n]', 4],
    ['an early end', /64.*/s, '\n', 7],
  ])('names the line of %s', (_, right, wrong, line) => {
    const text = JSON.stringify(whole, undefined, '\t').replace(right, wrong);

    expect(refusal(text)[1]).toMatch(new RegExp(String.raw`\(line ${line}\b`));
  });

  it('rejects a fleet file that is not valid JSON', () => {
    expect(refusal('{"format":')).toEqual([
      'small.json',
      '  is not valid JSON: Unexpected end of JSON input',
      '1 error; nothing was done.',
    ]);
  });

  it('reports schema errors and broken references in a fleet file together', () => {
    expect(
      refusal({
        ...whole,
        servers: [
          { ...s1, vcpus: 'four' },
          { ...s2, hypervisor: 'hv9' },
        ],
      }),
    ).toEqual([
      'small.json',
      '  servers[0].vcpus: "four" is not a number',
      '  servers[1].hypervisor: there is no hypervisor named hv9',
      '2 errors; nothing was done.',
    ]);
  });

  it('lists only the first errors in a fleet file, and counts the rest', () => {
    const servers = Array.from({ length: 63 }, (_, i) => ({ ...s1, id: `s${i}`, hypervisor: 'hv9' }));

    const lines = refusal({ ...whole, servers });

    expect(lines).toHaveLength(1 + 50 + 2);
    expect(lines.slice(-3)).toEqual([
      '  servers[49].hypervisor: there is no hypervisor named hv9',
      '  and 13 more',
      '63 errors; nothing was done.',
    ]);
  });

  it('escapes terminal control characters when an error quotes a name', () => {
    const servers = [{ ...s1, hypervisor: 'hv\u001b[2J' }];

    expect(refusal({ ...whole, servers })[1]).toBe(
      String.raw`  servers[0].hypervisor: there is no hypervisor named "hv\u001b[2J"`,
    );
  });
});

it('converts every time of a fleet to UTC', () => {
  const servers = [{ ...s1, createdAt: '2026-11-24 03:00', lastMovedAt: '20261124T0400+01' }];
  const text = JSON.stringify({ ...whole, takenAt: '2026-11-24T03:00:00+00:00', servers, groups: [] });
  const at = '2026-11-24T03:00:00.000Z';

  expect(parseFleet(text, 'fleet.json')).toMatchObject({
    takenAt: at,
    servers: [{ createdAt: at, lastMovedAt: at }],
  });
});
