/** Placement's allocation candidates: the hypervisors that could take a request now. */
import { z } from 'zod';
import { mapWithLimit } from '../../../common/concurrency-limit.ts';
import type { RequestShape } from '../fleet/cloud.ts';
import { PCPU } from '../fleet/resources.ts';
import { OpenStackError } from './error.ts';
import { knownNodeNames } from './hypervisors.ts';
import { Trees } from './placement.ts';
import type { Session } from './session.ts';

/** Earlier versions ignore the providers below a hypervisor, and so leave out hypervisors that would do. */
const WITH_PROVIDER_TREES = '1.29';
/** Number of questions at once. Each makes Placement search all providers. */
const PARALLEL = 2;

const Candidates = z.object({
  allocation_requests: z.array(z.object({ allocations: z.record(z.string(), z.unknown()) })),
});

/** See `Cloud.candidates`. */
export async function listCandidates(
  session: Session,
  shapes: readonly RequestShape[],
): Promise<(string[] | undefined)[]> {
  if (!(await session.speaks('placement', WITH_PROVIDER_TREES))) return shapes.map(() => undefined);
  const answers = await mapWithLimit(shapes, PARALLEL, (shape) => listProvidersFor(session, shape));
  const nodes = knownNodeNames(session);
  const areAllNodes = answers.every((uuids = []) => uuids.every((uuid) => nodes.has(uuid)));
  const rootNames = areAllNodes ? nodes : await readRootNames(session);
  return answers.map((uuids) => uuids && [...new Set(uuids.flatMap((uuid) => rootNames.get(uuid) ?? []))]);
}

/** For each provider, the name of the root of its tree. */
async function readRootNames(session: Session): Promise<ReadonlyMap<string, string | undefined>> {
  const { resource_providers: all } = await session(
    { service: 'placement', method: 'GET', path: '/resource_providers' },
    Trees,
  );
  const names = new Map(all.map(({ uuid, name }) => [uuid, name]));
  return new Map(all.map(({ uuid, root_provider_uuid: root }) => [uuid, names.get(root)]));
}

/** Undefined if the policy forbids the call, or if Placement does not know a trait or a class of the request. */
async function listProvidersFor(session: Session, shape: RequestShape): Promise<string[] | undefined> {
  try {
    const { allocation_requests: requests } = await session(
      { service: 'placement', method: 'GET', path: '/allocation_candidates', query: queryOf(shape) },
      Candidates,
    );
    return requests.flatMap(({ allocations }) => Object.keys(allocations));
  } catch (error) {
    if (error instanceof OpenStackError && !error.retryable) return undefined;
    throw error;
  }
}

/** Placement refuses amounts of zero and an empty list of traits. */
function queryOf({ size, extraRequest }: RequestShape): Record<string, string> {
  const { resources, traits = [] } = extraRequest ?? {};
  const { vcpus, pcpus = 0, ramMb, diskGb } = size;
  const amounts = Object.entries({
    VCPU: vcpus,
    [PCPU]: pcpus,
    MEMORY_MB: ramMb,
    DISK_GB: diskGb,
    ...resources,
  });
  return {
    resources: amounts.flatMap(([name, amount]) => (amount > 0 ? [`${name}:${amount}`] : [])).join(','),
    ...(traits.length > 0 && { required: traits.join(',') }),
  };
}
