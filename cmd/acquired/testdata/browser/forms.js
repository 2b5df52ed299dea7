// node forms.js START [FOLDER]
//
// An administrator makes mistakes in filters and forms, and corrects them. The pages are drawn into FOLDER.
import assert from 'node:assert/strict';
import { withPage } from './browser.js';
import { dateIn, setUp } from './centre.js';
import { Person } from './person.js';

const [start, screens] = process.argv.slice(2);
const { origin } = new URL(start);

// isRefused checks that one field has the error, and still has its value.
async function isRefused(user, name, value, error) {
  const field = user.page.locator('[aria-invalid]');
  assert.deepEqual([await field.getAttribute('name'), await field.inputValue()], [name, value]);
  await user.sees(error);
}

const steps = {
  async 'the audit log takes a project, and keeps a refused search'(user) {
    await user.page.goto('/audit');
    for (const path of ['climate', '/project/climate ']) {
      await user.submit('Filter', { 'Affected path': path });
      await user.sees('to /project/climate');
    }
    await user.submit('Filter', { 'From (UTC)': dateIn(5), To: dateIn(-5) });
    await isRefused(user, 'until', dateIn(-5), 'must not be before the first day');
    await user.inspect('audit-dates');
    await user.submit('Filter', { 'From (UTC)': '', To: '', 'Done by': 'adm' });
    await isRefused(user, 'principal', 'adm', 'Did you mean');
    await user.inspect('audit-name');
    await user.submit('Filter', { 'Done by': 'admin' });
    await user.sees('/project/climate');
  },
  async 'other filters come back too'(user) {
    await user.page.goto('/statements/climate');
    await user.submit('Show', { To: '2020-01' });
    await isRefused(user, 'to', '2020-01', 'is before the first');
    await user.inspect('statement-months');
    await user.page.goto('/tree/project/climate');
    await user.submit('Check', { Operation: { option: 'Read' }, Person: 'nobody' });
    await isRefused(user, 'principal', 'nobody', 'No user');
    await user.submit('Check', { Person: 'sam' });
    await user.sees(/may (not )?Read \/project\/climate/);
  },
  async 'a credit is typed with its currency'(user) {
    await user.page.goto('/statements/climate');
    await user.follow('Give a credit');
    await user.submit('Give credit', { Resource: 'cluster', Amount: '500 EUR', Day: dateIn(40), Reason: 'outage' });
    await isRefused(user, 'day', dateIn(40), 'leave out the day');
    await user.inspect('credit-day');
    await user.submit('Give credit', { Day: '' });
    await user.sees('Gave the credit');
  },
  async 'a class has a last day that has passed'(user) {
    await user.page.goto('/members/add?project=/project/climate');
    await user.submit('Continue', { People: 'nina', 'Last day': dateIn(-5) });
    await isRefused(user, 'end', dateIn(-5), 'has passed');
    await user.inspect('class-day');
  },
};

await setUp(origin);
await withPage({ baseURL: origin }, async (page) => {
  const user = new Person(page, screens);
  await user.logIn('admin');
  for (const [name, step] of Object.entries(steps)) {
    console.log(name);
    await step(user);
  }
  assert.deepEqual(user.problems, []);
});
