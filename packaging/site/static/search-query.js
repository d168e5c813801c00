// The theme's search reads `--flag` as an operator, and matches each word of a query as a prefix, so that "a" matches "architecture".
// This removes punctuation and stop words from each query, and the endings that would keep "backups" from matching "backup".
const STOP_WORDS = new Set("a an and are can do does for how i in is it many much my of on or should the to what when where which why with".split(" "));

window.Worker = class extends Worker {
  postMessage(message) {
    if (typeof message.data !== "string") return super.postMessage(message);
    const words = message.data.toLowerCase().replace(/['’]s\b/g, "").match(/[a-z\d]+(\.\d+)*/g) ?? [];
    const keywords = words.filter(word => !STOP_WORDS.has(word));
    const stems = (keywords.length ? keywords : words).map(word => word.replace(/(?<=\w{4})(es|e|s)$/, ""));
    // With `^1`, a short word matches only itself: "run" is not "runbook". The last word may be incomplete.
    const terms = stems.map((stem, index) => stem.length < 4 && index < stems.length - 1 ? `${stem}^1` : stem);
    super.postMessage({ ...message, data: terms.join(" ") });
  }
};
