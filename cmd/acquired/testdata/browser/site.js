// Uses the manual's site at the address in the first argument. TestSite in cmd/acquired/packaging runs this.
import assert from 'node:assert/strict';
import { withPage } from './browser.js';

const site = process.argv[2];

// Each query must have a matching page among its first five results.
const queries = [
  ['--dry-run', /^docs\/reference\/transactions/],
  ['acquired: quota exceeded for /resource/cores in /project/physics: 4 requested', /^docs\/manage\/claims/],
  ['Why is my job pending?', /^docs\/use\/slurm-jobs/],
  ['restoring backups', /^docs\/runbooks\/restore-a-backup/],
  ['AssocGrpBill', /^docs\/use\/slurm-jobs/],
  ['title:"disk^ full~ +(*', /^docs\/runbooks\/disk-full/],
];

// search returns the pages of the first five results.
async function search(page, query) {
  const input = page.getByRole('textbox', { name: 'Search' });
  const status = page.locator('.md-search-result__meta');
  await input.fill('');
  await status.getByText('Type to start searching').waitFor();
  await input.fill(query);
  await status.getByText('matching document').waitFor();
  const links = await page.locator('.md-search-result__item > a:first-child').evaluateAll((all) => all.map((link) => link.href));
  return links.slice(0, 5).map((link) => link.slice(site.length + 1));
}

await withPage({ permissions: ['clipboard-read', 'clipboard-write'] }, async (page) => {
  const problems = [];
  page.on('pageerror', (error) => problems.push(error.message));
  page.on('request', (request) => {
    if (!request.url().startsWith(`${site}/`)) {
      problems.push(`the page loads ${request.url()}`);
    }
  });
  await page.goto(`${site}/docs/operate/install.html`);
  assert.match(await page.title(), /acquired \d+\.\d+\.\d+$/);
  await page.locator('.md-sidebar--secondary').getByRole('link', { name: 'Install and supervise' }).waitFor();

  const session = page.locator('.highlight', { hasText: '$ acquired cluster leave node4' });
  // A block gets its button when it becomes visible.
  await session.scrollIntoViewIfNeeded();
  await session.getByRole('button', { name: 'Copy to clipboard' }).click();
  const copied = await page.evaluate(() => navigator.clipboard.readText());
  assert.equal(copied.trim(), 'acquired cluster leave node4');

  for (const [query, want] of queries) {
    const found = await search(page, query);
    assert.ok(found.every((path) => path.endsWith('.html')), `${query}: a result lacks the heading of its page: ${found.join(', ')}`);
    assert.ok(found.some((path) => want.test(path)), `${query}: got ${found.join(', ')}, want ${want}`);
  }
  // The generated reference has a heading of this name.
  const [first] = await search(page, 'allocation grant');
  assert.match(first, /^docs\/manage\/allocations/);
  assert.deepEqual(problems, []);
});
