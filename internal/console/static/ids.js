// Browsers may break a line after the hyphen of an ID such as k-1, and no style prevents only that. A non-breaking
// hyphen would spoil the ID for copying, so this wraps each ID in an element that the stylesheet keeps on one line.
// Call it on a fetched page before merging that into the open one, so that a selection survives the update.
function keepIDsWhole(page) {
  const id = /\b(?:[a-z]{1,3}|SEV)-(?:[0-9a-f]{8}-\w{1,8}|\d{1,12})\b/;
  const walker = page.createTreeWalker(page.body, NodeFilter.SHOW_TEXT);
  while (walker.nextNode()) {
    const text = walker.currentNode;
    const match = id.exec(text.data);
    if (!match || text.parentElement.closest("record-id, textarea, option, svg, .quote, .badge")) continue;
    const found = text.splitText(match.index);
    found.splitText(match[0].length);
    const wrapper = page.createElement("record-id");
    found.replaceWith(wrapper);
    wrapper.append(found);
  }
  page.body.normalize();
  return page;
}

keepIDsWhole(document);
