/** Random limits of a site, and the job options that express them. */
import { pickIndex, type Random } from '../../../src/common/random.ts';
import type { AuditedLimits } from './audit.ts';

/** A whole number from `least` to `most`, both included. */
export function between(random: Random, least: number, most: number): number {
  return least + pickIndex(random, most - least + 1);
}

export function randomLimits(random: Random): AuditedLimits {
  const sometimes = (least: number, most: number) =>
    random() < 0.35 ? between(random, least, most) : undefined;
  return {
    hypervisors: between(random, 2, 6),
    perZone: between(random, 1, 4),
    perRack: between(random, 1, 3),
    servers: between(random, 1, 4),
    zones: sometimes(1, 2),
    migrations: sometimes(2, 6),
    perTarget: sometimes(1, 3),
    perUplink: sometimes(1, 4),
    budgetPerZone: sometimes(3, 6),
  };
}

export function optionsFor({ perUplink, budgetPerZone, ...parallel }: AuditedLimits) {
  return {
    parallel: {
      ...parallel,
      links: perUplink === undefined ? [] : [{ prefix: 'rack-', migrations: perUplink }],
    },
    budgets: budgetPerZone === undefined ? [] : [{ per: 'zone', atMost: budgetPerZone }],
  };
}
