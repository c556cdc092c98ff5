// Shows the progress of long searches and exports of requests. Without it, both are plain links.
(() => {
  // openProgress opens a dialog, and returns it with a function that sets its text. Closing it calls cancel.
  const openProgress = (title, cancel) => {
    const add = (parent, tag, properties) => parent.appendChild(Object.assign(document.createElement(tag), properties));
    const dialog = add(document.body, "dialog", { className: "card dialog", ariaLabel: title });
    add(add(dialog, "header"), "h2", { textContent: title });
    const status = add(dialog, "p", { className: "card-body", role: "status" });
    const button = add(add(dialog, "footer"), "button", { className: "button", textContent: "Cancel" });
    button.addEventListener("click", () => dialog.close());
    dialog.addEventListener("close", () => { cancel(); dialog.remove(); });
    addEventListener("pagehide", () => dialog.remove());
    dialog.showModal();
    return { button, show: (text) => { status.textContent = text; } };
  };

  // showSearch counts the seconds while the browser loads a search.
  const showSearch = (budget) => {
    const { show } = openProgress("Search requests", () => location.reload());
    let used = 0;
    const count = () => show(used > budget ? "Loading the results." : `Searching the request records: ${used++} of at most ${budget} seconds.`);
    count();
    setInterval(count, 1000);
  };

  const formatTime = (time) => new Date(time).toISOString().slice(0, 19).replace("T", " ") + " UTC";
  const countRequests = (n) => n.toLocaleString("en-US") + (n === 1 ? " request" : " requests");

  // describeGroup describes the latest of some gaps with the same reason, and counts the others.
  const describeGroup = (gaps) => {
    const latest = gaps.reduce((a, b) => (Date.parse(b.until) > Date.parse(a.until) ? b : a));
    const when = latest.until ? " before " + formatTime(latest.until) : "";
    const others = gaps.length - 1;
    return ` It may lack requests from gateway ${latest.gateway}${when}, because ${latest.why}.` +
      (others ? ` Requests from ${others} other gateway${others > 1 ? "s" : ""} are missing for the same reason.` : "");
  };

  // describeGaps gives the first three reasons for an export's gaps, and counts the remaining gateways.
  const describeGaps = (gaps) => {
    const reasons = [...new Set(gaps.map((gap) => gap.why))];
    const groups = reasons.map((why) => gaps.filter((gap) => gap.why === why));
    const rest = groups.slice(3).flat().length;
    return groups.slice(0, 3).map(describeGroup).join("") + (rest ? ` Other gateways with gaps: ${rest}.` : "");
  };

  // readExport returns the parts of the file, the number of requests and the gaps.
  const readExport = async (response, show) => {
    const result = { parts: [], requests: 0, gaps: JSON.parse(`[${response.headers.get("Andon-Missing") ?? ""}]`) };
    const reader = response.body.getReader();
    const decoder = new TextDecoder();
    let rest = "";
    let isDone = false;
    while (!isDone) {
      const chunk = await reader.read();
      isDone = chunk.done;
      const lines = (rest + decoder.decode(chunk.value, { stream: true })).split("\n");
      rest = lines.pop();
      let text = "";
      for (const line of lines) {
        if (line.startsWith('{"progress":')) {
          const { reached } = JSON.parse(line).progress;
          show(`Found ${countRequests(result.requests)} ${reached ? "in the records up to " + formatTime(reached) : "so far"}.`);
        } else if (line.startsWith('{"missing":')) { // The connection is cut after this line.
          result.gaps = JSON.parse(line).missing;
          isDone = true;
        } else {
          text += line + "\n";
          result.requests++;
        }
      }
      result.parts.push(new Blob([text])); // The browser can move blobs to its disk.
    }
    return result;
  };

  // runExport downloads the export of a link.
  const runExport = async (link) => {
    const control = new AbortController();
    const { button, show } = openProgress("Export requests", () => control.abort());
    show("Reading the gateways' records.");
    try {
      const response = await fetch(link.href, { headers: { "Andon-Progress": "true" }, signal: control.signal });
      if (!response.ok) throw new Error((await response.json()).detail);
      const { parts, requests, gaps } = await readExport(response, show);
      const href = URL.createObjectURL(new Blob(parts, { type: "application/x-ndjson" }));
      Object.assign(document.createElement("a"), { href, download: link.download }).click();
      show(`The export has ${countRequests(requests)}.` + describeGaps(gaps));
    } catch (error) {
      show(`The export failed (${error.message}). Try again, or use "andon requests export".`);
    }
    button.textContent = "Close";
  };

  document.addEventListener("click", (event) => {
    const link = event.target.closest("a[href]");
    if (!link || event.ctrlKey || event.metaKey || event.shiftKey) return;
    if (link.matches("[data-export]")) {
      event.preventDefault();
      runExport(link);
    } else if (link.matches('[href^="/requests"][href*="budget="]')) {
      showSearch(Number(new URL(link.href).searchParams.get("budget")));
    }
  });
})();
