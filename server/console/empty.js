// What a view says if it has nothing to list.
import { inCluster, token } from './api.js';
import { identity, silos } from './cluster.js';
import { h } from './dom.js';
import { shellWord } from './format.js';
import { card, commandBox, facts, note } from './parts.js';
import { grpcAddress } from './reach.js';
import { isSearching } from './search.js';

const EXAMPLE_SILO = { siloId: 'orders-1', address: '10.0.0.5', port: 11111, leaseTtl: '600s', actorTypeVersions: { OrderActor: { version: '2.1.0' } } };

/** The command takes the credential from the variables that qvtctl reads. So the page never shows a token. */
function credentialFlags() {
  if (token.get()) return ['-H "Authorization: Bearer $QVT_TOKEN"'];
  return identity().value?.name ? ['--cert "$QVT_CLIENT_TLS_CERT" --key "$QVT_CLIENT_TLS_KEY"'] : [];
}

/** @param {string} path */
const urlOf = path => new URL(path, location.href).href;

export const emptyCluster = () => card('No silo has registered yet',
  note('Start a silo with QVT_ENDPOINTS set to the gRPC address of this tracker. It appears here at once.'),
  facts({ 'gRPC address': grpcAddress() ?? 'unknown, because you reach the tracker through a proxy or a mapped port', 'HTTP address': urlOf('.') }),
  note('To try it out, register a made-up silo for ten minutes.', identity().value?.name && ' The credential in your shell must be allowed to register silos.'),
  commandBox(['curl -sS', ...credentialFlags(), shellWord(urlOf(inCluster('silos'))), '-d', shellWord(JSON.stringify({ silo: EXAMPLE_SILO }))].join(' ')));

/** Stands in place of an empty list. @param {string} noun what the view lists @param {boolean} isNarrowed by a search or a filter */
export function emptyList(noun, isNarrowed = isSearching()) {
  if (isNarrowed) return card(`No ${noun} matches`, note('Search for less, or remove a filter.'));
  return silos().length === 0 ? emptyCluster() : h('div.card', {}, note(`This cluster has no ${noun} to show now.`));
}
