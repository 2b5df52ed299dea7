// node answers.js START [FOLDER]
//
// Pages say what an action has done, also when it is sent twice, and refusals say what to do next. The pages are drawn
// into FOLDER.
import assert from 'node:assert/strict';
import { withPage } from './browser.js';
import { acquired, password, setUp } from './centre.js';
import { Person } from './person.js';

const [start, screens] = process.argv.slice(2);
const { origin } = new URL(start);
const { admin, provider } = await setUp(origin);
const results = '/files/?path=/drive/climate/results/';

const steps = {
  async 'a double click on New folder or Share is confirmed'(user) {
    await user.logIn('maria');
    await user.page.goto(results);
    await user.follow('New folder');
    await user.submitTwice('Save', { Name: 'raw' });
    await user.sees('Created the folder raw');
    await user.open('Files', 'results', 'raw/', /^Share$/);
    await user.submitTwice('Share', { With: 'dora' });
    await user.sees('Shared with dora');
    await user.inspect('shared-twice');
  },
  async 'a part of a name is offered its match'(user) {
    await admin('notify/set-contact', { principal: '/user/nina', display_name: 'Nina Chen' });
    await user.page.goto(results);
    await user.follow(/^Share$/);
    await user.submit('Share', { With: 'Chen' });
    await user.sees('is not a whole name or login', 'Nina Chen');
    await user.seesNo('No user');
    await user.inspect('share-part-of-a-name');
  },
  async 'a key is limited to a project by its name'(user) {
    await user.page.goto('/me/keys');
    await user.follow('New access key');
    await user.submit('Create key', { 'Limit to': 'climate' });
    await user.page.goto('/me/keys');
    await user.sees('/project/climate');
    await user.inspect('limited-key');
  },
  async 'the approval for a project in debt says what is left'(user) {
    const measures = [{ name: 'core', quantity: `${80_000 * 3_600_000_000}` }];
    const record = { id: 'overrun', project: '/project/climate', resource: '/resource/cluster', plan: 'basic', instance: 'node-2', consumer: 'maria', measures };
    await provider('usage/submit', { records: [{ ...record, end_unix_nanos: `${Date.now()}000000` }] });
    await admin('usage/settle', { project: '/project/climate' });
    await user.open('Projects', 'Climate models', 'Request more');
    await user.submit('Request', { 'Amount to add': '600', Justification: 'more runs' });
    await user.logIn('admin');
    await user.open('Requests', 'more runs');
    await user.sees(/Left 0 EUR 400 EUR/, 'Approval pays 200 EUR of that at once');
    await user.inspect('approve-in-debt');
    await user.submit('Approve');
    await user.open('Projects', 'Climate models');
    await user.sees(/Left 400\.00 EUR/, 'Overview Funds Usage Members Settings');
  },
  async 'the page of a role tells holding it from managing it'(user) {
    acquired('role create /role/crew');
    acquired('role grant /role/crew /user/sam --end +8h');
    await user.page.goto('/tree/role/crew');
    await user.sees(/Holders sam until \d+ \w+ \d{4}, \d\d:\d\d UTC/);
    await user.seesNo('Grant access');
    await user.follow('Let others manage it');
    await user.submit('Grant', { To: 'dora' });
    await user.sees('does not give anybody the role');
    await user.seesNo('Gained access');
    await user.inspect('role-managed');
  },
  async 'logging a manager out everywhere says what has ended, and she repairs it'(user) {
    const invite = () => user.submit('Invite', { 'E-mail address': 'guest@example.org' });
    await user.logIn('maria');
    await user.open('Projects', 'Climate models', 'Invite a guest');
    await invite();
    await user.logIn('admin');
    await user.page.goto('/do/log-out-user?principal=/user/maria');
    await user.follow('End logins instead');
    await user.inspect('end-logins');
    await user.submit('End logins');
    await user.sees('Ended the logins of');
    await user.page.goto('/projects/climate');
    await user.seesNo('logged out everywhere');

    await user.page.goto('/do/log-out-user?principal=/user/maria');
    await user.submit('Log out everywhere');
    await user.sees('open requests no longer work', 'Share again');
    await user.inspect('logged-out-manager');

    await user.logIn('maria');
    await user.open('Projects', 'Climate models');
    await user.sees('logged out everywhere');
    await user.seesNo('no longer manages');
    await user.follow('Invite again');
    await invite();
    await user.sees('can accept until');
    await user.open('Files', 'results', 'raw/', 'Who has access', 'Share again');
    await user.submit('Share again');
    await user.sees('dora can read');
  },
  async 'the audit log of a folder has the end of its share'(user) {
    await user.follow('Stop sharing');
    await user.submit('Stop sharing');
    acquired('role grant /role/auditor /user/dora');
    await user.logIn('dora');
    await user.open('Audit log');
    await user.submit('Filter', { 'Affected path or person': '/drive/climate/results/raw', 'Done by': 'maria' });
    await user.sees('end share');
    await user.inspect('audit-of-a-folder');
  },
  async 'the forms for keys ask for a recent login before they are filled in'(user) {
    // A session that an operator has vouched for counts as no recent login, like one that is over ten minutes old.
    const token = acquired('identity vouch /user/sam').trim();
    for (const form of ['New access key', 'Add an SSH key']) {
      await user.page.context().addCookies([{ name: 'acquired', value: token, url: origin }]);
      await user.page.goto('/me/keys');
      await user.follow(form);
      await user.sees('This requires a login from the last 10 minutes');
      await user.inspect('key-needs-login');
      await user.follow('Log in again');
      await user.submit('Log in', { 'User name': 'sam', Password: password });
      await user.sees(form);
    }
  },
};

await withPage({ baseURL: origin }, async (page) => {
  const user = new Person(page, screens);
  for (const [name, step] of Object.entries(steps)) {
    console.log(name);
    await step(user);
  }
  assert.deepEqual(user.problems, []);
});
