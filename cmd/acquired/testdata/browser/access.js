// node access.js START [FOLDER]
//
// Gives and ends access to a folder as a manager, a member and a recipient, and draws the pages into FOLDER.
import assert from 'node:assert/strict';
import { withPage } from './browser.js';
import { acquired, setUp } from './centre.js';
import { Person } from './person.js';

const [start, screens] = process.argv.slice(2);
const { origin } = new URL(start);
await setUp(origin);
acquired('drive mkdir /drive/climate/results/raw/march');
acquired('drive share /drive/climate/results --with /project/genomes');

await withPage({ baseURL: origin }, async (page) => {
  const user = new Person(page, screens);
  const openRaw = (...links) => user.open('Files', 'results', 'raw/', ...links);

  await user.logIn('sam');
  await user.open('Files', 'results', 'New folder');
  await user.submit('Save', { Name: 'raw' });
  await user.sees('already exists');
  await user.open('Files', 'results');
  await user.submit('Filter', { 'Find below this folder': 'mar' });
  await user.sees('/drive/climate/results/raw/march/');
  await user.inspect('access-find');
  for (const outcome of ['Shared with dora', 'already shared with dora']) {
    await openRaw('Share');
    await user.submit('Share', { With: 'dora' });
    await user.sees(outcome);
  }
  await user.inspect('access-share-twice');
  await openRaw('Public link');
  await user.submit('Request', { Justification: 'For the paper' });

  await user.logIn('dora');
  await user.open('Files', 'raw', 'march');
  await user.sees(/files ?\/ ?raw/);
  for (const absent of ['share:', 'Upload', 'trash']) {
    await user.seesNo(absent);
  }
  await user.inspect('access-recipient');

  await user.logIn('maria');
  await user.open('Requests', 'For the paper');
  await user.submit('Approve');
  await openRaw();
  await user.sees('shared public');
  await user.inspect('access-folder');
  await user.follow('Who has access');
  await user.sees('Anyone with the link', 'dora can read', '/project/genomes can read', 'sam can read and write');
  await user.seesNo('Deny');
  await user.inspect('access-page');
  await user.follow('Stop sharing all of results');
  await user.sees('not only to raw');
  await user.inspect('access-end-above');
  await user.submit('Stop sharing');
  await user.open('Files', 'results');
  await user.inspect('access-drive');
  await user.follow('Who has access', 'Grants and rules');
  await user.submit('Check', { Operation: { option: 'Read' }, Person: 'dora' });
  await user.sees('Shares can let /user/dora Read');
  await user.inspect('access-check');
  await user.follow('Grant access');
  await user.submit('Grant', { To: 'dora' });
  await user.sees('would give nothing', 'Share the drive instead');
  await user.inspect('access-useless-grant');

  await user.logIn('sam');
  await openRaw('Who has access');
  const link = page.getByRole('listitem').filter({ hasText: 'Anyone with the link' });
  const url = await link.locator('a.path').getAttribute('href');
  assert.equal((await fetch(url)).status, 200);
  await user.leave(link.getByRole('link', { name: 'Stop sharing' }));
  await user.submit('Stop sharing');
  await user.sees('Ended the public link');
  await user.inspect('access-member');
  assert.equal((await fetch(url)).status, 404);

  await openRaw('Move to the trash');
  await user.submit('Move to the trash');
  await user.follow('Trash', 'Restore raw');
  await user.submit('Restore', { 'Restore as': '/drive/climate/results/old' });
  await user.sees('as /drive/climate/results/old');
  assert.deepEqual(user.problems, []);
});
