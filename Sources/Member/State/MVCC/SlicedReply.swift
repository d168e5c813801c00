import EtcdBackend
import EtcdBase
import EtcdWire

/// The encoded reply to a large read, computed in slices between other work and written as the client reads it.
///
/// With a `wait`, a step ends early at a row that is not in memory. The next step should follow when that wait is over.
package protocol SlicedReply: AnyObject {
  /// Rows held in memory at most.
  var heldRows: Int { get }
  /// Measures about `rows` more rows. Returns the length of the whole message when it is known.
  func measure(rows: Int, wait: DiskWait?) throws(RPCStatus) -> Int?
  /// Appends the next slice of the message: about this many rows and bytes. Returns true when the message is
  /// complete. A slice holds whole fields unless rows may be split. Call it after `measure` has returned the length.
  func write(rows: Int, bytes: Int, splitsRows: Bool, wait: DiskWait?, to output: inout ByteWriter)
    throws(RPCStatus) -> Bool
}
