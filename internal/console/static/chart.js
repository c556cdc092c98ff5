// Shows the values of a chart's time slot on hover, on focus and on touch. Without this script, each slot is still a
// link, and the stylesheet shows its label.
(() => {
  let shown = null, touching = false, tappedAgain = false, timer = 0;

  const slotsOf = (plot) => [...plot.querySelectorAll("[data-values]")];
  const tipOf = (slot) => slot.closest(".chart").querySelector(".chart-tip");

  const add = (parent, tag, text = "", className = "") =>
    parent.appendChild(Object.assign(document.createElement(tag), { textContent: text, className }));

  const hide = () => {
    clearInterval(timer);
    for (const tip of document.querySelectorAll(".chart-tip")) tip.hidden = true;
    shown?.classList.remove("shown");
    shown = null;
  };

  const fill = (tip, slot) => {
    const content = slot.getAttribute("aria-label") + touching;
    if (tip.dataset.content === content) return; // Replacing the link could swallow a tap.
    tip.dataset.content = content;
    tip.replaceChildren();
    add(tip, "small", slot.dataset.period);
    const chart = slot.closest(".chart"), legend = chart.querySelectorAll(".legend [data-series]");
    slot.dataset.values.split("|").forEach((value, i) => {
      const row = add(tip, "p");
      if (legend[i]) add(row, "i", "", legend[i].firstElementChild.className);
      add(row, "span", (legend[i] ?? chart.querySelector(".legend b")).textContent);
      add(row, "b", value);
    });
    for (const note of slot.dataset.notes?.split("\n") ?? []) add(tip, "small", note, "note");
    if (touching && slot.href) Object.assign(add(tip, "a", "View requests", "button small"), { href: slot.href, tabIndex: -1 });
  };

  // draw puts the tooltip beside its slot, on the side with more room.
  const draw = () => {
    if (!shown.isConnected) return hide();
    const tip = tipOf(shown);
    fill(tip, shown);
    tip.hidden = false;
    shown.classList.add("shown");
    const frame = tip.offsetParent.getBoundingClientRect(), box = shown.getBoundingClientRect();
    const left = box.left - frame.left > frame.right - box.right ? box.left - tip.offsetWidth - 8 : box.right + 8;
    tip.style.left = Math.max(0, Math.min(left - frame.left, frame.width - tip.offsetWidth)) + "px";
  };

  const show = (slot) => {
    if (slot === shown) return;
    hide();
    if (!slot) return;
    shown = slot;
    draw();
    timer = setInterval(draw, 250); // A live page changes the values and moves the slots.
  };

  // A finger is wider than a slot, so it selects the nearest one.
  const findNearest = (plot, x) => {
    const distance = (slot) => { const box = slot.getBoundingClientRect(); return Math.abs(box.left + box.width / 2 - x); };
    return slotsOf(plot).sort((a, b) => distance(a) - distance(b))[0];
  };

  const point = ({ type, target, pointerType, clientX }) => {
    if (target.closest(".chart-tip")) return;
    const plot = target.closest(".chart-slots"), before = shown;
    touching = pointerType === "touch";
    if (!plot && type === "pointermove" && shown?.matches(":focus-visible")) return;
    show(plot && touching ? findNearest(plot, clientX) : target.closest("[data-values]"));
    if (type === "pointerdown") tappedAgain = shown === before;
  };
  document.addEventListener("pointerdown", point);
  document.addEventListener("pointermove", point);

  // The first tap shows the values, and the second opens the requests.
  document.addEventListener("click", (e) => {
    if (!touching || !e.target.closest(".chart-slots")) return;
    e.preventDefault();
    if (tappedAgain && shown?.href) location.assign(shown.href);
  });

  document.addEventListener("focusin", ({ target }) => {
    if (target.matches("[data-values]:focus-visible")) show(target);
  });
  document.addEventListener("focusout", ({ target }) => {
    if (target === shown && !touching) hide();
  });

  document.addEventListener("keydown", (e) => {
    touching = false;
    if (e.key === "Escape") return hide();
    const plot = e.target.closest(".chart-slots");
    if (!plot || e.altKey || e.ctrlKey || e.metaKey) return;
    const slots = slotsOf(plot), i = slots.indexOf(e.target);
    if (e.key === "Tab") return slots.at(-1).focus(); // The browser then moves on from the chart's only tab stop.
    const to = { ArrowLeft: Math.max(0, i - 1), ArrowRight: i + 1, Home: 0, End: slots.length - 1 }[e.key];
    if (to === undefined) return;
    e.preventDefault();
    slots[to]?.focus();
  });
})();
