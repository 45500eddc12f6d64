// What the pages need beside htmx: noticing that the console is gone, copying commands, and the login by link.
"use strict";

// A page without news for this long hides its verdicts. The console applies the same bound to the keepers.
const lostAfter = 3000;
const live = document.getElementById("live");
let heard = Date.now(), asked = heard, verdict = live?.querySelector(".verdict").textContent;

// entitle puts the alarm of a state bar into the tab's title. Without a bar the console has not answered.
function entitle(state) {
  const title = (state?.dataset.alarm ?? "? No answer · ") + document.querySelector("title").dataset.page;
  if (document.title !== title) document.title = title;
}

// A hidden tab asks only for the state bar, which costs the keepers nothing.
async function entitleHidden() {
  if (!document.hidden) return;
  const bar = await fetch("pulse", {headers: {"HX-Request": "true"}, signal: AbortSignal.timeout(lostAfter)}).then(r => r.text()).catch(() => "");
  entitle(new DOMParser().parseFromString(bar, "text/html").getElementById("state"));
}

function judge() {
  const silence = Math.abs(Date.now() - heard);
  if (!document.hidden) entitle(silence > lostAfter ? null : document.getElementById("state"));
  document.documentElement.classList.toggle("lost", silence > lostAfter);
  if (silence > lostAfter) {
    document.getElementById("lost-for").textContent = silence < 120000 ? `${Math.floor(silence / 1000)} s` : `${Math.floor(silence / 60000)} min`;
  }
}

if (live) {
  setInterval(judge, 250);
  setInterval(entitleHidden, 5000);
  // A hidden tab does not refresh its page, and does so at once when it returns.
  document.addEventListener("htmx:before:request", event => document.hidden ? event.preventDefault() : asked = Date.now());
  document.addEventListener("visibilitychange", () => {
    judge();
    htmx.trigger(live, "every");
  });
  window.addEventListener("pageshow", judge);
  document.addEventListener("htmx:before:response", event => {
    if (!event.detail.ctx.response.headers.has("Zero-Console")) event.preventDefault();
  });
  document.addEventListener("htmx:after:swap", () => {
    heard = asked;
    judge();
    const now = live.querySelector(".verdict").textContent;
    if (now !== verdict) document.getElementById("announce").textContent = verdict = now;
  });
}

document.addEventListener("click", async event => {
  const button = event.target.closest(".copy");
  if (!button) return;
  const code = button.previousElementSibling;
  getSelection().selectAllChildren(code);
  try {
    await navigator.clipboard.writeText(code.textContent);
    button.textContent = "Copied";
  } catch {
    button.textContent = "Selected";
  }
});

// The zeroctl command follows the reason as it is typed, quoted for a POSIX shell.
const reason = document.getElementById("reason"), words = document.getElementById("reason-words");
if (reason) {
  const without = words.textContent;
  reason.addEventListener("input", () => {
    words.textContent = reason.value ? ` ${words.dataset.flag} '${reason.value.replaceAll("'", "'\\''")}'` : without;
  });
}

// `zeroctl console --login` prints a link with the token in its fragment, which reaches no log.
const login = document.getElementById("login");
if (login && location.hash.length > 1) {
  login.elements.token.value = location.hash.slice(1);
  history.replaceState(null, "", location.pathname + location.search);
  login.submit();
}
