/** Shows that the checker can fail: each mutant must break its promise in a story that keeps it without the mutant. */
import pMap from 'p-map';
import { readReplay } from './kept-replays.ts';
import { MUTANTS, type PromiseMutant } from './mutants.ts';
import { playApart } from './play-apart.ts';
import { traceFile } from './results.ts';

/** `word` selects the mutants whose description contains it. Returns whether all were caught. */
export async function catchMutants(word: string, concurrency: number): Promise<boolean> {
  const mutants = MUTANTS.filter(({ allows }) => allows.includes(word));
  const results = await pMap(mutants, isCaught, { concurrency });
  const caught = results.filter(Boolean).length;
  console.log(`\nmutants: ${caught} passed, ${mutants.length - caught} failed`);
  return caught > 0 && caught === mutants.length;
}

async function isCaught(mutant: PromiseMutant): Promise<boolean> {
  const { promise, check, story: name, allows } = mutant;
  const story = readReplay(name);
  const { breaches } = await playApart({
    story,
    mutant,
    ...(check === undefined && { untilBroken: promise }),
    traceTo: traceFile(`mutant-${name}`),
  });
  const breach = breaches.find((one) => one.promise === promise && one.check === (check ?? one.check));
  if (breach === undefined) {
    console.log(`MISSED  ${allows}\n        The story ${name} keeps promise ${promise}.`);
    return false;
  }
  const control = await playApart({ story, untilTime: breach.at });
  const failsAnyway = control.breaches.some((one) => one.promise === promise);
  console.log(`${failsAnyway ? 'FAILS WITHOUT IT' : 'caught'}  ${allows}\n        ${name}: ${breach.fault}`);
  return !failsAnyway;
}
