import "./main.css";

// Vite makes a chunk of each view. A tab loads that chunk when it first shows the view.
const views = import.meta.glob("./views/*.js");

export function addButton(parent, text, onclick) {
  const button = Object.assign(document.createElement("button"), { textContent: text, onclick });
  document.querySelector(parent).append(button);
}

window.addEventListener("vite:preloadError", () => location.reload());
document.querySelector("h1").textContent = "Welcome";

for (const [path, load] of Object.entries(views)) {
  addButton("nav", path.match(/(\w+)\.js$/)[1], async () => (await load()).show());
}
