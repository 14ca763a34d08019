/** Deliberate bugs in a copy of the scheduler's source, to show that the checker and the audit find them. */
import { cp, mkdtemp, readFile, rm, symlink, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { nextDrain } from '../../../src/modules/hypervisors/planner/parallel/parallel-scheduler.ts';

type Edit = readonly [file: string, correct: string, wrong: string];

const ROOT = join(import.meta.dirname, '../../..');
const SCHEDULER = 'hypervisors/planner/parallel/parallel-scheduler.ts';
const PLANNER = 'hypervisors/planner/parallel/parallel-assignment.ts';
const COMMITMENTS = 'hypervisors/planner/parallel/commitments.ts';
const ROOM = 'openstack/fleet/find-room.ts';

export const WITHOUT_CHECKER: Edit = [SCHEDULER, 'objections.length === 0', 'true'];

/** Each with the rule of the audit that it must violate. */
export const BUGS: readonly (readonly [bug: string, rule: string, edit: Edit])[] = [
  ['one hypervisor too many', 'hypervisors', [SCHEDULER, '>= limits.hypervisors', '> limits.hypervisors']],
  ['racks get the limit of zones', 'perRack', [SCHEDULER, ": 'perRack'", ": 'perZone'"]],
  ['failed hypervisors count as in service', 'perZone', [SCHEDULER, '[...busy, ...state.failed]', 'busy']],
  [
    'drains under way are not budgeted',
    'budget',
    [SCHEDULER, '...state.attempted, ...busy', '...state.attempted'],
  ],
  ['room is promised twice', 'capacity', [COMMITMENTS, 'sizes.reduce(plus, host.used)', 'host.used']],
  [
    'a target of another drain is drained',
    'target out of service',
    [PLANNER, 'planning.busyTargets.has(name)', 'false'],
  ],
  [
    'a drain that is not yet disabled is a target',
    'target out of service',
    [COMMITMENTS, 'drains.has(host.name)', 'false'],
  ],
  ['clusters are ignored', 'cluster members moving', [COMMITMENTS, '= clusterOf(server)', '= undefined']],
  ['a drain counts as one migration', 'migrations', [COMMITMENTS, '?? 0) + atOnce', '?? 0) + 1']],
  [
    'the uplink of the target is ignored',
    'uplink',
    ['hypervisors/drain/parallel-limits.ts', 'symmetricDifference', 'difference'],
  ],
  [
    'anti-affinity allows one more',
    'anti-affinity',
    [ROOM, 'there < group.maxPerHost', 'there <= group.maxPerHost'],
  ],
  [
    'pinned zones are ignored',
    'pinned zone',
    [ROOM, 'guest.zone === undefined || guest.zone === zone', 'true'],
  ],
];

export async function schedulerWith(...edits: readonly Edit[]): Promise<typeof nextDrain> {
  const copy = await mkdtemp(join(tmpdir(), 'nightshift-bug-'));
  try {
    for (const path of ['package.json', 'src'])
      await cp(join(ROOT, path), join(copy, path), { recursive: true });
    await symlink(join(ROOT, 'node_modules'), join(copy, 'node_modules'));
    for (const [file, correct, wrong] of edits) {
      const path = join(copy, 'src/modules', file);
      const parts = (await readFile(path, 'utf8')).split(correct);
      if (parts.length !== 2) throw new Error(`${file} no longer contains "${correct}" exactly once`);
      await writeFile(path, parts.join(wrong));
    }
    const changed = (await import(join(copy, 'src/modules', SCHEDULER))) as { nextDrain: typeof nextDrain };
    return changed.nextDrain;
  } finally {
    await rm(copy, { recursive: true });
  }
}
