extension RandomAccessCollection where Index == Int {
  /// Position of the first element for which `isBelow` is false. The elements must be ordered accordingly.
  @inlinable package func lowerBound(_ isBelow: (Element) -> Bool) -> Int {
    var low = startIndex
    var high = endIndex
    while low < high {
      let middle = (low + high) / 2
      if isBelow(self[middle]) { low = middle + 1 } else { high = middle }
    }
    return low
  }
}
