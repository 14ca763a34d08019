/** Reader for CISA's KEV catalog, for EPSS scores and for the SSVC assessments in CVE records, each from a URL or from disk. */

import { createReadStream } from 'node:fs';
import { promisify } from 'node:util';
import { gunzip } from 'node:zlib';
import { z } from 'zod';
import { codeOf, isRetryable, messageOf } from '../../../common/errors.ts';
import { formatList } from '../../../common/format.ts';
import { decodeDespiteDamage } from '../../../common/text/decode-text.ts';
import { quoteValue } from '../../../common/validation-messages.ts';
import { inOneLine } from '../../../core/http-client/body.ts';
import { type HttpSettings, openHttpClient } from '../../../core/http-client/client.ts';
import { downloadPublic } from '../../../core/http-client/download.ts';
import { statusError } from '../../../core/http-client/error.ts';
import { dateReader } from '../feeds/files/dates.ts';
import { parseAside } from '../feeds/parse-aside.ts';
import { readBytes } from '../feeds/read-bytes.ts';
import { type Assessment, CVE_ID, type EpssScores, type KevList } from '../policy/vulnerabilities.ts';
import { readEpss } from './epss.ts';

/** A place is a URL or an absolute path. Errors name the setting, and say whether they are `retryable`. */
interface VulnerabilityReader {
  kev(place: string, signal: AbortSignal): Promise<KevList>;
  epss(place: string, cves: ReadonlySet<string>, signal: AbortSignal): Promise<EpssScores>;
  assessment(root: string, cve: string, signal: AbortSignal): Promise<Assessment | undefined>;
}

/** The catalog has less than 2 MB, and the EPSS scores about 10 MB. */
const MAX_LENGTH = 50_000_000;

const readDate = dateReader('UTC');

const Catalog = z.object({
  dateReleased: z
    .string()
    .transform((text) => readDate(text, undefined))
    .pipe(z.string()),
  count: z.coerce.number().int().min(1),
  vulnerabilities: z.array(
    z.object({ cveID: z.string().trim().toUpperCase(), dueDate: z.string().catch('') }),
  ),
});
const CveRecord = z.object({
  containers: z.object({ adp: z.array(z.object({ metrics: z.array(z.unknown()).default([]) })).default([]) }),
});
const SsvcMetric = z.object({
  other: z.object({
    type: z.literal('ssvc'),
    content: z.object({ options: z.array(z.record(z.string(), z.string().toLowerCase())) }),
  }),
});
const DecisionPoints = z
  .object({ Automatable: z.enum(['yes', 'no']), 'Technical Impact': z.enum(['total', 'partial']) })
  .transform(
    (points): Assessment => ({ automatable: points.Automatable, impact: points['Technical Impact'] }),
  );

export function openVulnerabilityReader(
  settings: Omit<HttpSettings, 'token' | 'login'> = {},
): VulnerabilityReader {
  const client = openHttpClient({ silentMs: 30_000, wholeMs: 120_000, ...settings });

  /** Undefined if there is nothing at this place. */
  async function read(place: string, signal: AbortSignal): Promise<string | undefined> {
    const bytes = await (place.startsWith('/') ? readLocal(place, signal) : readUrl(place, signal));
    if (bytes === undefined) return undefined;
    const isGzip = bytes[0] === 0x1f && bytes[1] === 0x8b;
    return decodeDespiteDamage(
      isGzip ? await promisify(gunzip)(bytes, { maxOutputLength: MAX_LENGTH }) : bytes,
    );
  }

  async function readRequired(place: string, signal: AbortSignal): Promise<string> {
    const text = await read(place, signal);
    if (text === undefined) throw new Error('the file does not exist');
    return text;
  }

  async function readUrl(place: string, signal: AbortSignal): Promise<Buffer | undefined> {
    const response = await downloadPublic(client, new URL(place), signal);
    try {
      if (response.status === 404) return undefined;
      if (response.status !== 200) throw statusError('the server', response.status, '');
      return await readBytes(response.body, MAX_LENGTH);
    } finally {
      response.body.destroy();
    }
  }

  return {
    kev: (place, signal) =>
      readRequired(place, signal)
        .then((text) => parseAside(import.meta.url, parseCatalog, text))
        .catch(explain('kev', place)),
    epss: (place, cves, signal) =>
      readRequired(place, signal)
        .then((text) => readEpss(text, cves))
        .catch(explain('epss', place)),
    assessment(root, cve, signal) {
      const [, year, number = ''] = cve.split('-');
      const place = `${root.replace(/\/$/, '')}/${year}/${number.slice(0, -3)}xxx/${cve}.json`;
      return read(place, signal).then(parseAssessment).catch(explain('assessments', place));
    },
  };
}

async function readLocal(path: string, signal: AbortSignal): Promise<Buffer | undefined> {
  try {
    return await readBytes(createReadStream(path, { signal }), MAX_LENGTH);
  } catch (error) {
    if (codeOf(error) === 'ENOENT') return undefined;
    throw error;
  }
}

/**
 * Only the JSON form has a date and a count, which prove that it is current and whole.
 * @public
 */
export function parseCatalog(text: string): KevList {
  const { dateReleased, count, vulnerabilities } = parseJson(
    text,
    Catalog,
    'known_exploited_vulnerabilities.json',
  );
  if (vulnerabilities.length < count)
    throw new Error(`the catalog contains only ${vulnerabilities.length} of its ${count} entries`);
  const cves: Record<string, string | null> = {};
  const invalid: string[] = [];
  for (const { cveID, dueDate } of vulnerabilities) {
    if (!CVE_ID.test(cveID)) {
      invalid.push(`cveID ${quoteValue(cveID)}`);
      continue;
    }
    cves[cveID] = readDate(dueDate, undefined)?.slice(0, 10) ?? null;
    if (cves[cveID] === null && dueDate !== '') invalid.push(`dueDate ${quoteValue(dueDate)} of ${cveID}`);
  }
  const leftOut = formatList(invalid, 3);
  if (Object.keys(cves).length === 0) throw new Error(`the catalog has no valid entries: ${leftOut}`);
  return { releasedAt: dateReleased, cves, ...(invalid.length > 0 && { leftOut }) };
}

function parseAssessment(text: string | undefined): Assessment | undefined {
  if (text === undefined) return undefined;
  const options = parseJson(text, CveRecord, 'a CVE record')
    .containers.adp.flatMap(({ metrics }) => metrics)
    .flatMap((metric) => SsvcMetric.safeParse(metric).data?.other.content.options ?? []);
  return DecisionPoints.safeParse(Object.assign({}, ...options)).data;
}

function parseJson<T>(text: string, schema: z.ZodType<T>, expected: string): T {
  let why: string;
  try {
    const parsed = schema.safeParse(JSON.parse(text));
    if (parsed.success) return parsed.data;
    why = `${parsed.error.issues[0]?.path.join('.') || 'its content'} is missing or invalid`;
  } catch (error) {
    why = `the file is cut off or not JSON (it begins with "${inOneLine(text.slice(0, 100), 30)}"): ${inOneLine(messageOf(error))}`;
  }
  throw new Error(`expected ${expected}, but ${why}`);
}

function explain(key: string, place: string): (cause: unknown) => never {
  // A query may hold a token.
  const [shown] = place.split('?');
  return (cause) => {
    const error = new Error(`vulnerabilities.${key}: cannot use ${shown}: ${messageOf(cause)}`, { cause });
    throw Object.assign(error, { retryable: isRetryable(cause) });
  };
}
