/// A size or an interval that no flag sets, and that the simulator makes small so that rare paths become common.
package enum Knob: CaseIterable, Sendable {
  case walSegmentBytes, raftMessageBytes, inflightMessages, deletionSliceKeys, watchSliceRows,
    watchFragmentBytes, watchResponseBytes, leaseCheckpointSeconds, readSliceRows, savedPasswordCost

  package static let settings: PerProcess<[Knob: Int]> = PerProcess { [:] }

  /// Nil where the limit has its usual value.
  package var value: Int? { Self.settings.value[self] }
}
