// What a person does with the console, in the words that are on its pages.
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import axe from 'axe-core';
import { onPhone } from './browser.js';
import { password } from './centre.js';

export class Person {
  // problems collects what is wrong with the pages that were inspected.
  problems = [];

  // Inspected pages are drawn into the folder screens, if there is one.
  constructor(page, screens) {
    Object.assign(this, { page, screens });
    page.on('console', (message) => /Content Security Policy/.test(message.text()) && this.problems.push(message.text()));
  }

  async logIn(name) {
    await this.page.context().clearCookies();
    await this.page.goto('/login');
    await this.submit('Log in', { 'User name': name, Password: password });
    await this.sees('Good to see you');
  }

  // open follows an entry of the menu, and then links on the pages.
  async open(entry, ...links) {
    await this.leave(this.page.getByRole('navigation').getByRole('link', { name: entry }));
    await this.follow(...links);
  }

  async follow(...links) {
    for (const name of links) {
      await this.leave(this.page.getByRole('main').getByRole('link', { name }).first());
    }
  }

  // submit fills in fields by their labels, and presses a button.
  async submit(button, fields = {}) {
    for (const [label, value] of Object.entries(fields)) {
      const field = this.page.getByRole('main').getByLabel(label).first();
      assert.ok(await field.count(), `${this.page.url()} lacks the field ${label}:\n${await this.text()}`);
      await (value.option ? field.selectOption({ label: value.option }) : field.fill(value));
    }
    await this.leave(this.page.getByRole('button', { name: button, exact: true }));
  }

  // submitTwice is submit with a double click: the node answers the first click, but the browser never sees that answer.
  async submitTwice(button, fields) {
    const sendFirst = async (route) => {
      await route.fetch({ maxRedirects: 0 });
      await route.continue();
    };
    await this.page.route('**/do/*', sendFirst, { times: 1 });
    await this.submit(button, fields);
  }

  async search(text) {
    const box = this.page.getByRole('search').getByLabel('Search');
    await box.fill(text);
    await Promise.all([this.page.waitForEvent('load'), box.press('Enter')]);
  }

  async leave(element) {
    assert.ok(await element.count(), `${this.page.url()} lacks ${element}:\n${await this.text()}`);
    await Promise.all([this.page.waitForEvent('load'), element.click()]);
    if (onPhone && (await this.isTooWide())) {
      this.problems.push(`${this.page.url()} is wider than a phone`);
    }
  }

  isTooWide() {
    return this.page.evaluate(() => document.documentElement.scrollWidth > window.innerWidth);
  }

  async download(name, role = 'link') {
    const [download] = await Promise.all([this.page.waitForEvent('download'), this.page.getByRole(role, { name, exact: true }).click()]);
    return readFileSync(await download.path(), 'utf8');
  }

  async text() {
    return (await this.page.innerText('body')).replace(/\s+/g, ' ');
  }

  async sees(...expected) {
    const text = await this.text();
    for (const one of expected) {
      assert.ok(one.test?.(text) ?? text.includes(one), `${this.page.url()} lacks ${one}:\n${text}`);
    }
  }

  async seesNo(unexpected) {
    assert.ok(!(await this.text()).includes(unexpected), `${this.page.url()} has ${unexpected}`);
  }

  // inspect checks the page's accessibility, in light colours on a wide screen and dark ones on a narrow one.
  // A run on a phone leaves that to the run on a desktop.
  async inspect(name) {
    if (onPhone) {
      return;
    }
    const { page } = this;
    await page.evaluate(axe.source);
    for (const [colorScheme, size, width] of [['dark', 'narrow', 390], ['light', 'wide', 1280]]) {
      await page.emulateMedia({ colorScheme });
      await page.setViewportSize({ width, height: 860 });
      const only = size === 'narrow' ? { runOnly: ['color-contrast', 'scrollable-region-focusable', 'link-in-text-block'] } : {};
      const { violations, passes } = await page.evaluate((options) => window.axe.run({ resultTypes: ['violations'], preload: false, ...options }), only);
      assert.ok(passes.some(({ id }) => id === 'color-contrast'), `axe-core did not examine ${name}`);
      for (const { id, nodes } of violations.filter(({ impact }) => impact === 'serious' || impact === 'critical')) {
        this.problems.push(`${name}, ${size}: ${id}: ${nodes[0].html}`);
      }
      if (await this.isTooWide()) {
        this.problems.push(`${name} is wider than a ${size} screen`);
      }
      if (this.screens) {
        await page.screenshot({ path: join(this.screens, `task-${name}-${colorScheme}-${size}.webp`), quality: 80, fullPage: true });
      }
    }
  }
}
