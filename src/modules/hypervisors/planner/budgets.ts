/** Budgets: the number of hypervisors that may be rebooted per window, in total or per zone, aggregate or rack. */
import {
  type FailureDomain,
  type FailureDomainKind,
  isOfKind,
} from '../../openstack/fleet/failure-domains.ts';
import type { StartRule } from './start-rules.ts';

export interface Budget {
  readonly per: 'window' | FailureDomainKind;
  /** Attempts count, including failed ones. */
  readonly atMost: number;
}

interface BudgetCandidate {
  readonly domains: readonly FailureDomain[];
}

/** A budget counts within a scope, which is a failure domain or this. */
const WHOLE_CLOUD = '';

/** `spent` lists the hypervisors that were already attempted in this window. */
export function limitByBudgets(
  budgets: readonly Budget[],
  spent: readonly BudgetCandidate[],
): StartRule<BudgetCandidate> {
  const triedByScope = new Map<string, number>();
  const plannedByScope = new Map<string, number>();
  for (const candidate of spent) countIn(triedByScope, candidate);
  return {
    code: 'budget',
    whyNot(candidate) {
      for (const { per, atMost } of budgets) {
        for (const scope of listScopes(candidate, per)) {
          const tried = triedByScope.get(scope) ?? 0;
          const planned = plannedByScope.get(scope) ?? 0;
          if (tried + planned >= atMost) return formatSpent({ scope, atMost, tried, planned });
        }
      }
      return undefined;
    },
    take: (candidate) => countIn(plannedByScope, candidate),
  };
}

function countIn(counts: Map<string, number>, { domains }: BudgetCandidate): void {
  for (const scope of [WHOLE_CLOUD, ...domains]) counts.set(scope, (counts.get(scope) ?? 0) + 1);
}

function listScopes({ domains }: BudgetCandidate, per: Budget['per']): readonly string[] {
  return per === 'window' ? [WHOLE_CLOUD] : domains.filter((domain) => isOfKind(domain, per));
}

function formatSpent(budget: { scope: string; atMost: number; tried: number; planned: number }): string {
  const { scope, atMost, tried, planned } = budget;
  const parts = [
    tried > 0 ? `${tried} already attempted` : '',
    planned > 0 ? `${planned} already planned` : '',
  ];
  const counts = parts.filter((part) => part !== '').join(', ');
  const where = scope === WHOLE_CLOUD ? '' : ` in ${scope}`;
  const usedUp = `the budget of ${atMost} per window${where} is used up`;
  return counts === '' ? usedUp : `${usedUp}: ${counts}`;
}
