import Glibc
import Synchronization

/// Checks an invariant, also in release builds.
///
/// A broken invariant stops the process: a crash costs an election, but a wrong result can cost data.
@inlinable @inline(__always)
package func invariant(
  _ holds: Bool, _ rule: @autoclosure () -> String, file: StaticString = #fileID, line: UInt = #line
) {
  if !holds { broken(rule(), file: file, line: line) }
}

/// Reports a broken invariant and stops the process.
@usableFromInline @inline(never)
package func broken(_ rule: String, file: StaticString = #fileID, line: UInt = #line) -> Never {
  var text = "invariant broken: \(rule) (\(file):\(line))\n"
  text.withUTF8 { _ = write(2, $0.baseAddress, $0.count) }
  // A member that can repair itself takes other aborts for damage.
  if onDamage != nil { signal(SIGABRT, SIG_DFL) }
  abort()
}

/// Gets the reason of `damaged`, on any thread. A member that can repair itself sets it once, and does not return from it.
package var onDamage: DamageHandler? {
  get { damageHandlers.withLock { $0.repair } }
  set { damageHandlers.withLock { $0.repair = newValue } }
}

/// Gets the reason of `damaged` if no repair follows, on any thread. It tells the operator what to do, and does not return.
package var onFatalDamage: DamageHandler? {
  get { damageHandlers.withLock { $0.fatal } }
  set { damageHandlers.withLock { $0.fatal = newValue } }
}

package typealias DamageHandler = @Sendable (String) -> Void
private let damageHandlers: Mutex<(repair: DamageHandler?, fatal: DamageHandler?)> = Mutex((nil, nil))

/// Reports stored data that breaks a rule. It stops the process like a broken invariant, unless the member can repair itself.
@inline(never)
package func damaged(_ rule: String, file: StaticString = #fileID, line: UInt = #line) -> Never {
  onDamage?(rule)
  onFatalDamage?(rule)
  broken(rule, file: file, line: line)
}
