// The traffic of a model as a chart that zooms: drag over a period to see it, double-click to see
// all. Without it, the picture from the server stays.
(() => {
  const figure = document.querySelector("#zoom"), picture = figure?.querySelector("svg");
  if (!picture || !window.uPlot) return;
  const minute = 60e3, long = Date.now() - Date.parse(figure.dataset.since);
  const slot = long < 61 * minute ? 10 : long < 1441 * minute ? 60 : +figure.dataset.slot;
  const colour = (name) => () => getComputedStyle(figure).getPropertyValue(name);

  const below = ["refused", "cut", "fallback"];
  const sum = (m, names, i) => names.reduce((n, name) => n + (m?.[name]?.[i] ?? 0), 0);
  let counts = [];

  // What the model answered is above the line, the rest below it. The last slot is not over.
  const columns = (t) => {
    const from = Date.parse(t.since) / 1e3, slots = (Date.parse(t.until) / 1e3 - from) / slot - 1, m = t.models[0];
    const at = [...Array(Math.max(slots, 0)).keys()];
    counts = [null, at.map((i) => sum(m, ["served", "changed"], i)), at.map((i) => sum(m, ["failed"], i)), at.map((i) => sum(m, below, i))];
    return [at.map((i) => from + i * slot), counts[1], counts[2].map((n, i) => -n - counts[3][i]), counts[3].map((n) => -n)];
  };

  const read = async () => {
    const q = new URLSearchParams({ model: figure.dataset.model, since: new Date(Date.now() - long).toISOString().slice(0, 19) + "Z", slot });
    const answer = await fetch("/api/v1/traffic?" + q);
    return answer.ok ? columns(await answer.json()) : null;
  };

  const line = { stroke: colour("--dim"), grid: { stroke: colour("--line"), width: 1 }, ticks: { stroke: colour("--line"), width: 1 }, font: "13px " + getComputedStyle(figure).fontFamily };
  const area = (label, stroke, fill) => ({ label, stroke: colour(stroke), fill: colour(fill), width: 1, points: { show: false }, paths: uPlot.paths.stepped({ align: 1 }), value: (_, __, series, i) => i == null ? "–" : String(counts[series][i]) });
  const size = () => ({ width: figure.clientWidth, height: 260 });

  const draw = (data) => {
    const room = document.createElement("div");
    room.setAttribute("role", "img");
    room.setAttribute("aria-label", picture.getAttribute("aria-label"));
    picture.replaceWith(room);
    const plot = new uPlot({
      ...size(),
      tzDate: (at) => uPlot.tzDate(new Date(at * 1e3), "Etc/UTC"),
      series: [{ label: "UTC, each " + (slot < 60 ? slot + " s" : slot / 60 + " min"), value: "{YYYY}-{MM}-{DD} {HH}:{mm}:{ss}" }, area("served", "--edge", "--mute"), area("failed", "--bad", "--bad"), area("refused, cut or rerouted", "--lim", "--lim")],
      axes: [{ ...line, values: [[86400, "{D} {MMM}", null, null, null, null, null, null, 1], [60, "{HH}:{mm}", "\n{D} {MMM}", null, null, null, null, null, 1], [1, "{HH}:{mm}:{ss}", null, null, null, null, null, null, 1]] }, { ...line, size: 60, incrs: [1, 2, 5, 10, 20, 50].flatMap((n) => [n, n * 1e2, n * 1e4, n * 1e6]).sort((a, b) => a - b), values: (_, all) => all.map((n) => Math.abs(n).toLocaleString("en")) }],
      scales: { y: { range: (_, low, high) => [Math.min(low, -high / 20), Math.max(high, 1) * 1.05] } },
    }, data, room);
    matchMedia("(prefers-color-scheme: light)").addEventListener("change", () => plot.redraw(false, true));
    new ResizeObserver(() => plot.setSize(size())).observe(figure);
    setInterval(async () => {
      const fresh = document.hidden ? null : await read().catch(() => null);
      if (!fresh) return;
      const { min, max } = plot.scales.x, all = plot.data[0], whole = min <= all[0] && max >= all.at(-1);
      plot.setData(fresh, whole);
      if (!whole) plot.setScale("x", { min, max });
    }, slot === 10 ? 5e3 : minute);
  };

  read().then((data) => data?.[0].length && draw(data), () => {});
})();
