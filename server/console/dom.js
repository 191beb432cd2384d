// Views describe the page with h(), and render() changes only what differs. So focus, selection and typed text stay.
// Strings only ever become text nodes and attribute values. Nothing here parses HTML.

const SVG_TAGS = ['svg', 'path'];

/** @type {WeakMap<Node, Tag>} */
const shown = new WeakMap();

/**
 * Describes an element. Among its siblings, it is recognized by the attribute `key`, or else by its place.
 * @param {string} name the tag and its classes, such as `p.muted`
 * @param {Tag['attributes']} attributes `on…` are handlers, and `--…` are CSS variables
 * @param {Content[]} children
 * @returns {Tag}
 */
export const h = (name, attributes = {}, ...children) => ({ name, attributes, children });

/** @param {HTMLElement} element @param {string} name @param {unknown} value */
function setAttribute(element, name, value) {
  if (name.startsWith('on') || name === 'value' || name === 'defaultValue') Reflect.set(element, name, value ?? null);
  else if (name.startsWith('--')) element.style.setProperty(name, String(value ?? ''));
  else if (value === undefined || value === false) element.removeAttribute(name);
  else if (name !== 'key') element.setAttribute(name, String(value));
}

/** @param {Tag | string} wanted */
function create(wanted) {
  if (typeof wanted === 'string') return new Text(wanted);
  const [name, ...classes] = wanted.name.split('.');
  const element = SVG_TAGS.includes(name) ? document.createElementNS('http://www.w3.org/2000/svg', name) : document.createElement(name);
  if (classes.length > 0) element.setAttribute('class', classes.join(' '));
  return element;
}

/** @param {Node} node @param {Tag | string} wanted */
function update(node, wanted) {
  if (typeof wanted === 'string') {
    if (node.nodeValue !== wanted) node.nodeValue = wanted;
    return;
  }
  const element = /** @type {HTMLElement} */ (node);
  const before = shown.get(node)?.attributes ?? {};
  render(element, wanted.children);
  for (const name of Object.keys({ ...before, ...wanted.attributes })) {
    if (before[name] !== wanted.attributes[name]) setAttribute(element, name, wanted.attributes[name]);
  }
  shown.set(node, wanted);
}

/** @param {Content} content @param {string} place @param {Map<string, Tag | string>} byKey */
function flatten(content, place, byKey) {
  if (Array.isArray(content)) content.forEach((child, index) => flatten(child, `${place}.${index}`, byKey));
  else if (typeof content === 'object') byKey.set(`${content.name} ${content.attributes.key ?? place}`, content);
  else if (content || content === 0) byKey.set(place, String(content));
  return byKey;
}

/** @type {WeakMap<Node, Map<string, ChildNode>>} */
const childrenOf = new WeakMap();

/** @param {HTMLElement} parent @param {Content} content */
export function render(parent, content) {
  const wanted = flatten(content, '', new Map());
  const nodes = childrenOf.get(parent) ?? new Map();
  childrenOf.set(parent, nodes);
  const stale = new Set();
  for (const [key, node] of nodes) if (!wanted.has(key) && nodes.delete(key)) stale.add(node);
  let next = parent.firstChild;
  for (const [key, child] of wanted) {
    const node = nodes.get(key) ?? create(child);
    nodes.set(key, node);
    update(node, child);
    while (next && stale.has(next)) next = next.nextSibling;
    if (node === next) next = node.nextSibling;
    else parent.insertBefore(node, next);
  }
  for (const node of stale) node.remove(); // last, because a box that shrinks for a moment loses its scroll position
}

let draw = () => {};
let frame = 0;

/** @param {() => void} drawPage */
export function drawWith(drawPage) {
  draw = drawPage;
  redraw();
}

/** Draws the page once before the next frame, however often it is called until then. */
export function redraw() {
  frame ||= requestAnimationFrame(() => {
    frame = 0;
    draw();
  });
}
