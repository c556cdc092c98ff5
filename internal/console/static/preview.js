// Keeps the preview of a form[data-preview] up to date while the reader edits it. The server renders the whole form
// again, so the preview, the summary and the button always change together.
(() => {
  let edits = 0, timer = 0;

  const refresh = async (form) => {
    const sent = edits, body = new URLSearchParams(new FormData(form));
    body.set("preview", "1");
    try {
      const response = await fetch(form.getAttribute("action"), { method: "POST", body, signal: AbortSignal.timeout(15000) });
      const page = keepIDsWhole(new DOMParser().parseFromString(await response.text(), "text/html"));
      const fresh = page.getElementById(form.getAttribute("id"));
      if (!fresh || sent !== edits) return;
      for (const open of form.querySelectorAll("details[open][id]")) page.getElementById(open.id)?.setAttribute("open", "");
      await htmx.swap({ text: fresh.outerHTML, target: form, swap: "outerMorph", sourceElement: form });
      if (fresh.dataset.address) history.replaceState(null, "", fresh.dataset.address);
    } catch {
      // The button still works. The server sees that the preview is outdated, and shows a new one.
    } finally {
      if (sent === edits) form.removeAttribute("aria-busy");
    }
  };

  document.addEventListener("input", ({ target }) => {
    const form = target.closest("form[data-preview]");
    if (!form) return;
    edits++;
    form.setAttribute("aria-busy", "true");
    clearTimeout(timer);
    timer = setTimeout(refresh, target.matches("select, [type=radio], [type=checkbox]") ? 0 : 300, form);
  });
})();
