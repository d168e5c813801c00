/// How the process should end.
package enum ProgramEnd: Sendable, Equatable {
  case code(Int32)
  case signal(Int32)
  /// The installed program starts in this process.
  case upgrade
  /// The running program starts again in this process.
  case nextStage
}
