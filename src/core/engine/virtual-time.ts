/** Makes `Date` and Redis's clock follow a simulated time, in this whole process. Timers keep their real time. */
import { mock } from 'node:test';
import { Redis } from 'ioredis';
import type { VirtualTime } from './virtual-engine.ts';

type Script = (prefix: string, json: string, ...blob: Buffer[]) => Promise<unknown>;

const REDIS_TIME = "local time = redis.call('TIME')";
/** Without `sinceMs`, which is real time, the scripts do not mistake the simulated time for a clock that has jumped. */
const SIMULATED_TIME = `args.sinceMs = nil
local time = { math.floor(args.simulatedNow / 1000), args.simulatedNow % 1000 * 1000 }`;

let realMethods: Pick<Redis, 'time' | 'defineCommand'> | undefined;

/** A later call only sets the time. */
export function startVirtualTime(now: number): void {
  if (realMethods !== undefined) return setVirtualTime(now);
  mock.timers.enable({ apis: ['Date'], now });
  // oxlint-disable-next-line typescript/unbound-method -- each is called with its connection
  const { time, defineCommand } = Redis.prototype;
  realMethods = { time, defineCommand };
  Object.assign(Redis.prototype, {
    time: async () => [Math.floor(Date.now() / 1000), (Date.now() % 1000) * 1000],
    defineCommand(this: Redis, name: string, definition: Parameters<Redis['defineCommand']>[1]) {
      defineCommand.call(this, name, {
        ...definition,
        lua: definition.lua.replace(REDIS_TIME, SIMULATED_TIME),
      });
      if (!definition.lua.includes(REDIS_TIME)) return;
      const scripts = this as unknown as Record<string, Script>;
      const script = scripts[name]!.bind(this);
      scripts[name] = (prefix, json, ...blob) =>
        script(prefix, `{"simulatedNow":${Date.now()},${json.slice(1)}`, ...blob);
    },
  });
}

/** Close the connections to Redis first, because they keep their scripts. */
export function stopVirtualTime(): void {
  mock.timers.reset();
  Object.assign(Redis.prototype, realMethods);
  realMethods = undefined;
}

export function setVirtualTime(now: number): void {
  mock.timers.setTime(now);
}

type World = VirtualTime['beside'] & { readonly now: number };

/** The world as the virtual engine needs it, so that `Date` advances with it. */
export function followedByDate(world: World, onTime?: (now: number) => void): World {
  return {
    get now() {
      return world.now;
    },
    get waiting() {
      return world.waiting;
    },
    get detached() {
      return world.detached;
    },
    get nextAt() {
      return world.nextAt;
    },
    advance(to: number): void {
      world.advance(to);
      setVirtualTime(world.now);
      onTime?.(world.now);
    },
  };
}
