/** Which versions of a container's QEMU the breakers speak against. */

import type { Breaker } from '../../../core/breakers/breakers.ts';
import { imageOfBreaker } from '../names/breakers.ts';

export function listStoppedImages(breakers: ReadonlyMap<string, Breaker>): string[] {
  return [...breakers].flatMap(([name, { state }]) => (state === 'open' && imageOfBreaker(name)) || []);
}
