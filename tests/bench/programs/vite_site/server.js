// Serves the built app and its API on the port in the first argument.
import express from "express";

const dist = `${import.meta.dirname}/dist`;
const app = express();

app.use("/assets", express.static(`${dist}/assets`, { immutable: true, maxAge: "1y" }));
app.use(express.static(dist));

app.get("/api/products", (request, response) => response.json(["small", "large"]));
app.post("/api/cart", express.json(), (request, response) => response.json({ added: request.body.product }));
app.get("/api/stock", (request, response) => response.json({ small: 3, large: 5 }));

app.listen(Number(process.argv[2]), "127.0.0.1");
