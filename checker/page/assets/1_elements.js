'use strict';
// Whatever comes from a message, a store or an error goes into the document as text, never as markup.

const byId = id => document.getElementById(id);

// make creates an element. Strings among its children become text.
function make(tag, properties, ...children) {
  const node = document.createElement(tag);
  for (const [name, value] of Object.entries(properties || {})) {
    if (name in node) node[name] = value; else node.setAttribute(name, value);
  }
  node.append(...children.flat().filter(child => child !== '' && child != null));
  return node;
}

// shorten cuts the middle out of a long text, because ids mostly differ at their ends.
const shorten = (text, most) => text.length > most ? text.slice(0, most - 11) + '…' + text.slice(-10) : text;

// duration prints nanoseconds as Go does, so that they can be found in the explanation and in the history.
function duration(ns) {
  if (ns < 0) return '-' + duration(-ns);
  if (ns === 0) return '0s';
  if (ns < 1e9) return ns >= 1e6 ? ns / 1e6 + 'ms' : ns >= 1e3 ? ns / 1e3 + 'µs' : ns + 'ns';
  const hours = Math.floor(ns / 3.6e12), minutes = Math.floor(ns % 3.6e12 / 6e10), seconds = +(ns % 6e10 / 1e9).toFixed(9);
  return (hours ? hours + 'h' : '') + (hours || minutes ? minutes + 'm' : '') + seconds + 's';
}

// position is how often a message had its effect before, as a word.
const position = n => ['', 'first', 'second', 'third'][n] || n + 'th';

async function copy(text) {
  try {
    await navigator.clipboard.writeText(text);
  } catch { // the browser asks for a secure connection, or the person has refused
    const area = make('textarea', { value: text });
    document.body.append(area);
    area.select();
    document.execCommand('copy');
    area.remove();
  }
}

document.documentElement.className = 'script';

// Older browsers do not unfold the whole log for a link into it.
function unfoldLinked() {
  const row = document.querySelector('.whole:not([open]) :target');
  if (!row) return;
  row.closest('.whole').open = true;
  row.scrollIntoView();
}
addEventListener('load', unfoldLinked);
addEventListener('hashchange', unfoldLinked);

for (const button of document.querySelectorAll('[data-copy]')) {
  const label = button.textContent;
  button.onclick = async () => {
    await copy(byId(button.dataset.copy).textContent);
    button.textContent = 'Copied';
    setTimeout(() => button.textContent = label, 1500);
  };
}
