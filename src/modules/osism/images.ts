/**
 * Compares the images that containers run with those that they should run. Neither the exit code of a play nor a restart
 * is evidence, because a play also succeeds without a host, and a changed configuration restarts containers too.
 */
import { formatList } from '../../common/format.ts';
import { isOfService, isOtherRelease } from './fix.ts';
import type { NodeAnswers } from './node-probes.ts';

/**
 * What an update did to a service. It is `unchanged` if it already ran the wanted images, and `no-host` if it runs on
 * no host within the limit.
 */
export type ServiceEffect = {
  readonly service: string;
  readonly kind: 'replaced' | 'unchanged' | 'no-host' | 'outdated' | 'unknown';
  /** The hosts of which that is true. */
  readonly hosts: readonly string[];
};

interface ImageComparison {
  /** Answers to `IMAGE_PROBE`. */
  readonly before: NodeAnswers;
  readonly after: NodeAnswers;
  /** The OpenStack release that the manager deploys. */
  readonly release: string | undefined;
}

interface Container {
  readonly host: string;
  /** Its host and its name. */
  readonly key: string;
  readonly image: string;
  readonly newestImage: string;
  readonly release: string;
}

export function findEffect(service: string, { before, after, release }: ImageComparison): ServiceEffect {
  const [earlier, running] = [listContainers(service, before), listContainers(service, after)];
  const earlierImages = new Map(earlier.map(({ key, image }) => [key, image]));
  const answeredBefore = (host: string) => Boolean(before[host]);
  const isReplaced = ({ host, key, image }: Container) =>
    answeredBefore(host) && earlierImages.get(key) !== image;
  // A node with a stale mirror pulls nothing, and keeps an image that other nodes have left.
  const supersededImages = new Set(running.filter(isReplaced).map(({ key }) => earlierImages.get(key)));
  const hasSuccessor = ({ image, newestImage }: Container) =>
    image !== newestImage || supersededImages.has(image);
  const isOutdated = (container: Container) =>
    isOtherRelease(container.release, release) || (hasSuccessor(container) && !isReplaced(container));
  const runningHosts = new Set(running.map(({ host }) => host));
  const worstFirst = [
    ['outdated', running.filter(isOutdated)],
    ['unknown', earlier.filter(({ host }) => !runningHosts.has(host))],
    ['replaced', running.filter(isReplaced)],
    ['unchanged', running],
  ] as const;
  const [kind = 'no-host', containers = []] = worstFirst.find(([, matching]) => matching.length > 0) ?? [];
  return { service, kind, hosts: [...new Set(containers.map(({ host }) => host))] };
}

/** `mustChange` says which of the services need a new image, because a point release changes only a few. */
export function whyNotInstalled(
  effects: readonly ServiceEffect[],
  mustChange: 'each' | 'any' | 'none',
): string | undefined {
  const byKind = Object.groupBy(effects, ({ kind }) => kind);
  const { outdated, unknown, unchanged, replaced, 'no-host': absent } = byKind;
  if (outdated)
    return `containers of ${formatPlaces(outdated)} run an image of another OpenStack release, or an older image than this or another node has pulled. Compare \`docker ps\` with \`docker images\` there, and check the tags in images.yml`;
  if (unknown)
    return `the containers of ${formatPlaces(unknown)} are no longer running, or could not be inspected. Check those nodes, and resume the run`;
  if (absent && (mustChange === 'each' || absent.length === effects.length))
    return `the update of ${formatServices(absent)} matched no host. Check the option \`limit\` and the inventory, and start a new run`;
  const lacksRequiredChange = mustChange === 'each' || (mustChange === 'any' && replaced === undefined);
  if (unchanged && lacksRequiredChange)
    return `the containers of ${formatServices(unchanged)} run the same images as before. Unless an earlier run has installed this update, check the tags in images.yml and the registry, and start a new run`;
  return undefined;
}

function formatServices(effects: readonly ServiceEffect[]): string {
  const services = effects.map(({ service }) => service);
  return formatList(services, 5);
}

function formatPlaces(effects: readonly ServiceEffect[]): string {
  const hosts = new Set(effects.flatMap((effect) => effect.hosts));
  return `${formatServices(effects)} on ${formatList([...hosts], 10)}`;
}

function listContainers(service: string, answers: NodeAnswers): Container[] {
  return Object.entries(answers).flatMap(([host, lines]) =>
    (lines ?? []).flatMap((line) => {
      const [name = '', image, newestImage, release = ''] = line.split(' ');
      if (!isOfService(name, service) || image === undefined || newestImage === undefined) return [];
      return { host, key: `${host} ${name}`, image, newestImage, release };
    }),
  );
}
