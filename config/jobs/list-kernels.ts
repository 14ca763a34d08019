// An example job in TypeScript. Copy it to your `jobsDir`; the name of the file is the name of the job.
import { defineJob, z } from 'nightshift';

export default defineJob({
  summary: 'List the kernel that each hypervisor is running',
  options: z.strictObject({
    limit: z.int().min(1).default(10).describe('The maximum number of hypervisors to check'),
  }),

  async run(ctx) {
    // Every call to the outside world belongs in a step. After a crash, finished steps return their recorded result.
    const names = await ctx.step('list hypervisors', { effect: 'read' }, async () => {
      const { hypervisors } = await ctx.cloud.fleet();
      return hypervisors.filter(({ up }) => up).map(({ name }) => name);
    });

    const lines = [];
    for (const name of names.slice(0, ctx.options.limit)) {
      const kernel = await ctx.step(`read kernel of ${name}`, { effect: 'read' }, async ({ signal }) => {
        const { exit, stdout } = await ctx.host(name).run(['uname', '-r'], { signal, timeoutMs: 30_000 });
        return exit === 0 ? stdout.trim() : 'unknown';
      });
      lines.push(`${name}  ${kernel}`);
    }
    ctx.report({ headline: `Kernels of ${lines.length} of the ${names.length} hypervisors that are up`, lines });
  },
});
