// node sso.js CONSOLE NAME PASSWORD PRINCIPAL LINK...
//
// Logs in a laptop that has no context: runs $ACQUIRED identity login --web CONSOLE, opens the address that it
// prints, follows the links to a provider, logs in there, and approves the device login.
import assert from 'node:assert/strict';
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { createInterface } from 'node:readline';
import { withPage } from './browser.js';

const [consoleURL, name, password, principal, ...links] = process.argv.slice(2);

const login = spawn(process.env.ACQUIRED, ['identity', 'login', '--web', consoleURL]);
try {
  const ended = once(login, 'exit');
  const [line] = await once(createInterface(login.stderr), 'line');
  assert.match(line, /^Open /);
  await withPage({}, async (page) => {
    const violations = [];
    page.on('console', (message) => message.text().includes('Content Security Policy') && violations.push(message.text()));
    await page.goto(line.split(' ').pop());
    for (const link of links) {
      await page.getByRole('link', { name: link }).click();
    }
    await page.locator('input[name=login], input[name=username]').fill(name);
    assert.notEqual(new URL(page.url()).hostname, new URL(consoleURL).hostname);
    await page.locator('input[name=password]').fill(password);
    await page.keyboard.press('Enter');

    const consent = page.getByRole('button', { name: 'Continue' });
    const approve = page.getByRole('button', { name: 'Approve' });
    await consent.or(approve).waitFor();
    if (await consent.isVisible()) {
      await consent.click();
    }
    await approve.click();
    await page.getByText('The login is approved').waitFor();
    await page.goto(`${consoleURL}/me`);
    assert.ok((await page.innerText('main')).includes(`${principal}, logged in by source`));
    assert.deepEqual(violations, []);
  });
  assert.deepEqual(await ended, [0, null]);
} finally {
  login.kill();
}
assert.ok(execFileSync(process.env.ACQUIRED, ['identity', 'whoami'], { encoding: 'utf8' }).includes(principal));
