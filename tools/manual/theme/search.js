// Shows the hits for the text in the search box, and renews them while the user types.
import { Ranking, termsOf, WORD } from './ranking.js';

const MAX_HITS = 30;
const EXCERPT_LENGTH = 280;

/**
 * @param {string} tag
 * @param {...(Node | string)} children
 * @returns {HTMLElement}
 */
function element(tag, ...children) {
  const made = document.createElement(tag);
  made.append(...children);
  return made;
}

/**
 * @param {string} text
 * @param {string[]} terms
 * @returns {number} how many of the terms the text has
 */
function countTerms(text, terms) {
  const present = new Set(termsOf(text));
  return terms.filter(term => present.has(term)).length;
}

/**
 * The excerpt begins at the paragraph or cell that has the most terms.
 * @param {string[]} texts
 * @param {string[]} terms
 * @returns {string}
 */
function excerptOf(texts, terms) {
  const counts = texts.map(text => countTerms(text, terms));
  const rest = texts.slice(counts.indexOf(Math.max(...counts))).join(' ');
  if (rest.length <= EXCERPT_LENGTH) return rest;
  return rest.slice(0, EXCERPT_LENGTH).replace(/\S*$/, '…');
}

/**
 * @param {import('./ranking.js').Entry} entry
 * @param {string[]} terms
 * @returns {HTMLElement}
 */
function renderHit(entry, terms) {
  const marked = text => text.split(WORD).map(part => countTerms(part, terms) > 0 ? element('mark', part) : part);
  const link = element('a', ...marked(entry.title));
  link.setAttribute('href', entry.url);
  return element('li', link, element('small', entry.place), element('p', ...marked(excerptOf(entry.texts, terms))));
}

/**
 * @param {Ranking} ranking
 * @param {string} query
 */
function showHits(ranking, query) {
  const terms = termsOf(query);
  const hits = ranking.search(query).slice(0, MAX_HITS);
  document.getElementById('hits').replaceChildren(...hits.map(entry => renderHit(entry, terms)));

  const result = hits.length > 0 ? `The best hits for “${query}”` : `Nothing was found for “${query}”.`;
  document.getElementById('summary').textContent = query ? result : 'Type into the box above.';
  history.replaceState(null, '', `?${new URLSearchParams({ q: query })}`);
}

const box = document.querySelector('input');
box.value = new URLSearchParams(location.search).get('q') ?? '';
box.focus();

const ranking = new Ranking(await (await fetch('entries.json')).json());
box.addEventListener('input', () => showHits(ranking, box.value));
box.form.addEventListener('submit', event => event.preventDefault());
showHits(ranking, box.value);
