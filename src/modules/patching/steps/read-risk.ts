/**
 * The facts that deadlines depend on, read at every poll. A source that fails never changes a deadline: its stored
 * data is used, or the run fails.
 */

import { mapWithLimit } from '../../../common/concurrency-limit.ts';
import { messageOf, PermanentError } from '../../../common/errors.ts';
import { joinClauses } from '../../../common/text/sentence.ts';
import { DAY_MS } from '../../../common/time/duration.ts';
import type { Context, StepScope } from '../../../core/context.ts';
import type { EvaluationInput } from '../findings/finding-history.ts';
import { computeExposure, type ExposureLookup } from '../policy/compute-exposure.ts';
import { type Rule, rulesOf } from '../policy/policy.ts';
import {
  type Assessment,
  CVE_ID,
  currentKev,
  type EpssScores,
  type KevList,
  whyEpssIsStale,
  whyKevIsStale,
} from '../policy/vulnerabilities.ts';
import type { ReportedHost } from '../polls/patch-feed.ts';
import { type AssessmentRow, KEV_ROW, PATCH_ASSESSMENTS, PATCH_EPSS, PATCH_KEV } from '../tables.ts';
import type { PatchSettings } from './patch-options.ts';
import { readOtherSiteRules } from './site-rules.ts';

type Ctx = Context<PatchSettings>;
type Scope = StepScope & { readonly warn: (text: string) => void };
const PARALLEL = 8;
/** Missing assessments are looked up at each daily run; existing ones rarely change. */
const REFRESH_MS = { missing: DAY_MS / 2, known: 7 * DAY_MS };

/** `warnings` are for operators. */
export async function readRisk(
  ctx: Ctx,
  step: StepScope,
  hosts: readonly ReportedHost[],
): Promise<{ readonly risk: NonNullable<EvaluationInput['risk']>; readonly warnings: readonly string[] }> {
  const warnings: string[] = [];
  const scope: Scope = { ...step, warn: (text) => void warnings.push(text) };
  const risk = {
    kev: await readKev(ctx, scope),
    epss: await readEpss(ctx, scope, hosts),
    assessments: await readAssessments(ctx, scope, hosts),
    exposureOf: await readExposure(ctx, scope),
  };
  return { risk, warnings };
}

async function readKev(ctx: Ctx, { table, signal, now, warn }: Scope): Promise<KevList | undefined> {
  const stored = await table(PATCH_KEV).get(KEV_ROW);
  const read = ctx.vulnerabilities?.kev;
  if (read === undefined) {
    if (stored !== undefined) table(PATCH_KEV).delete(KEV_ROW);
    const { preset } = ctx.options.policy;
    if (preset !== undefined && preset !== 'none' && matchesOn(ctx, 'kev'))
      warn(`the preset "${preset}" needs the list of exploited vulnerabilities; set vulnerabilities.kev`);
    return undefined;
  }
  try {
    const list = currentKev(stored, await read(signal), now());
    if (JSON.stringify(list) !== JSON.stringify(stored)) table(PATCH_KEV).set(KEV_ROW, list);
    const stale = whyKevIsStale(list, now());
    if (stale !== undefined) warn(stale);
    if (list.leftOut !== undefined)
      warn(`vulnerabilities.kev: ignored invalid or ambiguous values: ${list.leftOut}`);
    return list;
  } catch (error) {
    if (signal.aborted || stored === undefined) throw error;
    warn(`${messageOf(error)}; using the last list that was read successfully`);
    return stored;
  }
}

async function readEpss(
  ctx: Ctx,
  { table, signal, now, warn }: Scope,
  hosts: readonly ReportedHost[],
): Promise<EpssScores | undefined> {
  if (!matchesOn(ctx, 'epssMin')) return undefined;
  const read = ctx.vulnerabilities?.epss;
  if (read === undefined)
    throw new PermanentError('A rule of the policy uses epssMin, but vulnerabilities.epss is not set.');
  const stored = await table(PATCH_EPSS).get(ctx.options.feed);
  try {
    const latest = await read(new Set(cvesOf(hosts)), signal);
    // A file that is cut off must not take the score from a finding.
    const epss = { ...latest, scores: { ...stored?.scores, ...latest.scores } };
    if (JSON.stringify(epss) !== JSON.stringify(stored)) table(PATCH_EPSS).set(ctx.options.feed, epss);
    const stale = whyEpssIsStale(epss, now());
    if (stale !== undefined) warn(stale);
    return epss;
  } catch (error) {
    if (signal.aborted || stored === undefined) throw error;
    warn(`${messageOf(error)}; using the last scores that were read successfully`);
    return stored;
  }
}

async function readAssessments(
  ctx: Ctx,
  { table, signal, now, warn }: Scope,
  hosts: readonly ReportedHost[],
): Promise<ReadonlyMap<string, Assessment>> {
  if (!matchesOn(ctx, 'automatable') && !matchesOn(ctx, 'impact')) return new Map();
  const read = ctx.vulnerabilities?.assessment;
  if (read === undefined) {
    warn('vulnerabilities.assessments is not set, so `automatable` and `impact` are unknown for all CVEs');
    return new Map();
  }
  const rows = new Map(await table(PATCH_ASSESSMENTS).all());
  const outdated = cvesOf(hosts).filter((cve) => !isFresh(rows.get(cve), now()));
  const failures: string[] = [];
  await mapWithLimit(outdated, PARALLEL, async (cve) => {
    // One bad record must not block the others, but a source that is down is not asked thousands of times.
    if (failures.length >= PARALLEL) return;
    try {
      const assessment = (await read(cve, signal)) ?? rows.get(cve)?.assessment;
      const row = { readAt: now().toISOString(), ...(assessment && { assessment }) };
      rows.set(cve, row);
      table(PATCH_ASSESSMENTS).set(cve, row);
    } catch (error) {
      signal.throwIfAborted();
      failures.push(messageOf(error));
    }
  });
  const known = new Map(
    [...rows].flatMap(([cve, row]) => (row.assessment ? [[cve, row.assessment] as const] : [])),
  );
  if (failures.length > 0) warn(`${failures.toSorted()[0]}; using the stored assessments`);
  else if (known.size === 0 && rows.size > 0)
    warn(
      'vulnerabilities.assessments contains none of the CVEs in the feed; check that it points to the root directory of the repository',
    );
  return known;
}

async function readExposure(ctx: Ctx, { signal, warn }: Scope): Promise<ExposureLookup | undefined> {
  const isNeeded = matchesOn(ctx, 'exposed');
  try {
    const topology = await ctx.cloud.network();
    if (topology === undefined && isNeeded) warn('the cloud has no Neutron, so all servers count as exposed');
    return topology && computeExposure(topology, ctx.options.policy.exposure);
  } catch (error) {
    if (signal.aborted || isNeeded) throw error;
    warn(joinClauses('notices do not say which servers are exposed', messageOf(error)));
    return undefined;
  }
}

function matchesOn(ctx: Ctx, condition: keyof Rule['match']): boolean {
  const { policy } = ctx.options;
  return [policy, readOtherSiteRules(ctx) ?? policy]
    .flatMap(rulesOf)
    .some(({ match }) => match[condition] !== undefined);
}

function cvesOf(hosts: readonly ReportedHost[]): string[] {
  const ids = new Set<string>();
  for (const { findings } of hosts) for (const { id } of findings) ids.add(id.toUpperCase());
  return [...ids].filter((id) => CVE_ID.test(id));
}

function isFresh(row: AssessmentRow | undefined, now: Date): boolean {
  if (row === undefined) return false;
  return now.getTime() - Date.parse(row.readAt) < REFRESH_MS[row.assessment ? 'known' : 'missing'];
}
