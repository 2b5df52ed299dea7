// node visit.js START script|no-script
//
// Does what a person does in the example of `acquired agent --dev`, which printed the address START.
import assert from 'node:assert/strict';
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { withPage } from './browser.js';

const [start, script] = process.argv.slice(2);

const acquired = (args, input) => execFileSync('acquired', args, { input, encoding: 'utf8' });
const press = (page, name) => page.getByRole('button', { name }).click();

async function shows(page, ...texts) {
  for (const text of texts) {
    await page.locator('body', { hasText: text }).waitFor().catch(async () => {
      assert.fail(`${page.url()} lacks ${text}:\n${await page.innerText('body')}`);
    });
  }
}

async function readStatement(page) {
  await page.goto('/accounts/observatory/grant');
  await shows(page, 'Grant for the sky survey, first year', '48000.00');
}

async function approveRequest(page) {
  await page.goto('/requests/');
  await page.locator('.rows a').first().click();
  await shows(page, 'He measures the variable stars', '/user/observatory/edwin');
  await press(page, 'Approve');
  await page.getByRole('button', { name: 'Approve' }).waitFor({ state: 'detached' });
  await page.goto('/projects/sky-survey');
  await shows(page, 'Sky survey', 'edwin');
}

async function approveDevice(page) {
  const context = join(process.env.ACQUIRED_HOME, 'approved.context');
  const login = spawn('acquired', ['identity', 'login', '--web', '--context-file', context]);
  try {
    const ended = once(login, 'exit');
    const said = createInterface(login.stderr)[Symbol.asyncIterator]();
    const lastWord = async () => (await said.next()).value.split(' ').pop();
    const [address, code] = [await lastWord(), await lastWord()];
    await page.goto(address);
    await shows(page, code);
    await press(page, 'Approve');
    await shows(page, 'The login is approved');
    assert.deepEqual(await ended, [0, null]);
  } finally {
    login.kill();
  }
  assert.match(acquired(['--context', context, 'identity', 'whoami']), /\/user\/observatory\/vera/);
}

async function logIn(page) {
  const [caroline, password] = ['/user/observatory/caroline', 'correct horse battery staple'];
  acquired(['identity', 'password', 'set', caroline], password);
  await press(page, 'Log out');
  await page.getByLabel('User name').fill(caroline);
  await page.getByLabel('Password').fill(password);
  await press(page, 'Log in');
  await shows(page, 'Good to see you, caroline');
}

await withPage({ baseURL: new URL(start).origin, javaScriptEnabled: script === 'script' }, async (page) => {
  const complaints = [];
  page.on('console', (message) => /Content Security Policy/.test(message.text()) && complaints.push(message.text()));
  await page.goto(start);
  await shows(page, 'Good to see you, vera', 'add observatory/edwin to Sky survey');
  for (const step of [readStatement, approveRequest, approveDevice, logIn]) {
    await step(page);
  }
  assert.deepEqual(complaints, []);
});
