/**
 * The images that have to come from another namespace before a rolling tag such as `2025.1` can be pulled. OSISM publishes
 * these tags only in `kolla`, but its releases use `kolla/release/…`. The names follow `all/002-images-kolla.yml` in osism/defaults.
 */
import type { Survey } from './survey.ts';

const REGISTRY = 'registry.osism.tech';
const RELEASE_NAMESPACE = /(?:^|\/)kolla\/release(?:\/|$)/;

/** The images that take the tag of a whole service. */
const IMAGES_OF_SERVICE = new Map(
  Object.entries({
    keystone: 'keystone keystone_fernet keystone_ssh keystone_httpd',
    nova: 'nova_api nova_compute nova_compute_ironic nova_conductor nova_novncproxy nova_scheduler nova_serialproxy nova_spicehtml5proxy nova_ssh nova_super_conductor',
    designate:
      'designate_api designate_backend_bind9 designate_central designate_mdns designate_producer designate_sink designate_worker',
  }).map(([service, images]) => [service, images.split(' ')]),
);

/** In the registry, other images have the name of their parameter, with hyphens. */
const RENAMED = new Map([
  ['ironic_dnsmasq', 'dnsmasq'],
  ['keystone_httpd', 'httpd'],
  ['neutron_ovn_metadata_agent', 'neutron-metadata-agent'],
  ['openvswitch_db', 'openvswitch-db-server'],
  ['ovn_nb_db', 'ovn-nb-db-server'],
  ['ovn_sb_db', 'ovn-sb-db-server'],
]);

/** These containers use the image of another one, but not its tag. Their release tag does not exist in `kolla`. */
const SHARING_IMAGE = new Map([
  ['neutron_server', ['neutron_rpc_server', 'neutron_periodic_worker', 'neutron_ovn_maintenance_worker']],
]);

export function usesReleaseNamespace({ repository }: Survey): boolean {
  return RELEASE_NAMESPACE.test(repository?.settings.docker_namespace ?? '');
}

/** The containers that need the rolling tag too, once `image` comes from `kolla`. */
export function sharingImage(image: string): readonly string[] {
  return SHARING_IMAGE.get(image) ?? [];
}

/** What `images.yml` lacks for the tag of `image`, in words. `advised`: the `_image` lines of the advisory, by image. */
export function missingSources(
  image: string,
  advised: Readonly<Record<string, string>>,
  { repository, sources = {} }: Survey,
): string[] {
  const registry = repository?.settings.docker_registry_kolla ?? REGISTRY;
  const isRolling = (name: string) =>
    Object.hasOwn(sources, name) && !/\/release\/|docker_image_url/.test(sources[name]!);
  const sourceOf = (name: string) =>
    advised[name]?.replace(REGISTRY, () => registry) ??
    `${registry}/kolla/${RENAMED.get(name) ?? name.replaceAll('_', '-')}`;
  const known = IMAGES_OF_SERVICE.get(image) ?? (image.includes('_') ? [image] : []);
  const names = Object.keys(advised).length > 0 ? Object.keys(advised) : known;
  if (names.length > 0)
    return names.filter((name) => !isRolling(name)).map((name) => `\`${name}_image: "${sourceOf(name)}"\``);
  const hasBegun = Object.keys(sources).some((name) => `${name}_`.startsWith(`${image}_`) && isRolling(name));
  return hasBegun ? [] : [`a line \`NAME_image: "${registry}/kolla/IMAGE"\` for each image of ${image}`];
}
