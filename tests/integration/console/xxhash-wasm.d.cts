// What the examples use of this package. Its own types describe only its ES module, and the examples call require().
declare module 'xxhash-wasm' {
  function xxhash(): Promise<{ h64(text: string): bigint }>;
  export = xxhash;
}
