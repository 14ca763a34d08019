/** Notes the CPU time of each file's tests and hooks, with the programs that they have waited for, for the reporter. */
import { readFileSync } from 'node:fs';
import { beforeAll } from 'vitest';

declare module 'vitest' {
  interface TaskMeta {
    cpuSeconds?: number;
  }
}

const TICKS_PER_SECOND = 100;

/** `process.cpuUsage` leaves the children out. These are the fields utime, stime, cutime and cstime of proc(5). */
function readCpuSeconds(): number {
  const fields = readFileSync('/proc/self/stat', 'utf8').split(') ').at(-1)!.split(' ');
  return fields.slice(11, 15).reduce((sum, ticks) => sum + Number(ticks), 0) / TICKS_PER_SECOND;
}

// oxlint-disable-next-line no-empty-pattern -- vitest reads the fixtures from this pattern
beforeAll(({}, file) => {
  const before = readCpuSeconds();
  return () => void (file.meta.cpuSeconds = readCpuSeconds() - before);
});
