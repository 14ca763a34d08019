/** Security fixes for OSISM: the image tags that an advisory asks for, their services, and whether the site has set them. */
import { formatList } from '../../common/format.ts';
import { missingSources, sharingImage, usesReleaseNamespace } from './rolling-images.ts';
import { findOpenStackRelease, type Survey } from './survey.ts';

export type FixedTag = {
  readonly image: string;
  /** The tags with the fix, usually one for each OpenStack release. */
  readonly values: readonly string[];
  /** Where the advisory has the images with this tag pulled from, by image. */
  readonly sources?: Readonly<Record<string, string>>;
};

export const ADVISORY_ID = /^OSSA-\d{4}-\d{3}$/i;
const RELEASE = /^\d{4}\.\d$/;

/** Kolla names a tag after its image. These images do not start with the name of their role. */
const ROLES = new Map([
  ...['haproxy', 'keepalived', 'proxysql'].map((image) => [image, 'loadbalancer'] as const),
  ...['cron', 'fluentd', 'kolla'].map((image) => [image, 'common'] as const),
  ...['iscsid', 'tgtd'].map((image) => [image, 'iscsi'] as const),
]);

export function advisoryUrl(advisory: string): string {
  return ADVISORY_ID.test(advisory)
    ? `https://osism.tech/docs/appendix/security/${advisory.toLowerCase()}/`
    : advisory;
}

/** Reads lines such as `nova_api_tag: "2025.1"  # or "2024.2", depending on your OpenStack release`. */
export function parseFixedTags(advisory: string): readonly FixedTag[] {
  const found = [...advisory.matchAll(/\b([a-z][a-z0-9_]*)_tag *: *["']?(\w[\w.-]*)["']?( *#.*)?/g)];
  const sources = [...advisory.matchAll(/\b([a-z][a-z0-9_]*)_image *: *["']?(\w[\w.:/-]*)/g)];
  return [...Map.groupBy(found, ([, image = '']) => image)].map(([image, lines]) => ({
    image,
    values: [
      ...new Set(
        lines.flatMap(([, , tag = '', comment = '']) => [
          tag,
          ...(comment.match(/(?<=")[\w.-]+(?=")/g) ?? []),
        ]),
      ),
    ],
    sources: Object.fromEntries(
      sources.flatMap(([, name = '', source = '']) => (covers(image, name) ? [[name, source]] : [])),
    ),
  }));
}

export function findRole(image: string): string {
  const [project = ''] = image.split('_');
  return ROLES.get(project) ?? project;
}

/** `name`: an image or a container. A role such as `nova-cell` counts as the whole service. */
export function isOfService(name: string, service: string): boolean {
  return [findRole(name), name.split('_')[0]].includes(service.split('-')[0]);
}

export function isOtherRelease(tag: string, release = ''): boolean {
  return RELEASE.test(tag) && RELEASE.test(release) && tag !== release;
}

/** A tag that was set for a fix would keep its service on the old release, with the configuration of the new one. */
export function whyPinned(service: string, survey: Survey): string | undefined {
  const release = findOpenStackRelease(survey);
  const lines = Object.entries(survey.tags ?? {})
    .filter(
      ([image, tag]) =>
        (image === 'openstack' || isOfService(image, service)) && isOtherRelease(tag, release),
    )
    .map(([image, tag]) => `\`${image}_tag: "${tag}"\``);
  if (lines.length === 0) return undefined;
  return `the manager deploys OpenStack ${release}, but environments/kolla/images.yml sets ${formatList(lines)}. Correct that, or remove it together with any \`_image\` lines of the service. Then push the change, and run \`osism apply configuration\``;
}

/** The tags that `images.yml` sets for each service. */
export function formatTags(tags: Survey['tags'], services: readonly string[]): readonly string[] {
  if (tags === undefined) return ['all services: unknown, because images.yml cannot be read'];
  return services.map((service) => {
    const serviceTags = Object.entries(tags).filter(([image]) => isOfService(image, service));
    return `${service}: images.yml sets ${serviceTags.length === 0 ? 'no tag' : formatList(serviceTags.map((tag) => tag.join(' ')))}`;
  });
}

/** Why replacing the containers would not install this fix, as far as `images.yml` shows. */
export function whyNotFixed({ image, values, sources = {} }: FixedTag, survey: Survey): string | undefined {
  const { tags } = survey;
  if (tags === undefined)
    return `images.yml cannot be read, so Nightshift cannot check whether ${image}_tag is set`;
  const release = findOpenStackRelease(survey);
  // The tag of another release would upgrade or downgrade the service.
  const usableTags = values.filter((value) => !RELEASE.test(value) || value === release);
  if (usableTags.length === 0)
    return `the advisory gives ${image}_tag for ${formatList(values)}, but the manager deploys ${release ?? 'an unknown release'}. Set a suitable tag yourself, and use the option \`services\` instead`;
  // The most specific tag wins: nova_api_tag over nova_tag.
  const tagOf = (name: string) =>
    tags[
      Object.keys(tags)
        .filter((general) => covers(general, name))
        .toSorted()
        .at(-1) ?? name
    ] ?? '';
  const wanted = usableTags.includes(tagOf(image)) ? [tagOf(image)] : usableTags;
  const needsSources = usesReleaseNamespace(survey) && wanted.some((tag) => RELEASE.test(tag));
  const names = new Set([
    image,
    ...Object.keys(tags).filter((name) => covers(image, name)),
    ...(needsSources ? sharingImage(image) : []),
  ]);
  const missingLines = [
    ...[...names]
      .filter((name) => !usableTags.includes(tagOf(name)))
      .map((name) => `\`${name}_tag: "${usableTags.join('" or "')}"\``),
    ...(needsSources ? missingSources(image, sources, survey) : []),
  ];
  if (missingLines.length === 0) return undefined;
  return `the fix needs ${formatList(missingLines)} in environments/kolla/images.yml. Commit and push that change, then start a run with --option syncConfiguration=true`;
}

/** Whether the tag of `general` also applies to `specific`, as that of `nova` does to `nova_api`. Libvirt has its own. */
function covers(general: string, specific: string): boolean {
  if (general === 'nova' && specific === 'nova_libvirt') return false;
  return `${specific}_`.startsWith(`${general}_`);
}
