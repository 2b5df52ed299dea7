// node draw.js START FOLDER
//
// Draws all pages of the example of `acquired agent --dev` into FOLDER: light and dark, wide and narrow.
import { join } from 'node:path';
import { withPage } from './browser.js';

const [start, folder] = process.argv.slice(2);

await withPage({ baseURL: new URL(start).origin }, async (page) => {
  await page.goto(start);
  await page.goto('/requests/');
  const spend = '/tree/account/observatory/grant?operation=Spend';
  const pages = {
    overview: '/',
    accounts: '/accounts/',
    account: '/accounts/observatory/grant',
    projects: '/projects/',
    project: '/projects/sky-survey',
    claims: '/claims/',
    resource: '/claims/cores',
    requests: '/requests/',
    request: await page.locator('.rows a').first().getAttribute('href'),
    tree: '/tree/data/observatory',
    who: spend,
    why: `${spend}&principal=/user/observatory/caroline`,
    jobs: '/jobs/',
    cluster: '/cluster',
    me: '/me',
    codes: '/me/codes',
    device: '/device',
    missing: '/tree/none',
    login: '/login',
  };
  for (const [name, address] of Object.entries(pages)) {
    await page.goto(address);
    for (const colorScheme of ['light', 'dark']) {
      await page.emulateMedia({ colorScheme });
      for (const [size, width] of Object.entries({ wide: 1280, narrow: 390 })) {
        await page.setViewportSize({ width, height: 860 });
        await page.screenshot({ path: join(folder, `${name}-${colorScheme}-${size}.webp`), quality: 80 });
      }
    }
  }
});
