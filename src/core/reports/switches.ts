/** How a report names an option that would allow what it refuses, and how a form names it instead. */

/** `--stop-servers (option stopServers)`, which fits both a command and the options of a job. */
export function nameSwitch(option: string): string {
  return `--${option.replaceAll(/[A-Z]/g, (letter) => `-${letter.toLowerCase()}`)} (option ${option})`;
}

export function addSwitch(option: string): string {
  return `add ${nameSwitch(option)}`;
}

/** A switch as a form shows it. */
export interface SwitchLabels {
  readonly option: string;
  readonly field: string;
  /** The choice that turns it on. */
  readonly choice: string;
}

export function withSwitchLabels(text: string, switches: readonly SwitchLabels[]): string {
  return switches.reduce((reworded, { option, field, choice }) => {
    const labels = `"${choice}" under "${field}"`;
    return reworded
      .replaceAll(addSwitch(option), () => `choose ${labels}`)
      .replaceAll(nameSwitch(option), () => labels);
  }, text);
}
