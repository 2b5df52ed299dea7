// node files.js START [FOLDER]
//
// People undo their mistakes with files, shares and roles, with JavaScript and without. The environment names the mail
// server. The pages are drawn into FOLDER.
import assert from 'node:assert/strict';
import { withPage } from './browser.js';
import { acquired, dateIn, password, setUp } from './centre.js';
import { totp } from './desk.js';
import { mailTo } from './mail.js';
import { Person } from './person.js';

const [start, screens] = process.argv.slice(2);
const { origin } = new URL(start);
await setUp(origin);
acquired(`notify put-mail ${process.env.SMTP} --from hpc@example.org --tls none`);
acquired('drive mkdir /drive/climate/results/raw');
acquired('drive share /drive/climate/results/raw --with /user/dora --with /user/sam');

const top = '/files/?path=/drive/climate/results/';
const file = (name, content) => ({ name, mimeType: 'application/octet-stream', buffer: Buffer.from(content) });

async function upload(user, ...files) {
  await user.page.getByLabel('Files to upload').setInputFiles(files);
  await user.submit('Upload');
}

async function trashAndUndo(user, ...names) {
  for (const name of names) {
    await user.page.getByLabel(`Select ${name}`).check();
  }
  await user.submit('Trash selected');
  await user.sees('to the trash');
  await user.submit('Undo');
  await user.sees('Restored', ...names);
}

const withScript = {
  async 'dropped files are uploaded, with a progress bar'(user) {
    const { page } = user;
    await user.logIn('maria');
    await page.goto(top);
    const dataTransfer = await page.evaluateHandle(() => {
      const dropped = new DataTransfer();
      dropped.items.add(new File(['a longer text'], 'tpyo.txt'));
      dropped.items.add(new File(['short'], 'notes.txt'));
      return dropped;
    });
    const held = new Promise((resolve) => page.route('**/files/upload?*', resolve, { times: 1 }));
    await page.dispatchEvent('main', 'drop', { dataTransfer });
    await page.getByRole('progressbar').waitFor();
    await Promise.all([page.waitForEvent('load'), (await held).continue()]);
    await user.sees('Uploaded 2 files');
  },
  async 'a phone shows files on its first screen, and a public folder is marked'(user) {
    const { page } = user;
    await user.follow('raw/', 'Public link');
    await user.submit('Create link');
    await page.getByRole('button', { name: 'Copy' }).click();
    await page.getByRole('button', { name: 'Copied' }).waitFor();
    assert.equal(await page.evaluate(() => navigator.clipboard.readText()), await page.innerText('dd code'));
    await page.goto(top);
    await user.sees('raw/ shared public');
    await page.setViewportSize({ width: 390, height: 664 });
    const row = await page.getByRole('link', { name: 'notes.txt' }).boundingBox();
    assert.ok(row.y + row.height < 664, `the first file is at ${row.y}`);
    await user.inspect('files-listing');
  },
  async 'files are sorted, selected, trashed and restored'(user) {
    await user.follow('Size');
    await user.sees(/tpyo.txt.*notes.txt.*raw\//);
    await user.page.getByLabel('Select all').check();
    assert.match(await user.download('Download selected', 'button'), /results\/notes.txt.*results\/raw\/.*results\/tpyo.txt/s);
    await user.submit('Trash selected');
    await user.sees('Moved 3 items to the trash');
    await user.inspect('files-undo');
    await user.submit('Undo');
    await user.sees('Restored 3 items', 'raw/ shared public');
  },
  async 'a file is renamed, moved and saved'(user) {
    await user.follow('tpyo.txt', 'Rename');
    await user.submit('Rename', { 'New name': 'typo.txt' });
    await user.follow('typo.txt', /^Move$/);
    await user.inspect('files-move');
    await user.submit('Move', { 'To folder': '/drive/climate/results/raw' });
    await user.follow('typo.txt');
    assert.equal(await user.download('Download'), 'a longer text');
  },
  async 'an upload over the quota names the trash, which is then emptied'(user) {
    await user.page.goto(top);
    await upload(user, file('old.bin', Buffer.alloc(7 << 20)));
    await user.follow('old.bin', 'Move to the trash');
    await user.submit('Move to the trash');
    acquired('quota set climate storage 10MiB');
    await upload(user, file('large.bin', Buffer.alloc(40_000_000)));
    await user.sees('not enough space for 38.1 MiB', 'quota of 10.0 MiB', 'trash (7.0 MiB)');
    await user.follow('Trash');
    await user.inspect('files-trash');
    await user.follow('Empty the trash');
    await user.submit('Empty the trash');
    await user.sees('The trash is empty');
  },
  async 'a share with two people is stopped for one, and a manager cannot lock herself out'(user) {
    await user.open('Files', 'results', 'raw/', 'Who has access');
    await user.inspect('files-recipients');
    await user.follow('Stop sharing: sam');
    await user.submit('Stop sharing');
    await user.sees('still open to sam', 'dora can read');
    await user.page.goto('/do/deny-permission?path=/drive/climate/results&operations=View');
    await user.submit('Deny', { To: 'maria' });
    await user.sees('You cannot deny yourself View');
  },
  async 'an invitation arrives by mail, and is accepted'(user) {
    await user.page.goto('/do/invite-guest?project=/project/climate');
    await user.submit('Invite', { 'E-mail address': 'guest@example.org' });
    await user.logIn('dora');
    await user.search('typo');
    await user.sees('typo.txt raw/ shared');
    await user.page.goto(await mailTo('guest', 'Climate models'));
    await user.submit('Join project');
    await user.sees('You are now a member');
  },
  async 'an administrator creates a user, and grants her a role until a day'(user) {
    await user.logIn('admin');
    await user.open('Users', 'New user');
    await user.submit('Save', { 'User name': 'wei', 'Full name': 'Wei Chen', 'E-mail address': 'wei@example.org' });
    await user.open('Users');
    await user.sees(/maria \/role\/member \d+ \w+ \d{4}/, 'wei@example.org');
    await user.inspect('people-users');
    await user.follow('/role/member', 'Grant this role');
    await user.submit('Grant', { To: 'Wei Chen', 'Last day': dateIn(30) });
    await user.sees(/Holders.*Wei Chen until/);
    await user.inspect('people-role');
    await user.open('Audit log');
    await user.submit('Filter', { 'Affected path or person': 'Wei Chen' });
    await user.sees('/role/member');
    await user.page.goto('/do/log-out-user?principal=/user/maria');
    await user.inspect('people-log-out');
  },
};

const withoutScript = {
  async 'a double click on Log in uses one recovery code'(user) {
    const { page } = user;
    await user.logIn('sam');
    await page.goto('/me/codes');
    await page.getByLabel('Code', { exact: true }).fill(totp(await page.innerText('main p code')));
    await user.submit('Turn on two-factor login');
    const codes = await page.locator('.codes code').allInnerTexts();
    await page.reload();
    await user.sees(codes[0]);
    await user.seesNo('no longer work');

    await user.submit('Log out');
    await page.getByLabel('User name').fill('sam');
    await page.getByLabel('Password').fill(password);
    await page.getByLabel('Two-factor code').fill(codes[0]);
    const button = await page.getByRole('button', { name: 'Log in' }).boundingBox();
    // The node answers the first click, but the browser never sees that answer.
    const first = new Promise((resolve) => page.route('**/login', resolve, { times: 1 }));
    await page.mouse.click(button.x + 5, button.y + 5);
    const route = await first;
    const headers = await route.request().allHeaders();
    await fetch(route.request().url(), { method: 'POST', headers, body: route.request().postData(), redirect: 'manual' });
    await Promise.all([page.waitForEvent('load'), route.continue()]);
    await page.goto('/me');
    await user.sees(`You have ${codes.length - 1} unused recovery codes`);
  },
  async 'files are uploaded, refused, trashed and restored'(user) {
    await user.page.goto(top);
    await upload(user, file('large.bin', Buffer.alloc(40_000_000)));
    await user.sees('not enough space for 38.1 MiB');
    await upload(user, file('plain.txt', 'plain'));
    await trashAndUndo(user, 'plain.txt', 'notes.txt');
  },
};

for (const [javaScriptEnabled, steps] of [[true, withScript], [false, withoutScript]]) {
  await withPage({ baseURL: origin, javaScriptEnabled, permissions: ['clipboard-read', 'clipboard-write'] }, async (page) => {
    const user = new Person(page, screens);
    page.on('pageerror', (error) => user.problems.push(error.message));
    for (const [name, step] of Object.entries(steps)) {
      console.log(name);
      await step(user);
    }
    assert.deepEqual(user.problems, []);
  });
}
