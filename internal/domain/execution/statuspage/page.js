function age() {
  for (const e of document.querySelectorAll("[data-from]")) {
    if (Date.parse(e.dataset.from) <= Date.now()) e.hidden = false;
  }
}
age();
setInterval(age, 5000);
if (document.querySelector(".old")) setInterval(() => document.hidden || location.reload(), 120000);
