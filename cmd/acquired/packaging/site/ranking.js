// search.py puts this before the theme's search worker, which has no settings for queries or ranking.
/* global lunr */
(() => {
  // A title counts a few times as much as a text. With the theme's factor of 1,000, one common word of a
  // question would decide.
  const titleBoost = 3;
  const maxResults = 100;
  // The first pattern that matches a page gives its weight.
  const weights = [
    [/^docs\/reference\/(api|cli)\//, 0.4],
    [/^docs\/reference\//, 0.7],
    [/^docs\/(start|use|manage|operate|connect|runbooks)\//, 1],
    [/^/, 0.4],
  ];

  const stem = (word) => lunr.stemmer(new lunr.Token(word)).toString();

  function weighSections() {
    const { field, add } = lunr.Builder.prototype;
    lunr.Builder.prototype.field = function (name) {
      field.call(this, name, { boost: name === 'title' ? titleBoost : 1 });
    };
    // A section is also found by the title of its page, which precedes it in the index.
    let pageTitle = '';
    lunr.Builder.prototype.add = function (section) {
      if (!section.location.includes('#')) {
        pageTitle = section.title;
      }
      const [, boost] = weights.find(([pattern]) => pattern.test(section.location));
      add.call(this, { ...section, text: `${pageTitle} ${section.text}` }, { boost });
    };
  }

  // search replaces the method of Lunr's index. It prefers the sections that have most of the words.
  function search(text) {
    const words = text.replace('*', '').split(' ');
    const last = words.at(-1);
    const results = this.query((query) => {
      query.term(words.map(stem), { usePipeline: false });
      // The reader may still be typing the last word.
      if (!this.invertedIndex[stem(last)]) {
        query.term(last, { usePipeline: false, wildcard: lunr.Query.wildcard.TRAILING });
      }
    });
    for (const result of results) {
      const matched = result.matchData.metadata;
      const found = words.filter((word) => stem(word) in matched);
      result.score *= (found.length + 1) / (words.length + 1);
      // The theme looks here for the words as they were typed, and lists the others as missing.
      for (const word of found) {
        matched[word] ??= {};
      }
    }
    results.sort((a, b) => b.score - a.score);
    return withPages(results.slice(0, maxResults));
  }

  // withPages adds the page of each section, which the theme shows as its heading.
  function withPages(results) {
    const pages = new Set(results.map((result) => result.ref.split('#')[0]));
    for (const result of results) {
      pages.delete(result.ref);
    }
    const headings = [...pages].map((ref) => ({ ref, score: 0, matchData: { metadata: {} } }));
    return [...results, ...headings];
  }

  // A query is only words. Lunr would read the punctuation of a flag or an error as operators.
  function plainWords(text) {
    const words = text.toLowerCase().match(/[\p{L}\p{N}_]+/gu) ?? [];
    return words.filter((word) => lunr.stopWordFilter(word)).join(' ');
  }

  // This sees each message before the theme does: first the index, and then the queries.
  addEventListener('message', ({ data: message }) => {
    if (typeof message.data === 'string') {
      message.data = plainWords(message.data);
      return;
    }
    message.data.options.pipeline.push('stemmer');
    weighSections();
    lunr.Index.prototype.search = search;
  });
})();
