// node client.js STEPS
//
// Visits applications that log people in through acquired. STEPS is a JSON list of {url, name, password, link, want}.
// Each step opens the URL in a new browser context, logs in (after following the link to a provider, if one is named), allows
// the application if asked, and expects to end at the application with the status "want".
import assert from 'node:assert/strict';
import { withPage } from './browser.js';

await withPage({}, async (first) => {
  for (const { url, name, password, link, want } of JSON.parse(process.argv[2])) {
    const page = await first.context().browser().newPage();
    page.setDefaultTimeout(120_000);
    const violations = [];
    page.on('console', (message) => message.text().includes('Content Security Policy') && violations.push(message.text()));
    await page.goto(url);
    const back = page.waitForResponse((r) => new URL(r.url()).origin === new URL(url).origin && (r.status() < 300 || r.status() >= 400));
    if (link) {
      await page.getByRole('link', { name: link }).click();
    }
    await page.locator(link ? 'input[name=username]' : 'input[name=principal]').fill(name);
    await page.locator('input[name=password]').fill(password);
    await page.keyboard.press('Enter');
    page.getByRole('button', { name: 'Allow' }).click().catch(() => {}); // there is no such page after an earlier consent
    assert.equal((await back).status(), want, `${name} at ${url}`);
    assert.deepEqual(violations, []);
    await page.close();
  }
});
