/**
 * Explains why openstack-operator does not complete a stage although its deployments have finished, and which command
 * fixes that. The operator checks every node set that has nodes, but does not report which node set it is waiting for.
 */

import { formatList } from '../../common/format.ts';
import { quoteReason } from '../../common/text/no-reason.ts';
import type { DeploymentInfo } from './deployments.ts';
import { type EdpmState, type NodeSetInfo, oc } from './edpm.ts';

const FORGET_OVN = `--subresource=status --type=merge -p '{"status":{"containerImages":{"OvnControllerImage":null}}}'`;

/** Explains why the OVN stage is blocked. `done` lists Nightshift's finished deployments for this stage. */
export function ovnBlocker(edpm: EdpmState, done: readonly DeploymentInfo[]): string {
  const { version, nodeSets, deployments } = edpm;
  const deployedTo = done.flatMap((one) => one.nodeSets);
  const stray = strayOvnImage(edpm, version.target, deployedTo);
  if (stray !== undefined) return stray;
  const outdated = nodeSets.filter((set) => hasOtherOvn(set, version.ovnImage));
  if (outdated.length > 0)
    return `the old OVN image is still recorded for ${namesOf(outdated)}. ${ignoredAfterChange(edpm, done)}`;

  if (version.ovnImage === undefined || version.ovnImage !== version.ovnImages[version.deployed ?? ''])
    return unknownBlocker(edpm);
  // From 18.0 FR6 on, an unchanged image makes the operators watch the deployments instead.
  const unchanged = 'the OVN image is the same in both versions';
  const failed = deployments.filter((one) => one.state === 'failed' && includesOvn(edpm, one));
  if (failed.length > 0)
    return `${unchanged}, so openstack-operator waits for every OVN deployment, including failed deployments. Delete them with ${deletion(edpm, failed)}`;
  const stage = version.conditions.find(({ type }) => type === 'MinorUpdateOVNDataplane');
  return stage?.reason === 'Init' && done.length > 0
    ? `${unchanged}, so openstack-operator has to observe a running OVN deployment, but it has no record of ${namesOf(done)}. To make Nightshift deploy OVN again, run ${deletion(edpm, done)}. If this happens again, report it as a bug in openstack-operator`
    : unknownBlocker(edpm);
}

/** Explains why the last stage is blocked. `done` lists Nightshift's finished deployments for this stage. */
export function servicesBlocker(edpm: EdpmState, done: readonly DeploymentInfo[]): string {
  const behind = edpm.nodeSets.flatMap(({ name, ready, deployed }) => {
    if (ready?.status !== 'True') return [quoteReason(`${name} is not ready`, ready?.message ?? '')];
    return deployed === edpm.version.target
      ? []
      : [`${name} reports ${deployed ? `version ${deployed}` : 'no version'}`];
  });
  return behind.length === 0
    ? unknownBlocker(edpm)
    : `${formatList(behind)}. ${ignoredAfterChange(edpm, done)}`;
}

/**
 * openstack-operator records the images of a deployment for all its node sets, including node sets without OVN, and
 * then expects the OVN image of `wanted` there. Deploying OVN would install it on those nodes, so the user has to
 * decide.
 */
export function strayOvnImage(
  edpm: EdpmState,
  wanted: string,
  deployedTo: readonly string[],
): string | undefined {
  const { version, nodeSets, deployments } = edpm;
  const image = version.target === wanted ? version.ovnImage : version.ovnImages[wanted];
  const names = nodeSets
    .filter((set) => hasOtherOvn(set, image) && !set.types.includes('ovn') && !deployedTo.includes(set.name))
    .map(({ name }) => name);
  if (names.length === 0) return undefined;
  // While these deployments exist, openstack-operator keeps recording the image again.
  const sources = deployments.filter(
    (one) => includesOvn(edpm, one) && one.nodeSets.some((name) => names.includes(name)),
  );
  const commands = [
    ...(sources.length > 0 ? [deletion(edpm, sources)] : []),
    oc(edpm, `patch openstackdataplanenodeset ${names.join(' ')} ${FORGET_OVN}`),
  ];
  return `openstack-operator expects the new OVN image on ${formatList(names)}, where no OVN service is listed. If these nodes run OVN, start a new run with --option 'ovnNodeSets=[${names.join(',')}]'. Otherwise, clear the recorded image with ${formatList(commands)}`;
}

function hasOtherOvn({ ovnImage }: NodeSetInfo, image: string | undefined): boolean {
  return Boolean(ovnImage) && image !== undefined && ovnImage !== image;
}

function includesOvn({ nodeSets, types }: EdpmState, deployment: DeploymentInfo): boolean {
  return nodeSets
    .filter(({ name }) => deployment.nodeSets.includes(name))
    .flatMap((set) => (deployment.services.length > 0 ? deployment.services : set.services))
    .some((service) => types[service] === 'ovn');
}

function ignoredAfterChange(edpm: EdpmState, done: readonly DeploymentInfo[]): string {
  return `A deployment is ignored if its node set has changed since then, or if a later deployment has failed. To make Nightshift repeat the deployment, run ${deletion(edpm, done)}`;
}

function unknownBlocker(edpm: EdpmState): string {
  return `the Kubernetes resources do not show a reason. Check that openstack-operator is running, and look at ${oc(edpm, `describe openstackversion ${edpm.version.name}`)}`;
}

function deletion(edpm: EdpmState, deployments: readonly DeploymentInfo[]): string {
  return oc(edpm, `delete openstackdataplanedeployment ${deployments.map(({ name }) => name).join(' ')}`);
}

function namesOf(resources: readonly { readonly name: string }[]): string {
  return formatList(resources.map(({ name }) => name));
}
