// The details of one call: what was sent, what was answered, and what its record was.

// fieldsOf splits the line of a call into its input and its answer. Quoted texts can hold anything, also an arrow.
function fieldsOf(text) {
  const words = text.match(/(?:[\w-]+=)?"(?:[^"\\]|\\.)*"|\S+/g), arrow = words.indexOf('->'), isField = word => /^[\w-]+=/.test(word);
  const field = word => {
    const at = word.indexOf('='), value = word.slice(at + 1);
    return [word.slice(0, at).replaceAll('-', ' '), value.startsWith('"') ? value.slice(1, -1) || '(empty)' : value];
  };
  const sent = words.slice(0, arrow).filter(isField).map(field).filter(([name]) => !['call', 'return', 'closed'].includes(name));
  const answer = words.slice(arrow + 1), decision = answer.filter(word => !isField(word)).join(' ').replaceAll('-', ' ');
  return { sent, answered: [['answer', decision], ...answer.filter(isField).map(field)] };
}

function showDetail(view) {
  const { chosen: call, shown, data } = view, at = shown.indexOf(call), message = data.messages[call.message - 1];
  const where = [call.worker && 'w' + call.worker, call.at != null && 'at ' + duration(call.at)].filter(Boolean).join(' ');
  const step = (n, label, text) => make('button', {
    type: 'button', disabled: !shown[at + n], onclick: () => view.choose(shown[at + n]), 'aria-label': label,
  }, text);
  const only = !message ? '' : make('button', {
    type: 'button', className: 'link any', title: 'Show only this message', onclick: () => view.filter({ message: call.message }),
  }, shorten(message, 80));
  const count = `${(at + 1).toLocaleString('en')} of ${shown.length.toLocaleString('en')}`;
  view.part('detail').replaceChildren(
    make('div', { className: 'head' }, make('h2', {}, `#${call.id} ${call.kind}`), span('mute', where), only,
      make('span', { className: 'stepper' }, span('mute', count), step(-1, 'Previous call', '←'), step(1, 'Next call', '→'))),
    make('div', { className: 'columns' }, ...callColumns(view, call)));
}

function callColumns({ data, recordOf, wrong }, call) {
  const { sent, answered } = fieldsOf(call.text), record = recordOf.get(call.id), right = wrong.get(call.id)?.right;
  if (call.effects) answered.push(['effect', call.effects > 1 ? `found ${call.effects} times` : 'found']);
  const columns = sent.length ? [list('Sent', sent)] : [];
  if (!right) {
    columns.push(list('Answered', answered));
  } else {
    columns.push(comparison('Answered', ['given', 'right'], Object.fromEntries(answered), Object.fromEntries(fieldsOf('-> ' + right).answered), 'bad new'));
  }
  if (record) {
    const after = wrong.has(call.id) && record.before === record.after ? 'had to stay' : 'after';
    columns.push(comparison('Record, as the contract has it', ['before', after], data.states[record.before], data.states[record.after], 'new'));
  }
  return columns;
}

function list(title, fields) {
  const rows = fields.flatMap(([name, value]) => [make('dt', {}, name), make('dd', { className: 'any' }, value)]);
  return make('div', {}, make('h3', {}, title), make('dl', {}, ...rows));
}

// comparison is a table with the fields of two records. What differs in the second one stands out.
function comparison(title, heads, first, second, className) {
  const names = [...new Set([...Object.keys(first), ...Object.keys(second)])];
  const rows = names.map(name => make('tr', {}, make('th', {}, name), make('td', { className: 'any' }, first[name] || '–'),
    make('td', { className: 'any ' + (first[name] === second[name] ? '' : className) }, second[name] || '–')));
  return make('div', {}, make('h3', {}, title), make('table', {}, make('tr', {}, make('th'), ...heads.map(head => make('th', {}, head))), ...rows));
}
