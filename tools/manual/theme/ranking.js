// Ranks the entries of the manual for a query. A query has no syntax, so users can paste any message.
/* global lunr */
import { SYNONYMS } from './synonyms.js';

/**
 * @typedef {object} Entry
 * @property {string} url
 * @property {string} place the page, and for a row its section
 * @property {string} title
 * @property {string[]} texts
 * @property {string[]} related texts that help to find a symptom, but are not shown
 * @property {string} [otherWords] how else users describe the symptom
 * @property {boolean} isSymptom
 */

const TITLE_WEIGHT = 2.5;
const RELATED_WEIGHT = 0.6;
const SYNONYM_WEIGHT = 0.7;
const MAX_TERMS = 40;

/** The parameters b and k1 of BM25. Both are low, because a good answer may be long, and may name a term only once. */
const LENGTH_PENALTY = 0.3;
const REPETITION_GAIN = 0.5;

/** For queries of one, two and more words. One word mostly names a subject, and a sentence describes a symptom. */
const SYMPTOM_WEIGHTS = [1, 1.4, 2];

/** A word, or a name such as `drain-time` or `NO_HOME`. */
export const WORD = /([\p{L}\d]+(?:[-_][\p{L}\d]+)*)/gu;

/** These say as little as the stop words of lunr, such as "the". */
const FILLERS = new Set(['during', 'gets', 'getting', 'goes', 'out']);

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
    const texts = [...parts].map(part => part.toLowerCase()).filter(text => !FILLERS.has(text));
    const tokens = texts.map(text => new lunr.Token(text)).filter(lunr.stopWordFilter);
    knownWords.set(word, tokens.map(token => lunr.stemmer(token).toString()));
  }
  return knownWords.get(word);
}

/**
 * @param {string} text
 * @returns {string[]}
 */
export function termsOf(text) {
  const withoutContractions = text.replace(/\b\w+n['’]t\b|['’]s\b/g, '');
  const plain = withoutContractions.replace(/\btim(e[sd]?|ing) out\b/gi, 'timeout');
  return (plain.match(WORD) ?? []).flatMap(stemsOf);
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
   * @returns {Map<string, number>} the scores, by the number of the entry
   */
  scoresOf(term) {
    const find = text => this.index.query(query => query.term(text));
    const exact = find(term);
    const similar = this.synonyms.filter(group => group.includes(term)).flat().map(find);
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
   * An entry ranks higher the more of the terms it has.
   * @param {string} query
   * @returns {Entry[]} the best first
   */
  search(query) {
    const terms = termsOf(query);
    const hits = new Map();
    for (const term of new Set(terms.slice(0, MAX_TERMS))) {
      for (const [ref, score] of this.scoresOf(term)) {
        const { sum, count } = hits.get(ref) ?? { sum: 0, count: 0 };
        hits.set(ref, { entry: this.entries[ref], sum: sum + score, count: count + 1 });
      }
    }

    const symptomWeight = SYMPTOM_WEIGHTS[query.trim().split(/\s+/).length - 1] ?? SYMPTOM_WEIGHTS.at(-1);
    const rank = hit => hit.sum * Math.sqrt(hit.count) * (hit.entry.isSymptom ? symptomWeight : 1);
    return [...hits.values()].sort((a, b) => rank(b) - rank(a)).map(hit => hit.entry);
  }
}
