// The bench copies this file to src/views, once for each department of the shop.
import { addButton } from "../main.js";

function buy(product) {
  const headers = { "Content-Type": "application/json" };
  return fetch("/api/cart", { method: "POST", headers, body: JSON.stringify({ product }) });
}

export async function show() {
  const answer = await fetch("/api/products?department=DEPARTMENT");
  document.querySelector("main").replaceChildren();
  for (const product of await answer.json()) {
    addButton("main", product, () => buy(product));
  }
}
