import EtcdBase
import EtcdCLI
import EtcdConfig
import EtcdDiagnosis
import EtcdEvent
import EtcdInternalClient
import EtcdPlatform
import EtcdWire
import Glibc

/// `doctor --watch`: visits the cluster again and again, until a signal ends the process.
final class DoctorWatch {
  private let invocation: Invocation
  private let visit: ClusterVisit
  private let printer: Printer
  private let hasScreen: Bool
  /// Nil before the first visit has ended.
  private var report: DoctorReport?
  /// When that visit ended.
  private var time: TimeSpan = .zero
  /// The lines on the screen by their first row. Those that stay are not drawn again, so that they can be selected.
  private var drawn: [Int: String] = [:]

  init(_ invocation: Invocation, _ visit: ClusterVisit, _ printer: Printer) {
    self.invocation = invocation
    self.visit = visit
    self.printer = printer
    hasScreen = printer.format == .simple && isatty(1) == 1 && ProcessEnvironment["TERM"] != "dumb"
  }

  func run() throws(Failure) {
    // A visit may wait for seconds, so the signals act at once.
    var actions: [Int32: () -> Void] = [SIGINT: end, SIGTERM: end]
    if hasScreen { actions.merge([SIGQUIT: end, SIGWINCH: redraw, SIGTSTP: suspend]) { $1 } }
    let signals: [SignalWatch] = actions.map { SignalWatch(invocation.loop, $0, $1) }
    openScreen()
    defer { withExtendedLifetime(signals, closeScreen) }
    while true {
      let earlier: [String]? = report?.state
      let report: DoctorReport = try nextReport()
      (self.report, time) = (report, TimeSpan(nanoseconds: invocation.loop.wallNanoseconds))
      if hasScreen { draw() } else if report.state != earlier { try print(report) }
      invocation.loop.pause(Limits.Etcdctl.doctorInterval)
    }
  }

  private func nextReport() throws(Failure) -> DoctorReport {
    // Waiting does not mend a password.
    if let failure: RPCFailure = visit.session.failure, failure.means(.authFailed) {
      throw Failure(.error, failure.description)
    }
    do throws(Failure) {
      var facts: ClusterFacts = try visit.factsAgain()
      facts.omissions += visit.notices
      if facts.events.isEmpty { facts.events = report?.facts.events ?? [] }
      return DoctorReport(facts, proxies: try visit.proxies())
    } catch {
      if error.code == .badArguments { throw error }
      // Nothing tells of the members, as behind a proxy. So they stay as they were last known.
      var last: ClusterFacts = report?.facts ?? ClusterFacts()
      for index in last.members.indices {
        (last.members[index].facts, last.members[index].process) = (nil, nil)
      }
      last.clock = TimeSpan(nanoseconds: invocation.loop.wallNanoseconds)
      return DoctorReport(
        last, symptoms: [Symptom(.noEndpoint(error: error.text))], proxies: try visit.proxies())
    }
  }

  private var timeText: String { CivilTime(nanoseconds: time.nanoseconds).text(decimals: 0) }

  private func print(_ report: DoctorReport) throws(Failure) {
    let fields: [JSONValue.Member] = report.json.members ?? []
    let json: JSONValue = .object([JSONValue.Member("timeSeconds", time.json)] + fields)
    try printer.show(json: json.serialized()) { Output.line(timeText + "\n" + report.text()) }
    Output.flush()
  }

  // MARK: The screen

  private func draw() {
    var size: winsize = winsize()
    _ = ioctl(1, UInt(TIOCGWINSZ), &size)
    // A serial line has no size.
    let (rows, columns): (Int, Int) =
      size.ws_row > 0 && size.ws_col > 0 ? (Int(size.ws_row), Int(size.ws_col)) : (24, 80)
    let lines: [String] = report?.screen(time: timeText, rows: rows, columns: columns) ?? ["asking the members"]
    let before: [Int: String] = exchange(&drawn, with: [:])
    var row: Int = 1
    for line in lines {
      let height: Int = DoctorReport.height(of: line, columns: columns)
      if before[row] != line {
        for erased in (row..<row + height).reversed() { Output.write("\u{1B}[\(erased);1H\u{1B}[2K") }
        Output.write(line)
      }
      drawn[row] = line
      row += height
    }
    if row <= rows { Output.write("\u{1B}[\(row);1H\u{1B}[J") }
    Output.flush()
  }

  /// Changes to the terminal's second screen, without a cursor, and draws everything.
  private func openScreen() {
    guard hasScreen else { return }
    Output.write("\u{1B}[?1049h\u{1B}[?25l")
    redraw()
  }

  private func redraw() {
    drawn = [:]
    draw()
  }

  private func closeScreen() {
    if hasScreen { Output.write("\u{1B}[?25h\u{1B}[?1049l") }
    Output.flush()
  }

  /// Ctrl-Z.
  private func suspend() {
    closeScreen()
    raise(SIGSTOP)
    openScreen()
  }

  /// The last report stays in the terminal, with the commands to copy.
  private func end() {
    closeScreen()
    if hasScreen { Output.write(report?.text() ?? "") }
    Output.flush()
    exit(0)
  }
}
