// node sample.js START FOLDER
//
// Draws the pictures of the README and the manual from `acquired agent --dev --sample`. START is the
// address of any of its roles.
import { join } from 'node:path';
import { withPage } from './browser.js';

const [start, folder] = process.argv.slice(2);

await withPage({ baseURL: new URL(start).origin, viewport: { width: 1280, height: 860 } }, async (page) => {
  for (const [name, role, address] of [
    ['overview', 'manager', '/'],
    ['project', 'manager', '/projects/climate'],
    ['allocations', 'admin', '/allocations/'],
  ]) {
    await page.goto(start.replace(/_[a-z]+$/, `_${role}`));
    await page.goto(address);
    await page.screenshot({ path: join(folder, `sample-${name}.webp`), quality: 80 });
  }
});
