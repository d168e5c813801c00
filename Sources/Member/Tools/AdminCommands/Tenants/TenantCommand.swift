import EtcdBase
import EtcdCLI
import EtcdEvent
import EtcdInternalClient
import EtcdV3Support

// tenant: the tenants of a proxy. Go etcd has no such command.

extension Command {
  package static let tenant: Command = Command(
    use: "tenant <subcommand>", short: "Tenant related commands",
    commands: [
      Command(
        use: "list", short: "Lists a proxy's tenants with their usage and limits",
        long: """
          Asks the first of --endpoints that is a proxy with a tenants file. The caller is identified by --user or
          --cert. An admin sees all tenants, and a tenant's user sees only that tenant.

          Size, keys and leases cover the whole cluster. Watches and requests are those of the proxy that answers.
          If any usage is unknown or out of date, the command prints the list and exits with status 1.
          """,
        run: list)
    ], isOurs: true)
}

private func list(_ invocation: Invocation) throws(Failure) {
  try invocation.expectArguments(0, "tenant list command accepts no arguments")
  let printer: Printer = try invocation.printer()
  try printer.require(.simple, .table, .json)
  let report: TenantReport = try fetchReport(invocation)
  try printer.show(json: report.json.serialized(), table: Table.text(TenantReport.header, report.rows)) {
    for row in [TenantReport.header] + report.rows { Output.line(row.joined(separator: ", ")) }
  }
  if let problem: String = report.problem { throw Failure(.error, problem) }
}

/// The report of the first endpoint that has one. Otherwise, the error gives the reason for each endpoint.
private func fetchReport(_ invocation: Invocation) throws(Failure) -> TenantReport {
  let token: String = try invocation.client().token
  var reasons: [String] = []
  for endpoint in try invocation.endpoints() {
    let page: FetchedPage = try invocation.fetch(
      "/proxy/tenants", from: [endpoint], timeout: invocation.deadline - invocation.loop.clock,
      token: { _ in token })[0]
    let reason: String
    switch page.json.read({ TenantReport($0) }) {
    case .answered(let report): return report
    case .refused(status: 401, let body), .refused(status: 403, let body):
      reason = "\(message(in: body)); use --user or --cert to identify an admin or a tenant's user"
    case .refused(status: 404, let body), .notUnderstood(let body):
      reason =
        "no list of tenants (\(message(in: body))); set --endpoints to a proxy that runs with --tenants-file"
    case .refused(_, let body), .noAnswer(let body): reason = message(in: body)
    }
    reasons.append("\(endpoint): \(reason)")
  }
  throw Failure(.error, reasons.joined(separator: "\n"))
}

/// Proxies send their errors as JSON, and members as plain text.
private func message(in body: String) -> String {
  (try? JSONValue(parsing: body))?["message"]?.string ?? body
}
