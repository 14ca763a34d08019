/** The shipped downtime matrix and example inventory are valid, and inconsistent ones are rejected. */
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import {
  readDowntimeMatrix,
  readSiteInventory,
} from '../../../../src/modules/ai-factory/clients/read-downtime-matrix.ts';

const shipped = (name: string) => new URL(`../../../../config/ai-factory/${name}`, import.meta.url).pathname;

let folder: string;
beforeAll(async () => {
  folder = await mkdtemp(join(tmpdir(), 'nightshift-matrix-'));
});
afterAll(() => rm(folder, { recursive: true }));

async function fileOf(text: string): Promise<string> {
  const path = join(folder, 'given.yaml');
  await writeFile(path, text);
  return path;
}

it('reads the expected downtime and the update order of each AI Factory component from the default settings', async () => {
  const { components } = await readDowntimeMatrix(shipped('downtime-matrix.yaml'));
  const rows = components.map(({ id, order, downtime, minutes }) => [id, order, downtime, minutes]);
  expect(rows).toEqual([
    ['inventory-config', 1, 'depends', undefined],
    ['openstack', 2, 'maintenance-window', [60, 120]],
    ['management-cluster', 3, 'management-plane-only', undefined],
    ['paas', 4, 'none', undefined],
    ['guest-images', 5, 'none', undefined],
    ['node-os', 6, 'full-node', undefined],
  ]);
});

it('the default AI Factory update settings reprovision one node at a time and read the BMC password from a file', async () => {
  const { components } = await readDowntimeMatrix(shipped('downtime-matrix.yaml'));
  const nodeOs = components.find(({ id }) => id === 'node-os');
  const calls = nodeOs?.steps.filter(([program]) => program === 'ipmitool') ?? [];
  expect(nodeOs?.nodesAtOnce).toBe(1);
  expect(calls).toHaveLength(3);
  for (const argv of calls) {
    expect(argv).toContain('-f');
    expect(argv).not.toContain('-P');
  }
});

it('reads the example AI Factory inventory', async () => {
  expect(await readSiteInventory(shipped('inventory.example.yaml'))).toMatchObject({
    installed: { 'AI Factory': '2.3.9' },
    nodes: { compute: ['cmp1', 'cmp2', 'cmp3'] },
    tell: { tenants: { before: '5wd' } },
  });
});

it('reports the location of every error in the table of component downtimes', async () => {
  const path = await fileOf(`product: AI Factory
source: x
components:
  - { id: paas, name: PaaS, order: 1, downtime: nome }
  - { id: paas, name: PaaS, order: 1, downtime: none, minutes: [9, 3], step: [] }
  - { id: Node OS, name: x, order: 0, downtime: none, steps: [[]] }
`);
  await expect(readDowntimeMatrix(path)).rejects.toThrow(
    [
      path,
      '  components[0].downtime: "nome" is not one of none, management-plane-only, depends, maintenance-window, full-node, did you mean `none`? (line 4)',
      '  components[1].minutes: must be [shortest, longest] in minutes, but the first number is larger than the second (line 5)',
      '  components[1].step: unknown key, did you mean `steps`? (line 5)',
      '  components[2].id: "Node OS" does not match /^[a-z][a-z0-9-]{0,60}$/ (line 6)',
      '  components[2].order: 0 is too small: it must be at least 1 (line 6)',
      '  components[2].steps[0]: is empty (line 6)',
      '6 errors; nothing was done.',
    ].join('\n'),
  );
});

it('requires a unique ID and update position for each component in the table of downtimes', async () => {
  const path = await fileOf(`product: x
source: x
components:
  - { id: paas, name: x, order: 1, downtime: none }
  - { id: paas, name: x, order: 1, downtime: none }
`);
  await expect(readDowntimeMatrix(path)).rejects.toThrow(
    /components\[1\]\.id: "paas" is already used by components\[0\] \(line 5\)\n.*components\[1\]\.order: 1 is already used/,
  );
});

it.each([
  [
    'an invalid version',
    'installed: { x: latest }',
    /installed\.x: "latest" is not a valid version\. Expected a version such as 2\.4\.0 \(line 1\)/,
  ],
  [
    'an invalid time',
    'installed: {}\ntell: { tenants: { before: soon } }',
    /before: "soon" is not a valid number of days .* \(line 2\)/,
  ],
  [
    'a node name that contains a command',
    'installed: {}\nnodes: { a: ["x; rm"] }',
    /nodes\.a\[0\]: "x; rm" does not match/,
  ],
  ['nothing', '', /the file is empty/],
  ['invalid YAML', 'installed: {', /line 1: the indentation is wrong, or a bracket/],
  ['a duplicate key', 'installed: {}\ninstalled: {}', /line 2: the key `installed` is repeated here/],
])('rejects an AI Factory inventory with %s', async (_what, text, fault) => {
  await expect(readSiteInventory(await fileOf(text))).rejects.toThrow(fault);
});

it('includes the path in the error for a missing file', async () => {
  await expect(readSiteInventory(join(folder, 'none.yaml'))).rejects.toThrow(/none\.yaml\n {2}the file /);
});
