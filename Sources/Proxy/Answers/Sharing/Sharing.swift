// Sharing: lets anonymous clients share watches, lease renewals and the replies to serializable reads.
//
// Plain values decide (`WatchTable`, `KeepAliveTable`, `RangeCache`), and classes carry that out. All keys here are absolute.
