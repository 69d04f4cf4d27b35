// Drawing: only what is in sight is in the document, so that a history of ten thousand calls scrolls smoothly.

const AHEAD = 800; // pixels that are drawn beyond both edges

function put(node, x, y, width, height) {
  if (x != null) node.style.left = x + 'px';
  node.style.top = y + 'px';
  if (width != null) node.style.width = width + 'px';
  if (height != null) node.style.height = height + 'px';
  return node;
}

const span = (className, text) => make('span', { className }, text);
const item = (className, text, ...place) => put(make('div', { className: 'item ' + className }, text), ...place);
const line = y => put(make('div', { className: 'row' }), 0, y);
const heading = (className, text, y) => put(make('div', { className }, text), null, y);

// drawTimeline fills the three parts of the timeline between two places.
function drawTimeline(view, from, to) {
  const { plan, data } = view, seen = item => item.x1 >= from && item.x0 <= to, lanes = [...plan.lanes.values()];
  const ticks = plan.ticks.filter(tick => tick.x >= from && tick.x <= to);
  const grid = height => ticks.map(tick => item('grid', '', tick.x, 0, null, height));
  fill(view.part('ruler'), 30, [], ticks.map(tick => item('tick', tick.text, tick.x, 0)));
  fill(view.part('lanes'), plan.height, lanes.map(lane => heading('', lane.worker ? 'w' + lane.worker : 'server', lane.bars + 10)),
    [...grid(plan.height), ...lanes.map(lane => line(lane.y)), ...plan.items.filter(seen).flatMap(item => drawItem[item.type](item, view))]);

  const rows = [['record', plan.states, drawState], ['effects', plan.effects, drawEffect]].filter(([, items]) => items.length);
  const y = i => i * 34 + 8, height = rows.length * 34;
  fill(view.part('facts'), height, rows.map(([title], i) => heading('mute', title, y(i))),
    [...grid(height), ...rows.flatMap(([, items, draw], i) => [line(i * 34), ...items.filter(seen).map(item => draw(item, y(i), plan))])]);
}

function fill(part, height, names, items) {
  part.style.height = height + 'px';
  part.hidden = !height;
  part.replaceChildren(make('div', { className: 'names' }, ...names), ...items);
}

const drawItem = {
  call({ box }, view) {
    const { call, x0, x1, y } = box, { data, plan, chosen } = view, wrong = view.wrong.get(call.id);
    const message = plan.messages > 1 && call.message ? shorten(data.messages[call.message - 1], 24) : '';
    const second = make('span', {}, span('answer', call.answer), message && span('mute', message));
    const bar = make('button', {
      type: 'button', className: `item call ${wrong ? 'wrong' : call.outcome || ''}`, title: `#${call.id} ${call.kind}: ${call.answer}`,
      tabIndex: call === chosen ? 0 : -1, 'aria-current': String(call === chosen), onclick: () => view.choose(call),
    }, make('span', {}, make('b', {}, call.kind), span('mute number', '#' + call.id)), second);
    const note = wrong && box.note ? [item('note', '↑ ' + wrong.note, x0, box.note)] : [];
    return [put(bar, x0, y, x1 - x0, BAR), ...note];
  },
  crash({ x0, box }, view) {
    return [item('crash', '', x0, 0, box.x1 - x0, view.plan.height), ...drawItem.call({ box }, view)];
  },
  lease({ call, x0, until, end, y, over, takenBy }) {
    const band = item('lease' + (over ? ' over' : ''), span('', 'lease ' + duration(call.until - (call.at || 0))), x0, y, until - x0);
    if (over && until - x0 > 180) band.append(span('', 'over at ' + duration(call.until)));
    if (end <= until) return [band];
    return [band, item('late', span('', takenBy ? 'taken over by w' + takenBy.worker : 'over'), until + 3, y, end - until - 3)];
  },
  fault({ fault, x0, x1, y }) {
    const band = item('fault', span('', fault.name), x0, y, x1 - x0);
    band.title = fault.detail || '';
    return [band];
  },
};

const drawState = (state, y) => item('state', span('', state.text), state.x0, y, state.x1 - state.x0);

function drawEffect(effect, y, plan) {
  const only = plan.messages > 1 && effect.nth === 1; // "first" says nothing where each star is of another message
  return item('star' + (effect.repeated ? ' bad' : ''), only ? '★' : '★ ' + position(effect.nth), effect.x0 + 8, y);
}
