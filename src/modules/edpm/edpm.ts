/** State of a cloud and of its data plane nodes (EDPM), parsed from the resources of openstack-k8s-operators. */
import { z } from 'zod';
import { formatList } from '../../common/format.ts';
import {
  type ActiveNodeSets,
  activeNodeSets,
  type Condition,
  Conditions,
  type DeploymentInfo,
  deploymentsIn,
  Named,
} from './deployments.ts';
import type { ResourceKind } from './kubernetes.ts';

const DATA_PLANE = { group: 'dataplane.openstack.org', version: 'v1beta1' } as const;

export const KINDS = {
  versions: {
    group: 'core.openstack.org',
    version: 'v1beta1',
    plural: 'openstackversions',
    kind: 'OpenStackVersion',
  },
  nodeSets: { ...DATA_PLANE, plural: 'openstackdataplanenodesets', kind: 'OpenStackDataPlaneNodeSet' },
  services: { ...DATA_PLANE, plural: 'openstackdataplaneservices', kind: 'OpenStackDataPlaneService' },
  deployments: {
    ...DATA_PLANE,
    plural: 'openstackdataplanedeployments',
    kind: 'OpenStackDataPlaneDeployment',
  },
  /** Each runs Ansible on one node set. */
  jobs: { group: 'batch', version: 'v1', plural: 'jobs', kind: 'Job' },
} as const satisfies Readonly<Record<string, ResourceKind>>;

const Images = z.object({ ovnControllerImage: z.string().optional() });

const Version = z.object({
  metadata: Named,
  spec: z.object({ targetVersion: z.string().default('') }),
  status: z
    .object({
      availableVersion: z.string().optional(),
      deployedVersion: z.string().optional(),
      containerImages: Images.prefault({}),
      containerImageVersionDefaults: z.record(z.string(), Images).default({}),
      conditions: Conditions,
    })
    .prefault({}),
});

const Node = z.object({
  hostName: z.string().optional(),
  ansible: z
    .object({
      ansibleVars: z.record(z.string(), z.unknown()).default({}),
      ansibleVarsFrom: z.array(z.unknown()).default([]),
    })
    .prefault({}),
});

const NodeSet = z.object({
  metadata: Named,
  spec: z.object({
    services: z.array(z.string()).default([]),
    nodeTemplate: Node.prefault({}),
    nodes: z.record(z.string(), Node).default({}),
  }),
  status: z
    .object({
      deployedVersion: z.string().optional(),
      allHostnames: z.record(z.string(), z.object({ ctlplane: z.string().optional() })).default({}),
      containerImages: z.object({ OvnControllerImage: z.string().optional() }).prefault({}),
      conditions: Conditions,
    })
    .prefault({}),
});

const Service = z.object({
  metadata: Named,
  spec: z.object({ edpmServiceType: z.string().optional() }).prefault({}),
});

export interface NodeSetInfo {
  readonly name: string;
  /** Host names of its nodes, fully qualified where the operators know them. */
  readonly hosts: readonly string[];
  /** Types of its services, such as `ovn`, whatever their names are. */
  readonly types: readonly string[];
  readonly services: readonly string[];
  /** The variables of its template and of each node. They may contain secrets, so no step may return them. */
  readonly ansibleVars: readonly Readonly<Record<string, unknown>>[];
  /** Whether further variables come from ConfigMaps or Secrets. */
  readonly hasVarsFrom: boolean;
  readonly ready?: Condition | undefined;
  readonly deployed?: string | undefined;
  readonly ovnImage?: string | undefined;
}

/** A snapshot of all resources. */
export interface EdpmState {
  readonly version: {
    /** Name of the resource; there is one per namespace. */
    readonly name: string;
    readonly namespace?: string | undefined;
    readonly target: string;
    readonly available?: string | undefined;
    readonly deployed?: string | undefined;
    /** Image of the target version. */
    readonly ovnImage?: string | undefined;
    /** Default image of each known version. */
    readonly ovnImages: Readonly<Record<string, string | undefined>>;
    readonly conditions: readonly Condition[];
  };
  /** Only node sets that have nodes. */
  readonly nodeSets: readonly NodeSetInfo[];
  /** Name → type of all defined services. */
  readonly types: Readonly<Record<string, string>>;
  readonly deployments: readonly DeploymentInfo[];
  readonly activeNodeSets: ActiveNodeSets;
}

type RawResources = Readonly<Record<Exclude<keyof typeof KINDS, 'jobs'>, readonly unknown[]>> & {
  /** Undefined if the token may not list them. */
  readonly jobs?: readonly unknown[] | undefined;
};

/**
 * Undefined if there is no cloud. Throws the schema's error if a resource has an unexpected form. `staleBefore`: see
 * `deploymentsIn`.
 */
export function edpmStateOf(found: RawResources, staleBefore: Date): EdpmState | undefined {
  const [version] = z.array(Version).parse(found.versions);
  if (version === undefined) return undefined;
  const types = Object.fromEntries(
    z
      .array(Service)
      .parse(found.services)
      .map(({ metadata: { name }, spec }) => [name, spec.edpmServiceType ?? name]),
  );
  const nodeSets = z.array(NodeSet).parse(found.nodeSets);
  const working = found.jobs && activeNodeSets(found.jobs);
  return {
    version: {
      name: version.metadata.name,
      namespace: version.metadata.namespace,
      target: version.spec.targetVersion,
      available: version.status.availableVersion,
      deployed: version.status.deployedVersion,
      ovnImage: version.status.containerImages.ovnControllerImage,
      ovnImages: Object.fromEntries(
        Object.entries(version.status.containerImageVersionDefaults).map(([name, images]) => [
          name,
          images.ovnControllerImage,
        ]),
      ),
      conditions: version.status.conditions,
    },
    nodeSets: nodeSets.map((set) => nodeSetOf(set, types)).filter(({ hosts }) => hosts.length > 0),
    types,
    deployments: deploymentsIn(found.deployments, working, staleBefore),
    activeNodeSets: working,
  };
}

function nodeSetOf(
  { metadata, spec, status }: z.output<typeof NodeSet>,
  types: EdpmState['types'],
): NodeSetInfo {
  const ansible = [spec.nodeTemplate, ...Object.values(spec.nodes)].map((node) => node.ansible);
  return {
    name: metadata.name,
    hosts: Object.entries(spec.nodes)
      .map(([key, { hostName }]) => hostName || key)
      .map((host) => status.allHostnames[host]?.ctlplane ?? host),
    services: spec.services,
    types: spec.services.map((service) => types[service] ?? service),
    ansibleVars: ansible.map(({ ansibleVars }) => ansibleVars),
    hasVarsFrom: ansible.some(({ ansibleVarsFrom }) => ansibleVarsFrom.length > 0),
    ready: status.conditions.find(({ type }) => type === 'Ready'),
    deployed: status.deployedVersion,
    ovnImage: status.containerImages.OvnControllerImage,
  };
}

/** The named node sets, or all if none is named. */
export function selectNodeSets({ nodeSets }: EdpmState, names: readonly string[]): readonly NodeSetInfo[] {
  return nodeSets.filter(({ name }) => names.length === 0 || names.includes(name));
}

export function whyUnknownNodeSet({ nodeSets }: EdpmState, names: readonly string[]): string | undefined {
  const known = nodeSets.map(({ name }) => name);
  const unknown = names.filter((name) => !known.includes(name));
  if (unknown.length === 0) return undefined;
  return `the node set ${formatList(unknown)} does not exist or has no nodes. Available node sets: ${known.join(', ') || 'none'}`;
}

/** Formats an `oc` command for a message, in backticks and with the namespace of the cloud. */
export function oc({ version: { namespace } }: EdpmState, args: string): string {
  return `\`oc ${args}${namespace === undefined ? '' : ` -n ${namespace}`}\``;
}
