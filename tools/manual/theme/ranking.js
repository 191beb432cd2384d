// Ranks the entries of the manual for a query. A query has no syntax, so users can paste any message.
/* global lunr */
import { PHRASES, SYNONYMS } from './synonyms.js';

/**
 * @typedef {object} Entry
 * @property {string} url
 * @property {string} place the page, and for a row its section
 * @property {string} title
 * @property {string[]} texts
 * @property {string[]} related texts that help to find the entry, but are not shown
 * @property {string} [otherWords] how else users describe the symptom or the task
 * @property {'task' | 'symptom' | 'reference' | 'internal'} kind
 */

/**
 * @typedef {object} Hit
 * @property {Entry} entry
 * @property {number} score
 * @property {number} termCount how many of the query's terms the entry has
 */

const TITLE_WEIGHT = 6;
const RELATED_WEIGHT = 0.6;
const SYNONYM_WEIGHT = 0.8;
const MAX_TERMS = 40;

/** The parameters b and k1 of BM25. Both are low, because a good answer may be long, and may name a term only once. */
const LENGTH_PENALTY = 0.08;
const REPETITION_GAIN = 0.5;

/** Below 1, so that one rare term does not outweigh the rest of a question. */
const TERM_EXPONENT = 0.7;

/** Most readers want to do something, or to repair something. */
const KIND_WEIGHTS = { task: 1.5, symptom: 1.5, reference: 1, internal: 0.6 };

/** A query with one of these words probably describes a symptom, so symptoms weigh more. */
const COMPLAINT = /n['’]t\b|\b(not|cannot|never|why|keeps|stuck|hangs|fails?|failing|errors?)\b/i;
const COMPLAINT_WEIGHT = 1.4;

/** A hit loses this factor for each better hit on its page, so that one page does not crowd out the others. */
const SAME_PAGE_WEIGHT = 0.93;

/** A word, or a name such as `drain-time` or `NO_HOME`. */
export const WORD = /([\p{L}\d]+(?:[-_][\p{L}\d]+)*)/gu;

/** These say as little as the stop words of lunr, such as "the". */
const FILLERS = new Set(['during', 'gets', 'getting', 'goes', 'make', 'need', 'needs', 'out', 'please', 'up', 'want', 'way']);

/** The number of a step or a part of a version says nothing. A status such as 502 does. */
const SMALL_NUMBER = /^\d\d?$/;

/** These stop words of lunr tell questions apart. */
const QUESTION_WORDS = new Set(['who', 'where']);

/** @type {Map<string, string[]>} */
const knownWords = new Map();

/**
 * A name counts as a whole and by its parts. Words such as "the" do not count.
 * @param {string} word
 * @returns {string[]}
 */
function stemsOf(word) {
  if (!knownWords.has(word)) {
    const parts = new Set([word, ...word.split(/[-_]|(?<=[a-z]{2})(?=[A-Z])/)]);
    const texts = [...parts]
      .map(part => part.toLowerCase())
      .filter(text => !FILLERS.has(text) && !SMALL_NUMBER.test(text));
    const tokens = texts.map(text => new lunr.Token(text));
    const telling = tokens.filter(token => QUESTION_WORDS.has(token.toString()) || lunr.stopWordFilter(token));
    knownWords.set(word, telling.map(token => lunr.stemmer(token).toString()));
  }
  return knownWords.get(word);
}

/**
 * @param {string} text
 * @returns {string[]}
 */
export function termsOf(text) {
  let plain = text;
  for (const [phrase, word] of PHRASES) plain = plain.replace(phrase, word);

  const withoutContractions = plain.replace(/\b\w+n['’]t\b|['’]s\b/g, '');
  return (withoutContractions.match(WORD) ?? []).flatMap(stemsOf);
}

/** @type {(a: Hit, b: Hit) => number} */
const bestFirst = (a, b) => b.score - a.score;

/** @param {Hit[]} hits the best first */
function lowerHitsOfSamePage(hits) {
  const weights = new Map();
  for (const hit of hits) {
    const [page] = hit.entry.url.split('#');
    const weight = weights.get(page) ?? 1;
    hit.score *= weight;
    weights.set(page, weight * SAME_PAGE_WEIGHT);
  }
}

/**
 * A symptom that shares only one term with a longer question mostly does so by chance.
 * Such symptoms follow the best task, and each task that shares more terms.
 * @param {Hit[]} hits the best first
 * @returns {Hit[]}
 */
function putTasksBeforeWeakSymptoms(hits) {
  const isWeak = hit => hit.entry.kind === 'symptom' && hit.termCount === 1;
  const tasks = hits.filter(hit => hit.entry.kind === 'task');
  const end = hits.indexOf(tasks.findLast(hit => hit.termCount > 1) ?? tasks[0]) + 1;

  const front = hits.slice(0, end);
  return [...front.filter(hit => !isWeak(hit)), ...front.filter(isWeak), ...hits.slice(end)];
}

export class Ranking {
  /** @param {Entry[]} entries */
  constructor(entries) {
    const builder = new lunr.Builder();
    builder.b(LENGTH_PENALTY);
    builder.k1(REPETITION_GAIN);
    builder.field('title', { boost: TITLE_WEIGHT });
    builder.field('text');
    builder.field('related', { boost: RELATED_WEIGHT });

    for (const [id, { title, otherWords = '', place, texts, related }] of entries.entries()) {
      const text = [place, ...texts].flatMap(termsOf);
      builder.add({ id, title: [title, otherWords].flatMap(termsOf), text, related: related.flatMap(termsOf) });
    }

    this.entries = entries;
    this.index = builder.build();
    this.synonyms = SYNONYMS.map(termsOf);
  }

  /**
   * A term that the manual lacks may be unfinished or mistyped.
   * @param {string} term
   * @returns {{ref: string, score: number}[]}
   */
  guess(term) {
    const longer = this.index.query(query => query.term(`${term}*`));
    if (longer.length > 0 || term.length < 5) return longer;
    return this.index.query(query => query.term(term, { editDistance: 1 }));
  }

  /**
   * Only the best of a term and its synonyms counts for an entry.
   * @param {string} term
   * @param {string[]} earlierTerms of the query. Their synonyms do not count a second time.
   * @returns {Map<string, number>} the scores, by the number of the entry
   */
  scoresOf(term, earlierTerms) {
    const find = text => this.index.query(query => query.term(text));
    const exact = find(term);
    const isUnused = group => !earlierTerms.some(earlier => group.includes(earlier));
    const similar = this.synonyms.filter(group => group.includes(term) && isUnused(group)).flat().map(find);
    if (exact.length === 0 && similar.length === 0) similar.push(this.guess(term));

    // lunr favours rare terms. But a rare word for a common thing says as little as the common word.
    const rarity = hits => Math.log(1 + this.entries.length / hits.length);
    const lowestRarity = Math.min(...[exact, ...similar].map(rarity));

    const scores = new Map();
    for (const hits of [exact, ...similar]) {
      const weight = (hits === exact ? 1 : SYNONYM_WEIGHT) * Math.sqrt(lowestRarity / rarity(hits));
      for (const { ref, score } of hits) scores.set(ref, Math.max(scores.get(ref) ?? 0, score * weight));
    }
    return scores;
  }

  /**
   * An entry scores higher the more of the terms it has.
   * @param {string[]} terms
   * @param {Record<string, number>} weights for each kind of entry
   * @returns {Hit[]}
   */
  findHits(terms, weights) {
    const totals = new Map();
    for (const [index, term] of terms.entries()) {
      for (const [ref, score] of this.scoresOf(term, terms.slice(0, index))) {
        const { sum, termCount } = totals.get(ref) ?? { sum: 0, termCount: 0 };
        totals.set(ref, { sum: sum + score ** TERM_EXPONENT, termCount: termCount + 1 });
      }
    }

    return [...totals].map(([ref, { sum, termCount }]) => {
      const entry = this.entries[ref];
      return { entry, termCount, score: sum * Math.sqrt(termCount) * weights[entry.kind] };
    });
  }

  /**
   * @param {string} query
   * @returns {Entry[]} the best first
   */
  search(query) {
    const terms = [...new Set(termsOf(query).slice(0, MAX_TERMS))];
    const weights = { ...KIND_WEIGHTS };
    if (COMPLAINT.test(query)) weights.symptom *= COMPLAINT_WEIGHT;

    let hits = this.findHits(terms, weights).sort(bestFirst);
    lowerHitsOfSamePage(hits);
    hits.sort(bestFirst);
    if (terms.length > 1) hits = putTasksBeforeWeakSymptoms(hits);
    return hits.map(hit => hit.entry);
  }
}
