/** /var/tmp, the only writable folder of a simulated hypervisor. */
import type { SimulatedHypervisor } from '../state.ts';

export function isTemporary(path: string): boolean {
  return /^\/var\/tmp(?:\/(?!\.\.?(?:\/|$))[^/]+)+$/.test(path);
}

export class TemporaryFiles {
  readonly #hypervisor: SimulatedHypervisor;
  readonly #onChange: () => void;

  constructor(hypervisor: SimulatedHypervisor, onChange: () => void) {
    this.#hypervisor = hypervisor;
    this.#onChange = onChange;
  }

  has(path: string): boolean {
    return path === '/var/tmp' || this.#entries.some(([other]) => isWithin(other, path));
  }

  write(path: string, content: string): void {
    this.#store([...this.#entries, [path, content]]);
  }

  remove(path: string): void {
    this.#store(this.#entries.filter(([other]) => !isWithin(other, path)));
  }

  rename(from: string, to: string): void {
    this.#store(
      this.#entries.map(([path, content]) => [
        isWithin(path, from) ? to + path.slice(from.length) : path,
        content,
      ]),
    );
  }

  get #entries(): [string, string][] {
    return Object.entries(this.#hypervisor.temporaryFiles ?? {});
  }

  #store(entries: readonly (readonly [string, string])[]): void {
    this.#hypervisor.temporaryFiles = Object.fromEntries(entries);
    this.#onChange();
  }
}

function isWithin(path: string, folder: string): boolean {
  return path === folder || path.startsWith(`${folder}/`);
}
