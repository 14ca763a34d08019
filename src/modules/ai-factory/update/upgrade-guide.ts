/** Checks whether the upgrade guide of a release says explicitly that there are no manual steps. */
import { joinClauses } from '../../../common/text/sentence.ts';
import { compareVersions, isInSeries, parseVersion } from '../releases/version.ts';

/** The upgrade guide of a release; `text` has no markup. */
export type Guide =
  | { readonly state: 'read'; readonly url: string; readonly text: string }
  | { readonly state: 'unreadable'; readonly url: string; readonly why: string }
  /** No guide is linked. */
  | { readonly state: 'none' };

/** Only this much of a guide is read. */
const MOST_TEXT = 200_000;

const NOTHING_TO_DO = [
  /\bno manual (?:upgrade )?steps? (?:is|are) (?:required|needed|necessary)\b/i,
  /\b(?:is|as) a drop-in replacement\b/i,
];
const SOMETHING_TO_DO =
  /(?<!\bno )\bmanual (?:upgrade )?steps? (?:(?:is|are) )?(?:required|needed|necessary)\b/i;
const FROM_TO = /\bupgrading to v?(\d[\w.-]*) from v?(\d[\w.-]*)/i;

/** Why a person has to read the guide before the update starts; undefined if it says that there are no manual steps. */
export function whyReadGuide(
  guide: Guide,
  { version, installed }: { readonly version: string; readonly installed: string | undefined },
): string | undefined {
  if (guide.state === 'none')
    return `no upgrade guide is known for ${version}, so manual steps may be required`;
  if (guide.state === 'unreadable') return joinClauses('the upgrade guide could not be read', guide.why);
  const text = guide.text.slice(0, MOST_TEXT).replaceAll(/\s+/g, ' ');
  if (SOMETHING_TO_DO.test(text)) return 'the upgrade guide requires manual steps';
  if (!NOTHING_TO_DO.some((sentence) => sentence.test(text)))
    return 'the upgrade guide does not rule out manual steps';
  const [, to, from] = FROM_TO.exec(text)?.map((word) => word.replace(/[.-]+$/, '')) ?? [];
  if (to !== undefined && !covers(to, version)) return `the upgrade guide is for a different release, ${to}`;
  if (from !== undefined && installed !== undefined && !covers(from, installed))
    return `the upgrade guide describes the upgrade from ${from}, but ${installed} is installed`;
}

/** `2.4.0` covers only itself, `2.4` and `2.4.x` cover the series; other forms cover nothing. */
function covers(named: string, version: string): boolean {
  if (parseVersion(named) !== undefined) return compareVersions(named, version) === 0;
  const [, series] = /^(\d+\.\d+)(?:\.x)?$/i.exec(named) ?? [];
  return series !== undefined && isInSeries(version, series);
}
