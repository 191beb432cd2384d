// For `./dev bench console`: prints as JSON how many milliseconds the console takes with 1,000 silos of 50 types.
// usage: node measure.js ROUNDS
import { launch, WINDOW } from './browser.js';
import { Tracker } from './tracker.js';

/** Runs in the page. Returns the time since the navigation began, after the first frame that has the element is painted. */
async function whenShown(selector) {
  do await new Promise(requestAnimationFrame); while (!document.querySelector(selector));
  await new Promise(resolve => setTimeout(resolve));
  return performance.now();
}

/** Runs in the page. Scrolls the matrix by 60 pixels a frame, and returns the mean time of a frame. */
async function scroll() {
  const frames = 120;
  const began = performance.now();
  for (let frame = 0; frame < frames; frame++) {
    document.querySelector('.matrix').scrollBy(0, 60);
    await new Promise(requestAnimationFrame);
  }
  return (performance.now() - began) / frames;
}

async function round(browser, tracker) {
  const page = await browser.newPage(WINDOW);
  async function firstView(view, selector) {
    await page.goto('about:blank');
    await page.goto(tracker.url + view, { waitUntil: 'commit' });
    return page.evaluate(whenShown, selector);
  }
  async function timed(cause, selector) {
    const began = performance.now();
    await cause();
    await page.evaluate(whenShown, selector);
    return performance.now() - began;
  }
  const schedule = scheduling => tracker.call('PATCH', 'silos/silo-0', { silo: { scheduling } }); // the first row
  await schedule('SCHEDULING_SCHEDULABLE');
  const times = {
    'first view: overview': await firstView('', '.bar'),
    'first view: matrix': await firstView('#silos', '.matrix'),
    'a change shows': await timed(() => schedule('SCHEDULING_CORDONED'), '.matrix .held'),
    'a frame of scrolling': await page.evaluate(scroll),
    'a search': await timed(() => page.locator('[type=search]').fill('lo-99'), '[title=silo-999]'),
  };
  await page.close();
  return times;
}

const browser = await launch();
const tracker = await Tracker.start();
try {
  const rounds = [];
  await tracker.fillLarge();
  while (rounds.length < Number(process.argv[2])) rounds.push(await round(browser, tracker));
  console.log(JSON.stringify(rounds));
} finally {
  await browser.close();
  await tracker.stop();
}
