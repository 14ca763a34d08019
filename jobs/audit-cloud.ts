/** Audit of the cloud: each problem with its age and the command that fixes it. Changes nothing, armed or not. */

import type { z } from 'zod';
import { isSameValue, layerOptions } from '../src/common/option-layers.ts';
import { joinClauses } from '../src/common/text/sentence.ts';
import { type Context, defineJob } from '../src/context.ts';
import { defineTable } from '../src/core/engine/table-name.ts';
import { operatorMail } from '../src/core/reports/operator-mail.ts';
import { tryStep } from '../src/core/steps/try-step.ts';
import { auditResult, auditSubject, describeAudit } from '../src/modules/hypervisors/audit/audit-report.ts';
import {
  type Audit,
  dateFindings,
  findingKey,
  hasChanged,
  type KnownFinding,
} from '../src/modules/hypervisors/audit/compare-audits.ts';
import {
  type HostAnswers,
  runAudit,
  type UndatedAudit,
} from '../src/modules/hypervisors/audit/steps/run-audit.ts';
import { checkFleet } from '../src/modules/hypervisors/campaign/planning/steps/check-fleet.ts';
import { readSiteRules, type SiteRules } from '../src/modules/hypervisors/options/site-rules.ts';
import declaration from './declarations/audit-cloud.ts';

/** The findings of the last audit, by their `findingKey`. */
const AUDIT = defineTable<KnownFinding>('audit');

type Ctx = Context<z.output<typeof declaration.options>>;

export default defineJob({
  ...declaration,

  async run(ctx) {
    const audit = await compareWithLastAudit(ctx, await runAudit(ctx, await askHostsForRebootNeeds(ctx)));
    ctx.report(describeAudit(audit, ctx.options.shown));
    return auditResult(audit);
  },
});

async function askHostsForRebootNeeds(ctx: Ctx): Promise<HostAnswers> {
  if (!ctx.options.askHosts)
    return {
      needs: {},
      whyHostsUnchecked: 'the hosts were not contacted, because the option askHosts is false',
    };
  const fleetCheck = await tryStep(() => checkFleet(ctx, { ...readRules(ctx), hosts: [] }));
  if (!fleetCheck.ok) return { needs: {}, whyHostsUnchecked: fleetCheck.error.message };
  const needs = Object.values(fleetCheck.value);
  const isUnclearEverywhere = needs.length > 1 && needs.every(({ need }) => need === 'unclear');
  // A cause that all hosts share is reported once, not for each host.
  if (!isUnclearEverywhere) return { needs: fleetCheck.value };
  return {
    needs: {},
    whyHostsUnchecked: joinClauses('the next kernel could not be determined on any host', needs[0]!.why),
  };
}

/** The hosts are judged as campaigns judge them, with the audit's own settings on top. */
function readRules(ctx: Ctx): SiteRules {
  const defaults: Readonly<Record<string, unknown>> = declaration.options.parse({});
  const own = Object.entries(ctx.options).filter(([name, value]) => !isSameValue(value, defaults[name]));
  return layerOptions<unknown>(declaration.options, readSiteRules(ctx), Object.fromEntries(own)) as SiteRules;
}

/** Stores what was found, and mails operators if option `mail` is set. */
async function compareWithLastAudit(ctx: Ctx, { findings, ...auditState }: UndatedAudit): Promise<Audit> {
  const label = 'Compare with the last audit';
  return ctx.step('compare with the last audit', { effect: 'read', label }, async (scope) => {
    const { table } = scope;
    const known = await table(AUDIT).all();
    const audit: Audit = { ...auditState, ...dateFindings(findings, known, auditState) };
    for (const finding of audit.findings) {
      const { kind, subject, since, isNew } = finding;
      if (isNew) table(AUDIT).set(findingKey(finding), { kind, subject, since });
    }
    for (const { key } of audit.gone) table(AUDIT).delete(key);
    if (ctx.options.mail && hasChanged(audit) && ctx.operators.length > 0)
      scope.mail('audit', operatorMail(ctx, auditSubject(audit), describeAudit(audit, ctx.options.shown)));
    return audit;
  });
}
