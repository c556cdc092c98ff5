// Shortcuts, search and live updates. Every page can be read and used
// without it.
(() => {
  const all = (selector, root = document) => [...root.querySelectorAll(selector)];
  const at = (selector, root = document) => root.querySelector(selector);
  const main = at("#main"), live = at("#live");
  document.documentElement.classList.add("scripted");

  // On a phone, the current tab can be beyond the edge of its row.
  for (const tab of all(".tabs [aria-current]")) tab.parentElement.scrollLeft = tab.offsetLeft - (innerWidth - tab.offsetWidth) / 2;

  // Text is set as text: nothing from outside is markup.
  const add = (to, tag, text = "", cls = "") => {
    const e = document.createElement(tag);
    e.textContent = text;
    if (cls) e.className = cls;
    to.append(e);
    return e;
  };

  // visible replaces characters that must not reach the screen, as visible.go does in whole pages.
  const visible = (text) => text.replace(/[^\P{Cc}\n\t]|\p{Bidi_Control}/gu, "\ufffd");

  // quote makes a text one word of a POSIX shell.
  const quote = (text) => /^[\w@%+=:,./-]+$/.test(text) ? text : "'" + visible(text).replaceAll("'", "'\\''") + "'";

  // load fetches a page of the console. If the session has ended, the browser goes to the log-in.
  const load = async (address, headers) => {
    const answer = await fetch(address, { headers, signal: AbortSignal.timeout(10000) });
    if (answer.status >= 500) throw new Error("the answer is " + answer.status);
    if (answer.redirected && new URL(answer.url).pathname === "/login") location = "/login?next=" + encodeURIComponent(location.pathname + location.search);
    return keepIDsWhole(new DOMParser().parseFromString(await answer.text(), "text/html"));
  };

  // ---- dialogs --------------------------------------------------------

  const dialog = (name, fill) => {
    at("dialog")?.remove();
    const d = add(document.body, "dialog", "", "card dialog");
    d.setAttribute("aria-label", name);
    d.addEventListener("close", () => d.remove());
    d.addEventListener("click", (e) => { if (e.target === d) d.close(); });
    fill(d);
    d.showModal();
  };

  const find = () => dialog("Search", (d) => {
    const words = add(add(d, "div", "", "card-body"), "input");
    words.type = "search";
    words.placeholder = "Page, model, incident, correction or caller";
    words.setAttribute("aria-label", "Search");
    const hits = add(d, "ul", "", "list hits"), count = add(d, "p", "", "sr-only");
    count.setAttribute("role", "status");
    let turn = 0;
    const show = async () => {
      const mine = ++turn;
      const page = await load("/find?q=" + encodeURIComponent(words.value));
      if (mine !== turn) return;
      hits.replaceChildren(...all(".hits > li", page));
      count.textContent = all("li:not(.dim)", hits).length + " found";
    };
    const soon = () => show().catch(() => { hits.replaceChildren(); add(hits, "li", "The control plane is not responding.", "dim"); });
    words.addEventListener("input", soon);
    d.addEventListener("keydown", async (e) => {
      if (e.key === "Escape") return d.close(); // a search field would only be emptied
      const list = [words, ...all("a", hits)], i = list.indexOf(document.activeElement);
      const to = { ArrowDown: list[i + 1] || list[0], ArrowUp: list[i - 1] || list.at(-1) }[e.key];
      if (to) { e.preventDefault(); to.focus(); }
      if (e.key === "Enter" && i === 0) { e.preventDefault(); await soon(); at("a", hits)?.click(); }
    });
    soon();
  });

  // ---- keys -----------------------------------------------------------

  const pages = Object.fromEntries(all(".sidebar nav a").map((a) => [a.dataset.key, a]));
  const store = (value) => { try { return value === undefined ? localStorage.andonKeys : localStorage.andonKeys = value; } catch { return ""; } };

  const help = () => dialog("Keyboard shortcuts", (d) => {
    add(add(d, "header"), "h2", "Keyboard shortcuts");
    const list = add(d, "dl", "", "card-body facts");
    for (const [key, does] of [["S", "New correction"], ["/ or Ctrl K", "Search"], ...Object.entries(pages).map(([key, a]) => ["G " + key.toUpperCase(), at("span", a).textContent]),
      ["J, K", "Next or previous row"], ["Enter", "Open the row"], ["Ctrl Enter", "Confirm the form"], ["Esc", "Close, or go back without changes"], ["?", "Show these shortcuts"]]) {
      add(add(list, "dt"), "kbd", key);
      add(list, "dd", does);
    }
    const label = add(add(d, "footer"), "label", "", "check"), box = add(label, "input");
    box.type = "checkbox";
    box.checked = store() !== "off";
    box.addEventListener("change", () => store(box.checked ? "on" : "off"));
    add(label, "span", "Enable single-key shortcuts");
  });

  const confirmed = () => {
    if (at("dialog, :popover-open")) return;
    const button = at(".confirm button:is(.danger, .primary):enabled"), focused = document.activeElement.form;
    if (button && (!focused || focused === button.form)) button.form.requestSubmit(button);
  };

  let g = 0;
  document.addEventListener("keydown", (e) => {
    const ctrl = e.ctrlKey || e.metaKey, key = e.key.toLowerCase(), typing = e.target.matches("input:not([type=radio]):not([type=checkbox]), select, textarea");
    if (ctrl && key === "enter") return confirmed();
    if (ctrl && key === "k" && live) { e.preventDefault(); return find(); }
    if (ctrl || e.altKey || at("dialog, :popover-open")) return;
    if (key === "escape" && typing) return e.target.blur();
    if (key === "escape" && at(".confirm") && document.referrer) return history.back();
    if (!live || typing || store() === "off") return;
    if (Date.now() - g < 1200 && pages[key]) { g = 0; return pages[key].click(); }
    g = key === "g" ? Date.now() : 0;
    if (key === "s") at("a.new-correction").click();
    if (key === "/") { e.preventDefault(); find(); }
    if (key === "?") help();
    if (key === "j" || key === "k") {
      const links = rows(main).map((row) => at("a[href], button", row)).filter(Boolean), i = links.indexOf(document.activeElement);
      (links[i + (key === "j" ? 1 : -1)] || links[0])?.focus();
    }
  });

  // ---- forms ----------------------------------------------------------

  // A button with data-copy copies the element with that ID, or else the page's address. Without HTTPS there is no
  // clipboard, so the reader gets the text to copy by hand.
  document.addEventListener("click", async ({ target }) => {
    const button = target.closest("[data-copy]");
    if (!button) return;
    const text = document.getElementById(button.dataset.copy)?.textContent ?? location.href;
    try {
      await navigator.clipboard.writeText(text);
      button.textContent = "Copied";
    } catch {
      prompt("Copy this text:", text);
    }
  });

  // Reloading a page that shows a new secret must not show it again.
  if (at("#secret")) history.replaceState(null, "", location.href);

  // A field with data-submit, such as a switch or a filter, submits its form when it changes.
  document.addEventListener("change", ({ target }) => { if (target.matches("[data-submit]")) target.form.requestSubmit(); });

  const ticks = (field) => field.type === "checkbox" || field.type === "radio";
  const changed = (field) => {
    if (ticks(field)) return field.checked !== field.defaultChecked;
    if (field.options) return field.selectedIndex !== Math.max(0, [...field.options].findIndex((o) => o.defaultSelected));
    return field.value !== field.defaultValue;
  };
  const purpose = (form) => form.getAttribute("action") + "/" + (at("input[name=item]", form)?.value ?? "");

  // Sending one form loads a new page. What is written in the other forms is carried over to that
  // page, and no further. Confirmations are never carried over: they have no name, or are beside a .confirm.
  const drafts = () => all("#main form[method=post]:not(:has(.confirm), [popover])");
  const fields = (form) => all("input[name]:not([type=hidden], [type=file], [type=password]), select, textarea", form);
  const shape = (form) => [purpose(form), ...fields(form).map((field) => field.name + (ticks(field) ? "=" + field.value : ""))].join(" ");
  const only = (key) => { const found = drafts().filter((form) => shape(form) === key); return found.length === 1 ? found[0] : null; };
  try {
    const carried = JSON.parse(sessionStorage.andonDrafts || "[]");
    delete sessionStorage.andonDrafts;
    for (const [key, i, value] of carried) {
      const form = only(key), field = form && fields(form)[i];
      if (!field) continue;
      field[ticks(field) ? "checked" : "value"] = value;
      form.closest("details")?.setAttribute("open", "");
    }
    main?.addEventListener("submit", (e) => {
      sessionStorage.andonDrafts = JSON.stringify(drafts().filter((form) => form !== e.target && only(shape(form))).flatMap((form) =>
        fields(form).flatMap((field, i) => changed(field) ? [[shape(form), i, ticks(field) ? field.checked : field.value]] : [])));
    });
  } catch {
    // the browser allows no storage
  }

  // ---- what happens ---------------------------------------------------

  const rows = (root) => all("tbody tr, .list > li, .timeline > li, .checklist > li", root);
  if (!live) return;

  at("#shortcuts").hidden = false;
  at("#shortcuts").addEventListener("click", help);
  at("a.find").addEventListener("click", (e) => { e.preventDefault(); find(); });

  // A row is known by the page that it leads to, or else by its text.
  const name = (row) => at("a[href]", row)?.getAttribute("href") || row.textContent.trim().slice(0, 80);
  const names = (root) => rows(root).filter((row) => !row.parentElement.closest("[hx-morph-skip]")).map(name); // without those that renew themselves

  let finger = null;
  main.addEventListener("touchstart", (e) => { finger = e.target.closest("tr, li"); }, { passive: true });
  for (const end of ["touchend", "touchcancel"]) main.addEventListener(end, () => setTimeout(() => { finger = null; }, 500));
  const mouse = matchMedia("(hover: hover)"), columns = matchMedia("(min-width: 72.01rem)");
  const touched = () => rows(main).filter((row) => row === finger || row.contains(document.activeElement) || mouse.matches && row.matches(":hover"));

  // moves reports whether new data for a part of the page would move a row under a finger, the
  // mouse or the focus.
  const moves = (was, will) => touched().some((row) => {
    const column = was.closest(".columns > *"), within = was.contains(row);
    const above = was.compareDocumentPosition(row) & Node.DOCUMENT_POSITION_FOLLOWING && !(columns.matches && column && column !== row.closest(".columns > *"));
    const upTo = (list) => within ? list.slice(0, list.indexOf(name(row)) + 1) : list;
    return (within || above) && upTo(names(was)).join("\n") !== upTo(names(will)).join("\n");
  });

  const writing = (part) => all("input, select, textarea", part).some((field) => field === document.activeElement || changed(field));

  const parts = (root) => [...root.children].flatMap((e) => e.matches("div:is(.columns, .stack, .halves)") ? parts(e) : [e]);
  const kind = (part) => part.tagName + part.id + part.getAttribute("aria-labelledby");

  // guard returns what must stay of a part in which the reader writes: the forms with their text and
  // the version that was read, so that the rest goes on; or all of it, if the new page lacks one.
  let pairs = 0;
  const guard = (part, fresh) => {
    const forms = all("form", part).filter(writing), twins = forms.map((form) => all("form", fresh).filter((twin) => purpose(twin) === purpose(form)));
    if (!forms.length || twins.some((found) => found.length !== 1)) return [part];
    forms.forEach((form, i) => { twins[i][0].id = form.id ||= "kept-" + ++pairs; });
    return forms;
  };

  const swap = (target, by) => by && htmx.swap({ text: by.outerHTML, target, swap: "outerMorph", sourceElement: target });

  let next = null; // newer data that waits

  // renew shows newer data. Forms that the reader writes in stay, and parts that they are about to
  // click wait, unless asked for.
  const renew = async (asked) => {
    if (!next) return;
    const page = next, fresh = at("#main", page);
    next = null;
    const was = parts(main), will = parts(fresh), same = was.map(kind).join() === will.map(kind).join();
    if (!same && !asked && touched().length) return wait(page, main, fresh);
    const moving = was.filter((part, i) => !part.matches("[hx-morph-skip]") && !asked && same && moves(part, will[i]));
    const kept = [...moving, ...was.filter((part) => !moving.includes(part) && writing(part)).flatMap((part) => guard(part, fresh))];
    for (const part of kept) part.setAttribute("hx-morph-skip", "");
    for (const open of all("details[open][id]", main)) at("#" + CSS.escape(open.id), fresh)?.setAttribute("open", "");
    await swap(main, fresh);
    for (const part of kept) part.removeAttribute("hx-morph-skip");
    document.title = page.title;
    if (moving.length) return wait(page, main, fresh);
    news.replaceChildren();
  };

  const news = at("#news");
  const wait = (page, was, will) => {
    next = page;
    const known = new Set(names(was)), count = names(will).filter((n) => !known.has(n)).length;
    const text = count ? count + " new" : "Show updates";
    if (news.textContent === text) return;
    news.replaceChildren();
    add(news, "button", text, "button primary").addEventListener("click", () => { main.focus({ preventScroll: true }); renew(true); });
  };

  // The page is read again after an event, and each minute or as often as it says, since times on it pass.
  let heard = Date.now(), seen = Date.now(), read = Date.now(), due = 0, took = 0, busy = false, again = false;
  // What is to be confirmed stays as it was read, and so does the answer to a form, with its text, or a long search.
  // For these, a cheap page tells that the control plane is there, and has the navigation.
  const fixed = main.matches("[data-answers], :has(.confirm, [name=digest], [data-preview], [data-passkey], [data-fixed])"), made = live.textContent;
  const refresh = async () => {
    due = 0;
    if (busy) { again = true; return; }
    busy = true;
    const began = performance.now();
    try {
      const page = await load(fixed ? "/find" : location.href, { "Andon-Again": at("input[name=_form]")?.value ?? "true" });
      read = Date.now();
      took = performance.now() - began;
      hear();
      const current = at(".sidebar nav [aria-current]")?.dataset.key;
      at(`.sidebar nav [data-key="${current}"]`, page)?.setAttribute("aria-current", "page");
      at("#more-pages", page)?.toggleAttribute("open", Boolean(at("#more-pages[open]")));
      await swap(at(".sidebar nav"), at(".sidebar nav", page));
      if (!fixed) {
        next = page;
        await renew(false);
      }
    } catch {
      // the clock below tells, if it lasts
    }
    busy = false;
    if (again) { again = false; soon(); }
  };
  // A busy control plane is asked less often.
  const soon = () => { due ||= setTimeout(refresh, Math.max(20, read + Math.min(1000, 5 * took) - Date.now())); };

  const clock = (time) => new Date(time).toISOString().slice(11, 19);
  const hear = () => {
    heard = Date.now();
    if (back.length) { while (back.length) back.pop()(); soon(); }
    live.textContent = fixed ? made : "Live at " + clock(heard) + " UTC";
    live.classList.toggle("connected", !fixed);
  };
  document.addEventListener("htmx:sse:after:message", (e) => {
    hear();
    if (e.detail.message.event !== "beat" || heard - read > 1000 * (at("[data-every]")?.dataset.every || 60)) soon();
  });
  document.addEventListener("htmx:sse:after:connection", soon); // what happened since the page was made
  document.addEventListener("visibilitychange", () => { if (!document.hidden) { seen = Date.now(); soon(); } });

  // After five seconds of silence the page itself looks old, and what needs the control plane is
  // off.
  const back = []; // how to undo that
  const set = (e, attribute, value) => {
    const was = e.getAttribute(attribute);
    const put = (v) => v === null ? e.removeAttribute(attribute) : e.setAttribute(attribute, v);
    put(value);
    back.push(() => put(was));
  };
  const lose = () => {
    const from = clock(heard), lost = at("#lost").content.cloneNode(true), [band, without] = lost.children, title = document.title;
    for (const h2 of all("h2", main)) { const em = add(h2, "em", "at " + from); back.push(() => em.remove()); }
    for (const act of all("button", main)) set(act, "disabled", "");
    for (const act of all("a.button", main)) { set(act, "href", null); set(act, "aria-disabled", "true"); }
    for (const cord of all("a.new-correction")) set(cord, "href", "#without");
    for (const time of all(".from", lost)) time.textContent = from;
    const model = at("#victim", lost);
    model.addEventListener("change", () => { at(".model", without).textContent = quote(model.value); });
    main.prepend(band);
    main.append(without);
    news.replaceChildren();
    document.body.classList.add("old");
    document.title = "(!) " + title + ", not current";
    live.textContent = "Not live since " + from;
    live.classList.remove("connected");
    back.push(() => { band.remove(); without.remove(); document.body.classList.remove("old"); document.title = title; });
  };

  setInterval(() => {
    if (document.hidden) return;
    const silent = Date.now() - Math.max(heard, seen);
    if (silent >= 4000) soon(); // the events may be cut off, and the control plane be there
    if (silent >= 5000 && !back.length) lose();
    if (back.length) at("#silence").textContent = Math.round((Date.now() - heard) / 1000) + " seconds";
    if (next && !busy && !touched().length) renew(false);
  }, 1000);
})();
