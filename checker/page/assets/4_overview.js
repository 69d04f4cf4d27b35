// drawOverview shows the whole history in a strip: where calls are dense, which were refused, and where the wrong call stands.
function drawOverview(view) {
  const strip = view.part('overview'), canvas = strip.firstChild, { plan } = view;
  strip.hidden = plan.boxes.size < 8 || plan.width < view.part('timeline').clientWidth * 1.6;
  if (strip.hidden) return;
  const scale = devicePixelRatio, width = canvas.width = strip.clientWidth * scale, height = canvas.height = strip.clientHeight * scale;
  const style = getComputedStyle(document.documentElement), pen = canvas.getContext('2d');
  const lanes = [...plan.lanes.keys()], step = height * .8 / lanes.length, boxes = [...plan.boxes.values()], x = place => place / plan.width * width;
  const draw = (color, some) => {
    pen.fillStyle = style.getPropertyValue(color);
    for (const { call, x0, x1 } of some) {
      pen.fillRect(x(x0), height * .1 + lanes.indexOf(call.worker) * step, Math.max(scale * .6, x(x1 - x0)), step * .7);
    }
  };
  draw('--edge', boxes.filter(box => !box.call.outcome));
  draw('--mute', boxes.filter(box => box.call.outcome));
  pen.fillStyle = style.getPropertyValue('--bad');
  for (const box of boxes) if (view.wrong.has(box.call.id)) pen.fillRect(x(box.x0) - 2 * scale, 0, 4 * scale, height);
}
