/** How long a run waits for servers that cannot be moved, according to the site's options. */

/** How long a wait lasts at most, and whether the owners are asked to agree to a restart. */
export interface WaitTerms {
  readonly days: number;
  readonly asksOwners: boolean;
}

interface WaitOptions {
  readonly waitDays: number;
  readonly owners?:
    | { readonly ask: boolean; readonly deadlineDays: number; readonly otherwise: string }
    | undefined;
}

export function waitTermsOf({ waitDays, owners }: WaitOptions): WaitTerms {
  if (!owners?.ask) return { days: waitDays, asksOwners: false };
  const { deadlineDays, otherwise } = owners;
  return { days: otherwise === 'wait' ? Math.max(deadlineDays, waitDays) : deadlineDays, asksOwners: true };
}
