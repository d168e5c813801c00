/// How the process should end.
package enum ProgramEnd: Sendable, Equatable {
  case code(Int32)
  case signal(Int32)
  /// The program's present version starts in this process.
  case upgrade

}
