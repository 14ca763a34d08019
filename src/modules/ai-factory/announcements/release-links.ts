/** Finds the links to the bundle, checksum, signatures and notes of a release. */
import { bundleName, isBundleOf } from '../bundles/bundle-name.ts';
import { containsVersion } from '../releases/version.ts';
import type { Channel } from './channel.ts';
import { checkLink, isArchiveName, redactLink, unwrapLink } from './links.ts';
import { versionsIn } from './named-version.ts';

export interface ReleaseLinks {
  readonly url?: string;
  readonly checksumUrl?: string;
  readonly signatureUrls: readonly string[];
  readonly notes?: string;
  readonly upgradeGuide?: string;
  /** The first hundred rejected links, safe to show. */
  readonly refused: readonly { readonly link: string; readonly why: string }[];
  /** The first few reasons why links to the bundle were rejected, each once. */
  readonly refusedOffers: readonly string[];
}

const MOST_REFUSED = 100;
const MOST_REASONS = 4;
const SUMS = /^sha256sums?(?:\.txt)?$/i;
const CHECKSUM = /\.sha256(?:sum)?$/;
const SIGNATURE = /\.(?:asc|sig|gpg|minisig)$/i;
const GUIDE = /upgrade-?guide/i;
const NOTES = /release-?notes|\/notes\b|\/blog\/|changelog/i;

/** Checks each link; the first of each kind wins. `links` are in order of trust: visible ones first. */
export function releaseLinks(links: readonly string[], version: string, channel: Channel): ReleaseLinks {
  const bundle = bundleName(channel.bundle, version);
  const taken: { -readonly [Key in keyof ReleaseLinks]?: ReleaseLinks[Key] } = {};
  const signatures = new Set<string>();
  const refused: { link: string; why: string }[] = [];
  const offers = new Set<string>();
  const refuse = (link: string, why: string) => {
    if (refused.length < MOST_REFUSED) refused.push({ link: redactLink(link), why });
  };
  const untrustedHosts = new Map<string, string>();
  for (const link of links) {
    const evaluated = checkLink(link, channel.hosts, untrustedHosts);
    const within = 'refused' in evaluated ? unwrapLink(link, evaluated.url ?? null) : undefined;
    const inner = within === undefined ? undefined : checkLink(within, channel.hosts, untrustedHosts);
    if ('refused' in evaluated) {
      if (evaluated.url !== undefined) refuse(link, evaluated.refused);
      if (offersBundle(link, evaluated.url, bundle) || containsVersion(within ?? '', bundle))
        offers.add(evaluated.refused);
    }
    const found = inner ?? evaluated;
    if ('refused' in found) continue;
    const { role, why } = roleOf(found.url, channel.bundle, version);
    if (role === 'signature') signatures.add(found.url.href);
    else if (role !== undefined) taken[role] ??= found.url.href;
    if (why !== undefined) refuse(link, why);
  }
  return { ...taken, signatureUrls: [...signatures], refused, refusedOffers: firstOf(offers) };
}

interface Role {
  readonly role?: 'url' | 'checksumUrl' | 'signature' | 'notes' | 'upgradeGuide';
  /** Why a safe link is not used. */
  readonly why?: string;
}

/** By the exact file name in its path, not by the text of the link. */
function roleOf({ pathname }: URL, pattern: string, version: string): Role {
  const name = pathname.slice(pathname.lastIndexOf('/') + 1);
  const isBundle = isBundleOf(pattern, version);
  if (isBundle(name)) return { role: 'url' };
  const others = versionsIn(pathname.replaceAll('/', ' ').replaceAll('-', ' '));
  if (others.length > 0 && !containsVersion(pathname, version)) {
    return isArchiveName(name)
      ? { why: `the linked archive is for version ${others[0]}, not ${version}` }
      : {};
  }
  if (isBundle(name.replace(CHECKSUM, '')) || SUMS.test(name)) return { role: 'checksumUrl' };
  const signed = name.replace(SIGNATURE, '');
  if (signed !== name && (isBundle(signed) || SUMS.test(signed))) return { role: 'signature' };
  if (isArchiveName(name)) return { why: `the linked archive is not named ${bundleName(pattern, version)}` };
  if (GUIDE.test(pathname)) return { role: 'upgradeGuide' };
  return NOTES.test(pathname) ? { role: 'notes' } : {};
}

/** Whether the link leads to an archive, or contains the name of the bundle, as rewritten links do. */
function offersBundle(link: string, url: URL | undefined, bundle: string): boolean {
  return (url !== undefined && isArchiveName(url.pathname)) || containsVersion(link, bundle);
}

function firstOf(reasons: ReadonlySet<string>): string[] {
  const more = reasons.size - MOST_REASONS;
  const first = [...reasons].slice(0, MOST_REASONS);
  return more > 0 ? [...first, `and ${more} other ${more === 1 ? 'reason' : 'reasons'}`] : first;
}
