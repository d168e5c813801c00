import EtcdCLI
import EtcdConfig
import EtcdEvent
import EtcdInternalClient
import EtcdV3Support
import EtcdWire

// get. As etcd 3.4: etcdctl/ctlv3/command/get_command.go; with the later versions' filters and count, and large ranges
// in pages.

extension Command {
  static let get: Command = Command(
    use: "get [options] <key> [range_end]", short: "Gets the key or a range of keys",
    flags: [
      .text("consistency", "Linearizable(l) or Serializable(s)", default: "l"),
      .text("order", "Order of results; ASCEND or DESCEND (ASCEND by default)"),
      .text("sort-by", "Sort target; CREATE, KEY, MODIFY, VALUE, or VERSION"),
      .integer("limit", "Maximum number of results"),
      .bool("prefix", "Get keys with matching prefix"),
      .bool(
        "from-key", "Get keys that are greater than or equal to the given key using byte compare"),
      .integer("rev", "Specify the kv revision"),
      .bool("keys-only", "Get only the keys"),
      .bool("count-only", "Get only the count"),
      .bool("print-value-only", "Only write values when using the \"simple\" output format"),
      .integer("min-create-rev", "Get only keys created at this revision or later"),
      .integer("max-create-rev", "Get only keys created at this revision or earlier"),
      .integer("min-mod-rev", "Get only keys last modified at this revision or later"),
      .integer("max-mod-rev", "Get only keys last modified at this revision or earlier"),
      .bool(
        "stream",
        "Require the RangeStream RPC; by default, it is used for large ranges if the member supports it"),
    ], run: runGet)
}

private func runGet(_ invocation: Invocation) throws(Failure) {
  let query = try KeyQueries.get(invocation.arguments, invocation.flags)
  let isStream: Bool = invocation.flags.bool("stream")
  guard !isStream, let pager = RangePager(query) else {
    let reply: RangeResponse =
      try isStream
      ? RangeChunks(query, invocation.client(), deadline: invocation.deadline).merged()
      : invocation.reply(EtcdRPC.range, query)
    let printer = try printer(invocation)
    if query.countOnly, printer.format == .simple { return Output.line("\(reply.count)") }
    return try printer.get(reply)
  }
  let progress = Progress(besideOutput: true)
  var reader = RangeReader(invocation, pager, streams: true)
  var pages: RangePages?
  while let page = try reader.next() {
    // As etcd 3.4: reject an unsupported output format only after the first reply.
    if pages == nil { pages = try RangePages(printer(invocation), header: page.header) }
    pages?.add(page.kvs)
    progress.show(at: invocation.loop.now) { "\(reader.pager.received) of \(reader.pager.total) keys" }
  }
  progress.clear()
  pages?.end(more: reader.pager.hasMore, count: reader.pager.count)
}

private func printer(_ invocation: Invocation) throws(Failure) -> Printer {
  var printer = try invocation.printer()
  printer.valuesOnly = invocation.flags.bool("print-value-only")
  if printer.valuesOnly, printer.format != .simple {
    throw .badArguments("print-value-only is only for `--write-out=simple`")
  }
  return printer
}
