/** The key of a step in the journal and the log: its label, followed by its target if it has one, as in `restart hv07`. */

export function stepKey(label: string, target: string | undefined): string {
  return target === undefined ? label : `${label} ${target}`;
}

/**
 * Whether a key belongs to the step and the host, as far as these are given. `step` may also be a whole key. This
 * searches the words of the key, because log lines carry nothing else, and the steps of a site's own TypeScript job need
 * not declare a name or a target.
 */
export function isStepOf(
  key: string | undefined,
  { step, host }: { readonly step?: string | undefined; readonly host?: string | undefined },
): boolean {
  const [first, ...others] = key?.split(' ') ?? [];
  return (
    (step === undefined || step === first || step === key) && (host === undefined || others.includes(host))
  );
}
