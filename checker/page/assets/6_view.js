// The view: which calls are shown, which one is chosen, and what the person does.

// A page has a view for each finding of a store. The keys go to the view that was used last.
let activeView = null;

// openView takes the prefix of the view's ids.
function openView(data, prefix) {
  const part = id => byId(prefix + id);
  const timeline = part('timeline'), search = part('search'), worker = part('worker'), kind = part('kind');
  const story = new Set(data.story), byNumber = id => data.calls[id - 1];
  const view = {
    data, shown: [], chosen: null, plan: null,
    wrong: new Map(data.reasons.map(reason => [reason.call, reason])),
    recordOf: new Map((data.records || []).map(record => [record.call, record])),
    choose, filter, part,
  };
  activeView ??= view;
  for (const use of ['pointerdown', 'focusin']) part('viewer').addEventListener(use, () => activeView = view);
  let scope = story.size ? 'story' : 'all', only = 0, drawn = [1, 0], paper = 0, side = 0;

  const option = (label, value) => make('option', { value }, label);
  const workers = [...new Set(data.calls.map(call => call.worker))].filter(Boolean).sort((a, b) => a - b);
  worker.append(option('All workers', ''), ...workers.map(n => option('w' + n, n)));
  kind.append(option('All kinds', ''), ...[...new Set(data.calls.map(call => call.kind))].sort().map(name => option(name, name)));
  const scopes = [['story', 'This failure', story.size], ['all', 'All calls', data.calls.length]].map(([name, label, count]) =>
    make('button', { type: 'button', value: name, onclick: () => filter({ scope: name }) }, `${label} `, make('span', {}, count.toLocaleString('en'))));
  if (story.size && story.size < data.calls.length) part('scope').append(...scopes);
  part('tools').hidden = data.calls.length < 8;

  function fits(call) {
    const text = search.value.toLowerCase();
    return (!only || call.message === only) && (!worker.value || call.worker === +worker.value) && (!kind.value || call.kind === kind.value) &&
      (!text || (data.messages[call.message - 1] || '').toLowerCase().includes(text) || (call.text || call.answer).toLowerCase().includes(text));
  }

  // filter changes what is shown. A change of the scope ends the other filters, which look through all calls.
  function filter(change) {
    if (change.scope) {
      scope = change.scope;
      search.value = worker.value = kind.value = '';
    }
    only = change.message || 0;
    if (only) search.value = '';
    show();
  }

  function show() {
    const filtered = Boolean(only || search.value || worker.value || kind.value), all = filtered || scope === 'all';
    view.shown = data.calls.filter(call => (all || story.has(call.id)) && fits(call));
    scopes.forEach(button => button.setAttribute('aria-pressed', String(!filtered && button.value === scope)));
    part('found').textContent = filtered ? `${view.shown.length.toLocaleString('en')} found` : '';
    side = parseFloat(getComputedStyle(document.body).getPropertyValue('--side'));
    view.plan = layout(data, view.shown, paper || timeline.clientWidth, side);
    for (const id of ['ruler', 'lanes', 'facts']) part(id).style.width = view.plan.width + 'px';
    drawOverview(view);
    if (!view.plan.boxes.has(view.chosen?.id)) view.chosen = view.shown[0] || null;
    draw(true);
    reveal();
    draw(false);
    if (view.chosen) showDetail(view); else part('detail').replaceChildren(make('p', { className: 'mute' }, 'No call fits.'));
  }

  function draw(force) {
    const from = timeline.scrollLeft, to = from + timeline.clientWidth, mark = part('window').style;
    mark.left = from / view.plan.width * 100 + '%';
    mark.width = timeline.clientWidth / view.plan.width * 100 + '%';
    if (!force && from >= drawn[0] && to <= drawn[1]) return;
    drawn = [from <= AHEAD ? -1 : from - AHEAD, to + AHEAD];
    const focused = timeline.contains(document.activeElement) && document.activeElement !== timeline;
    drawTimeline(view, ...drawn);
    if (focused) timeline.querySelector('[aria-current=true]')?.focus({ preventScroll: true });
  }

  function reveal() {
    const box = view.plan.boxes.get(view.chosen?.id);
    if (paper) {
      timeline.scrollLeft = 0;
    } else if (box && (box.x0 < timeline.scrollLeft + side + 14 || box.x1 > timeline.scrollLeft + timeline.clientWidth - 20)) {
      timeline.scrollLeft = Math.min((box.x0 + box.x1 - timeline.clientWidth) / 2, box.x0 - side - 24);
    }
  }

  function choose(call) {
    if (!call) return;
    view.chosen = call;
    if (view.plan?.boxes.has(call.id)) {
      reveal();
      draw(true);
      showDetail(view);
    } else {
      filter({ scope: story.has(call.id) ? 'story' : 'all' });
    }
    history.replaceState(null, '', `#${prefix}call-${call.id}`);
  }

  addEventListener('keydown', event => {
    if (view !== activeView) return;
    const typing = event.target.matches('input, select, textarea');
    if (event.key === 'Escape' && typing) {
      filter({ scope });
      event.target.blur();
    }
    if (typing || event.metaKey || event.ctrlKey || event.altKey) return;
    const at = view.shown.indexOf(view.chosen), wrong = byNumber(data.reasons[0]?.call);
    const call = { ArrowRight: view.shown[at + 1], ArrowLeft: view.shown[at - 1], Home: view.shown[0], End: view.shown.at(-1), g: wrong }[event.key];
    if (event.key === '/') search.focus(); else if (call) choose(call); else return;
    event.preventDefault();
  });
  const overview = part('overview');
  overview.onpointerdown = overview.onpointermove = event => {
    if (event.buttons) timeline.scrollLeft = event.offsetX / overview.clientWidth * view.plan.width - timeline.clientWidth / 2;
  };
  search.oninput = worker.onchange = kind.onchange = () => filter({});
  timeline.addEventListener('scroll', () => requestAnimationFrame(() => draw(false)), { passive: true });
  addEventListener('resize', show);
  addEventListener('beforeprint', () => { paper = 1000; show(); }); // pixels on a sheet across
  addEventListener('afterprint', () => { paper = 0; show(); });
  matchMedia('(prefers-color-scheme: dark)').addEventListener('change', () => drawOverview(view));
  const linked = () => byNumber(new RegExp(`^#${prefix}call-(\\d+)$`).exec(location.hash)?.[1]);
  addEventListener('hashchange', () => choose(linked()));

  view.chosen = linked() || byNumber(data.reasons[0]?.call) || data.calls[0];
  if (!story.has(view.chosen.id)) scope = 'all';
  show();
}

for (const data of document.querySelectorAll('script[data-prefix]')) openView(JSON.parse(data.textContent), data.dataset.prefix);
