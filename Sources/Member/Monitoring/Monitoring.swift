// Monitoring: what a member counts, measures and logs about itself.
//
// `Metrics` has the counters and the tables of `/metrics`, `Load` the figures behind the console and `/v2/stats`, `Log` the lines about
// changes of the replicated state. Other modules write here; nothing here calls them, and nothing decides what a member does.
