// Pages describe their elements with h(), and patch() changes the document where it differs.
// Strings always become text nodes, so names and records are never parsed as markup. Elements
// survive an update, so polling keeps the focus, the selection, typed text and scroll positions.

/**
 * Props are attributes, and handlers such as `onclick`. A `key` identifies an item of a list. The
 * function `draw` fills an element that has no described children.
 * @typedef {{key?: string | number, draw?: (element: HTMLElement) => void,
 *   [name: string]: unknown}} Props
 * @typedef {{tag: string, props: Props, children: Children}} Description
 * @typedef {Description | string | number | false | null | undefined | Children} Child
 * @typedef {Child[]} Children
 */

/** @type {WeakMap<Node, {slot: string, props: Props}>} */
const rendered = new WeakMap();

/**
 * Describes an element. The selector is a tag with classes, such as "p.muted.small".
 * @param {string} selector
 * @param {Props} props
 * @param {Children} children
 * @returns {Description}
 */
export function h(selector, props = {}, ...children) {
  const [tag, ...classes] = selector.split(".");
  return { tag, props: classes.length ? { ...props, class: classes.join(" ") } : props, children };
}

/**
 * Names each child by its key or position. An absent child keeps its position, so a notice that
 * appears does not replace the elements after it.
 * @param {Children} children
 * @param {Map<string, Description | string>} slots
 */
function slotsOf(children, prefix = "", slots = new Map()) {
  children.forEach((child, index) => {
    if (Array.isArray(child)) {
      slotsOf(child, `${prefix}${index}/`, slots);
    } else if (child && typeof child === "object") {
      const slot = `${prefix}${child.tag}:${child.props.key ?? `#${index}`}`;
      slots.set(slots.has(slot) ? `${slot}#${index}` : slot, child);
    } else if (child || child === 0) {
      slots.set(prefix + index, String(child));
    }
  });
  return slots;
}

/** @param {HTMLElement} element @param {Props} previous @param {Props} props */
function setProps(element, previous, props) {
  for (const name of Object.keys({ ...previous, ...props })) {
    const value = props[name];
    if (name === "key" || name === "draw" || value === previous[name]) continue;
    if (name.startsWith("on")) Reflect.set(element, name, value);
    else if (value === false || value == null) element.removeAttribute(name);
    else element.setAttribute(name, value === true ? "" : String(value));
    if (name === "value" && element !== document.activeElement) {
      Reflect.set(element, name, value ?? "");
    }
  }
}

/**
 * @param {Node} node
 * @param {string} slot
 * @param {Description | string} child
 * @param {Range} [selected]
 */
function update(node, slot, child, selected) {
  if (typeof child === "string") {
    if (!node.nodeValue || (node.nodeValue !== child && !selected?.intersectsNode(node))) {
      node.nodeValue = child;
    }
    rendered.set(node, { slot, props: {} });
  } else if (node instanceof HTMLElement) {
    setProps(node, rendered.get(node)?.props ?? {}, child.props);
    rendered.set(node, { slot, props: child.props });
    const draw = child.props.draw;
    if (draw)
      queueMicrotask(() => draw(node)); // A plot needs the size of the finished page.
    else patchChildren(node, child.children, selected);
  }
}

/** @param {Element} parent @param {Children} children @param {Range} [selected] */
function patchChildren(parent, children, selected) {
  const slots = slotsOf(children);
  /** @type {Map<string, ChildNode>} */
  const kept = new Map();
  for (const node of [...parent.childNodes]) {
    const slot = rendered.get(node)?.slot;
    if (slot && slots.has(slot)) kept.set(slot, node);
    else node.remove();
  }
  let next = parent.firstChild;
  for (const [slot, child] of slots) {
    const node =
      kept.get(slot) ??
      (typeof child === "string" ? new Text() : document.createElement(child.tag));
    update(node, slot, child, selected);
    // A node that moves loses focus and selection, so its siblings move around such a node.
    if (
      node === next ||
      node.contains(document.activeElement) ||
      node.contains(selected?.startContainer ?? null)
    )
      next = node.nextSibling;
    else parent.insertBefore(node, next);
  }
}

/**
 * Gives the parent the described children. Text keeps its value while it is selected.
 * @param {Element} parent
 * @param {Children} children
 */
export function patch(parent, children) {
  const selection = getSelection();
  patchChildren(parent, children, selection?.isCollapsed ? undefined : selection?.getRangeAt(0));
}

let redrawPending = false;

/** Asks main.js to describe the page again. Calls before the next frame share one update. */
export function redraw() {
  if (redrawPending) return;
  redrawPending = true;
  requestAnimationFrame(() => {
    redrawPending = false;
    dispatchEvent(new Event("redraw"));
  });
}
